// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/memory_mark.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <span>

#include "base/files.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "pmem/process_identity.hpp"

namespace caisson::engine {

namespace {

// If the data was copied with hard links, two replicas share this file, but the mark of one says
// nothing of the other. So the file at `path` becomes one of its own, if possible.
void part_from_copies(const std::string& path, std::span<const std::byte> bytes) {
  const std::string own = path + ".own";
  const Descriptor file(own, O_WRONLY | O_CREAT | O_TRUNC);
  const bool whole =
      file.fd() >= 0 && ::pwrite(file.fd(), bytes.data(), bytes.size(), 0) == std::ssize(bytes);
  if (!whole || ::rename(own.c_str(), path.c_str()) != 0) ::unlink(own.c_str());
}

}  // namespace

std::string marks_directory(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::path home = std::filesystem::absolute(directory, ignored).lexically_normal();
  if (!home.has_filename()) home = home.parent_path();  // "data/"
  return home.string() + ".marks";
}

std::string mark_path(const std::string& directory, std::string_view log_name) {
  return marks_directory(directory) + "/" + std::string(log_name);
}

MemoryMark::MemoryMark(std::string path, const LogIdentity& log,
                       const std::array<uint8_t, 16>& region_file, Persistence persistence)
    : path_(std::move(path)), persistence_(persistence) {
  mark_.log = log;
  mark_.region_file = region_file;
  mark_.boot = pmem::this_process().boot;
}

log::Remembered MemoryMark::recall() {
  const Descriptor file(path_, O_RDONLY);
  std::array<std::byte, kMarkFileBytes> bytes{};
  if (file.fd() < 0 || pread(file.fd(), bytes.data(), bytes.size(), 0) < 0) return {};
  grace_.emplace();
  struct stat info {};
  if (::fstat(file.fd(), &info) == 0 && info.st_nlink > 1) part_from_copies(path_, bytes);
  const auto found = newest_mark(bytes);
  if (!found) return {};
  mark_.generation = found->generation;
  const bool of_this = found->log == mark_.log && found->region_file == mark_.region_file;
  const bool power_may_be_lost =
      persistence_ == Persistence::emulated && found->boot != mark_.boot && !found->ended;
  return of_this && !power_may_be_lost ? found->memory : log::Remembered{};
}

Result<void> MemoryMark::keep(const log::Remembered& memory, bool ended) {
  log::Remembered elsewhere = memory;
  elsewhere.committed = mark_.memory.committed;
  const auto now = std::chrono::steady_clock::now();
  const bool due = elsewhere != mark_.memory || now - written_ >= kPositionsEvery;
  if (!ended && (memory == mark_.memory || !due)) return {};
  if (!ended && grace_ && grace_->just_deleted(path_)) return {};
  const Mark before = mark_;
  mark_.memory = memory;
  mark_.ended = ended;
  ++mark_.generation;
  written_ = now;
  auto written = write();
  if (written) {
    grace_.emplace();
  } else {
    mark_ = before;
  }
  return written;
}

// Writes in place, because a full file system has room for the file once it is there.
Result<void> MemoryMark::write() {
  const auto failed = [this](const std::string& why) {
    return fail(Code::io, "the mark " + path_ + " cannot be written (" + why +
                              "): this replica runs, but would not notice that its data "
                              "directory was put back from an older copy");
  };
  const std::filesystem::path marks = std::filesystem::path(path_).parent_path();
  if (!file_at(marks.parent_path().string())) return failed("its directories were deleted");
  const auto there = make_directory(marks.string());
  if (!there) return failed(there.error().message);
  const Descriptor file(path_, O_WRONLY | O_CREAT);
  if (file.fd() < 0) return failed(std::strerror(errno));
  const MarkBytes bytes = encode(mark_);
  const auto at = static_cast<off_t>(mark_.generation % 2 * kMarkSlotBytes);
  const ssize_t n = pwrite(file.fd(), bytes.data(), bytes.size(), at);
  if (n < 0) return failed(std::strerror(errno));
  if (n != static_cast<ssize_t>(bytes.size())) return failed("no space");
  return {};
}

}  // namespace caisson::engine
