// SPDX-License-Identifier: BSD-3-Clause
// A slow disk, for LD_PRELOAD: fdatasync waits while the file CAISSON_TEST_HOLD_FLUSHES exists.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>

extern "C" [[gnu::visibility("default")]] int fdatasync(int descriptor) {
  const char* const hold = std::getenv("CAISSON_TEST_HOLD_FLUSHES");
  while (hold != nullptr && access(hold, F_OK) == 0) usleep(10'000);
  return static_cast<int>(syscall(SYS_fdatasync, descriptor));
}
