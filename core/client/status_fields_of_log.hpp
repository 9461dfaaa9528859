// SPDX-License-Identifier: BSD-3-Clause
// The part of the table in status_fields.hpp that describes one log.
#pragma once

#include <type_traits>

#include "caisson/status.hpp"

namespace caisson::client::status_table {

using namespace monitoring;

template <class Status>
using Of = std::type_identity<Status>;

enum Presence : bool {
  kAlways,  // an empty optional is null
  kIfSet,   // left out if it is empty or false
};

// Each function calls field(name, member, presence, meaning) for each row of one type.

template <class Visit>
void fields(Of<Marks> /*type*/, Visit&& field) {
  using S = Marks;
  field("submitted", &S::submitted, kAlways,
        "the last entry that the leader has taken. A follower repeats `committed`");
  field("replicated", &S::replicated, kAlways,
        "the last one in the memory of a quorum. A follower repeats `committed`");
  field("persisted", &S::persisted, kAlways, "repeats `committed`");
  field("committed", &S::committed, kAlways, "the last one that a quorum has persisted");
  field(
      "delivered", &S::delivered, kAlways,
      "repeats `committed` up to 10 ms later, and says nothing of readers: see `readers_through`");
  field("applied", &S::applied, kAlways, "the last one that the application has applied");
  field("trimmed", &S::trimmed, kAlways, "the last one that was dropped");
}

template <class Visit>
void fields(Of<ContradictionStatus> /*type*/, Visit&& field) {
  using S = ContradictionStatus;
  field("from", &S::from, kAlways, "the first of them");
  field("through", &S::through, kAlways, "the last of them");
}

template <class Visit>
void fields(Of<LagStatus> /*type*/, Visit&& field) {
  using S = LagStatus;
  field("held", &S::held, kAlways, "it holds all entries through this one");
  field("entries", &S::entries, kAlways, "the entries that it lacks");
  field("bytes", &S::bytes, kAlways, "their bytes");
  field("ms", &S::ms, kAlways,
        "the age of the oldest of them; null: it lacks entries of an earlier leader");
  field("at_bound", &S::at_bound, kAlways, "true: appends wait for it, or are refused");
}

template <class Visit>
void fields(Of<MemberStatus> /*type*/, Visit&& field) {
  using S = MemberStatus;
  field("replica", &S::replica, kAlways, "its id");
  field("part", &S::part, kAlways,
        "`voter`, `learner` or `standby`; during a change `joining`, `leaving` or `outgoing`");
  field("replaced", &S::replaced, kIfSet, "true: its region has replaced a lost one");
  field("away", &S::away, kIfSet, "true: it was absent, and gets its vote back by itself");
  field("demoted", &S::demoted, kIfSet,
        "true: a founder is a learner, and the log has `slow = \"demote\"`");
  field("state", &S::state, kIfSet,
        "at the leader: `in_sync`, `catching_up`, `detached`, or `stalled` if it has a grant, but "
        "has taken no entries or heartbeats for 2 s");
  field("out_of_step_ms", &S::out_of_step_ms, kIfSet,
        "at the leader: the time since it was last in sync; left out if it never was in this term");
  field("new_region", &S::new_region, kIfSet,
        "at the leader: true if it runs with a new region, which waits for its admission");
  field("suspected", &S::suspected, kIfSet, "at the leader: true if its node seems dead");
  field("slow", &S::slow, kIfSet, "at the leader: true if it has long been far behind");
  field("behind_bytes", &S::behind_bytes, kIfSet,
        "at the leader: the bytes that it has not validated yet");
  field("refused", &S::refused, kIfSet, "the code for which a detached member takes no writes");
  field("caught_up_bytes", &S::caught_up_bytes, kIfSet,
        "while it catches up: the bytes that it has got");
  field("to_go_bytes", &S::to_go_bytes, kIfSet,
        "while it catches up: the bytes that it still lacks");
  field("contradiction", &S::contradiction, kIfSet,
        "committed entries that it holds, and the log lacks");
  field("lag", &S::lag, kIfSet, "how far a standby is behind");
}

template <class Visit>
void fields(Of<StandbyBoundsStatus> /*type*/, Visit&& field) {
  using S = StandbyBoundsStatus;
  field("bytes", &S::bytes, kAlways, "the most bytes");
  field("entries", &S::entries, kAlways, "the most entries; null: no bound");
  field("ms", &S::ms, kAlways, "the longest time; null: no bound");
}

template <class Visit>
void fields(Of<ViewStatus> /*type*/, Visit&& field) {
  using S = ViewStatus;
  field("view", &S::view, kAlways, "its number");
  field("position", &S::position, kAlways, "of the entry that names it");
  field("settled", &S::settled, kAlways, "false: a change is under way");
  field("commit_quorum", &S::commit_quorum, kAlways, "so many voters commit an entry");
  field("election_quorum", &S::election_quorum, kAlways, "so many voters elect a leader");
  field("voters_meant", &S::voters_meant, kAlways,
        "so many voters the log is meant to have; 0 until the format level has risen");
  field("members", &S::members, kAlways, "the members");
  field("standby_bounds", &S::standby_bounds, kIfSet, "how far the standbys may be behind");
  field("standby_policy", &S::standby_policy, kIfSet,
        "what appends do at such a bound; see the configuration key `standby_policy`");
}

template <class Visit>
void fields(Of<ReaderStatus> /*type*/, Visit&& field) {
  using S = ReaderStatus;
  field("name", &S::name, kAlways, "as the reader has given it");
  field("from", &S::from, kAlways, "the first entry that it keeps");
  field("expires_in_ms", &S::expires_in_ms, kIfSet, "when its hold ends, unless it is renewed");
}

template <class Visit>
void fields(Of<SalvageStatus> /*type*/, Visit&& field) {
  using S = SalvageStatus;
  field("records", &S::records, kAlways, "the records of orphans in it");
  field("bytes", &S::bytes, kAlways, "their bytes");
  field("area_bytes", &S::area_bytes, kAlways, "its size");
  field("full", &S::full, kAlways,
        "true: the replica follows no leader until records are discarded");
}

template <class Visit>
void fields(Of<PoisonStatus> /*type*/, Visit&& field) {
  using S = PoisonStatus;
  field("poisoned", &S::poisoned, kAlways, "true: pages of the region are gone");
  field("pages", &S::pages, kAlways, "how many of them were met");
  field("at_byte", &S::at_byte, kAlways, "where the first one lies");
  field("deleted", &S::deleted, kAlways, "true: the region's file was deleted");
}

template <class Visit>
void fields(Of<ScrubStatus> /*type*/, Visit&& field) {
  using S = ScrubStatus;
  field("through", &S::through, kAlways, "the last entry that was read in this round");
  field("rounds", &S::rounds, kAlways, "complete rounds");
  field("findings", &S::findings, kAlways, "corrupt entries");
  field("repaired", &S::repaired, kAlways, "those that were repaired from a peer");
  field("rotten", &S::rotten, kAlways, "an entry that could not be repaired yet; 0: none");
}

template <class Visit>
void fields(Of<RecoveryStatus> /*type*/, Visit&& field) {
  using S = RecoveryStatus;
  field("view", &S::view, kAlways, "the view that it has made");
  field("loss_from", &S::loss_from, kAlways, "acknowledged entries from here on may be lost");
  field("adopted_through", &S::adopted_through, kAlways, "the last entry that was kept");
}

template <class Visit>
void fields(Of<ErrorStatus> /*type*/, Visit&& field) {
  using S = ErrorStatus;
  field("code", &S::code, kAlways, "the name of the code");
  field("message", &S::message, kAlways, "what went wrong, and the fix");
}

template <class Visit>
void fields(Of<StateProgress> /*type*/, Visit&& field) {
  using S = StateProgress;
  field("replica", &S::replica, kAlways, "the other end; 0: none");
  field("position", &S::position, kAlways, "the state covers the entries through this one");
  field("bytes_done", &S::bytes_done, kAlways, "the bytes that were carried");
  field("bytes_of", &S::bytes_of, kIfSet, "the size of the state, if it is known");
  field("error", &S::error, kIfSet, "the last error, until bytes flow again");
}

template <class Visit>
void fields(Of<StateTransferStatus> /*type*/, Visit&& field) {
  using S = StateTransferStatus;
  fields(Of<StateProgress>(), field);
  field("hook", &S::hook, kAlways, "true: the application can carry its state");
  field("phase", &S::phase, kAlways, "`idle`, `asking`, `copying`, `pausing` or `installed`");
  field("wanted", &S::wanted, kAlways, "the state has to cover this position; 0: none is wanted");
  field("bytes_per_s", &S::bytes_per_s, kAlways, "the rate");
  field("attempts", &S::attempts, kAlways, "transfers that were begun");
  field("serving", &S::serving, kIfSet, "the state that this replica gives to another one");
  field("replays", &S::replays, kIfSet,
        "true: entries leave the ring before the application has applied them");
  field("apply_error", &S::apply_error, kIfSet, "why the application applies no entries");
  field("snapshot_error", &S::snapshot_error, kIfSet,
        "why its durable state is unusable, or is not renewed");
}

template <class Visit>
void fields(Of<ArchiveStatus> /*type*/, Visit&& field) {
  using S = ArchiveStatus;
  field("directory", &S::directory, kAlways, "of its segments");
  field("through", &S::through, kAlways, "the last entry that it has flushed");
  field("segments", &S::segments, kAlways, "their number");
  field("bytes", &S::bytes, kAlways, "their size");
  field("free_bytes", &S::free_bytes, kIfSet, "the room on their disk");
  field("missing_entries", &S::missing_entries, kAlways, "the entries that it has yet to fetch");
  field("fetched_bytes", &S::fetched_bytes, kAlways, "what it has fetched since the node's start");
  field("findings", &S::findings, kAlways,
        "segments that it has found damaged or missing since then");
  field("scrub_rounds", &S::scrub_rounds, kAlways,
        "how often it has verified all segments since then");
  field("warning", &S::warning, kIfSet, "its disk is nearly full");
  field("fault", &S::fault, kIfSet, "why it takes no entries, or cannot get missing ones");
}

template <class Visit>
void fields(Of<RetentionStatus> /*type*/, Visit&& field) {
  using S = RetentionStatus;
  field("bytes", &S::bytes, kAlways, "the value of `retention_bytes`; null: no limit");
  field("age_ms", &S::age_ms, kAlways, "that of `retention_age`; null: no limit");
  field("refused", &S::refused, kIfSet, "why it trims nothing");
}

template <class Visit>
void fields(Of<HolderStatus> /*type*/, Visit&& field) {
  using S = HolderStatus;
  field("replica", &S::replica, kAlways, "the replica, or the one at which the reader is");
  field("reader", &S::reader, kIfSet, "the name of a reader at the leader");
  field("free_through", &S::free_through, kAlways, "it needs no entry through this one");
}

template <class Visit>
void fields(Of<MirrorLag> /*type*/, Visit&& field) {
  using S = MirrorLag;
  field("name", &S::name, kAlways, "of the mirror");
  field("source", &S::source, kAlways, "the address from which it copies");
  field("through", &S::through, kAlways, "its last entry");
  field("behind_entries", &S::behind_entries, kAlways, "the committed entries that it lacked");
  field("behind_bytes", &S::behind_bytes, kAlways, "their bytes");
  field("unheard_ms", &S::unheard_ms, kAlways,
        "the age of this report. A mirror that copies reports each second");
}

template <class Visit>
void fields(Of<LogStatus> /*type*/, Visit&& field) {
  using S = LogStatus;
  field("name", &S::name, kAlways, "of the log");
  field("id", &S::id, kAlways, "of the log");
  field("role", &S::role, kAlways,
        "`leader`, `follower`, `learner`, `damaged`, `closed`; during an election `asking`, "
        "`sealing`, `attaching` ([states](../internals/protocol.md#states-of-a-replica))");
  field("leader", &S::leader, kAlways, "the leader that this replica knows; 0: none");
  field("leads", &S::leads, kAlways, "true: this replica leads, and takes appends");
  field("term", &S::term, kAlways, "of that leader");
  field("promised", &S::promised, kAlways, "the highest term that this replica has promised");
  field("view", &S::view, kAlways, "the number of the view in force");
  field("incarnation", &S::incarnation, kAlways, "how often the region was opened");
  field("marks", &S::marks, kAlways, "how far the log has got");
  field("readers_through", &S::readers_through, kIfSet,
        "every reader of this replica is past this entry; without readers, the commit index");
  field("readers", &S::readers, kAlways, "the readers that keep entries from being trimmed");
  field("members", &S::members, kAlways, "the view in force");
  field("used_bytes", &S::used_bytes, kAlways, "of the ring");
  field("ring_bytes", &S::ring_bytes, kAlways, "the size of the ring");
  field("room_bytes", &S::room_bytes, kIfSet,
        "at the leader: the part of the ring that appends can still use");
  field("blocked_ms", &S::blocked_ms, kIfSet,
        "at the leader: how long appends have waited, or the ring has been full, while nothing was "
        "committed");
  field("trim_holder", &S::trim_holder, kIfSet,
        "at the leader: the replica or reader that needs the oldest entries of the ring");
  field("tail_end_bytes", &S::tail_end_bytes, kAlways, "all bytes that the log has ever taken");
  field("entry_bytes_max", &S::entry_bytes_max, kAlways, "the largest payload");
  field("outstanding_max", &S::outstanding_max, kAlways, "the most appends that may be unresolved");
  field("orphans", &S::orphans, kAlways, "the salvage area");
  field("elections_begun", &S::elections_begun, kIfSet,
        "the elections that this replica has begun since its start");
  field("elections", &S::elections, kAlways, "those that it has won");
  field("detected_by", &S::detected_by, kAlways,
        "why it last suspected a leader: its `silence`, a `death_notice` of the kernel, "
        "`link_dropped`, or `none`");
  field("repairs", &S::repairs, kAlways,
        "how often it moved entries that a new leader's log lacks to its salvage area");
  field("faults", &S::faults, kAlways, "1: the replica is damaged; 0: it is not");
  field("has_names", &S::has_names, kAlways, "true: the log has had a named request");
  field(
      "format_level", &S::format_level, kAlways,
      "2: release 0.2.0 still opens this replica; 3: the [level](../operate/upgrade.md) has risen");
  field("format_waits_for", &S::format_waits_for, kAlways,
        "the nodes that keep the level from rising, because they are older or down. Only a leader "
        "knows all of them");
  field(
      "stuck", &S::stuck, kAlways,
      "true: the replica cannot end the write access of other nodes, and has no vote until it can");
  field("stuck_because", &S::stuck_because, kIfSet, "why, and the fix");
  field("forgot", &S::forgot, kAlways,
        "true: the region is an older copy, so the replica takes part in nothing");
  field("replaced", &S::replaced, kAlways,
        "true: the region was recreated. The vote still belongs to the first region, so the "
        "replica has none");
  field("given_up", &S::given_up, kIfSet,
        "true: another replica went on without this voter, so it takes part in nothing");
  field("contradiction", &S::contradiction, kAlways,
        "null, or the committed entries that this replica holds and the log lacks");
  field("poison", &S::poison, kAlways, "lost pages of the region");
  field("scrub", &S::scrub, kAlways,
        "how the replica reads its entries again to find corrupt ones");
  field("recovered", &S::recovered, kIfSet, "the last `member recover` or `standby promote`");
  field(
      "base_wanted", &S::base_wanted, kAlways,
      "not 0: the replica follows only once the application has a state that covers this position");
  field("state_transfer", &S::state_transfer, kAlways, "the transfer of that state");
  field("persistence", &S::persistence, kAlways, "what the region survives");
  field("disk_fault", &S::disk_fault, kIfSet, "why its disk takes no more writes");
  field("persists_by", &S::persists_by, kAlways, "how bytes that peers write become persistent");
  field("fabric", &S::fabric, kAlways, "counts of events, under names of the fabric");
  field("poller", &S::poller, kAlways, "the index of its poller");
  field("numa_node", &S::numa_node, kAlways, "of its ring; -1: not known");
  field("page_cache", &S::page_cache, kIfSet,
        "its file system refuses direct I/O, so the ring may take its memory twice");
  field("ring_trimmed", &S::ring_trimmed, kIfSet,
        "in a log with archives: the last entry that has left the ring");
  field("lacks_through", &S::lacks_through, kIfSet,
        "this replica has no archive, and so lacks the entries of the log through here");
  field("owner", &S::owner, kIfSet, "the `recipe`, `store` or `rocksdb` whose state the log holds");
  field("archive", &S::archive, kIfSet, "this replica's [archive](../operate/archive.md)");
  field("retention", &S::retention, kIfSet, "the limits by which it trims when it leads");
  field("mirrors", &S::mirrors, kIfSet,
        "the [mirrors](../operate/mirrors.md) that copy from this replica, directly or not");
}

}  // namespace caisson::client::status_table
