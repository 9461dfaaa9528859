// SPDX-License-Identifier: BSD-3-Clause
// Asks the kernel whether one certain process still lives, at the price of one poll().
#pragma once

#include "base/files.hpp"
#include "pmem/process_identity.hpp"

namespace caisson::pmem {

class ProcessWatch {
 public:
  // Watches `process`. Does nothing if it is watched already, or cannot be: unknown, gone, in
  // another pid namespace.
  void watch(const ProcessIdentity& process);
  void stop() { pidfd_ = Descriptor(); }

  // True only if `process` is the one watched and none of its threads can store any more. The
  // kernel reports it late, after it has torn down the address space.
  bool dead(const ProcessIdentity& process) const;

 private:
  ProcessIdentity process_;
  Descriptor pidfd_;
};

}  // namespace caisson::pmem
