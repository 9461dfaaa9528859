// SPDX-License-Identifier: BSD-3-Clause
// The rules of reservations.
#pragma once

#include <map>

#include "caisson/recipes/reservations.hpp"

namespace caisson::recipes {

struct ReservationCommand {
  enum class Op : uint8_t { offer = 1, reserve, purchase, cancel };
  Op op = Op::offer;
  std::string_view item;
  std::string_view buyer{};
  uint64_t ttl_ns = 0;
  auto fields() { return std::tie(op, item, buyer, ttl_ns); }
};

class ReservationRules final : public Machine {
 public:
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease lease, Context& context) override;
  std::string save() const override { return encode(items_, reserved_); }
  bool load(std::string_view saved) override { return decode(saved, items_, reserved_); }
  bool may_grow(std::string_view command) const override;

  Result<Item> read(std::string_view item) const;

 private:
  std::map<std::string, Item, std::less<>> items_;
  std::map<Lease, std::string> reserved_;
};

}  // namespace caisson::recipes
