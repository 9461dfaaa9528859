// SPDX-License-Identifier: BSD-3-Clause
// Brings the region of a disk into memory.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/text.hpp"
#include "pmem/disk_region.hpp"
#include "pmem/front_scrubber.hpp"
#include "pmem/region_format.hpp"

namespace caisson::pmem {

namespace {

constexpr uint64_t kReadBytes = uint64_t{1} << 20;
// A disk with more has failed as a whole, and each attempt may take seconds.
constexpr size_t kUnreadableBlocksMax = 64;
// The ring is one slot of its memory.
constexpr std::array<uint32_t, 1> kOnlySlot{0};

}  // namespace

DiskRegion::DiskRegion(std::unique_ptr<Disk> disk, DiskLayout layout,
                       std::unique_ptr<RingImage> image)
    : layout_(std::move(layout)), image_(std::move(image)), disk_(std::move(disk)) {
  // So that appends allocate nothing.
  dirty_.reserve(64);
  writes_.reserve(64);
  queued_.reserve(4);
  spare_superblock_.reserve(kSuperblockPayloadBytesMax);
}

Result<std::unique_ptr<DiskRegion>> DiskRegion::open(std::unique_ptr<Disk> disk, DiskLayout layout,
                                                     const std::string& name,
                                                     std::unique_ptr<RingImage> image) try {
  if (image == nullptr || image->memory.segment_bytes != layout.geometry.ring_bytes) {
    auto reserved = RingImage::reserve(layout.geometry.ring_bytes, name);
    if (!reserved) return tl::unexpected(reserved.error());
    image = std::move(*reserved);
  }
  std::unique_ptr<DiskRegion> region(
      new DiskRegion(std::move(disk), std::move(layout), std::move(image)));
  const auto failed = [&](const char* what, int error) {
    return fail(Code::io,
                formatted("region {} cannot be {}: {}; look after the disk, and start the "
                          "node again",
                          name, what, std::strerror(error)));
  };
  if (const int error = region->read_all(); error != 0) return failed("read", error);
  if (const auto found = region->read_superblock(); !found)
    return fail(found.error().code, "region " + name + ": superblock: " + found.error().message);
  // An earlier process may have died before the newest slot was flushed. That slot has to be
  // persistent before the other one is overwritten.
  region->add_newest_slot();
  region->disk_->begin_flush(region->writes_);
  region->disk_->await_flush();
  if (region->outcome() != Code::ok) return failed("written", region->disk_error());
  return region;
} catch (const std::bad_alloc&) {
  return fail(Code::no_space, "region " + name + " does not fit into memory: give the node more");
}

Result<std::unique_ptr<RingImage>> RingImage::reserve(uint64_t ring_bytes,
                                                      const std::string& name) {
  auto image = std::make_unique<RingImage>();
  SlotFile& file = image->memory;
  image->descriptor = Descriptor(::memfd_create("caisson-ring", MFD_CLOEXEC));
  file = {image->descriptor.fd(), 0, ring_bytes, PROT_READ | PROT_WRITE, MAP_SHARED};
  const auto machine_bytes =
      static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::getpagesize());
  errno = ENOMEM;
  const bool reserved = file.fd >= 0 && ring_bytes < machine_bytes &&
                        ::fallocate(file.fd, 0, 0, static_cast<off_t>(ring_bytes)) == 0 &&
                        image->ring.map(file, kOnlySlot, RingMapping::Pages::gathered) == Code::ok;
  if (reserved) return image;
  return fail(
      Code::no_space,
      formatted("region {}: its ring of {} bytes has to fit into memory ({}): give the node "
                "more memory",
                name, ring_bytes, std::strerror(errno)));
}

// Zeros stand for a bad sector, which the scans then treat like other corrupt bytes.
int DiskRegion::read_around_faults(uint64_t at, std::span<std::byte> out) {
  const int error = disk_->read(at, out);
  const bool of_medium = error == EIO || error == ENODATA || error == EILSEQ;
  if (!of_medium || unreadable_.size() == kUnreadableBlocksMax) return error;
  if (out.size() == kBlockBytes) {
    std::ranges::fill(out, std::byte{0});
    unreadable_.push_back(at);
    return 0;
  }
  const size_t half = out.size() / kBlockBytes / 2 * kBlockBytes;
  const int first = read_around_faults(at, out.first(half));
  return first != 0 ? first : read_around_faults(at + half, out.subspan(half));
}

int DiskRegion::read_all() {
  int error = read_around_faults(layout_.superblock_at, {front_.block(0).data(), 2 * kBlockBytes});
  if (unreadable_.size() == 2) return EIO;  // the fault may pass, so this is no amnesia
  const uint64_t segment_bytes = geometry().segment_bytes;
  const bool known = !image_->superblock.empty() && read_superblock() == image_->superblock;
  std::vector<Disk::Write> memory{{layout_.salvage_at, salvage()}};
  for (size_t i = 0; i < layout_.segments_at.size() && error == 0; ++i) {
    const std::span segment(ring_.data() + i * segment_bytes, segment_bytes);
    if (!known) error = read_around_faults(layout_.segments_at[i], segment);
    memory.push_back({layout_.segments_at[i], segment});
  }
  disk_->keep_copy_of(memory);
  return error == 0 ? read_salvage(known ? image_->salvage_used_bytes : geometry().salvage_bytes)
                    : error;
}

int DiskRegion::read_salvage(uint64_t bytes) {
  for (uint64_t at = 0; at < bytes; at += kReadBytes) {
    const std::span piece = salvage_.bytes().subspan(at, std::min(kReadBytes, bytes - at));
    if (const int error = read_around_faults(layout_.salvage_at + at, piece); error != 0)
      return error;
    if (is_blank(piece)) ::madvise(piece.data(), piece.size(), MADV_DONTNEED);
  }
  return 0;
}

Code DiskRegion::map_again(RingMapping& mapping) const {
  return mapping.map(image_->memory, kOnlySlot, RingMapping::Pages::as_needed);
}

}  // namespace caisson::pmem
