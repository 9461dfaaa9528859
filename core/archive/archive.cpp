// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/archive.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/giver.hpp"

namespace caisson::archive {

namespace {

std::string cure_of(const Error& fault) {
  if (fault.code == Code::damaged)
    return "the replica repairs it from a peer, unless its scrub is off";
  if (fault.message.contains("Too many open files"))
    return "raise the limit on open files (ulimit -n, or LimitNOFILE= of the systemd unit)";
  if (fault.code != Code::no_space) return "repair or replace that disk";
  return "free some space there, trim the log, or set a lower retention_bytes or retention_age";
}

std::string text_of(const Error& fault, const Folder& folder) {
  return formatted(
      "{}; {}",
      fault.code == Code::no_space ? "the disk of " + folder.path() + " is full" : fault.message,
      cure_of(fault));
}

}  // namespace

Result<std::unique_ptr<Archive>> Archive::open(const ArchiveOptions& options,
                                               std::shared_ptr<Folder> folder, Hooks hooks,
                                               uint64_t now_ns) {
  return take_inventory(*folder, options.log).map([&](Inventory inventory) {
    return std::make_unique<Archive>(options, std::move(folder), std::move(inventory),
                                     std::move(hooks), now_ns);
  });
}

Archive::Archive(const ArchiveOptions& options, std::shared_ptr<Folder> folder, Inventory inventory,
                 Hooks hooks, uint64_t now_ns)
    : options_(options),
      hooks_(std::move(hooks)),
      catalog_(std::move(folder), hooks_.on_damage),
      shelf_(catalog_, std::move(inventory), hooks_.say),
      keeper_(shelf_, options.cuts, options.flush_after_ns),
      mender_(shelf_, options.mending, options.seed,
              [this](ReplicaId to, std::string frame) { return send(to, std::move(frame)); }),
      scrubber_(shelf_, options.scrub_bytes_per_s, options.look_ns, now_ns) {}

bool Archive::send(ReplicaId to, std::string frame) {
  if (to != options_.mending.self) return hooks_.send(to, std::move(frame));
  to_self_.push_back(std::move(frame));
  return true;
}

void Archive::take(ReplicaId from, const Piece& piece, const log::LogState& log, uint64_t now_ns) {
  if (piece.kind == Piece::Kind::ask) {
    (void)send(from, answer(piece, catalog_, log));  // else the peer asks again
  } else {
    mender_.take(from, piece, now_ns);
  }
}

Archive::Turn Archive::keep(const log::LogState& log, uint64_t now_ns) {
  if (now_ns < retry_at_ns_) return {0, retry_at_ns_};
  const Position before = keeper_.durable();
  const auto copied = keeper_.poll(log, now_ns);
  if (!copied) {
    fault_ = copied.error();
    retry_at_ns_ = now_ns + options_.retry_ns;
    return {0, retry_at_ns_};
  }
  if (keeper_.aligned() &&
      (keeper_.durable() >= log.committed() || (*copied != 0 && keeper_.durable() > before)))
    fault_.reset();
  const bool waits = keeper_.unflushed() || !keeper_.aligned();
  return {*copied, waits ? now_ns + options_.flush_after_ns : UINT64_MAX};
}

void Archive::move_hold(const log::LogState& log) {
  hold_ = keeper_.durable();
  // The ring keeps what a lost segment had, because it may have the last copy.
  for (const Gap& gap : shelf_.gaps(std::max(dropped_.through, log.trimmed())))
    hold_ = std::min(hold_, gap.after.position);
  if (dropped_.marked) hold_ = std::max(hold_, dropped_.through);
}

Archive::Turn Archive::poll(const log::LogState& log, Dropped dropped, uint64_t now_ns) {
  const bool keeps = catalog_.folder().keeps_entries();
  dropped_ = dropped;
  for (const uint64_t serial : catalog_.take_damaged()) shelf_.note_damage(serial, true);
  // Deletions come first, because they are the cure of a full disk.
  if (dropped.marked || !keeps) {
    const auto gone = shelf_.drop_through(dropped.through, keeper_.written());
    if (!gone) hooks_.say(gone.error().message);
  }
  Turn turn = keep(log, now_ns);
  if (keeps) {
    turn.due_ns = std::min(turn.due_ns, scrubber_.poll(now_ns));
    for (const std::string& frame : std::exchange(to_self_, {}))
      take(options_.mending.self, decode_piece(frame).value(), log, now_ns);
    turn.due_ns = std::min(turn.due_ns, mender_.poll(dropped.through, now_ns));
    if (!to_self_.empty()) turn.due_ns = now_ns;
    awaited_ = (catalog_.take_missed() || awaited_) && missing_entries() != 0;
    const SegmentMender::Obstacle* const obstacle = mender_.obstacle();
    catalog_.set_hopeless(obstacle != nullptr && !obstacle->of_own_disk);
  }
  move_hold(log);
  const log::PlacedMark latest = log.time_marks().committed();
  if (options_.retention.any() && (turn.copied_bytes != 0 || latest.position != expired_by_)) {
    expired_by_ = latest.position;
    expiry_ = expired(shelf_.proven(), retention_, latest.mark, log.committed_end());
  }
  return turn;
}

void Archive::reconfigure(uint64_t bytes, uint64_t age_ns, const Cuts& cuts) {
  options_.retention = {bytes, age_ns, retention_.by_segments};
  keeper_.set_cuts(cuts);
  expiry_ = {};
}

void Archive::retain(uint64_t bytes, uint64_t age_ns) {
  retention_ = {bytes, age_ns, retention_.by_segments};
  expired_by_ = Position{UINT64_MAX};
}

uint64_t Archive::missing_entries() const {
  uint64_t entries = 0;
  for (const Gap& gap : shelf_.gaps(dropped_.through))
    entries += gap.last.position - std::max(gap.after.position, dropped_.through);
  return entries;
}

monitoring::ArchiveStatus Archive::status(uint64_t ring_bytes) const {
  const Folder& folder = catalog_.folder();
  const Room room = folder.room();
  monitoring::ArchiveStatus status;
  status.directory = folder.path();
  status.through = keeper_.durable();
  status.segments = shelf_.all().size();
  status.bytes = shelf_.bytes();
  if (room.free_bytes != UINT64_MAX) status.free_bytes = room.free_bytes;
  status.missing_entries = missing_entries();
  status.fetched_bytes = mender_.fetched_bytes();
  status.findings = shelf_.findings();
  status.scrub_rounds = scrubber_.rounds();
  const SegmentMender::Obstacle* const obstacle =
      status.missing_entries != 0 ? mender_.obstacle() : nullptr;
  if (fault_) {
    status.fault = "its archive takes no entries: " + text_of(*fault_, folder);
  } else if (obstacle != nullptr && obstacle->of_own_disk) {
    status.fault =
        "its archive cannot store the entries that it fetches: " + text_of(obstacle->error, folder);
  } else if (obstacle != nullptr) {
    status.fault = formatted(
        "its archive lacks entries: {}; start a replica that has them. Or save the sound ones "
        "(caisson log dump), and give up all through that segment: "
        "caisson trim --log {} --through {}",
        obstacle->error.message, options_.name,
        shelf_.gaps(dropped_.through).front().last.position);
  }
  if (room.free_bytes <
      std::min(std::max(room.capacity_bytes / 20, 4 * ring_bytes), room.capacity_bytes / 4)) {
    status.warning = formatted("the disk of {} is nearly full: {}", folder.path(),
                               cure_of({Code::no_space, ""}));
  }
  return status;
}

}  // namespace caisson::archive
