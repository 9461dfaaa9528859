// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/ledger.hpp"

#include "recipes/answers.hpp"
#include "recipes/rules/ledger_rules.hpp"

namespace caisson::recipes {

Result<Ledger> Ledger::open(Log& log, const Options& options) {
  return Handle::open(log, "ledger", std::make_shared<LedgerRules>(), options)
      .map([](Handle handle) { return Ledger(std::move(handle)); });
}

Result<bool> Ledger::record(const Operation& operation) {
  return decoded<bool>(submit(encode(operation)));
}

Result<size_t> Ledger::merge(Ledger& other) {
  const auto theirs = sync().and_then([&] { return other.operations(); });
  if (!theirs) return tl::unexpected(theirs.error());
  size_t added = 0;
  std::optional<Error> conflict;
  for (const Operation& each : *theirs) {
    if (rules<LedgerRules>().has(each)) continue;
    const auto recorded = record(each);
    if (!recorded && recorded.error().code != Code::identity_reused)
      return tl::unexpected(recorded.error());
    if (!recorded) conflict = recorded.error();
    if (recorded.value_or(false)) ++added;
  }
  if (conflict) return tl::unexpected(*conflict);
  return added;
}

Result<int64_t> Ledger::balance(std::string_view account) {
  return sync().map([&] { return rules<LedgerRules>().balance(account); });
}

Result<std::map<std::string, int64_t>> Ledger::overdrawn() {
  return sync().map([&] { return rules<LedgerRules>().overdrawn(); });
}

Result<std::vector<Operation>> Ledger::operations() {
  return sync().map([&] { return rules<LedgerRules>().operations(); });
}

}  // namespace caisson::recipes
