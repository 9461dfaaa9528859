// SPDX-License-Identifier: BSD-3-Clause
// The status of one log.
#include <algorithm>

#include "base/clock.hpp"
#include "core/client/status_json.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/poller/poller.hpp"
#include "core/health/report.hpp"
#include "core/log/view_entry.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "pmem/disk_file.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kNsPerMs = 1'000'000;
constexpr uint64_t kDiskHangsAfterNs = 5'000 * kNsPerMs;

uint64_t distance(Offset from, Offset to) { return to > from ? to - from : 0; }

std::optional<uint64_t> unless(uint64_t none, uint64_t value) {
  return value != none ? std::optional(value) : std::nullopt;
}

std::optional<monitoring::ContradictionStatus> contradiction_of(
    const control::Contradiction& contradiction) {
  if (contradiction.through.value == 0) return std::nullopt;
  return monitoring::ContradictionStatus{contradiction.from, contradiction.through};
}

const char* part_of(const Members& view, ReplicaId id) {
  if (view.joining.has(id)) return "joining";
  if (view.leaving.has(id)) return "leaving";
  if (view.voters.has(id)) return "voter";
  if (view.outgoing.has(id)) return "outgoing";
  return view.standbys.has(id) ? "standby" : "learner";
}

// Adds what a leader knows of its follower.
void describe_follower(const replication::PeerStatus& peer, const Steps& steps, Offset tail_end,
                       monitoring::MemberStatus& member) {
  const uint64_t out_of_step_ms = steps.out_of_step_ns[peer.id.value] / kNsPerMs;
  if (steps.ever_in_step.has(peer.id)) member.out_of_step_ms = out_of_step_ms;
  const char* const granted = out_of_step_ms < health::kLatelyMs ? "in_sync" : "stalled";
  member.state = !peer.attached ? "detached" : peer.in_sync ? granted : "catching_up";
  member.new_region = peer.new_region;
  member.suspected = peer.suspected;
  member.slow = peer.slow;
  member.behind_bytes = distance(peer.new_region ? Offset{} : peer.validated_end, tail_end);
  if (!peer.attached && peer.refused != Code::ok) member.refused = caisson::name(peer.refused);
  member.contradiction = contradiction_of(peer.contradiction);
  if (peer.attached && !peer.in_sync) {
    member.caught_up_bytes = peer.written_end - peer.caught_from;
    member.to_go_bytes = distance(peer.written_end, tail_end);
  }
  if (!peer.standby) return;
  const replication::StandbyLag& lag = peer.lag;
  const auto ms = lag.ns != UINT64_MAX ? std::optional(lag.ns / kNsPerMs) : std::nullopt;
  member.lag = {lag.held, lag.entries, lag.bytes, ms, lag.at_bound};
}

monitoring::ViewStatus view_status(const Members& view, const Followers& followers, Offset tail_end,
                                   StandbyPolicy policy) {
  monitoring::ViewStatus status;
  status.view = view.view;
  status.position = view.position;
  status.settled = view.settled();
  status.commit_quorum = view.commit_quorum;
  status.election_quorum = view.election_quorum;
  for_each(view.voters | view.outgoing | view.learners | view.joining, [&](ReplicaId id) {
    monitoring::MemberStatus& member = status.members.emplace_back();
    member.replica = id;
    member.part = part_of(view, id);
    member.away = view.away.has(id);
    member.replaced = followers.replaced.has(id);
    for (const auto& peer : std::span(followers.all).first(followers.count)) {
      if (peer.id == id) describe_follower(peer, followers.steps, tail_end, member);
    }
  });
  if (view.standbys.empty()) return status;
  const StandbyBounds& bounds = view.standby_bounds;
  status.standby_bounds = {bounds.bytes, unless(0, bounds.entries), unless(0, bounds.ms)};
  status.standby_policy = config::name(policy);
  return status;
}

void describe_readers(const ReaderHolds& holds, uint64_t now_ns, monitoring::LogStatus& status) {
  Position through = status.marks.committed;
  for (const ReaderHolds::Reader& reader : holds.readers()) {
    through = std::min(through, reader.nothing_above);
    monitoring::ReaderStatus& one = status.readers.emplace_back();
    one.name = reader.name;
    one.from = reader.nothing_above + 1;
    if (reader.expires_ns != kNever)
      one.expires_in_ms = (std::max(reader.expires_ns, now_ns) - now_ns) / kNsPerMs;
  }
  status.readers_through = through;
}

void describe_replica(const replication::ReplicaStatus& now, monitoring::LogStatus& status) {
  status.promised = now.promised;
  status.view = now.membership.view;
  status.incarnation = now.incarnation;
  status.tail_end_bytes = now.tail_end.value;
  status.orphans = {now.orphans.records, now.orphans.bytes, 0, now.orphans.full};
  status.elections_begun = now.elections_begun;
  status.elections = now.elections;
  status.detected_by = control::name(now.detected_by);
  status.repairs = now.repairs;
  status.faults = now.faults;
  status.has_names = now.has_names;
  status.owner = word_for(now.membership.owner);
  status.format_level = now.format_level;
  for_each(now.format_waits_for, [&](ReplicaId id) { status.format_waits_for.push_back(id); });
  status.stuck = now.stuck;
  status.forgot = now.forgot;
  status.replaced = now.replaced;
  status.given_up = now.given_up;
  status.contradiction = contradiction_of(now.contradiction);
  status.poison = {now.poisoned, now.poison.pages, now.poison.at, false};
  status.scrub = {now.scrub.through, now.scrub.rounds, now.scrub.findings, now.scrub.repaired,
                  now.scrub.corrupt};
  status.base_wanted = now.base_wanted;
  if (now.disk_error != 0) status.disk_fault = pmem::disk_fault_text(now.disk_error);
}

