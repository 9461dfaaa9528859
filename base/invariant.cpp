// SPDX-License-Identifier: BSD-3-Clause
#include "base/invariant.hpp"

#include <unistd.h>

#include <cstdlib>
#include <cstring>

namespace caisson {

// One write(2) takes no lock that a stopped thread could hold, and keeps the line in one piece.
void abort_on_broken_invariant(const char* line) noexcept {
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, line, std::strlen(line));
  std::abort();
}

}  // namespace caisson
