// SPDX-License-Identifier: BSD-3-Clause
// A region in a plain file, a file on an fsdax file system, or a devdax device; media layout in
// region_format.hpp. It is created once, with its cluster or by a join, and never overwritten
// (P17).
#pragma once

#include <sys/file.h>

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "pmem/backing_file.hpp"
#include "pmem/manifest.hpp"
#include "pmem/persist.hpp"
#include "pmem/region.hpp"
#include "pmem/region_format.hpp"
#include "pmem/ring_mapping.hpp"

namespace caisson::pmem {

// The persistence that a region must have. It is configured and never guessed, because an operator
// could otherwise rely on data that do not survive a loss of power (P22).
enum class PersistenceChoice : uint8_t {
  emulated,  // any file: survives the death of every process, not the loss of power
  real,      // fsdax with MAP_SYNC or devdax; anything else is refused
  // A file on a local disk. Only the calls that wait flush it, so a running replica has a
  // DiskRegion instead.
  disk,
};

// Free slots that a region keeps ready, so that a revocation can move segments there at once.
inline constexpr uint32_t kSpareSlotsDefault = 4;

struct CreateOptions {
  Geometry geometry;
  PersistenceChoice persistence = PersistenceChoice::emulated;
  uint32_t spare_slots = kSpareSlotsDefault;
  std::span<const std::byte> superblock;  // payload of the first superblock, for both slots
};

struct OpenOptions {
  PersistenceChoice persistence = PersistenceChoice::emulated;
  uint32_t spare_slots = kSpareSlotsDefault;
  UnsafeShutdown unsafe_shutdown = UnsafeShutdown::refused;
  // The memory beneath the region. If empty, the region asks the kernel, but only with real
  // persistence.
  std::optional<Medium> medium;
};

// A writer that has mapped the slots of the manifest with this generation, and has no store under
// way to any slot that had left the ring by then. The region may reuse such a slot if it has
// kept the slot out of use because of this writer.
struct Drained {
  ProcessIdentity writer;
  uint64_t manifest_generation = 0;
};

// Decides by the payload of a region's superblock, which may be empty, whether the region may be
// erased.
using MayGo = std::function<bool(std::span<const std::byte>)>;
// Whether `front`, the first bytes of a device, are those of a region that may be erased. False:
// there is no region. exists: `may_go` has returned false, or the region cannot be judged, because
// it is damaged or of a newer format.
Result<bool> erasable(const SlotMedium& front, const std::string& device, const MayGo& may_go);

// Thread: as Region. Additionally rehome() and maintain() belong to the owner thread.
class FileRegion final : public MappableRegion {
 public:
  // Creates, locks and opens a region. Either the whole region exists afterwards, or nothing of it
  // does. Codes: exists · invalid (geometry) · no_space · denied · not_found (directory) ·
  // unsupported (real persistence not established) · io.
  static Result<std::unique_ptr<FileRegion>> create(const std::string& path,
                                                    const CreateOptions& options);

  // Checks that a device is free for a new region. exists: it holds a region, or the remains of one
  // · invalid: it is no devdax device.
  static Result<void> expect_blank(const std::string& device);
  // Persistently erases the region on a device, if there is one. Codes: exists: erasable() refuses
  // · not_found, invalid: there is no such devdax device · others as open().
  static Result<void> erase(const std::string& device, const MayGo& may_go);

  // Takes the lock of the region file, and maps the region. Codes: busy: another process has the
  // lock (P7), or the file has a second name · amnesia: there is no file, no valid slot of
  // superblock, identity or manifest (P17), or there was an unsafe shutdown · wrong_version ·
  // damaged · denied · unsupported · no_space · io.
  static Result<std::unique_ptr<FileRegion>> open(const std::string& path,
                                                  const OpenOptions& options);
  static Result<std::unique_ptr<FileRegion>> open(const std::string& path, PersistenceChoice choice,
                                                  uint32_t spare_slots = kSpareSlotsDefault);

  // For offline inspection. Writes nothing. Code::busy while a process runs the replica. As long as
  // the result exists, no process can open the region to run the replica.
  static Result<std::unique_ptr<const FileRegion>> open_read_only(const std::string& path);

  // As open(), for an owner that reads and writes the file by other means. Writes nothing.
  static Result<std::unique_ptr<FileRegion>> open_to_describe(const std::string& path);

  const Geometry& geometry() const override { return geometry_; }
  Persistence persistence() const override { return persistence_; }
  std::byte* ring_data() const override { return ring_.data(); }
  void store_ring(Offset at, const void* source, size_t n) override;
  void adopt_ring(Offset at, uint64_t n) override;
  uint64_t begin_persist() override {
    if (std::exchange(unfenced_, false)) store_fence();
    return 0;
  }
  bool persisted(uint64_t /*step*/) override { return true; }
  Code persist_stores() override;
  Code persist_ring(Offset at, uint64_t n) override;
  Result<std::vector<std::byte>> read_superblock() const override;
  Code write_superblock(std::span<const std::byte> payload, Slots slots) override;
  std::span<const std::byte> salvage() const override;
  void store_salvage(uint64_t at, const void* source, size_t n) override;
  Code persist_salvage(uint64_t at, uint64_t n) override;
  bool poisoned() const override { return mark_.found(); }
  Poison poison() const override;