monitoring::HolderStatus holder_of(const monitoring::LogStatus& status,
                                   const Followers& followers) {
  const Position own =
      status.state_transfer.replays ? status.marks.committed : status.marks.applied;
  monitoring::HolderStatus holder{status.leader, "", own};
  const auto hold = [&](ReplicaId replica, const std::string& reader, Position free_through) {
    if (free_through < holder.free_through) holder = {replica, reader, free_through};
  };
  if (status.archive) hold(status.leader, "", status.archive->through);
  for (const monitoring::ReaderStatus& reader : status.readers) {
    if (!status.archive) hold(status.leader, reader.name, Position{reader.from.value - 1});
  }
  for (const auto& peer : std::span(followers.all).first(followers.count))
    hold(peer.id, "", peer.free_through);
  return holder;
}

// Adds what only a leader knows of the log.
void describe_lead(const Followers& followers, monitoring::LogStatus& status) {
  const uint64_t taken_bytes =
      status.used_bytes + replication::headroom_bytes(status.ring_bytes, status.has_names);
  status.room_bytes = status.ring_bytes - std::min(status.ring_bytes, taken_bytes);
  status.blocked_ms = followers.steps.blocked_ns / kNsPerMs;
  status.trim_holder = holder_of(status, followers);
}

// Adds the causes that only the configuration explains.
void describe_causes(const LogImpl& log, Code stuck_by, monitoring::LogStatus& status) {
  if (status.stuck) status.stuck_because = Fabric::stuck_reason(log.parts().fabric, stuck_by);
  for (monitoring::MemberStatus& member : status.members.members) {
    member.demoted = log.options().slow == SlowPolicy::demote && member.part == "learner" &&
                     !member.away && log.parts().configured_voters.has(member.replica);
  }
}

}  // namespace

Result<monitoring::LogStatus> LogImpl::status() const {
  const Term led = poller_.runs_inline() ? replica_->leading() : leading();
  return status_of(replica_status(), led, followers());
}

monitoring::LogStatus LogImpl::published_status() const {
  const Term led = leading();
  return status_of(published(), led, reporter_.followers());
}

monitoring::LogStatus LogImpl::status_of(const replication::ReplicaStatus& now, Term led,
                                         Followers known) const {
  const Leadership leads = leadership(led, now);
  monitoring::LogStatus status;
  describe_replica(now, status);
  status.name = options_.name;
  status.id = options_.id;
  status.role = closed() ? "closed" : replication::name(now.role);
  status.leader = leads.leader;
  status.leads = leads.is_self;
  status.term = leads.term;
  status.marks = completed(now.marks);
  describe_readers(holds_, poller_.clock().now_ns(), status);
  // The followers are published less often than the role.
  if (now.role != replication::Role::leader && now.role != replication::Role::attaching)
    known.count = 0;
  const Members view =
      members_of(now.membership, now.view_position, now.view_position <= state_.committed());
  status.members = view_status(view, known, now.tail_end, options_.standby_policy);
  if (now.format_level > log::kFormatLevelMin)
    status.members.voters_meant = now.membership.meant_voters();
  status.used_bytes = closed() ? 0 : distance(state_.published_trim().end, now.tail_end);
  status.ring_bytes = options_.ring_bytes;
  status.entry_bytes_max = options_.entry_bytes_max;
  status.outstanding_max = options_.outstanding_max;
  status.orphans.area_bytes = options_.salvage_bytes;
  status.poison.deleted = file_deleted();
  if (now.disk_error == 0 && parts_.flushes != nullptr &&
      parts_.flushes->open_ns() >= kDiskHangsAfterNs) {
    status.disk_fault =
        "its disk hangs, and the replica takes part in nothing: look after the disk. The replica "
        "goes on by itself once the disk answers";
  }
  if (const log::Recovered& was = parts_.recovered; was.view.value != 0)
    status.recovered = {was.view, was.loss_from, Position{was.position.value - 1}};
  status.state_transfer = state_status_();
  status.persistence = caisson::name(parts_.region->persistence());
  status.page_cache = parts_.region->cached_twice();
  status.persists_by = parts_.endpoint->persists_by();
  for (const auto& [what, often] : parts_.endpoint->counters()) status.fabric.emplace(what, often);
  status.poller = poller_.options().index;
  status.numa_node = parts_.numa_node;
  if (state_.time_marks().trimmed()) status.ring_trimmed = state_.trimmed();
  if (lacks_through() != Position{}) status.lacks_through = lacks_through();
  if (parts_.archivist != nullptr) parts_.archivist->describe(status);
  status.mirrors = parts_.mirrors->rows(monotonic_ns());
  if (status.leads) describe_lead(known, status);
  describe_causes(*this, now.stuck_by, status);
  return status;
}

std::string LogImpl::status_json() const { return client::json_of(*status()); }

}  // namespace caisson::engine
