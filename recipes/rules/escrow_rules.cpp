// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/escrow_rules.hpp"

#include "base/text.hpp"
#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

Result<Counter> EscrowRules::read(std::string_view name) const {
  const auto found = counters_.find(name);
  if (found != counters_.end()) return found->second;
  return fail(Code::not_found, "there is no counter " + quote(name) + ": create it first");
}

Result<void> EscrowRules::hold(Lease lease, std::string_view name, int64_t change) {
  auto counter = read(name);
  if (!counter) return tl::unexpected(counter.error());
  int64_t& worst = change < 0 ? counter->lowest : counter->highest;
  if (__builtin_add_overflow(worst, change, &worst) || worst < counter->low ||
      worst > counter->high) {
    return fail(
        Code::held,
        formatted(
            "a change of {} by {} might cross its bound: ask for less, or wait for other holds",
            quote(name), change));
  }
  counters_.find(name)->second = *counter;
  holds_[lease] = {std::string(name), change};
  return {};
}

// `value`, `lowest` and `highest` stay between the bounds. Only a forged snapshot makes them wrap
// around.
bool EscrowRules::end(Lease lease, bool confirmed) {
  const auto ended = holds_.extract(lease);
  if (!ended) return false;
  const auto& [name, change] = ended.mapped();
  Counter& counter = counters_[name];
  if (confirmed) {
    int64_t& best = change < 0 ? counter.highest : counter.lowest;
    __builtin_add_overflow(counter.value, change, &counter.value);
    __builtin_add_overflow(best, change, &best);
  } else {
    int64_t& worst = change < 0 ? counter.lowest : counter.highest;
    __builtin_sub_overflow(worst, change, &worst);
  }
  return true;
}

Result<std::string> EscrowRules::apply(std::string_view bytes, Context& context) {
  using Op = EscrowCommand::Op;
  EscrowCommand command;
  if (!decode(bytes, command)) return malformed("an escrow");
  const int64_t amount = command.amount;
  switch (command.op) {
    case Op::create:
      if (amount < command.low || amount > command.high)
        return fail(Code::invalid,
                    "choose a value of " + quote(command.name) + " within its bounds");
      if (read(command.name))
        return fail(Code::exists, "the counter " + quote(command.name) + " exists: use it");
      counters_[std::string(command.name)] = {command.low, command.high, amount, amount, amount};
      return std::string();
    case Op::hold:
    case Op::change:
      if (auto held = hold(context.token().position, command.name, amount); !held)
        return tl::unexpected(held.error());
      if (command.op == Op::hold) context.start_lease(command.ttl_ns);
      if (command.op == Op::change) end(context.token().position, true);
      return std::string();
    case Op::confirm:
    case Op::cancel:
      context.end_lease(command.hold);
      if (end(command.hold, command.op == Op::confirm)) return std::string();
      return fail(
          Code::fenced,
          formatted("hold {} has expired, or was ended before: make a new one", command.hold));
  }
  return malformed("an escrow");
}

bool EscrowRules::may_grow(std::string_view bytes) const {
  EscrowCommand command;
  return !decode(bytes, command) || command.op <= EscrowCommand::Op::hold;
}

}  // namespace caisson::recipes
