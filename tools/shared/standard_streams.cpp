// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/standard_streams.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>

namespace caisson::tools {

namespace {

// Marks the /dev/null in place of a closed standard input. No shell opens an input in this way.
constexpr int kStandIn = O_RDWR | O_APPEND;

// The write function of a stdio stream whose cookie is a descriptor. 0 is an error.
ssize_t write_cookie(void* cookie, const char* bytes, size_t count) {
  const int error =
      write_waiting(static_cast<int>(reinterpret_cast<intptr_t>(cookie)), {bytes, count});
  errno = error;
  return error == 0 ? static_cast<ssize_t>(count) : 0;
}

void wait_where_it_would_not(int fd, std::FILE*& stream, int buffering) {
  const int flags = fcntl(fd, F_GETFL);
  // The flag stays as it is, because all processes that share the open file would see a change.
  if (flags < 0 || (flags & O_NONBLOCK) == 0) return;
  cookie_io_functions_t functions{};
  functions.write = write_cookie;
  std::FILE* const waiting =
      fopencookie(reinterpret_cast<void*>(static_cast<intptr_t>(fd)), "w", functions);
  if (waiting == nullptr) return;
  setvbuf(waiting, nullptr, buffering, BUFSIZ);
  stream = waiting;
}

}  // namespace

int write_waiting(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::write(fd, bytes.data(), bytes.size());
    if (n >= 0) {
      bytes.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      pollfd room{fd, POLLOUT, 0};
      if (::poll(&room, 1, -1) < 0 && errno != EINTR) return errno;
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

void prepare_standard_streams() {
  // An open takes the lowest free number.
  int fd = 0;
  while (fd >= 0 && fd <= STDERR_FILENO) fd = open("/dev/null", kStandIn);
  if (fd > STDERR_FILENO) close(fd);
  const bool terminal = isatty(STDOUT_FILENO) == 1;
  wait_where_it_would_not(STDOUT_FILENO, stdout, terminal ? _IOLBF : _IOFBF);
  wait_where_it_would_not(STDERR_FILENO, stderr, _IONBF);
}

bool standard_input_was_closed() {
  struct stat input {
  }, null{};
  return (fcntl(STDIN_FILENO, F_GETFL) & kStandIn) == kStandIn &&
         fstat(STDIN_FILENO, &input) == 0 && stat("/dev/null", &null) == 0 &&
         S_ISCHR(input.st_mode) && input.st_rdev == null.st_rdev;
}

}  // namespace caisson::tools
