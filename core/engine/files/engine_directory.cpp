// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/engine_directory.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "base/errors.hpp"
#include "base/file_identity.hpp"
#include "base/files.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "pmem/backing_file.hpp"
#include "pmem/process_identity.hpp"

namespace caisson::engine {

namespace {

tl::unexpected<Error> os_failure(const std::string& what, int error, const std::string& cure) {
  // `exists` would say that a log is there already.
  return fail(error == EEXIST ? Code::io : code_of_errno(error),
              what + ": " + std::strerror(error) + cure);
}

constexpr std::chrono::milliseconds kLook{2};

// The text by which the owner of a data directory names itself in the lock file: "PID START_TICKS
// PID_NAMESPACE BOOT", or only the PID if there is no /proc. An owner that ends in good order
// overwrites it with newlines. A container may have a boot id of its own, which says nothing about
// a restart of the machine. So the digits of the machine's boot id are capitals.
std::string words_of(const pmem::ProcessIdentity& process) {
  if (!process.known()) return formatted("{}\n", getpid());
  std::string words =
      formatted("{} {} {} ", process.pid, process.start_ticks, process.pid_namespace);
  const char* const digits =
      pmem::boot_id_is_the_machines() ? "0123456789ABCDEF" : "0123456789abcdef";
  for (const uint8_t byte : process.boot) {
    words += digits[byte >> 4];
    words += digits[byte & 15];
  }
  return words + '\n';
}

struct Owner {
  pmem::ProcessIdentity process;
  bool machines_boot = false;
};

// The lock file always keeps this length. If it shrank, a full file system might not give the page
// back, and a replica that needs no new space could not start.
constexpr size_t kLockBytes = 120;  // room for the longest words, in one page

bool write_words(int fd, std::string words) {
  words.resize(kLockBytes, '\n');
  return pwrite(fd, words.data(), words.size(), 0) == static_cast<ssize_t>(words.size()) &&
         ftruncate(fd, kLockBytes) == 0;
}

// Reads the owner from the lock file. If the text cannot be understood, only the process number is
// used.
Owner owner_in(int fd) {
  char text[128] = {};
  const ssize_t n = pread(fd, text, sizeof text - 1, 0);
  std::istringstream words(std::string(text, n > 0 ? static_cast<size_t>(n) : 0));
  pmem::ProcessIdentity owner, number;
  std::string boot;
  words >> owner.pid;
  number.pid = words ? owner.pid : 0;
  words >> owner.start_ticks >> owner.pid_namespace >> boot;
  if (!words || boot.size() != 2 * owner.boot.size()) return {number};
  for (size_t i = 0; i < owner.boot.size(); ++i) {
    const char* const digits = boot.data() + 2 * i;
    if (std::from_chars(digits, digits + 2, owner.boot[i], 16).ptr != digits + 2) return {number};
  }
  return {owner, boot.find_first_of("ABCDEF") != std::string::npos};
}

// Waits until the previous owner is gone, because it may have been killed. The kernel releases its
// lock and its RDMA connections in no promised order, and peers may write to its memory through
// these connections until it is gone. A process in another pid namespace cannot be observed, and is
// not waited for.
bool await_gone(const Owner& owner, std::chrono::milliseconds patience) {
  const pmem::ProcessIdentity self = pmem::this_process();
  const pmem::ProcessIdentity& before = owner.process;
  if (before.pid_namespace != self.pid_namespace || before.pid == self.pid) return true;
  // After a restart of the machine, another process may have the owner's number, and may have
  // started in the same hundredth of a second. A new boot id proves that the owner is gone.
  if (owner.machines_boot && before.boot != self.boot && pmem::boot_id_is_the_machines()) {
    return true;
  }
  const auto until = std::chrono::steady_clock::now() + patience;
  while (before.known() && !pmem::proven_dead(before)) {
    if (std::chrono::steady_clock::now() >= until) return false;
    std::this_thread::sleep_for(kLook);
  }
  return true;
}

}  // namespace

std::string region_path(const std::string& directory, std::string_view log_name) {
  return directory + "/logs/" + std::string(log_name) + "/region";
}

std::string heartbeat_path(const std::string& directory) { return directory + "/heartbeat"; }

std::string post_path(const std::string& directory) { return directory + "/post"; }

std::string creation_mark_path(const std::string& directory) { return directory + "/creating"; }

std::string catalogue_mark_path(const std::string& directory) {
  return directory + "/has-catalogue";
}

Result<void> make_mark(const std::string& path) {
  if (!Descriptor(path, O_WRONLY | O_CREAT)) {
    return os_failure(
        "cannot create " + path, errno,
        errno == ENOSPC ? "; free some space there" : "; check the directory's owner and rights");
  }
  return pmem::sync_directory(std::filesystem::path(path).parent_path().string());
}

Result<void> make_directory(const std::string& path) {
  std::error_code error(make_path(path), std::generic_category());
  if (!error) std::filesystem::create_directories(path, error);  // refuses a file of this name
  if (!error) return {};
  return os_failure("cannot make the directory " + path, error.value(),
                    error.value() == ENOSPC ? "; free some space there"
                                            : "; check its parent's owner and rights");
}

Error directory_replaced(const std::string& directory) {
  return {Code::damaged,
          "the data directory " + directory +
              " was removed or replaced while this node runs. This process may hold the last "
              "copy of its logs: stop it only if the other replicas are sound, or "
              "the logs are saved (caisson backup make)"};
}

bool file_exists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

bool may_exist(const std::string& path) {
  std::error_code error;
  return std::filesystem::status(path, error).type() != std::filesystem::file_type::not_found;
}

Result<NodeLock> NodeLock::take(const std::string& directory, std::chrono::milliseconds patience) {
  const std::string path = directory + "/lock";
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, data_mode_in(directory));
  if (fd < 0) {
    return os_failure("cannot open " + path, errno,
                      errno == ENOENT ? "; create the replica first, or correct its directory"
                                      : "; check the directory's owner and rights");
  }
  const bool locked = flock(fd, LOCK_EX | LOCK_NB) == 0;
  const int error = locked ? 0 : errno;
  const Owner before = owner_in(fd);
  if (!locked) {
    ::close(fd);
    if (error != EWOULDBLOCK) return os_failure("cannot lock " + path, error, "");
    return fail(Code::busy, directory + " is in use by " + pmem::describe(before.process) +
                                ": a replica runs once; stop that process first");
  }
  NodeLock lock;
  lock.fd_ = fd;
  struct stat info {};
  if (fstat(fd, &info) == 0 && info.st_nlink > 1) {
    lock.abandon();
    const std::string own = shell_word(directory), shared = shell_word(directory + ".shared");
    return fail(Code::busy,
                directory +
                    " shares its files with another copy (hard links, as cp -l makes "
                    "them), so one replica destroys the data of the other. Give this one "
                    "files of its own: mv " +
                    own + " " + shared + " && cp -a " + shared + " " + own);
  }
  if (!await_gone(before, patience)) {
    lock.abandon();
    return fail(Code::busy, directory + " was in use by " + pmem::describe(before.process) +
                                ", which has let go of " + path +
                                " but is not gone: its peers may still write to this memory. Stop "
                                "that process, or restart the machine if it cannot end");
  }
  if (!write_words(lock.fd_, words_of(pmem::this_process()))) {
    return os_failure("cannot write " + path, errno, "; free some space there");
  }
  return lock;
}

Result<bool> NodeLock::taken(const std::string& directory) {
  const std::string path = directory + "/lock";
  const Descriptor file(path, O_RDONLY);
  if (!file && errno == ENOENT) return false;
  if (!file) return os_failure("cannot open " + path, errno, "; give this user the right to read");
  const int error = flock(file.fd(), LOCK_SH | LOCK_NB) == 0 ? 0 : errno;
  if (error != 0 && error != EWOULDBLOCK) return os_failure("cannot lock " + path, error, "");
  return error != 0;
}

bool NodeLock::of(const std::string& directory) const {
  return held() && leads_to(directory + "/lock", fd_);
}

NodeLock::NodeLock(NodeLock&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

NodeLock& NodeLock::operator=(NodeLock&& other) noexcept {
  std::swap(fd_, other.fd_);
  return *this;
}

void NodeLock::release() {
  if (fd_ < 0) return;
  (void)write_words(fd_, "");
  abandon();
}

void NodeLock::abandon() {
  if (fd_ < 0) return;
  (void)flock(fd_, LOCK_UN);  // otherwise a child that was forked meanwhile keeps the lock
  ::close(std::exchange(fd_, -1));
}

}  // namespace caisson::engine
