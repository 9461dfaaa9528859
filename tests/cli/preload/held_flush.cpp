// SPDX-License-Identifier: BSD-3-Clause
// A slow disk, for LD_PRELOAD. A flush waits while the file CAISSON_TEST_HOLD_FLUSHES exists. With
// CAISSON_TEST_FLUSH_US, a sleep of that length takes its place.
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cstdlib>

namespace {

// False: the real flush is left out.
bool delay_flush() {
  const char* const hold = std::getenv("CAISSON_TEST_HOLD_FLUSHES");
  while (hold != nullptr && access(hold, F_OK) == 0) usleep(10'000);
  const char* const us = std::getenv("CAISSON_TEST_FLUSH_US");
  if (us != nullptr) usleep(static_cast<useconds_t>(std::strtoul(us, nullptr, 10)));
  return us == nullptr;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" [[gnu::visibility("default")]] int fdatasync(int descriptor) {
  return delay_flush() ? static_cast<int>(syscall(SYS_fdatasync, descriptor)) : 0;
}

extern "C" [[gnu::visibility("default")]] ssize_t pwritev2(int descriptor, const iovec* parts,
                                                           int count, off_t at, int flags) {
  if ((flags & RWF_DSYNC) != 0 && !delay_flush()) flags = 0;
  return syscall(SYS_pwritev2, descriptor, parts, count, at, 0, flags);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
