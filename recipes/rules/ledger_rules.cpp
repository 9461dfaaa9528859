// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/ledger_rules.hpp"

#include <algorithm>

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

void LedgerRules::add(const Operation& operation) {
  operations_[operation.id] = operation;
  sums_[operation.account] += operation.amount;
}

bool LedgerRules::has(const Operation& operation) const {
  const auto found = operations_.find(operation.id);
  return found != operations_.end() && found->second == operation;
}

Result<std::string> LedgerRules::apply(std::string_view command, Context& /*context*/) {
  Operation operation;
  if (!decode(command, operation)) return malformed("a ledger");
  if (has(operation)) return encode(false);
  if (operations_.contains(operation.id)) {
    return fail(Code::identity_reused, "the ledger has another operation with the id " +
                                           quote(operation.id) + ": correct it by a new one");
  }
  add(operation);
  return encode(true);
}

bool LedgerRules::load(std::string_view saved) {
  std::vector<Operation> all;
  if (!decode(saved, all)) return false;
  operations_.clear();
  sums_.clear();
  for (const Operation& each : all) add(each);
  return true;
}

std::vector<Operation> LedgerRules::operations() const {
  std::vector<Operation> all;
  all.reserve(operations_.size());
  for (const auto& each : operations_) all.push_back(each.second);
  return all;
}

int64_t LedgerRules::balance(std::string_view account) const {
  const auto found = sums_.find(account);
  if (found == sums_.end()) return 0;
  return static_cast<int64_t>(std::clamp<__int128_t>(found->second, INT64_MIN, INT64_MAX));
}

std::map<std::string, int64_t> LedgerRules::overdrawn() const {
  std::map<std::string, int64_t> found;
  for (const auto& [account, sum] : sums_) {
    if (sum < 0) found[account] = balance(account);
  }
  return found;
}

}  // namespace caisson::recipes
