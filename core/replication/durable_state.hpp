// SPDX-License-Identifier: BSD-3-Clause
// The superblock of one replica, and the order of its changes. Each change goes to both slots, so
// that the loss of one forgets no promise (H14). It is there when its call returns, or else when
// the DiskGate opens. The changes of the steady state count only once they have ended.
#pragma once

#include "caisson/types.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/region.hpp"

namespace caisson::replication {

class DurableState {
 public:
  DurableState(pmem::Region& region, const log::Superblock& superblock)
      : region_(region), superblock_(superblock) {}

  const log::Superblock& superblock() const { return superblock_; }
  // As it is on the media, also while the region is behind.
  const log::Superblock& saved() const {
    return ahead_ && region_.behind() ? before_ : superblock_;
  }
  void note_caught_up() { ahead_ = false; }

  // Whether a call waits for the media. `never`: it answers `again` if its change ends later, and
  // also if an earlier one is still under way. It has changed nothing then.
  enum class Wait : uint8_t { until_saved, never };
  bool saving() const { return saving_; }
  // True once, when the change under way has reached the media.
  bool poll() { return saving_ && finish(region_.superblock_state()); }

  // A new process has opened the region. Raises the incarnation, and gives the region `region_id`
  // if it has no id yet.
  [[nodiscard]] Code begin_incarnation(uint64_t region_id);

  // Promises `term`, which is not below the present promise. The promise is persistent on return
  // (P2). So is the format level, which rises to `level` if it is lower (P28).
  [[nodiscard]] Code promise(Term term, uint64_t nonce, uint32_t level = log::kFormatLevelMin);

  // save_progress() persists the ring through `validated` before it saves that cursor. If the chain
  // of entries breaks below a saved cursor, this therefore always means damage (P16).
  struct Progress {
    log::Cursor validated;
    Position committed;
    Position applied;
  };
  [[nodiscard]] Code save_progress(const Progress& progress, Wait wait = Wait::until_saved);
  // These three save the progress, too, and never wait. The committed view `committed` names this
  // region by its region id: saves that, and the region ids of the other members.
  [[nodiscard]] Code save_places(const Progress& progress, const log::Membership& committed);
  // Removes the damage mark.
  [[nodiscard]] Code save_repair(const Progress& progress);
  // Raises the format level.
  [[nodiscard]] Code save_level(const Progress& progress, uint32_t level);

  // Saves a trim through `to`, where `view` is in force. The caller publishes the trim point only
  // afterwards, because the leader then reuses the space (P13).
  [[nodiscard]] Code save_trim(const log::Cursor& to, const log::ViewRun& view,
                               const Progress& progress, Wait wait = Wait::until_saved);

  // The log begins anew after `base`, and drops all that it held.
  [[nodiscard]] Code save_base(const log::Cursor& base, const log::ViewRun& view,
                               uint64_t salvage_bytes, Position applied);

  // The log is about to drop the entries after `keep`, which are in the salvage area by now.
  // `salvage_bytes` counts all bytes that were ever moved there.
  [[nodiscard]] Code save_divergence(const log::Cursor& keep, uint64_t salvage_bytes);

  // This standby is about to grant its ring after `behind` to the leader of `term`; see
  // log::Granted.
  [[nodiscard]] Code save_grant(Term term, Position behind);

  // A peer has told this standby that it is none in that view.
  [[nodiscard]] Code save_removal(View view);

  [[nodiscard]] Code save_damage(Position through);

 private:
  const log::Superblock& settled();
  bool finish(Code state);
  void take(const log::Superblock& next);
  [[nodiscard]] Code write_behind(Offset end, const log::Superblock& next, Wait wait);
  [[nodiscard]] Code write(const log::Superblock& next);
  log::Superblock with(const Progress& progress);

  pmem::Region& region_;
  log::Superblock superblock_;
  bool saving_ = false;
  log::Superblock next_;  // while saving
  bool ahead_ = false;
  log::Superblock before_;  // while ahead
};

}  // namespace caisson::replication
