// SPDX-License-Identifier: BSD-3-Clause
// The file that is to replace a region file, with a larger ring. It lies beside the region, and
// means nothing until it is complete and takes the region's name.
//
// Its ring is the old one, repeated. So each offset finds its bytes at its new place. An entry
// names its offset, so its other copies count as little as the leftovers of an earlier lap.
#pragma once

#include "pmem/block_memory.hpp"
#include "pmem/file_region.hpp"
#include "pmem/ring_image.hpp"

namespace caisson::pmem {

// The geometry of a region file, which may be in use.
Result<Geometry> geometry_at(const std::string& path);

// After an error, it must not be used again. Its functions throw std::bad_alloc.
class LargerFile {
 public:
  enum class Kind : uint8_t { mapped, on_disk, on_disk_with_image };
  // Takes a file of the right size that is there, but relies on none of its bytes. `region` is a
  // path without symbolic links.
  static Result<std::unique_ptr<LargerFile>> open(const std::string& region,
                                                  const Geometry& geometry, Kind kind);
  static std::string path_beside(const std::string& region) { return region + ".larger"; }

  // It still has its name, and this geometry.
  bool serves(const Geometry& geometry) const;
  // Writes the pieces of [at, at + n) that differ from `old`, whose owner may store meanwhile. The
  // first call covers the whole ring instead.
  Result<void> copy_ring(const Region& old, Offset at, uint64_t n);
  Result<void> write_salvage(uint64_t at, std::span<const std::byte> blocks);
  Result<void> flush() const;
  // Completes the file with the uuid of `old`, and puts it in the place of that, persistently.
  Result<void> replace(const FileRegion& old, std::span<const std::byte> superblock);
  std::unique_ptr<RingImage> take_image() { return std::move(image_); }  // null: it has none

 private:
  static constexpr uint64_t kPieceBytes = uint64_t{1} << 20;

  explicit LargerFile(const Geometry& geometry) : geometry_(geometry), layout_(geometry) {}
  Result<void> write(uint64_t at, std::span<const std::byte> blocks) const;
  Result<void> write_front(const FileRegion& old, std::span<const std::byte> superblock) const;

  const Geometry geometry_;
  const RegionLayout layout_;
  BackingFile file_;
  BlockMemory piece_{kPieceBytes};
  std::unique_ptr<RingImage> image_;
  bool found_ = false;   // the file was there
  bool copied_ = false;  // the whole ring, once
};

}  // namespace caisson::pmem
