// SPDX-License-Identifier: BSD-3-Clause
// The power-cut model: a region in memory that remembers what a power cut would leave (S4, S5).
//
// It keeps two images. `Visible` is what processors and adapters see. `Media` is what has been
// persisted. A 64-byte line stored to since its last persist is *unpersisted*: at a power cut it
// may hold any of the contents it has had since, torn at 8-byte words. Everything is decided by the
// seed that is passed in: no clock, no global state. A ShadowRegion is cheap: a test may create
// thousands.
//
// How a simulation uses it:
//  - One ShadowRegion per log replica, handed to the code under test as pmem::Region. The simulated
//    fabric lands remote bytes with remote_store(): visible, not persistent. It acknowledges them
//    as persisted only after persist_ring() of the range.
//  - power_cut(seed): the machine loses power and restarts. Then open the replica again from this
//    region. A process that merely dies loses nothing: open again without a cut.
//  - To cut at *every* point (each store, flush and fence of the replica's own code), run once and
//    read points(). Then, for each k below that, run the same steps on a fresh region with
//    arm_cut(k, seed), and call power_cut() at the end. The code runs on undisturbed, but nothing
//    from point k on reaches the media.
//  - The function given to set_hook() is called before each point takes effect, e.g. to stop a node
//    there.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "pmem/ab_slots.hpp"
#include "pmem/region.hpp"

namespace caisson::pmem {

class ShadowRegion final : public Region {
 public:
  // ring_bytes: a power of two and a multiple of 4096. The region starts with two empty
  // superblocks, unless `formatted` is false: then it has amnesia.
  explicit ShadowRegion(const Geometry& geometry, Persistence persistence = Persistence::adr,
                        bool formatted = true);
  ~ShadowRegion() override;
  ShadowRegion(const ShadowRegion&) = delete;
  ShadowRegion& operator=(const ShadowRegion&) = delete;

  const Geometry& geometry() const override { return geometry_; }
  Persistence persistence() const override { return persistence_; }
  std::byte* ring_data() const override { return ring_; }
  void store_ring(Offset at, const void* source, size_t n) override;
  void adopt_ring(Offset at, uint64_t n) override;
  uint64_t begin_persist() override;
  bool persisted(uint64_t step) override;
  Code persist_stores() override;
  Code persist_ring(Offset at, uint64_t n) override;
  Result<std::vector<std::byte>> read_superblock() const override;
  Code write_superblock(std::span<const std::byte> payload, Slots slots) override;
  std::span<const std::byte> salvage() const override;
  void store_salvage(uint64_t at, const void* source, size_t n) override;
  Code persist_salvage(uint64_t at, uint64_t n) override;
  bool poisoned() const override { return poison_.pages != 0 || failed_; }
  Poison poison() const override { return poison_; }

  // ---- What the simulated fabric does to a ring -------------------------------------------------

  // As store_ring(), but not counted as a point, because the replica's own code does not make this
  // store.
  void remote_store(Offset at, const void* source, size_t n);

  // Marks bytes as unpersisted that were written directly through ring_data(), by a claim of the
  // application. `before` are the n bytes that were there earlier.
  void note_direct_store(Offset at, const void* before, size_t n);

  // ---- A slow or failing medium -----------------------------------------------------------------

  // A step of begin_persist() is complete only after persisted() has denied it so many times.
  void delay_steps(uint64_t looks) { delay_looks_ = looks; }
  bool step_under_way() const { return steps_done_ < steps_begun_; }
  // After `count` more ranges, nothing of the ring or the salvage area is persisted any more.
  // Superblocks still are, so that one that claims too much would last.
  void fail_after(uint64_t count) { persists_left_ = count; }
  // A new process has opened the region. No step covers what the last one has stored.
  void forget_stores();

  // ---- Power ------------------------------------------------------------------------------------

  enum class PointKind : uint8_t { store, flush, fence };
  struct Point {
    uint64_t number = 0;
    PointKind kind = PointKind::store;
  };
  // Called before each point of this replica's own code takes effect.
  void set_hook(std::function<void(const Point&)> hook) { hook_ = std::move(hook); }
  // How many points have passed since construction.
  uint64_t points() const { return points_; }

  // Power is lost just before point `point` takes effect. The seed decides what the media hold
  // then.
  void arm_cut(uint64_t point, uint64_t seed);
  // True once the code has passed the point of an armed cut.
  bool cut_passed() const { return cut_media_.has_value(); }

  // The machine comes back, and both images hold what the cut has left. If the code has passed no
  // armed cut, power is lost now. Disarms.
  void power_cut(uint64_t seed = 0);

  // ---- Every image a cut may leave, one by one --------------------------------------------------

