// SPDX-License-Identifier: BSD-3-Clause
// The last command of each handle, with its answer. The table is part of the replicated state, so
// every copy recognises the same commands as repetitions.
#pragma once

#include <map>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct LastCommand {
  uint64_t number = 0;
  Token token;
  Code code = Code::ok;
  std::string answer;  // or the message of the error
  auto fields() { return std::tie(number, token, code, answer); }
};

class Callers {
 public:
  // The table forgets the unnamed callers that were silent longest, so that it stays this small.
  static constexpr size_t kBytesMax = 128 << 10;
  static constexpr size_t kCallerBytes = 32;
  // A longer answer reaches only the handle that sent the command, if no snapshot skips the
  // command.
  static constexpr size_t kAnswerBytesMax = 256;

  const LastCommand* find(uint64_t caller) const;
  // True if the table may have forgotten a command that lies after `position`.
  bool forgot_after(Position position) const { return forgotten_through_ > position; }
  void note(uint64_t caller, bool named, const LastCommand& command);
  // The caller takes the place of the last one with this name.
  void attach(uint64_t caller, std::string_view name);

  auto fields() { return std::tie(unnamed_, named_, names_, bytes_, forgotten_through_); }

 private:
  std::map<uint64_t, LastCommand> unnamed_;
  std::map<uint64_t, LastCommand> named_;
  std::map<std::string, uint64_t> names_;
  uint64_t bytes_ = 0;  // of `unnamed_`
  Position forgotten_through_;
};

}  // namespace caisson::recipes
