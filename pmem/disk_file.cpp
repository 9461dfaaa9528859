// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/disk_file.hpp"

#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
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
#include "base/invariant.hpp"
#include "base/unheld_read.hpp"

namespace caisson::pmem {

namespace {

constexpr uint64_t kWaitStepNs = 1'000'000;
constexpr uint64_t kRewrittenBytes = uint64_t{1} << 20;  // at a time
// A longer time between two looks was a pause of the owner, and says nothing about the disk.
constexpr uint64_t kLookGapMaxNs = 1'000'000'000;
// The blocks before the ring are scrubbed along with the entries, but no more often than this.
constexpr uint64_t kFrontEveryNs = 5'000'000'000;

// Writes all of `parts` from `at` on. Returns 0 or an errno.
int write_whole(int fd, uint64_t at, std::span<iovec> parts, int flags = 0) {
  while (!parts.empty()) {
    const ssize_t written =
        ::pwritev2(fd, parts.data(), static_cast<int>(parts.size()), static_cast<off_t>(at), flags);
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

// The first extent that ends after `at`. None: there is none, or the file system does not say.
std::optional<fiemap_extent> extent_after(int fd, uint64_t at) {
  alignas(fiemap) std::array<std::byte, sizeof(fiemap) + sizeof(fiemap_extent)> room{};
  auto* const map = reinterpret_cast<fiemap*>(room.data());
  map->fm_start = at;
  map->fm_length = FIEMAP_MAX_OFFSET - at;
  map->fm_extent_count = 1;
  if (::ioctl(fd, FS_IOC_FIEMAP, map) != 0 || map->fm_mapped_extents == 0) return std::nullopt;
  return *reinterpret_cast<const fiemap_extent*>(&room[sizeof(fiemap)]);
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
    : file_(std::move(file)),
      hooks_(std::move(hooks)),
      limits_(limits),
      own_crew_(hooks_.crew == nullptr ? std::make_unique<Crew>() : nullptr),
      crew_(own_crew_ != nullptr ? *own_crew_ : *hooks_.crew),
      task_(crew_, Crew::Kind::flush, [this](SocketEvents) {
        run();
        return Crew::kUntilRung;
      }) {}

Result<std::unique_ptr<DiskFile>> DiskFile::open(const std::string& path, Hooks hooks,
                                                 Limits limits) {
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
  const bool cached = ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_DIRECT) != 0;
  std::unique_ptr<DiskFile> disk(new DiskFile(std::move(*file), std::move(hooks), limits));
  disk->front_ = std::move(front);
  disk->file_bytes_ = static_cast<uint64_t>(::lseek(fd, 0, SEEK_END));
  disk->cached_ = cached;
  if (const int error = disk->write_unwritten(); error != 0)
    return tl::unexpected(os_error("cannot write region", path, error));
  return disk->crew_.start().map([&] { return std::move(disk); });
}

DiskFile::~DiskFile() { task_.stop(); }

// A sparse copy leaves blocks of the ring that are only allocated. The first write to one changes
// the file system's own data, too, and would make the first lap slow. They read as zeros.
int DiskFile::write_unwritten() const {
  const BlockMemory piece(kRewrittenBytes);
  bool written = false;
  for (uint64_t at = RegionLayout(file_->geometry()).slots_at; at < file_bytes_;) {
    const auto extent = extent_after(file_->fd(), at);
    if (!extent || extent->fe_length == 0) break;
    const uint64_t end = std::min<uint64_t>(extent->fe_logical + extent->fe_length, file_bytes_);
    at = round_up(std::max<uint64_t>(at, extent->fe_logical), kBlockBytes);
    while ((extent->fe_flags & FIEMAP_EXTENT_UNWRITTEN) != 0 && at + kBlockBytes <= end) {
      const uint64_t bytes = std::min(kRewrittenBytes, (end - at) / kBlockBytes * kBlockBytes);
      iovec part{piece.bytes().data(), bytes};
      // They are read first, so that a wrong map destroys nothing.
      if (!std::cmp_equal(::pread(file_->fd(), part.iov_base, bytes, static_cast<off_t>(at)),
                          bytes))
        break;
      if (const int error = write_whole(file_->fd(), at, {&part, 1}); error != 0) return error;
      written = true;
      at += bytes;
    }
    at = std::max(at, end);
  }
  return written ? write_and_flush({}) : 0;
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
    task_.ring();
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
  task_.ring();
}

void DiskFile::begin_flush(std::span<const Write> writes) {
  CAISSON_INVARIANT(!busy(), "a disk has one flush under way at a time");
  looked_ns_ = monotonic_ns();
  taken_ns_ = 0;
  {
    const std::lock_guard lock(mutex_);
    writes_ = writes;
    busy_.store(true, std::memory_order_release);
  }
  task_.ring();
}

bool DiskFile::flush_ended() {
  if (!busy()) return true;
  const uint64_t now_ns = monotonic_ns();
  const uint64_t gap_ns = now_ns - std::exchange(looked_ns_, now_ns);
  if (at_work_.load()) taken_ns_ += std::min(gap_ns, kLookGapMaxNs);
  return false;
}

bool DiskFile::hangs() const { return busy() && taken_ns_ >= limits_.hangs_after_ns; }

bool DiskFile::idle_within(uint64_t ns) {
  crew_.hand_out();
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

// ---- The task ----

void DiskFile::run() {
  at_work_.store(true);
  std::unique_lock lock(mutex_);
  const bool flushes = busy();
  const bool reads = reading_ && reading_->result == EINPROGRESS;
  const bool writes = flushes || rewrite_due_;
  const auto list = flushes ? writes_ : std::span<const Write>();
  lock.unlock();
  if (!writes) {
    if (reads) {
      const int result = hooks_.flushes->watch([this] { return read_and_scrub(); });
      lock.lock();
      reading_->result = result;
    }
    return at_work_.store(false);
  }
  if (error() == 0) fail_with(hooks_.flushes->time([&] { return flush_whole_file(list); }));
  at_work_.store(false);
  lock.lock();
  rewrite_due_ = false;
  if (flushes) busy_.store(false, std::memory_order_release);
  lock.unlock();
  ended_.notify_one();
  hooks_.flush_ended();
  if (reads) task_.ring();
}

int DiskFile::read_and_scrub() {
  const int result = read(reading_->at, reading_->out);
  if (error() == 0 && monotonic_ns() >= front_due_ns_) {
    front_due_ns_ = monotonic_ns() + kFrontEveryNs;
    const auto salvage = std::ranges::find(memory_, front_.size(), &Write::at);
    // Each block has a flush of its own, because both slots of the superblock could tear in one.
    for (const auto& repair : scrubber_.look(front_, salvage->bytes)) {
      const Write write{repair.at, repair.block.bytes()};
      if (error() == 0 && !salvage_ahead_.load()) fail_with(flush_whole_file({&write, 1}));
    }
  }
  return result;
}

// Unlike fstat(), this does not make the next write change the file's times.
bool DiskFile::cut_short() const {
  return static_cast<uint64_t>(::lseek(file_->fd(), 0, SEEK_END)) < file_bytes_;
}

// It looks before the writes, too, if they would give the file its size back.
int DiskFile::flush_whole_file(std::span<const Write> writes) {
  const bool reach_end = std::ranges::any_of(
      writes, [&](const Write& write) { return write.at + write.bytes.size() >= file_bytes_; });
  int error = reach_end && cut_short() ? write_anew() : 0;
  if (error == 0) error = write_and_flush(writes);
  for (const Write& write : writes) {
    if (write.at >= front_.size()) continue;
    CAISSON_INVARIANT(write.at + write.bytes.size() <= front_.size(),
                      "a write of the front ends before the salvage area");
    std::ranges::copy(write.bytes, &front_[write.at]);
  }
  return error == 0 && cut_short() ? write_anew() : error;
}

// The front comes last, so that no start takes a part of the file for a whole one.
// The owner may store meanwhile, and its next flush writes these bytes again.
int DiskFile::write_anew() {
  const BlockMemory piece(kRewrittenBytes);
  int error = ::ftruncate(file_->fd(), 0) == 0 && ::fsync(file_->fd()) == 0 ? 0 : errno;
  const auto put = [&](const Write& write) {
    [[maybe_unused]] const UnheldRead unheld;
    for (size_t at = 0; error == 0 && at < write.bytes.size(); at += kRewrittenBytes) {
      iovec part{piece.bytes().data(), std::min(kRewrittenBytes, write.bytes.size() - at)};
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

// Writes that adjoin on the disk become one request. If that is the only one, it flushes itself,
// which spares a disk with FUA the flush of its whole cache.
int DiskFile::write_and_flush(std::span<const Write> writes) const {
  std::array<iovec, 32> parts{};
  for (const size_t all = writes.size(); !writes.empty();) {
    size_t count = 0;
    for (uint64_t end = writes[0].at;
         count < std::min(writes.size(), parts.size()) && writes[count].at == end; ++count) {
      const std::span<const std::byte> bytes = writes[count].bytes;
      parts[count] = {const_cast<std::byte*>(bytes.data()), bytes.size()};
      end += bytes.size();
    }
    const auto request = std::span(parts).first(count);
    if (count == all) return write_whole(file_->fd(), writes[0].at, request, RWF_DSYNC);
    const int error = write_whole(file_->fd(), writes[0].at, request);
    if (error != 0) return error;
    writes = writes.subspan(count);
  }
  return ::fdatasync(file_->fd()) == 0 ? 0 : errno;
}

}  // namespace caisson::pmem
