// SPDX-License-Identifier: BSD-3-Clause
// A process whose output leaves only when everything that it depends on is durable. Inputs are
// commands, and outputs stay in the replicated state until they were sent. After a crash,
// send_outputs() of any handle sends them again. state_machine.hpp lists the errors of every call.
#pragma once

#include <span>
#include <vector>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

// The rules for a Machine hold for a Process, too.
class Process {
 public:
  virtual ~Process() = default;
  virtual std::vector<std::string> step(std::string_view input) = 0;  // returns the outputs
  virtual std::string save() const = 0;
  [[nodiscard]] virtual bool load(std::string_view saved) = 0;
};

// Grows strictly from each output of a process to the next.
struct OutputToken {
  Token input;
  uint64_t index = 0;  // among the outputs of that input
  auto operator<=>(const OutputToken&) const = default;
  auto fields() { return std::tie(input, index); }
};

struct Output {
  OutputToken token;
  std::string bytes;
  auto fields() { return std::tie(token, bytes); }
};

// The check at a receiver, for the outputs of one process. Store `last` atomically with the effect
// of the output.
struct Receiver {
  OutputToken last;
  [[nodiscard]] bool is_new(const OutputToken& token) {
    if (token <= last) return false;
    last = token;
    return true;
  }
};

// An entry of another log that may not be committed yet. The token is from a completion below
// Durability::persisted, or from a speculative subscription.
struct Dependency {
  Log* log = nullptr;
  Token token;
};

// Returns once the entry is committed. revoked: it is lost for good · trimmed: the log has dropped
// the position, so the outcome is unknown · the errors of Log::read_point().
Result<void> await_durable(const Dependency& dependency, uint64_t timeout_ns);

class ResilientProcess : public Handle {
 public:
  static Result<ResilientProcess> open(Log& log, std::string_view kind,
                                       std::shared_ptr<Process> process,
                                       const Options& options = {});

  // Waits for the dependencies, and returns once the input is committed. The input takes effect
  // once, but step() may run only in a later call, such as sync(). If a dependency fails, the error
  // is that of await_durable(), with `again` for timed_out, and the process never sees the input.
  Result<void> input(std::string_view bytes, std::span<const Dependency> dependencies = {});
  // Takes an output of the process named `source` as input. Pass the outputs in their order,
  // because an output is dropped if this process has had it, or a later one of `source`.
  Result<void> input_from(std::string_view source, const Output& output);

  // Calls `deliver` for each output that is not known to be sent, in order, and returns their
  // number. `deliver` returns once the receiver has the output. Its first error ends the call.
  Result<size_t> send_outputs(const std::function<Result<void>(const Output&)>& deliver);

 private:
  ResilientProcess(Handle handle, uint64_t timeout_ns)
      : Handle(std::move(handle)), timeout_ns_(timeout_ns) {}
  uint64_t timeout_ns_;
};

}  // namespace caisson::recipes
