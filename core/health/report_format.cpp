// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/report_format.hpp"

#include "base/plain_text.hpp"
#include "core/health/report.pb.h"

namespace caisson::health {

namespace {

constexpr std::string_view kReportMagic = "\4CHR";
constexpr size_t kProbeBytes = 9216;  // the largest MTU of common switches
// With this limit, the reports of 256 logs fit into a frame, even if each has several troubles.
constexpr size_t kTextBytesMax = 700;

std::string plain(const std::string& text) { return plain_text(text, kTextBytesMax); }

void put(const PeerReport& peer, pb::Peer& out) {
  out.set_id(peer.id.value);
  out.set_unheard(peer.unheard);
  out.set_beats(peer.beats);
  out.set_beats_lost(peer.beats_lost);
  out.set_loses_full_frames(peer.loses_full_frames);
  out.set_link_problem(plain(peer.link_problem));
  out.set_difference(plain(peer.difference));
  out.set_twin(plain(peer.twin));
}

void put(const LogReport& log, pb::Log& out) {
  out.set_name(log.name);
  out.set_leader(log.leader.value);
  out.set_term(log.term.value);
  out.set_view(log.view.value);
  out.set_settled(log.settled);
  out.set_commit_quorum(log.commit_quorum);
  out.set_election_quorum(log.election_quorum);
  out.set_members(log.members.bits);
  out.set_voters(log.voters.bits);
  out.set_away(log.away.bits);
  out.set_demoted(log.demoted.bits);
  out.set_in_step(log.in_step.bits);
  out.set_catching_up(log.catching_up.bits);
  out.set_slow(log.slow.bits);
  out.set_at_bound(log.at_bound.bits);
  out.set_new_regions(log.new_regions.bits);
  out.set_diverged(log.diverged.bits);
  out.set_blocked(log.blocked);
  out.set_holder(plain(log.holder));
  out.set_holder_cure(plain(log.holder_cure));
  out.set_retention(plain(log.retention));
}

void put(const Trouble& trouble, pb::Trouble& out) {
  out.set_cause(trouble.cause);
  out.set_log(trouble.log);
  out.set_what(plain(trouble.what));
  out.set_cure(plain(trouble.cure));
}

PeerReport taken(const pb::Peer& in) {
  return {ReplicaId{static_cast<uint8_t>(in.id())},
          in.unheard(),
          in.beats(),
          in.beats_lost(),
          in.loses_full_frames(),
          plain(in.link_problem()),
          plain(in.difference()),
          plain(in.twin())};
}

LogReport taken(const pb::Log& in) {
  return {.name = plain(in.name()),
          .leader = ReplicaId{static_cast<uint8_t>(in.leader())},
          .term = Term{in.term()},
          .view = View{in.view()},
          .settled = in.settled(),
          .commit_quorum = in.commit_quorum(),
          .election_quorum = in.election_quorum(),
          .members = {in.members()},
          .voters = {in.voters()},
          .away = {in.away()},
          .demoted = {in.demoted()},
          .in_step = {in.in_step()},
          .catching_up = {in.catching_up()},
          .slow = {in.slow()},
          .at_bound = {in.at_bound()},
          .new_regions = {in.new_regions()},
          .blocked = in.blocked(),
          .holder = plain(in.holder()),
          .diverged = {in.diverged()},
          .holder_cure = plain(in.holder_cure()),
          .retention = plain(in.retention())};
}

}  // namespace

bool is_report_frame(std::string_view frame) { return frame.starts_with(kReportMagic.front()); }

std::string encode(const Report& report) {
  pb::Report out;
  out.set_one_network(report.one_network);
  out.set_address(report.address);
  for (const PeerReport& peer : report.peers) put(peer, *out.add_peers());
  for (const LogReport& log : report.logs) put(log, *out.add_logs());
  for (const Trouble& trouble : report.troubles) put(trouble, *out.add_troubles());
  if (report.one_network) out.set_padding(std::string(kProbeBytes, '\0'));
  return std::string(kReportMagic) + out.SerializeAsString();
}

Result<Report> decode_report(ReplicaId from, std::string_view frame) {
  const auto malformed = [] { return fail(Code::invalid, "a report of health is malformed"); };
  pb::Report in;
  if (!frame.starts_with(kReportMagic)) return malformed();
  frame.remove_prefix(kReportMagic.size());
  if (!in.ParseFromArray(frame.data(), static_cast<int>(frame.size()))) return malformed();
  Report report{from, in.one_network(), plain(in.address())};
  for (const pb::Peer& peer : in.peers()) {
    if (peer.id() == 0 || peer.id() > kReplicaIdMax || peer.id() == from.value) return malformed();
    report.peers.push_back(taken(peer));
  }
  for (const pb::Log& log : in.logs()) {
    if (log.leader() > kReplicaIdMax) return malformed();
    report.logs.push_back(taken(log));
  }
  for (const pb::Trouble& each : in.troubles())
    report.troubles.push_back(
        {plain(each.cause()), from, plain(each.log()), plain(each.what()), plain(each.cure())});
  return report;
}

}  // namespace caisson::health