  // The persistent image of the whole region: ring, superblocks, salvage area. Lines are counted
  // from its beginning.
  std::span<const std::byte> media() const { return media_; }
  // The numbers of the unpersisted lines, ascending. visible_line() returns the visible content of
  // a line.
  std::vector<uint64_t> unpersisted() const;
  const std::byte* visible_line(uint64_t line) const { return visible(line * kCacheLineBytes); }
  // The machine comes back with `image` on its media. The image is as large as media().
  void load(std::span<const std::byte> image);
  // As load(), for the image that load() was last given. Copies only the lines that have changed
  // since.
  void reload(std::span<const std::byte> image);
  // Replaces the content of a line in both images.
  void place(uint64_t line, const std::byte* content);

  // Persists a random subset of the unpersisted lines, because a cache may write lines back at any
  // time.
  void evict_some(uint64_t seed);

  // Everything visible is persistent from here on, as after a clean shutdown.
  void persist_all();
  size_t unpersisted_lines() const { return unpersisted_.size(); }

  // ---- Damage, of visible and media alike (S17, H13, H14) ---------------------------------------

  void flip_ring_bit(Offset at, unsigned bit);
  void flip_salvage_bit(uint64_t at, unsigned bit);
  // Flips a bit of superblock slot 0 or 1.
  void flip_superblock_bit(unsigned slot, uint64_t at, unsigned bit);
  // The slot reads as zeros.
  void erase_superblock(unsigned slot);
  // The newest superblock slot reads as zeros: the replica has forgotten its last write (H14).
  void erase_newest_superblock();
  // Reads and replaces bytes of the ring. With these two functions, tests imitate writes that never
  // reached the medium, or reached another place.
  std::vector<std::byte> ring_bytes_at(Offset at, uint64_t n) const;
  void overwrite_ring(Offset at, std::span<const std::byte> bytes);
  // The page that holds ring offset `at` is lost for good, and a thread has touched it.
  void poison_ring_page(Offset at);
  // All zeros: amnesia (P17).
  void wipe();

 private:
  // Addresses and line numbers run through the ring, the two superblock slots and the salvage area.
  using Line = std::array<std::byte, kCacheLineBytes>;
  class Medium;
  struct Range {
    uint64_t step;  // that covers it
    Offset at;
    uint64_t bytes;
  };

  uint64_t superblock_at() const { return geometry_.ring_bytes; }
  uint64_t salvage_at() const;
  uint64_t space_bytes() const { return salvage_at() + geometry_.salvage_bytes; }
  std::byte* visible(uint64_t at) const {
    return at < geometry_.ring_bytes ? ring_ + at : rest_.get() + (at - geometry_.ring_bytes);
  }

  bool medium_fails();
  Code complete_through(uint64_t step);
  void pass_point(PointKind kind);
  void store(uint64_t at, const void* source, size_t n);
  void store_wrapped(Offset at, const void* source, size_t n);
  void persist(uint64_t at, uint64_t n);
  void settle(uint64_t at, uint64_t n);
  void remember(uint64_t line);
  std::vector<std::byte> media_after_cut(uint64_t seed) const;
  // Writes to `media` what a power cut leaves of `lines`, drawn from `seed`.
  void write_back_some(uint64_t seed, const std::vector<uint64_t>& lines,
                       std::vector<std::byte>& media) const;
  void come_back(std::span<const std::byte> image);
  void put(uint64_t line, const std::byte* content);
  void forget_cut();
  void flip(uint64_t at, unsigned bit);
  void damage(uint64_t at, uint64_t n, const std::function<void(std::byte*)>& change);

  Geometry geometry_;
  Persistence persistence_;
  std::byte* ring_ = nullptr;          // mapped twice
  std::unique_ptr<std::byte[]> rest_;  // superblocks and salvage
  std::vector<std::byte> media_;
  Poison poison_;
  // The contents that each unpersisted line has had since its last persist, oldest first. The
  // visible content is not among them.
  std::unordered_map<uint64_t, std::vector<Line>> unpersisted_;
  std::optional<std::vector<uint64_t>> changed_;  // lines that have changed since load()

  std::vector<Range> stored_;  // by store_ring() or adopt_ring(), and in no complete step
  uint64_t steps_begun_ = 0;
  uint64_t steps_done_ = 0;
  uint64_t delay_looks_ = 0;
  uint64_t looks_ = 0;
  std::optional<uint64_t> persists_left_;
  bool failed_ = false;

  uint64_t points_ = 0;
  std::function<void(const Point&)> hook_;
  std::optional<uint64_t> armed_point_;
  uint64_t armed_seed_ = 0;
  std::optional<std::vector<std::byte>> cut_media_;
};

}  // namespace caisson::pmem
