// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/resilient_rules.hpp"

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

Result<std::string> ResilientRules::apply(std::string_view bytes, Context& context) {
  using Op = ResilientCommand::Op;
  ResilientCommand command;
  if (!decode(bytes, command) || command.op < Op::input || command.op > Op::sent)
    return malformed("a resilient process");
  if (command.op == Op::sent) {
    while (!unsent_.empty() && unsent_.front().token <= command.token) unsent_.pop_front();
    return std::string();
  }
  if (command.op == Op::input_from) {
    OutputToken& last = sources_[std::string(command.source)];
    if (command.token <= last) return std::string();
    last = command.token;
  }
  uint64_t index = 0;
  for (std::string& output : process_->step(command.bytes))
    unsent_.push_back({{context.token(), index++}, std::move(output)});
  return std::string();
}

bool ResilientRules::load(std::string_view saved) {
  Decoder decoder(saved);
  return decoder(unsent_, sources_) && process_->load(decoder.rest());
}

bool ResilientRules::may_grow(std::string_view bytes) const {
  ResilientCommand command;
  return !decode(bytes, command) || command.op != ResilientCommand::Op::sent;
}

}  // namespace caisson::recipes
