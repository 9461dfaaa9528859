// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/disk_file.hpp"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <system_error>
#include <utility>

#include "base/clock.hpp"
#include "base/own_thread.hpp"
#include "base/unheld_read.hpp"
#include "pmem/front_scrubber.hpp"

namespace caisson::pmem {

namespace {

constexpr uint64_t kWaitStepNs = 1'000'000;
// A longer time between two looks was a pause of the owner, and says nothing about the disk.
constexpr uint64_t kLookGapMaxNs = 1'000'000'000;
// The blocks before the ring are scrubbed along with the entries, but no more often than this.
constexpr uint64_t kFrontEveryNs = 5'000'000'000;

// Writes all of `parts` from `at` on. Returns 0 or an errno.
int write_whole(int fd, uint64_t at, std::span<iovec> parts) {
  while (!parts.empty()) {
    const ssize_t written =
        ::pwritev(fd, parts.data(), static_cast<int>(parts.size()), static_cast<off_t>(at));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return written < 0 ? errno : EIO;
    auto left = static_cast<size_t>(written);
    at += left;
    for (; !parts.empty() && left >= parts[0].iov_len; parts = parts.subspan(1))
      left -= parts[0].iov_len;
    if (parts.empty()) break;
    parts[0] = {static_cast<char*>(parts[0].iov_base) + left, parts[0].iov_len - left};
  }
  return 0;
}

}  // namespace

std::string disk_fault_text(int error) {
  const bool full = error == ENOSPC || error == EDQUOT;
  return "its disk has failed (" + std::system_category().message(error) +
         "), and the replica takes part in nothing: " +
         (full ? "free some space" : "look after the disk") +
         ", and start the node again. The entries on the disk are kept";
}

DiskFile::DiskFile(std::unique_ptr<FileRegion> file, Hooks hooks, Limits limits)
    : file_(std::move(file)), hooks_(std::move(hooks)), limits_(limits) {}

Result<std::unique_ptr<DiskFile>> DiskFile::open(const std::string& path, Hooks hooks,
                                                 Limits limits) try {
  auto file = FileRegion::open_to_describe(path);
  if (!file) return tl::unexpected(file.error());
  const int fd = (*file)->fd();
  // A copy, or a run with emulated persistence, may have left the file in the page cache.
  if (::fsync(fd) != 0) return tl::unexpected(os_error("cannot flush region", path, errno));
  std::vector<std::byte> front(RegionLayout((*file)->geometry()).salvage_at);
  // A block that cannot be read stays blank, like a slot that was never written.
  for (size_t at = 0; at < front.size(); at += kBlockBytes)
    static_cast<void>(!::pread(fd, &front[at], kBlockBytes, static_cast<off_t>(at)));
  (void)::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  // Where the file system refuses this, the same writes go through the page cache.
  (void)::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_DIRECT);
  std::unique_ptr<DiskFile> disk(new DiskFile(std::move(*file), std::move(hooks), limits));
  disk->front_ = std::move(front);
  disk->file_bytes_ = static_cast<uint64_t>(::lseek(fd, 0, SEEK_END));
  disk->thread_ = own_thread("caisson-disk", [raw = disk.get()] { raw->run(); });
  return disk;
} catch (const std::system_error& error) {
  return fail(Code::io, std::string("cannot start a thread for the disk: ") + error.what() +
                            "; raise the limit on threads (ulimit -u)");
}

DiskFile::~DiskFile() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  begun_.notify_one();
  if (thread_.joinable()) thread_.join();
}

DiskLayout DiskFile::layout() const {
  const Geometry& geometry = file_->geometry();
  const RegionLayout places(geometry);
  DiskLayout layout{geometry, kSuperblockAt, places.salvage_at, {}};
  for (const uint32_t slot : file_->manifest().slot_of_segment)
    layout.segments_at.push_back(places.slots_at + slot * geometry.segment_bytes);
  return layout;
}

int DiskFile::read(uint64_t at, std::span<std::byte> out) {
  while (!out.empty()) {
    const ssize_t got = ::pread(file_->fd(), out.data(), out.size(), static_cast<off_t>(at));
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return got < 0 ? errno : EIO;
    at += static_cast<uint64_t>(got);
    out = out.subspan(static_cast<size_t>(got));
  }
  return 0;
}

// ---- The owner ----

int DiskFile::try_read(uint64_t at, std::span<std::byte> out) {
  const std::lock_guard lock(mutex_);
  if (!reading_) {
    reading_ = {at, out, EINPROGRESS};
    begun_.notify_one();
  }
  const int result = reading_->result;
  if (result != EINPROGRESS) reading_.reset();
  return result;
}

void DiskFile::look_at_size() {
  if (const uint64_t now = rewrites_.load(); std::exchange(rewrites_told_, now) != now)
    hooks_.warn(file_->path() + " was cut short, and is written anew from memory: find out why");
  if (error() != 0 || !cut_short()) return;
  const std::lock_guard lock(mutex_);
  rewrite_due_ = true;
  begun_.notify_one();
}

void DiskFile::begin_flush(std::span<const Write> writes) {
  looked_ns_ = monotonic_ns();
  taken_ns_ = 0;
  {
    const std::lock_guard lock(mutex_);
    writes_ = writes;
    busy_.store(true, std::memory_order_release);
  }
  begun_.notify_one();
}

