// SPDX-License-Identifier: BSD-3-Clause
// The kernel's lock belongs to the process, so the child of a fork does not keep it. It ends when
// any descriptor of the file is closed, so a second replica of the process must not even open it.
#include "core/engine/archive/archive_lock.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <mutex>
#include <set>
#include <system_error>

#include "base/errors.hpp"
#include "base/text.hpp"

namespace caisson::engine {

namespace {

struct LockedArchives {
  std::mutex mutex;
  std::set<ArchiveLock::Key> keys;
};

// It never ends, because an engine may outlive the static objects.
LockedArchives& locked_archives() {
  static LockedArchives* const all = [] {
    const auto unlock = [] { locked_archives().mutex.unlock(); };
    (void)pthread_atfork([] { locked_archives().mutex.lock(); }, unlock, unlock);
    return new LockedArchives;
  }();
  return *all;
}

}  // namespace

ArchiveLock::~ArchiveLock() {
  file_.reset();
  const std::lock_guard lock(locked_archives().mutex);
  if (key_) locked_archives().keys.erase(*key_);
}

Result<void> ArchiveLock::take(const std::string& directory) {
  const auto unwritable = [&](int number) {
    return fail(code_of_errno(number),
                formatted("cannot write to {}: {}; correct that, or the key archive", directory,
                          std::generic_category().message(number)));
  };
  const auto used = [&] {
    return fail(Code::busy,
                "another node uses " + directory + ": give each replica a directory of its own");
  };
  if (const int number = make_path(directory); number != 0) return unwritable(number);
  struct stat about {};
  if (::stat(directory.c_str(), &about) != 0) return unwritable(errno);
  {
    const std::lock_guard lock(locked_archives().mutex);
    const auto [key, added] =
        locked_archives().keys.emplace(::getpid(), about.st_dev, about.st_ino);
    if (!added) return used();
    key_ = *key;
  }
  const Descriptor& file = file_.emplace(directory + "/lock", O_RDWR | O_CREAT);
  if (!file) return unwritable(errno);
  struct flock whole {};
  whole.l_type = F_WRLCK;
  if (fcntl(file.fd(), F_SETLK, &whole) == 0 || (errno != EAGAIN && errno != EACCES)) return {};
  file_.reset();
  return used();
}

bool ArchiveLock::held() const {
  struct stat about {};
  return file_ && ::fstat(file_->fd(), &about) == 0 && about.st_nlink != 0;
}

}  // namespace caisson::engine
