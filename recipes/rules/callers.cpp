// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/callers.hpp"

namespace caisson::recipes {

const LastCommand* Callers::find(uint64_t caller) const {
  for (const auto* const table : {&unnamed_, &named_}) {
    if (const auto found = table->find(caller); found != table->end()) return &found->second;
  }
  return nullptr;
}

void Callers::note(uint64_t caller, bool named, const LastCommand& command) {
  const auto [at, added] = (named ? named_ : unnamed_).try_emplace(caller);
  LastCommand& kept = at->second;
  const size_t before = added ? 0 : kCallerBytes + kept.answer.size();
  if (command.answer.size() <= kAnswerBytesMax) {
    kept = command;
  } else if (command.code != Code::ok) {
    kept = {command.number, command.token, command.code, command.answer.substr(0, kAnswerBytesMax)};
  } else {
    kept = {command.number, command.token, Code::trimmed,
            "the command was applied, but its answer was too long to be kept"};
  }
  if (named) return;
  bytes_ += kCallerBytes + kept.answer.size() - before;
  while (bytes_ > kBytesMax && unnamed_.size() > 1) {
    auto oldest = unnamed_.begin();
    for (auto each = oldest; each != unnamed_.end(); ++each) {
      if (each->second.token < oldest->second.token) oldest = each;
    }
    forgotten_through_ = oldest->second.token.position;
    bytes_ -= kCallerBytes + oldest->second.answer.size();
    unnamed_.erase(oldest);
  }
}

void Callers::attach(uint64_t caller, std::string_view name) {
  auto predecessor = named_.extract(std::exchange(names_[std::string(name)], caller));
  named_[caller] = predecessor ? std::move(predecessor.mapped()) : LastCommand{};
}

}  // namespace caisson::recipes
