// SPDX-License-Identifier: BSD-3-Clause
// The rules of a ledger. The state is a set of operations, and a command adds one.
#pragma once

#include "caisson/recipes/ledger.hpp"

namespace caisson::recipes {

class LedgerRules final : public Machine {
 public:
  // The answer is true if the operation is new.
  Result<std::string> apply(std::string_view command, Context& context) override;
  std::string save() const override { return encode(operations()); }
  bool load(std::string_view saved) override;

  std::vector<Operation> operations() const;
  bool has(const Operation& operation) const;
  int64_t balance(std::string_view account) const;
  std::map<std::string, int64_t> overdrawn() const;

 private:
  void add(const Operation& operation);

  std::map<std::string, Operation> operations_;
  // Wide enough for every order of the operations.
  std::map<std::string, __int128_t, std::less<>> sums_;
};

}  // namespace caisson::recipes
