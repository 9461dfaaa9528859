// SPDX-License-Identifier: BSD-3-Clause
// One persistent region (R38). Fabrics may store straight into its ring, but only the region says
// when its own bytes are persistent.
//
// A region holds, besides its ring, two superblock slots and a salvage area. A region does not know
// the log: its superblock is an opaque payload, and its ring is bytes. Implementations: FileRegion
// (plain files, fsdax, devdax), DiskRegion, and ShadowRegion (the power-cut model of tests).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::pmem {

struct Geometry {
  uint64_t ring_bytes = 0;     // a multiple of segment_bytes
  uint64_t segment_bytes = 0;  // unit of re-homing (P5); a multiple of 4096
  uint64_t salvage_bytes = 0;  // room for orphans (P15); a multiple of 4096
  bool operator==(const Geometry&) const = default;
};

struct Poison {
  uint64_t pages = 0;  // lost pages that were found so far
  uint64_t at = 0;     // byte of the region's file or device at which the first of them begins
};

inline constexpr size_t kSuperblockPayloadBytesMax = 3968;

// Thread: one owner thread at a time for everything that writes; ring_data() may be read by any
// thread of the owning process.
class Region {
 public:
  virtual ~Region() = default;

  virtual const Geometry& geometry() const = 0;
  virtual Persistence persistence() const = 0;

  // The ring, mapped twice in a row: bytes [0, 2 * ring_bytes) where the second half mirrors the
  // first, so that an entry is contiguous across the wrap (R6). The address never changes while the
  // region is open, even if segments are re-homed.
  virtual std::byte* ring_data() const = 0;

  // Stores into the ring at logical offset `at` (taken modulo ring_bytes). Visible to this process
  // on return, but not yet persistent. n <= ring_bytes.
  virtual void store_ring(Offset at, const void* source, size_t n) = 0;
  // These bytes were stored by an application or an adapter. They count as if store_ring() had.
  virtual void adopt_ring(Offset at, uint64_t n) = 0;

  // ---- Persisting takes time, and may fail. A failure is never retried: it poisons the region
  // ----

  // Begins a step that persists all that store_ring() has stored, and all that a fabric has stored
  // past the caches and fenced. Does not wait. Returns the number of the step.
  virtual uint64_t begin_persist() = 0;
  // The step is complete. In memory it is so at once. A step that fails never is.
  virtual bool persisted(uint64_t step) = 0;
  // These two wait, so the path of an append does not call them. The first is a whole step. The
  // second persists every byte of [at, at + n) that is visible now. io: the region has failed.
  [[nodiscard]] virtual Code persist_stores() = 0;
  [[nodiscard]] virtual Code persist_ring(Offset at, uint64_t n) = 0;

  // The newest valid superblock payload. Code::amnesia if no slot is valid (P17).
  virtual Result<std::vector<std::byte>> read_superblock() const = 0;

  // Persists `payload` as the newest superblock. `both` writes and persists the two slots one after
  // the other, so that the loss of either leaves the same content (P2, H14); otherwise only the
  // older slot is replaced. On failure the old superblock is still there.
  enum class Slots : uint8_t { one, both };
  [[nodiscard]] virtual Code write_superblock(std::span<const std::byte> payload, Slots slots) = 0;

  // Persists [at, at + n) of the ring, and after that `payload` in both slots. Does not wait for a
  // disk. again: it is under way, and the next two calls tell its end. One at a time.
  [[nodiscard]] virtual Code begin_superblock(std::span<const std::byte> payload, Offset at,
                                              uint64_t n) {
    const Code code = n != 0 ? persist_ring(at, n) : Code::ok;
    return code == Code::ok ? write_superblock(payload, Slots::both) : code;
  }
  [[nodiscard]] virtual Code superblock_state() { return Code::ok; }
  [[nodiscard]] virtual Code await_superblock() { return Code::ok; }

  // From now on, the calls that would wait for a disk only queue their writes. These reach the disk
  // in the same order as if each call had waited. The caller must let nothing out while behind().
  // An earlier persist_salvage() has ended when superblock_state() says so.
  virtual void write_behind(bool /*on*/) {}
  // As of the last superblock_state(). It stays true after a failure.
  virtual bool behind() const { return false; }
  // While this is on, the slots of begin_superblock() go only with flushes of the ring, because a
  // flush of their own would hold up the next entries. A call that waits switches it off.
  virtual void let_superblock_ride(bool /*on*/) {}

  // Makes sure that the media hold these bytes of the ring as they were found at the opening. A
  // disk may show bytes that an earlier process has failed to flush.
  [[nodiscard]] virtual Code write_again(Offset /*at*/, uint64_t /*n*/) { return Code::ok; }
  // A part of these bytes could not be read at the opening, and zeros stand for it.
  virtual bool unreadable(Offset /*at*/, uint64_t /*n*/) const { return false; }
  // Compares persisted bytes of the ring with their copy on a disk. They cross no end of a segment,
  // and no multiple of kComparedBytesMax. again: repeat the call later · damaged: they differ.
  static constexpr uint64_t kComparedBytesMax = uint64_t{64} << 10;
  [[nodiscard]] virtual Code compare_with_disk(Offset /*at*/, uint64_t /*n*/) { return Code::ok; }
  // A flush has been under way for so long that no caller should begin to wait for another one.
  virtual bool hangs() const { return false; }
  // The writes pass the page cache, so the ring takes its memory twice. [any thread]
  virtual bool cached_twice() const { return false; }
  // The errno with which a disk has failed; 0: none has. The bytes on it are as after a power cut.
  virtual int disk_error() const { return 0; }

  // The salvage area: salvage_bytes plain bytes, persisted by persist_salvage.
  virtual std::span<const std::byte> salvage() const = 0;
  virtual void store_salvage(uint64_t at, const void* source, size_t n) = 0;
  [[nodiscard]] virtual Code persist_salvage(uint64_t at, uint64_t n) = 0;

  // True once persisting has failed, or a thread has touched a page of the region that cannot be
  // read any more, for which a page of zeros then stands in. Nothing that the region holds may be
  // believed or counted from then on (R44). The thread that touched the page gets true from its
  // next call on. Never becomes false again. [any thread]
  virtual bool poisoned() const = 0;
  // The lost pages that were found. Thread: the owner's.
  virtual Poison poison() const = 0;
};

class RingMapping;

inline constexpr Offset kNoStores{UINT64_MAX};

// A region whose ring can appear at a second address. An application writes to that mapping under
// a claim (P1), and an adapter under a grant.
class MappableRegion : public Region {
 public:
  [[nodiscard]] virtual Code map_again(RingMapping& mapping) const = 0;
  // From `at` on, an adapter may store bytes before adopt_ring() names them. persist_ring() and
  // begin_superblock() have to cover these, too.
  virtual void expect_stores_from(Offset /*at*/) {}
};

}  // namespace caisson::pmem
