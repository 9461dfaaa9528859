// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/pair_rules.hpp"

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

Result<std::string> PairRules::apply(std::string_view bytes, Context& context) {
  using Op = PairCommand::Op;
  PairCommand command;
  if (!decode(bytes, command) || command.op < Op::take_over || command.op > Op::step_down)
    return malformed("a process pair");
  if (command.op == Op::take_over) {
    if (role_ != Lease{}) return fail(Code::busy, "another process is the primary: wait longer");
    role_ = context.start_lease(command.ttl_ns);
    state_.token = context.token();
    return std::string();
  }
  if (!context.renew_lease(command.role))
    return fail(Code::fenced,
                "this process is not the primary: stop its work, and call take_over()");
  if (command.op == Op::checkpoint) {
    state_.checkpoint = command.checkpoint;
    state_.records.clear();
  } else if (command.op == Op::commit) {
    for (std::string& record : command.records) state_.records.push_back(std::move(record));
  } else {
    context.end_lease(std::exchange(role_, {}));
  }
  return std::string();
}

bool PairRules::may_grow(std::string_view bytes) const {
  PairCommand command;
  return !decode(bytes, command) || !command.records.empty();
}

}  // namespace caisson::recipes
