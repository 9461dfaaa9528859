// SPDX-License-Identifier: BSD-3-Clause
// Signals that a command takes when it is ready for them, instead of in a handler.
#pragma once

#include <signal.h>

#include <initializer_list>
#include <optional>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::tools {

struct Signal {
  int number = 0;
  bool of_terminal = false;
};

// Its signals stay blocked for the rest of the process. The library's threads take no signals.
class SignalQueue {
 public:
  static Result<SignalQueue> open(std::initializer_list<int> numbers);

  void add(std::initializer_list<int> numbers);
  std::optional<Signal> take();                        // does not wait
  int descriptor() const { return descriptor_.fd(); }  // readable while a signal waits

 private:
  SignalQueue(Descriptor descriptor, const sigset_t& set)
      : descriptor_(std::move(descriptor)), set_(set) {}
  Descriptor descriptor_;
  sigset_t set_;
};

// Lets a blocked signal have its default effect on this process, or on its whole process group.
// Returns once the process goes on.
void suffer_signal(int number, bool whole_group);

}  // namespace caisson::tools