bool DiskFile::flush_ended() {
  if (!busy()) return true;
  const uint64_t now_ns = monotonic_ns();
  taken_ns_ += std::min(now_ns - std::exchange(looked_ns_, now_ns), kLookGapMaxNs);
  return false;
}

bool DiskFile::hangs() const { return busy() && taken_ns_ >= limits_.hangs_after_ns; }

bool DiskFile::idle_within(uint64_t ns) {
  std::unique_lock lock(mutex_);
  return ended_.wait_for(lock, std::chrono::nanoseconds(ns),
                         [this] { return !busy() && !rewrite_due_; });
}

void DiskFile::await_flush() {
  const uint64_t since_ns = monotonic_ns();
  while (!idle_within(kWaitStepNs) && !flush_ended())
    hooks_.while_waiting(monotonic_ns() - since_ns);
}

bool DiskFile::finish() { return idle_within(limits_.hangs_after_ns); }

void DiskFile::fail_with(int error) {
  int none = 0;
  error_.compare_exchange_strong(none, error);
}

// ---- The disk's thread ----

void DiskFile::run() {
  const auto read_due = [this] { return reading_ && reading_->result == EINPROGRESS; };
  FrontScrubber scrubber(*this);
  // Each block has a flush of its own, because both slots of the superblock could tear in one.
  const auto scrub_front = [&] {
    const auto salvage = std::ranges::find(memory_, front_.size(), &Write::at);
    for (const auto& repair : scrubber.look(front_, salvage->bytes)) {
      const Write write{repair.at, repair.block};
      if (error() == 0) fail_with(flush_whole_file({&write, 1}));
    }
  };
  for (uint64_t front_due_ns = 0;;) {
    std::unique_lock lock(mutex_);
    begun_.wait(lock, [&] { return stop_ || busy() || rewrite_due_ || read_due(); });
    const bool flushes = busy();
    if (!flushes && !rewrite_due_) {
      if (stop_) return;
      lock.unlock();
      const int result = read(reading_->at, reading_->out);
      if (error() == 0 && monotonic_ns() >= front_due_ns) {
        front_due_ns = monotonic_ns() + kFrontEveryNs;
        scrub_front();
      }
      lock.lock();
      reading_->result = result;
      continue;
    }
    const auto writes = flushes ? writes_ : std::span<const Write>();
    lock.unlock();
    if (error() == 0) fail_with(hooks_.flushes->time([&] { return flush_whole_file(writes); }));
    lock.lock();
    rewrite_due_ = false;
    if (flushes) busy_.store(false, std::memory_order_release);
    const bool told = !stop_;
    lock.unlock();
    ended_.notify_one();
    if (told) hooks_.flush_ended();
  }
}

// Unlike fstat(), this does not make the next write change the file's times.
bool DiskFile::cut_short() const {
  return static_cast<uint64_t>(::lseek(file_->fd(), 0, SEEK_END)) < file_bytes_;
}

// It looks before the writes, too, because they may give the file its size back.
int DiskFile::flush_whole_file(std::span<const Write> writes) {
  int error = cut_short() ? write_anew() : 0;
  if (error == 0) error = write_and_flush(writes);
  for (const Write& write : writes) {
    if (write.at < front_.size()) std::ranges::copy(write.bytes, &front_[write.at]);
  }
  return error == 0 && cut_short() ? write_anew() : error;
}

// The front comes last, so that no start takes a part of the file for a whole one.
// The owner may store meanwhile, and its next flush writes these bytes again.
int DiskFile::write_anew() {
  struct alignas(kBlockBytes) Piece : std::array<std::byte, size_t{1} << 20> {};
  const auto piece = std::make_unique<Piece>();
  int error = ::ftruncate(file_->fd(), 0) == 0 && ::fsync(file_->fd()) == 0 ? 0 : errno;
  const auto put = [&](const Write& write) {
    [[maybe_unused]] const UnheldRead unheld;
    for (size_t at = 0; error == 0 && at < write.bytes.size(); at += piece->size()) {
      iovec part{piece->data(), std::min(piece->size(), write.bytes.size() - at)};
      std::memcpy(part.iov_base, &write.bytes[at], part.iov_len);
      error = write_whole(file_->fd(), write.at + at, {&part, 1});
    }
  };
  std::ranges::for_each(memory_, put);
  if (error == 0 && ::ftruncate(file_->fd(), static_cast<off_t>(file_bytes_)) != 0) error = errno;
  if (error == 0) error = write_and_flush({});
  put({0, front_});
  if (error == 0) ++rewrites_;
  return error == 0 ? write_and_flush({}) : error;
}

// Writes that adjoin on the disk become one request.
int DiskFile::write_and_flush(std::span<const Write> writes) const {
  std::array<iovec, 32> parts{};
  while (!writes.empty()) {
    size_t count = 0;
    for (uint64_t end = writes[0].at;
         count < std::min(writes.size(), parts.size()) && writes[count].at == end; ++count) {
      const std::span<const std::byte> bytes = writes[count].bytes;
      parts[count] = {const_cast<std::byte*>(bytes.data()), bytes.size()};
      end += bytes.size();
    }
    const int error = write_whole(file_->fd(), writes[0].at, std::span(parts).first(count));
    if (error != 0) return error;
    writes = writes.subspan(count);
  }
  return ::fdatasync(file_->fd()) == 0 ? 0 : errno;
}

}  // namespace caisson::pmem
