// SPDX-License-Identifier: BSD-3-Clause
// Limits, times and policies of one replica of one log.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <span>

#include "caisson/members.hpp"
#include "caisson/types.hpp"
#include "core/log/name_format.hpp"
#include "core/log/remembered.hpp"
#include "core/log/retention_limits.hpp"

namespace caisson::replication {

// Reads bytes of a log, unverified. Returns how many there are at `at`, up to the size of `out`.
using LogCopy = std::function<size_t(Offset at, std::span<std::byte> out)>;

struct ReplicaOptions {
  LogIdentity identity;
  ReplicaId self;
  ReplicaSet peers;                     // all replicas within reach, members or not
  uint64_t seed = 1;                    // for nonces and jitter; truly random in production
  bool auto_apply = true;               // delivered entries count as applied
  bool has_application = false;         // it runs with a StateHook
  bool applies_from_archive = false;    // see StateHook
  uint32_t entry_bytes_max = 1u << 20;  // largest payload; entry_bytes(max) <= ring_bytes / 4
  uint32_t outstanding_max = 1u << 16;  // appends not yet resolved; a power of two
  uint32_t streams_max = 4096;          // clients remembered
  uint32_t stream_window = 1024;        // latest sequences remembered per client; a power of two
  uint64_t unvalidated_bytes_max = 0;  // how far a follower's validation may lag (P12); 0: ring / 2
  uint64_t cursor_persist_bytes = 0;   // progress between persisted cursors; 0: ring / 16
  uint64_t cursor_persist_idle_ns = 5'000'000;  // the longest time until progress is saved
  uint64_t commit_idle_ns = 2'000;              // idle time before a commit cell is sent
  uint64_t retry_ns = 5'000'000;            // unanswered control messages are sent again after this
  uint64_t election_jitter_ns = 3'000'000;  // random part of the wait before an election
  uint64_t stagger_ns = 500'000;            // between the first candidates after a leader's death
  uint64_t leaderless_patience_ns =
      20'000'000;  // how long a replica without a leader waits before an election
  uint64_t quorum_patience_ns =
      200'000'000;  // a leader without a live quorum steps down after this (R20)
  uint64_t lag_patience_ns =
      10'000'000;  // a follower that stands still and blocks appends is then taken out of step
  uint64_t fault_after_ns = 100'000'000;      // a follower has to validate within this time (P12)
  uint64_t claim_timeout_ns = 1'000'000'000;  // an abandoned claim is taken back after this (R45)
  // Total rate at which replicas that are behind are caught up; faster only under a faster load.
  uint64_t catch_up_bytes_per_s = 1'000'000'000;
  // A follower is slow once it has been behind by half of the allowed lead for this time (R27). It
  // keeps pace again once it has been behind by less than an eighth for the same time.
  uint64_t slow_after_ns = 20'000'000;
  // If set, a slow voter for which appends have waited `demote_after_ns` in total becomes a
  // learner, unless fewer than `voters_min` voters would be left (R9).
  bool demotes_slow = false;
  uint64_t demote_after_ns = 1'000'000'000;
  uint32_t voters_min = 2;
  // If set, a voter that has stood still for `absent_after_ns` becomes a learner once the ring is
  // nearly full. It gets its vote back once it has been in step for the same time (R62).
  bool demotes_absent = false;
  uint64_t absent_after_ns = 1'000'000'000;
  // A leader steps down if its entries wait for so long, and no follower takes any of them (R63).
  uint64_t stall_patience_ns = UINT64_MAX;
  // A leader hands over if its own copy has stood still for so long behind the commit mark (R61).
  uint64_t own_copy_patience_ns = 1'000'000'000;
  // The wait before a follower whose grant has ended is sealed again. Its reply to an earlier seal
  // may be on its way, and another seal would end the grant in that reply, too.
  uint64_t reseal_ns = 0;
  // A candidate doubles the pause between its seals so often, and waits as much longer. For a
  // fabric on which the seals of many logs take their time.
  uint32_t seal_doublings = 0;
  // So many written bytes leave before the next turn, and travel while further ones are copied.
  uint64_t stream_bytes = UINT64_MAX;
  // An append whose caller waits looks so often for its commit before it enters the queue.
  uint32_t commit_looks = 0;
  // A follower proves a read from its peers' rings (ReadPath::proof). False: it asks the leader.
  bool proves_reads = true;
  uint64_t scrub_bytes_per_s = 0;  // committed entries read again and verified (R44); 0: never
  uint64_t disk_round_pause_ns = 5'000'000'000;  // the least one between two scrubs of a disk
  bool touches_early = true;  // the queues of a leader, because page faults would delay a failover
  // Bounds of the standbys that this replica admits as leader. Appends beyond them are answered
  // `held` if `standby_refuses`, else `again` (R14).
  StandbyBounds standby_bounds;
  bool standby_refuses = false;
  uint64_t name_entries =
      0;  // a name is remembered for so many entries; 0: log::default_name_entries()
  uint64_t name_tick_ns = log::kNameTickNs;  // and for log::kNameTicks of this length
  // The replica has an archive, and trims its ring only as far as Replica::set_archive() says
  // (R53).
  bool archives = false;
  LogCopy own_archive;  // mends a damaged ring; only called during Replica::open()
  // As leader, it appends time marks. It also does so if the marks of the log say `archived`.
  bool marks_time = false;
  log::RetentionLimits retention;
  std::function<int64_t()> wall_clock_ns = [] { return int64_t{0}; };
  uint64_t mark_after_ns = 100'000'000;  // between two marks, while entries arrive
  uint64_t mark_after_bytes = uint64_t{4}
                              << 20;         // the same; at most a sixteenth of the ring counts
  uint64_t idle_mark_after_ns = UINT64_MAX;  // between two marks without entries
  // The peers at other sites (R56). Time limits toward each are `stretch` times as long.
  ReplicaSet far{};
  std::array<uint32_t, kReplicaIdMax + 1> stretch{};
  // Values of the region that are remembered outside of it (P27); incarnation 0: none.
  log::Remembered remembered;
  // The nodes of the cluster that may still run an older release. The format level waits for them,
  // even if they are no members of this log.
  std::function<ReplicaSet()> awaited_nodes = [] { return ReplicaSet{}; };
};

}  // namespace caisson::replication
