// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/file_watch.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>

#include <array>

namespace caisson::engine {

FileWatch::FileWatch() : changes_(::inotify_init1(IN_CLOEXEC)), wakes_(::eventfd(0, EFD_CLOEXEC)) {}

std::unique_ptr<FileWatch> FileWatch::open(const std::vector<std::string>& paths) {
  // A file that is deleted while it is open only has its attributes changed.
  constexpr uint32_t kChanges =
      IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVE | IN_MOVE_SELF;
  std::unique_ptr<FileWatch> watch(new FileWatch());
  if (!watch->changes_ || !watch->wakes_) return nullptr;
  for (const std::string& path : paths) {
    if (::inotify_add_watch(watch->changes_.fd(), path.c_str(), kChanges) < 0) return nullptr;
  }
  return watch;
}

bool FileWatch::sleep(std::chrono::milliseconds most) const {
  std::array<pollfd, 2> fds{{{changes_.fd(), POLLIN, 0}, {wakes_.fd(), POLLIN, 0}}};
  return ::poll(fds.data(), fds.size(), static_cast<int>(most.count())) != 0;
}

void FileWatch::wake() const { (void)::eventfd_write(wakes_.fd(), 1); }

}  // namespace caisson::engine
