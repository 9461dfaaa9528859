// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/larger_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/invariant.hpp"
#include "base/unheld_read.hpp"

namespace caisson::pmem {

namespace {

constexpr AbSlots kIdentitySlots(SlotKind::identity, kIdentityAt, kIdentitySlotBytes);

// The first bytes of a region file, in memory.
class FrontCopy final : public SlotMedium {
 public:
  explicit FrontCopy(uint64_t n) : memory_(n) {}
  std::span<std::byte> all() const { return memory_.bytes(); }
  std::span<const std::byte> bytes(uint64_t at, uint64_t n) const override {
    return all().subspan(at, n);
  }
  void store(uint64_t at, const void* source, size_t n) override {
    std::memcpy(&all()[at], source, n);
  }
  void persist(uint64_t /*at*/, uint64_t /*n*/) override {}

 private:
  BlockMemory memory_;
};

bool reads_whole(int fd, uint64_t at, std::span<std::byte> out) {
  return std::cmp_equal(::pread(fd, out.data(), out.size(), static_cast<off_t>(at)), out.size());
}

}  // namespace

Result<Geometry> geometry_at(const std::string& path) {
  const auto file = BackingFile::open(path, BackingFile::Access::onlooker);
  if (!file) return tl::unexpected(file.error());
  HeaderMapping front;
  if (auto mapped = front.map(*file, kManifestAt, PROT_READ, Persistence::none); !mapped)
    return tl::unexpected(mapped.error());
  const auto found = kIdentitySlots.read(front);
  if (!found) return fail(found.error().code, path + ": identity: " + found.error().message);
  RegionIdentity identity{};
  if (found->payload.size() != sizeof identity)
    return fail(Code::damaged, path + ": identity: unexpected length");
  std::memcpy(&identity, found->payload.data(), sizeof identity);
  return Geometry{identity.ring_bytes, identity.segment_bytes, identity.salvage_bytes};
}

Result<std::unique_ptr<LargerFile>> LargerFile::open(const std::string& region,
                                                     const Geometry& geometry, Kind kind) {
  if (const char* fault = geometry_fault(geometry))
    return fail(Code::invalid, "region " + region + ": " + fault);
  std::unique_ptr<LargerFile> made(new LargerFile(geometry));
  const std::string path = path_beside(region);
  const uint64_t slots = made->layout_.segments + (kind == Kind::mapped ? kSpareSlotsDefault : 0);
  const uint64_t bytes = made->layout_.slots_at + slots * geometry.segment_bytes;
  auto file = BackingFile::open(path, BackingFile::Access::owner);
  made->found_ = file && file->bytes() == bytes;
  if (!made->found_) {
    file = BackingFile();
    ::unlink(path.c_str());
    file = BackingFile::create(path, bytes);
    if (!file) return tl::unexpected(file.error());
    if (auto named = file->publish(); !named) return tl::unexpected(named.error());
  }
  made->file_ = std::move(*file);
  // Where the file system refuses this, the same writes go through the page cache.
  if (kind != Kind::mapped) (void)::fcntl(made->file_.fd(), F_SETFL, O_DIRECT);
  if (kind != Kind::on_disk_with_image) return made;
  auto image = RingImage::reserve(geometry.ring_bytes, region);
  if (!image) return tl::unexpected(image.error());
  made->image_ = std::move(*image);
  return made;
}

bool LargerFile::serves(const Geometry& geometry) const {
  struct stat info {};
  return geometry == geometry_ && ::fstat(file_.fd(), &info) == 0 && info.st_nlink != 0;
}

Result<void> LargerFile::write(uint64_t at, std::span<const std::byte> blocks) const {
  while (!blocks.empty()) {
    const ssize_t n = ::pwrite(file_.fd(), blocks.data(), blocks.size(), static_cast<off_t>(at));
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return tl::unexpected(os_error("cannot write", file_.path(), n < 0 ? errno : EIO));
    at += static_cast<uint64_t>(n);
    blocks = blocks.subspan(static_cast<size_t>(n));
  }
  return {};
}

Result<void> LargerFile::copy_ring(const Region& old, Offset at, uint64_t n) {
  const bool first = !std::exchange(copied_, true);
  const uint64_t old_bytes = old.geometry().ring_bytes;
  const uint64_t step = std::min(kPieceBytes, old_bytes);
  const uint64_t end = first ? geometry_.ring_bytes : at.value + n;
  [[maybe_unused]] const UnheldRead unheld;
  for (uint64_t from = first ? 0 : at.value / step * step; from < end; from += step) {
    const std::byte* const wanted = old.ring_data() + from % old_bytes;
    const uint64_t place = from % geometry_.ring_bytes;
    const std::span held(image_ != nullptr ? image_->ring.data() + place : piece_.bytes().data(),
                         step);
    const bool known =
        image_ != nullptr
            ? !first
            : (found_ || !first) && reads_whole(file_.fd(), layout_.slots_at + place, held);
    if (known && std::memcmp(held.data(), wanted, step) == 0) continue;
    std::memcpy(held.data(), wanted, step);
    if (auto written = write(layout_.slots_at + place, held); !written) return written;
  }
  return {};
}

Result<void> LargerFile::write_salvage(uint64_t at, std::span<const std::byte> blocks) {
  if (image_ != nullptr)
    image_->salvage_used_bytes = std::max(image_->salvage_used_bytes, at + blocks.size());
  for (uint64_t done = 0; done < blocks.size(); done += kPieceBytes) {
    const auto part = piece_.bytes().first(std::min(kPieceBytes, blocks.size() - done));
    std::memcpy(part.data(), &blocks[done], part.size());
    if (auto written = write(layout_.salvage_at + at + done, part); !written) return written;
  }
  return {};
}

Result<void> LargerFile::flush() const {
  if (::fsync(file_.fd()) == 0) return {};
  return tl::unexpected(os_error("cannot flush", file_.path(), errno));
}

// The control cells are blank, so no grant is open. The owner's page counts the unsafe shutdowns.
Result<void> LargerFile::write_front(const FileRegion& old,
                                     std::span<const std::byte> superblock) const {
  FrontCopy front(layout_.salvage_at);
  if (!reads_whole(old.fd(), kOwnerAt, front.all().subspan(kOwnerAt, kOwnerBytes)))
    return tl::unexpected(os_error("cannot read", old.path(), EIO));
  const RegionIdentity identity{
      old.uuid(), geometry_.ring_bytes, geometry_.segment_bytes, geometry_.salvage_bytes, {}};
  std::vector<std::byte> manifest;
  encode_manifest(Manifest::identity_map(layout_.segments), manifest);
  const AbSlots of_manifest(SlotKind::manifest, kManifestAt, layout_.manifest_slot_bytes);
  for (const auto& [slots, payload] :
       {std::pair{kSuperblock, superblock},
        std::pair{of_manifest, std::span<const std::byte>(manifest)},
        std::pair{kIdentitySlots, std::as_bytes(std::span(&identity, 1))}}) {
    if (auto put = slots.write(front, payload, Region::Slots::both); !put)
      return tl::unexpected(put.error());
  }
  return write(0, front.all());
}

Result<void> LargerFile::replace(const FileRegion& old, std::span<const std::byte> superblock) {
  CAISSON_INVARIANT(copied_, "a file takes a region's place only with a copy of its ring");
  if (struct stat info{}; ::fstat(old.fd(), &info) == 0) (void)::fchmod(file_.fd(), info.st_mode);
  if (auto written = write_front(old, superblock); !written) return written;
  if (auto flushed = flush(); !flushed) return flushed;
  if (std::rename(file_.path().c_str(), old.path().c_str()) != 0)
    return tl::unexpected(os_error("cannot rename", file_.path(), errno));
  if (image_ != nullptr) image_->superblock.assign(superblock.begin(), superblock.end());
  return sync_directory(std::filesystem::path(old.path()).parent_path());
}

}  // namespace caisson::pmem