  // Checks whether the file was deleted. Bytes that are stored in a deleted file are lost with its
  // last mapping, so its region counts as poisoned. [any thread]
  void look_at_name();
  bool deleted() const { return deleted_.load(std::memory_order_acquire); }

  // Releases the owner's lock, but keeps the mapping for threads that still read it. Nothing may be
  // stored through this object afterwards.
  void release_lock() { (void)::flock(file_.fd(), LOCK_UN); }

  int fd() const { return file_.fd(); }
  const std::string& path() const { return file_.path(); }
  const std::array<uint8_t, 16>& uuid() const { return uuid_; }
  const Kernels& kernels() const { return kernels_; }

  // The control cells, which the shared-memory fabric uses: zero in a new region, kept when a
  // process dies, zero again after a restart of the machine.
  std::span<std::byte> control() const { return {header_.data() + kControlAt, kControlBytes}; }

  const Manifest& manifest() const { return manifest_; }
  uint64_t manifest_generation() const { return manifest_generation_; }

  // Moves ring segments to free slots, so that no store to their old slots shows in the ring any
  // more. It copies the segments as they are now, persists the copies and the manifest, and maps
  // the new slots at the same addresses. An old slot stays out of use until every one of `writers`
  // is proven dead or has mapped the new slots (Drained). An empty list means that the writer is
  // not known. `present` are those of `writers` that hold a presence lock on this file. The file
  // grows only if maintain() has not prepared enough slots. Codes: no_space: nothing was moved ·
  // busy: nothing was moved, because kTaintedSlotsMax slots already wait for their writers · io:
  // the move is incomplete, and may be repeated.
  [[nodiscard]] Code rehome(std::span<const uint32_t> segments,
                            std::span<const ProcessIdentity> writers,
                            std::span<const ProcessIdentity> present = {});

  // True only if `writer`, which held a presence lock on this file, can store to it no more.
  bool presence_ended(const ProcessIdentity& writer) const;

  // Takes back old slots to which no writer can store any more, and prepares spare slots for the
  // next rehome(). Grows the file if it has too few free slots. Call it off the critical path.
  // Code::no_space if there is no room for the spare slots.
  [[nodiscard]] Code maintain(std::span<const Drained> drained = {});
  // Only takes back the old slots.
  [[nodiscard]] Code take_back(std::span<const Drained> drained);

  size_t spare_slots_ready() const { return prepared_ ? prepared_->size() : 0; }

  // With the slots that the ring has now.
  Code map_again(RingMapping& mapping) const override;

 private:
  FileRegion(BackingFile file, Persistence persistence, uint32_t spare_slots);

  static Result<std::unique_ptr<FileRegion>> attach(BackingFile file, Persistence persistence,
                                                    const OpenOptions& options, bool writable);
  Result<void> load_identity(bool writable);
  Result<void> compare_shutdowns(const OpenOptions& options);
  Result<void> load_manifest();
  void take_ownership();
  Code flushed() const {
    return persistence_ == Persistence::disk && poisoned() ? Code::io : Code::ok;
  }
  void forget_the_gone(const ProcessIdentity& before, const ProcessIdentity& now);
  [[nodiscard]] Code write_manifest();
  [[nodiscard]] Code prepare_first_spares();
  [[nodiscard]] Code prepare_spares(size_t wanted);
  bool still_written(const TaintedSlot& tainted, std::span<const Drained> drained) const;
  uint64_t slots_in_file() const;
  SlotFile slot_file() const;
  std::byte* ring_at(Offset at) const {
    return ring_.data() + (at.value & (geometry_.ring_bytes - 1));
  }

  BackingFile file_;
  Persistence persistence_;
  uint32_t spare_target_;
  Kernels kernels_;
  // Constant after construction.
  Geometry geometry_;
  std::optional<RegionLayout> layout_;
  std::array<uint8_t, 16> uuid_{};
  bool writable_ = false;

  bool unfenced_ = false;  // stores or write-backs of the ring are under way
  mutable PoisonMark mark_;
  std::atomic<bool> deleted_{false};
  HeaderMapping header_;
  RingMapping ring_;
  std::unique_ptr<PreparedSlots> prepared_;
  Manifest manifest_;
  uint64_t manifest_generation_ = 0;
  std::vector<std::byte> manifest_payload_;  // kept, so that rehome() need not allocate it
};

}  // namespace caisson::pmem
