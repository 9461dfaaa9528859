// SPDX-License-Identifier: BSD-3-Clause
// The rules of a process pair.
#pragma once

#include "caisson/recipes/process_pair.hpp"

namespace caisson::recipes {

struct PairCommand {
  enum class Op : uint8_t { take_over = 1, checkpoint, commit, step_down };
  Op op = Op::commit;
  Lease role{};
  uint64_t ttl_ns = 0;
  std::string_view checkpoint{};
  std::vector<std::string> records{};
  auto fields() { return std::tie(op, role, ttl_ns, checkpoint, records); }
};

class PairRules final : public Machine {
 public:
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease /*lease*/, Context& /*context*/) override { role_ = {}; }
  std::string save() const override { return encode(role_, state_); }
  bool load(std::string_view saved) override { return decode(saved, role_, state_); }
  bool may_grow(std::string_view command) const override;

  Lease role() const { return role_; }  // 0: there is no primary
  const Takeover& state() const { return state_; }

 private:
  Lease role_;
  Takeover state_;
};

}  // namespace caisson::recipes
