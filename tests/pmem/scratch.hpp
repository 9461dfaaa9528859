// SPDX-License-Identifier: BSD-3-Clause
// Small regions and child processes, for tests of regions.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <span>
#include <string_view>

#include "pmem/file_region.hpp"
#include "tests/support/scratch.hpp"

namespace caisson::pmem::testing {

using test::Scratch;

// Runs `body` in a child process; its return value is the exit status. An exception ends the
// child, which would otherwise go on with the tests of its parent.
template <class Body>
pid_t spawn(Body body) noexcept {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(body());
  return child;
}

inline int exit_status(pid_t child) {
  int status = 0;
  if (::waitpid(child, &status, 0) != child) return -1;
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

inline constexpr auto kEmulated = PersistenceChoice::emulated;

inline std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text.data(), text.size()));
}

inline CreateOptions small_region(uint64_t ring_bytes = 1 << 20) {
  CreateOptions options;
  options.geometry = {ring_bytes, kSegmentBytesMin, 4 * kPageBytes};
  return options;
}

}  // namespace caisson::pmem::testing
