// SPDX-License-Identifier: BSD-3-Clause
// The archive of one replica (R53): the past of its log, in files. It has no thread and no clock,
// so nodes and the simulator run the same code. One thread at a time; catalog() is for all.
#pragma once

#include "caisson/status.hpp"
#include "core/archive/keeper.hpp"
#include "core/archive/mender.hpp"
#include "core/archive/retention.hpp"
#include "core/archive/scrubber.hpp"

namespace caisson::archive {

struct ArchiveOptions {
  LogIdentity log;
  Cuts cuts;
  Retention retention;
  MenderOptions mending;
  uint64_t scrub_bytes_per_s = 0;
  uint64_t flush_after_ns = 100'000'000;  // after the last entry
  uint64_t retry_ns = 250'000'000;        // after an error of the disk
  uint64_t look_ns = 5'000'000'000;       // for missing files
  uint64_t seed = 0;
  std::string name{};  // of the log, for advice
};

struct Hooks {
  std::function<bool(ReplicaId to, std::string frame)> send;  // to a peer; false: it is not reached
  Shelf::Say say;
  std::function<void()> on_damage = [] {};  // a reader wants the next poll() soon
};

// The entries that the user has dropped, and that no reader of this replica holds.
struct Dropped {
  Position through;
  // False: no time mark has said so yet. `through` is then the ring's trim point, and no segment is
  // deleted for it.
  bool marked = false;
};

class Archive {
 public:
  // Only reads. Errors as of take_inventory().
  static Result<std::unique_ptr<Archive>> open(const ArchiveOptions& options,
                                               std::shared_ptr<Folder> folder, Hooks hooks,
                                               uint64_t now_ns);
  Archive(const ArchiveOptions& options, std::shared_ptr<Folder> folder, Inventory inventory,
          Hooks hooks, uint64_t now_ns);

  struct Turn {
    uint64_t copied_bytes = 0;
    uint64_t due_ns = UINT64_MAX;  // of the next poll(), unless entries are committed
  };
  Turn poll(const log::LogState& log, Dropped dropped, uint64_t now_ns);
  void take(ReplicaId from, const Piece& piece, const log::LogState& log, uint64_t now_ns);

  void set_peers(ReplicaSet peers) { mender_.set_peers(peers); }
  // Changes these options. Call retain() next.
  void reconfigure(uint64_t bytes, uint64_t age_ns, const Cuts& cuts);
  // In place of the limits of the options. expiry() follows in the next poll().
  void retain(uint64_t bytes, uint64_t age_ns);

  // The segments that were found, before the first poll().
  const Segments& found() const { return shelf_.all(); }
  const Catalog& catalog() const { return catalog_; }
  // Nothing above this position may leave the ring.
  Position hold() const { return hold_; }
  uint64_t missing_entries() const;
  bool awaited() const { return awaited_; }  // a reader has met a gap, and gaps are left
  const Expiry& expiry() const { return expiry_; }
  monitoring::ArchiveStatus status(uint64_t ring_bytes) const;

 private:
  bool send(ReplicaId to, std::string frame);
  Turn keep(const log::LogState& log, uint64_t now_ns);
  void move_hold(const log::LogState& log);

  ArchiveOptions options_;
  const Hooks hooks_;
  Catalog catalog_;
  Shelf shelf_;
  Keeper keeper_;
  SegmentMender mender_;
  SegmentScrubber scrubber_;
  std::vector<std::string> to_self_;  // frames
  Dropped dropped_;
  Position hold_;
  bool awaited_ = false;
  Retention retention_ = options_.retention;
  Expiry expiry_;
  Position expired_by_;  // the last mark when expiry_ was computed
  std::optional<Error> fault_;
  uint64_t retry_at_ns_ = 0;
};

}  // namespace caisson::archive
