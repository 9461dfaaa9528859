// SPDX-License-Identifier: BSD-3-Clause
// The state that the parts of one replica share.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/control/failure_detector.hpp"
#include "core/control/messages.hpp"
#include "core/log/log_state.hpp"
#include "core/replication/disk_gate.hpp"
#include "core/replication/durable_state.hpp"
#include "core/replication/peer_levels.hpp"
#include "core/replication/replica.hpp"
#include "pmem/region.hpp"
#include "transport/fabric.hpp"

namespace caisson::replication {

// Pseudo-random numbers for nonces, region ids and jitter. The same seed gives the same numbers.
class SplitMix {
 public:
  explicit SplitMix(uint64_t seed) : state_(seed) {}
  uint64_t next() {
    uint64_t z = (state_ += 0x9e3779b97f4a7c15ull);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
  }
  uint64_t below(uint64_t bound) { return bound == 0 ? 0 : next() % bound; }

 private:
  uint64_t state_;
};

struct Context {
  ReplicaOptions options;  // only Replica::set_peers() and set_retention() change them
  pmem::Region& region;
  transport::Endpoint& endpoint;
  control::FailureDetector& detector;
  DiskGate outbox;
  DurableState durable;
  log::LogState state;
  SplitMix random;
  Position applied;      // by the application, or delivered if auto_apply; saved later
  Position installed{};  // the application got a state from elsewhere that covers all through here
  Position reader_hold{UINT64_MAX};  // nothing above this position is trimmed
  // With an archive: nothing above these positions leaves the ring, and leaves the log.
  Position archived{options.archives ? 0 : UINT64_MAX};
  Position history_hold{UINT64_MAX};
  Past past = Past::whole;
  bool application_stalled = false;
  bool stalled = false;   // the archive or the application frees no room in the ring
  ReplicaSet archives{};  // the peers whose last seal reply has named an archive
  // The peers that lack an archive, or a StateHook, by their last seal reply or Hello.
  ReplicaSet without_archive{};
  ReplicaSet without_application{};
  // How far the region of each peer had come, as far as this process has heard. A region that comes
  // back with lower values has no vote (P27).
  std::array<log::Remembered, kReplicaIdMax + 1> remembered{};
  // The committed entries that each far standby holds, as a leader has said last.
  std::array<control::StandbyHolds, kReplicaIdMax + 1> standbys_hold{};
  uint32_t lost_terms = 0;  // promised since this replica last had a leader
  uint64_t promise_ns = 0;  // how long the disk has last been behind
  PeerLevels peer_levels{};

  // The protocol acts on these two levels. A writer of a new format asks state.format_level().
  uint32_t saved_level() const { return durable.superblock().level; }
  uint32_t known_level() const { return std::max(saved_level(), peer_levels.highest()); }
  log::Formats formats() const { return {.level = saved_level()}; }
  // The nodes outside of this log for which its format level waits.
  ReplicaSet awaited_outsiders() const { return options.awaited_nodes() - membership().members(); }

  void note_lacks(ReplicaId peer, bool archive, bool application) {
    without_archive = archive ? without_archive | just(peer) : without_archive - just(peer);
    without_application =
        application ? without_application | just(peer) : without_application - just(peer);
  }

  bool waits_for_disk() const { return outbox.shut(); }
  // A time limit of an election. Disks may be slow, and each further term adds to their load.
  uint64_t in_election(uint64_t ns) const {
    if (!outbox.on_disk()) return among_voters(ns);
    return (among_voters(ns) << (std::clamp(lost_terms, 2U, 7U) - 2)) + 2 * promise_ns;
  }

  // The region id under which the view in force names this region, or else the one in the
  // superblock.
  uint64_t birth() const {
    const log::Superblock& own = durable.superblock();
    const uint64_t named = membership().births[options.self.value];
    return named != 0 && named == own.region_id ? named : own.birth;
  }
  // Publishes this region's promise, together with the id of the region.
  void announce() {
    if (waits_for_disk()) return;
    announced_birth = birth();
    endpoint.publish_promise(durable.superblock().promised, announced_birth);
  }
  uint64_t announced_birth = 0;

  Position ring_hold() const {
    return options.archives ? std::min({reader_hold, archived, state.time_marks().hold()})
                            : reader_hold;
  }
  // True if entries may leave the ring before the application has applied them. It then reads them
  // from the archive, where history_free() keeps them.
  bool replays() const {
    const log::Superblock& saved = durable.superblock();
    return (options.applies_from_archive || saved.applied < saved.trim.position) &&
           options.archives && state.time_marks().trimmed();
  }
  // The ring may be trimmed through here, once the progress is saved.
  Position ring_free() const {
    return std::min(replays() ? state.committed() : applied, ring_hold());
  }
  // The user may trim through here, as far as this replica is concerned. Only with an archive.
  Position history_free() const {
    return std::min({durable.superblock().applied, reader_hold, history_hold});
  }

  // A time limit of the options, stretched for the farthest of these peers.
  uint64_t toward(ReplicaSet peers, uint64_t ns) const {
    uint32_t most = 1;
    for_each(peers & options.far,
             [&](ReplicaId id) { most = std::max(most, options.stretch[id.value]); });
    return ns * most;
  }
  uint64_t among_voters(uint64_t ns) const { return toward(membership().electors(), ns); }
  uint64_t retry_ns(ReplicaId peer) const { return toward(just(peer), options.retry_ns); }

  const log::Membership& membership() const { return state.membership(); }
  // True if the view in force gives a vote to this very region, and not to another one of this
  // replica.
  bool elector() const { return is_elector(membership()); }
  bool is_elector(const log::Membership& view) const {
    const log::Superblock& own = durable.superblock();
    return view.electors().has(options.self) &&
           log::speaks_for(view.births[options.self.value], own.birth, own.region_id);
  }
};

// term = round * 256 + candidate: no two replicas ever choose the same one (P3).
constexpr ReplicaId owner(Term term) { return ReplicaId{static_cast<uint8_t>(term.value & 0xff)}; }
constexpr Term term_above(Term seen, ReplicaId self) {
  return Term{((seen.value >> 8) + 1) << 8 | self.value};
}

}  // namespace caisson::replication
