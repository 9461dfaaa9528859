// SPDX-License-Identifier: BSD-3-Clause
// The rules of escrow counters.
#pragma once

#include <map>

#include "caisson/recipes/escrow.hpp"

namespace caisson::recipes {

struct EscrowCommand {
  enum class Op : uint8_t { create = 1, hold, change, confirm, cancel };
  Op op = Op::change;
  std::string_view name{};
  int64_t amount = 0;  // the first value, or the change
  int64_t low = 0;
  int64_t high = 0;
  uint64_t ttl_ns = 0;
  Lease hold{};
  auto fields() { return std::tie(op, name, amount, low, high, ttl_ns, hold); }
};

class EscrowRules final : public Machine {
 public:
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease lease, Context& /*context*/) override { end(lease, false); }
  std::string save() const override { return encode(counters_, holds_); }
  bool load(std::string_view saved) override { return decode(saved, counters_, holds_); }
  bool may_grow(std::string_view command) const override;

  Result<Counter> read(std::string_view name) const;

 private:
  Result<void> hold(Lease lease, std::string_view name, int64_t change);
  bool end(Lease lease, bool confirmed);  // false: there is no such hold

  std::map<std::string, Counter, std::less<>> counters_;
  std::map<Lease, std::pair<std::string, int64_t>> holds_;
};

}  // namespace caisson::recipes
