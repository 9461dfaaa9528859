// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/report.hpp"

#include "base/text.hpp"
#include "transport/fabric_traits.hpp"

namespace caisson::health {

namespace {

// Two reports in a row are missing, and the second one is half a period late.
constexpr uint64_t kUnheardAfterMs = kReportEveryMs * 5 / 2;
// A node that runs sends a report in this time. So once its heartbeats have been missing for so
// long, it is known whether only they are missing, or the whole node.
constexpr uint64_t kBeatsLostAfterMs = kReportEveryMs * 3 / 2;

PeerReport peer_report(const monitoring::NodeStatus& node, const monitoring::PeerStatus& peer) {
  PeerReport report{.id = peer.id,
                    .loses_full_frames = peer.loses_full_frames,
                    .link_problem = peer.link_problem,
                    .twin = peer.twin};
  const auto link = node.links.find(std::to_string(peer.id.value));
  const bool down = link == node.links.end() || link->second != "up";
  report.beats = peer.suspected_ms ? *peer.suspected_ms == 0 : !down;
  report.beats_lost = peer.suspected_ms >= kBeatsLostAfterMs;
  report.unheard = peer.unheard_ms ? (down && !report.beats) ||
                                         *peer.unheard_ms >= (report.beats_lost ? kBeatsLostAfterMs
                                                                                : kUnheardAfterMs)
                                   : down;
  for (const monitoring::DifferenceStatus& each : node.differences) {
    if (each.replica != peer.id) continue;
    report.difference += formatted("{}{} is {} at replica {}, and {} at replica {}",
                                   report.difference.empty() ? "" : "; ", each.key, each.there,
                                   peer.id, each.here, node.replica);
  }
  return report;
}

void add_holder(const monitoring::LogStatus& log, LogReport& report) {
  if (!log.trim_holder ||
      log.trim_holder->free_through > log.ring_trimmed.value_or(log.marks.trimmed)) {
    report.holder = "it has not been trimmed";
    report.holder_cure = log.ring_trimmed ? "give every voter an archive"
                                          : "trim the log (caisson trim --log " + log.name +
                                                "), or give it an archive";
    return;
  }
  const monitoring::HolderStatus& holder = *log.trim_holder;
  report.holder =
      formatted("{}replica {} still needs its oldest entries",
                holder.reader.empty() ? "" : "reader '" + holder.reader + "' at ", holder.replica);
  report.holder_cure = !holder.reader.empty()
                           ? "let it read on, or end it"
                           : "mend the troubles of that replica. If it has none, its application "
                             "or a reader there takes no entries. If the application has lost its "
                             "state, replace the replica (caisson member replace)";
}

std::string retention_text(const monitoring::LogStatus& log) {
  if (!log.retention) return "everything";
  const auto& [bytes, age_ms, refused] = *log.retention;
  return (bytes ? formatted("{} bytes", *bytes) : "") + (bytes && age_ms ? " or " : "") +
         (age_ms ? formatted("{} s", *age_ms / 1000) : "");
}

void add_follower(const monitoring::MemberStatus& member, InStep in_step, LogReport& report) {
  const auto add_if = [&](bool holds, ReplicaSet& set) {
    if (holds) set.add(member.replica);
  };
  const bool now = member.state == "in_sync" && !member.suspected.value_or(false);
  const bool lately = member.out_of_step_ms && *member.out_of_step_ms < kLatelyMs;
  add_if(now || (lately && in_step == InStep::lately), report.in_step);
  add_if(member.state == "catching_up", report.catching_up);
  add_if(member.slow.value_or(false), report.slow);
  add_if(member.lag && member.lag->at_bound, report.at_bound);
  add_if(member.contradiction.has_value(), report.diverged);
  add_if(member.new_region, report.new_regions);
}

LogReport log_report(ReplicaId self, const monitoring::LogStatus& log, InStep in_step) {
  const monitoring::ViewStatus& view = log.members;
  LogReport report{log.name,           log.leader,          log.term, view.view, view.settled,
                   view.commit_quorum, view.election_quorum};
  for (const monitoring::MemberStatus& member : view.members) {
    report.members.add(member.replica);
    if (member.part == "voter" || member.part == "leaving") report.voters.add(member.replica);
    if (member.away) report.away.add(member.replica);
    if (member.demoted) report.demoted.add(member.replica);
    if (log.leads) add_follower(member, in_step, report);
  }
  report.retention = retention_text(log);
  if (!log.leads) return report;
  report.in_step.add(self);
  report.blocked = log.blocked_ms >= kLatelyMs;
  // An append takes a quarter of the ring at most.
  const bool for_room = log.marks.submitted == log.marks.committed && report.at_bound.empty() &&
                        log.room_bytes <= log.ring_bytes / 4;
  if (report.blocked && for_room) add_holder(log, report);
  return report;
}

}  // namespace

const PeerReport* Report::peer(ReplicaId id) const {
  const auto found = std::ranges::find(peers, id, &PeerReport::id);
  return found != peers.end() ? &*found : nullptr;
}

const LogReport* Report::log(const std::string& name) const {
  const auto found = std::ranges::find(logs, name, &LogReport::name);
  return found != logs.end() ? &*found : nullptr;
}

Report report_of(const monitoring::NodeStatus& status, InStep in_step) {
  Report report{.replica = status.replica,
                .address = status.fabric_address,
                .troubles = own_troubles(status)};
  report.one_network = std::ranges::any_of(transport::kFabrics, [&](const auto& fabric) {
    return fabric.sockets && fabric.name == status.fabric;
  });
  for (const monitoring::PeerStatus& peer : status.peers) {
    if (peer.id != status.replica) report.peers.push_back(peer_report(status, peer));
  }
  for (const monitoring::LogStatus& log : status.logs) {
    if (log.role != "closed") report.logs.push_back(log_report(status.replica, log, in_step));
  }
  return report;
}

}  // namespace caisson::health
