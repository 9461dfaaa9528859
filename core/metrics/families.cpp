// SPDX-License-Identifier: BSD-3-Clause
#include "core/metrics/families.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "core/health/judge.hpp"
#include "core/metrics/exposition.hpp"
#include "core/metrics/mirror_families.hpp"

namespace caisson::metrics {

namespace {

using monitoring::ArchiveStatus;
using monitoring::LogHealth;
using monitoring::LogStatus;
using monitoring::MemberStatus;
using monitoring::PeerStatus;
using MaybeValue = std::optional<Value>;

// Enough for the text of most nodes, and again for that of most logs. A text that grows is copied
// into new pages again and again.
constexpr size_t kTextPartBytes = 20'000;

std::string label_of(ReplicaId id) { return id == ReplicaId{} ? "" : std::to_string(id.value); }

int number_of_level(std::string_view level) {
  return level == health::kGreen ? 0 : level == health::kAmber ? 1 : 2;
}

uint64_t entries_between(Position from, Position to) { return to.value - std::min(from, to).value; }

MaybeValue seconds_if(std::optional<uint64_t> ms) {
  return ms ? MaybeValue(Value::seconds_of_ms(*ms)) : std::nullopt;
}

// The name of a reader comes from a client, so it is no label.
const char* kind_of(const monitoring::HolderStatus& holder, const LogStatus& log) {
  if (!holder.reader.empty()) return "reader";
  if (holder.replica != log.leader) return "follower";
  return log.state_transfer.replays || holder.free_through < log.marks.applied ? "archive"
                                                                               : "application";
}

class Families {
 public:
  explicit Families(const Reading& reading)
      : reading_(reading),
        node_(reading.node),
        judged_(node_.health ? &*node_.health : nullptr),
        out_({{"cluster_id", node_.cluster}, {"node_id", label_of(node_.replica)}}) {}

  std::string write() {
    out_.reserve(kTextPartBytes * (1 + reading_.logs.size()));
    process();
    judgement();
    troubles();
    clients();
    peers();
    appends();
    lead();
    members();
    rings();
    archives();
    flushes();
    repairs();
    mirrors();
    return out_.take();
  }

 private:
  // The name tells a counter from a gauge.
  void begin(std::string_view name, std::string_view help) {
    out_.family(name, name.ends_with("_total") ? "counter" : "gauge", help);
  }
  void put(Labels labels, const MaybeValue& value) {
    if (value) out_.add(labels, *value);
  }

  // Each writes a family. An empty optional from `value` leaves a series out.
  void of_node(std::string_view name, std::string_view help, const MaybeValue& value) {
    begin(name, help);
    put({}, value);
  }
  template <class Get>
  void of_peers(std::string_view name, std::string_view help, Get value) {
    begin(name, help);
    for (const PeerStatus& peer : node_.peers) {
      if (peer.id != node_.replica) put({{"replica", label_of(peer.id)}}, value(peer));
    }
  }
  template <class Get>
  void of_judged(std::string_view name, std::string_view help, Get value) {
    begin(name, help);
    if (judged_ == nullptr) return;
    for (const LogHealth& log : judged_->logs) put({{"log", log.name}}, value(log));
  }
  template <class Get>
  void of_logs(std::string_view name, std::string_view help, Get value) {
    begin(name, help);
    for (const LogReading& log : reading_.logs) put({{"log", log.status.name}}, value(log.status));
  }
  template <class Get>
  void of_archives(std::string_view name, std::string_view help, Get value) {
    of_logs(name, help, [&](const LogStatus& log) {
      return log.archive ? MaybeValue(value(*log.archive)) : std::nullopt;
    });
  }
  template <class Get>
  void of_members(std::string_view name, std::string_view help, Get value) {
    begin(name, help);
    for (const LogReading& log : reading_.logs) {
      if (!log.status.leads) continue;
      for (const MemberStatus& member : log.status.members.members)
        put({{"log", log.status.name}, {"replica", label_of(member.replica)}}, value(member));
    }
  }

  void process() {
    begin("caisson_build_info", "Always 1. The labels name the release and the kind of node.");
    put({{"version", node_.version}, {"fabric", node_.fabric}, {"persistence", node_.persistence}},
        1);
    of_node("caisson_live", "1: no poller hangs.", reading_.live);
    begin("caisson_poller_turn_age_seconds", "The time since the poller was last seen to run.");
    for (size_t i = 0; i < reading_.pollers_still_ns.size(); ++i)
      put({{"poller", std::to_string(i)}}, Value::seconds_of_ns(reading_.pollers_still_ns[i]));
    of_node("caisson_certificate_remaining_seconds",
            "The time until the certificate of the node or of its authority ends.",
            node_.certificates ? node_.certificates->left_s : std::nullopt);
    const auto catalogue = node_.catalogue.value_or(monitoring::CatalogueStatus{});
    of_node("caisson_catalogue_version",
            "The version of the catalogue that the node knows. 0: none.", catalogue.version);
    of_node("caisson_catalogue_applied_version", "The version that its logs and peers match.",
            catalogue.applied);
  }

  void judgement() {
    of_node("caisson_ready", "1: each log has a leader, and this replica is in step.",
            node_.ready.value_or(false));
    of_node("caisson_health_level", "The health of the cluster. 0: green, 1: amber, 2: red.",
            judged_ != nullptr ? MaybeValue(number_of_level(judged_->level)) : std::nullopt);
    of_judged("caisson_log_health_level", "The health of the log. 0: green, 1: amber, 2: red.",
              [](const LogHealth& log) { return number_of_level(log.level); });
    of_judged("caisson_log_takes_appends", "1: the log takes appends.",
              [](const LogHealth& log) { return log.takes_appends; });
    of_judged("caisson_log_survives_failures", "So many more voters may fail before the log stops.",
              [](const LogHealth& log) { return log.survives; });
    begin("caisson_member_in_step", "1: the member is in step with its leader.");
    if (judged_ == nullptr) return;
    for (const LogHealth& log : judged_->logs) {
      for (const ReplicaId id : log.in_step) put({{"log", log.name}, {"replica", label_of(id)}}, 1);
      for (const ReplicaId id : log.awaited) put({{"log", log.name}, {"replica", label_of(id)}}, 0);
    }
  }

  // Troubles that differ only in their text are one series.
  void troubles() {
    begin("caisson_trouble", "1 for each trouble that the node knows of, while it lasts.");
    if (judged_ == nullptr) return;
    std::set<std::tuple<std::string_view, ReplicaId, std::string_view>> all;
    for (const monitoring::Trouble& trouble : judged_->troubles)
      all.emplace(trouble.cause, trouble.replica, trouble.log);
    for (const auto& [cause, replica, log] : all)
      put({{"cause", cause}, {"log", log}, {"replica", label_of(replica)}}, 1);
  }

  void clients() {
    const auto count = [&](uint64_t monitoring::ClientsStatus::*which) {
      return node_.clients ? MaybeValue((*node_.clients).*which) : std::nullopt;
    };
    of_node("caisson_clients", "The clients that are connected.",
            count(&monitoring::ClientsStatus::connected));
    of_node("caisson_clients_limit", "The most clients that the node takes.",
            count(&monitoring::ClientsStatus::max));
    of_node("caisson_clients_refused_total", "The clients that were refused at that limit.",
            count(&monitoring::ClientsStatus::refused));
  }

  void peers() {
    of_peers("caisson_peer_link_up", "1: the control link to the peer is up.",
             [&](const PeerStatus& peer) {
               const auto link = node_.links.find(label_of(peer.id));
               return link != node_.links.end() && link->second == "up";
             });
    of_peers("caisson_peer_suspected", "1: the heartbeats of the peer have stopped.",
             [](const PeerStatus& peer) { return peer.suspected_ms.value_or(0) != 0; });
    of_peers("caisson_peer_unheard_seconds", "The time since the last report of the peer.",
             [](const PeerStatus& peer) { return seconds_if(peer.unheard_ms); });
  }

  void appends() {
    begin("caisson_log_committed_entries_total", "The entries that this replica saw committed.");
    for (const LogReading& log : reading_.logs)
      put({{"log", log.status.name}}, log.committed_entries);
    begin("caisson_log_committed_bytes_total", "Their bytes in the ring, with their headers.");
    for (const LogReading& log : reading_.logs)
      put({{"log", log.status.name}}, log.committed_bytes);
    begin("caisson_log_position", "The last entry that is committed, applied or trimmed here.");
    for (const LogReading& log : reading_.logs) {
      const Marks& marks = log.status.marks;
      put({{"log", log.status.name}, {"mark", "committed"}}, marks.committed.value);
      put({{"log", log.status.name}, {"mark", "applied"}}, marks.applied.value);
      put({{"log", log.status.name}, {"mark", "trimmed"}}, marks.trimmed.value);
    }
    out_.family("caisson_log_stage_duration_seconds", "histogram",
                "The time from the leader taking a sampled entry until the entry reaches a stage.");
    for (const LogReading& log : reading_.logs) {
      // The empty histograms of a follower would be half of its series.
      if (!log.status.leads && log.status.elections == 0) continue;
      for (const StageReading& each : log.stages)
        out_.add({{"log", log.status.name}, {"stage", each.stage}}, each.times);
    }
    of_logs("caisson_log_blocked_seconds",
            "At the leader: how long appends have waited without a commit.",
            [](const LogStatus& log) { return seconds_if(log.blocked_ms); });
  }

  void lead() {
    of_logs("caisson_log_leads", "1: this replica leads the log.",
            [](const LogStatus& log) { return log.leads; });
    of_logs("caisson_log_term", "The highest term that this replica has promised.",
            [](const LogStatus& log) { return log.promised.value; });
    of_logs("caisson_elections_begun_total", "The elections that this replica has begun.",
            [](const LogStatus& log) { return log.elections_begun; });
    of_logs("caisson_elections_won_total", "The elections that this replica has won.",
            [](const LogStatus& log) { return log.elections; });
  }

  void members() {
    of_members("caisson_member_behind_bytes",
               "At the leader: the bytes that the member has not validated yet.",
               [](const MemberStatus& member) { return member.behind_bytes; });
    of_members("caisson_member_away", "At the leader: 1 if the member is away, without its vote.",
               [](const MemberStatus& member) { return member.away; });
    of_members("caisson_standby_lag_entries", "At the leader: the entries that the standby lacks.",
               [](const MemberStatus& member) {
                 return member.lag ? MaybeValue(member.lag->entries) : std::nullopt;
               });
    of_members("caisson_standby_lag_seconds", "At the leader: the age of the oldest of them.",
               [](const MemberStatus& member) {
                 return seconds_if(member.lag ? member.lag->ms : std::nullopt);
               });
  }

  void rings() {
    of_logs("caisson_ring_size_bytes", "The size of the ring.",
            [](const LogStatus& log) { return log.ring_bytes; });
    of_logs("caisson_ring_used_bytes", "The part of the ring that holds entries.",
            [](const LogStatus& log) { return log.used_bytes; });
    of_logs("caisson_ring_room_bytes", "At the leader: the room that is left for appends.",
            [](const LogStatus& log) { return log.room_bytes; });
    begin("caisson_trim_held_entries",
          "At the leader: the committed entries that the holder of the trim still needs.");
    for (const LogReading& each : reading_.logs) {
      const LogStatus& log = each.status;
      if (!log.trim_holder) continue;
      const monitoring::HolderStatus& holder = *log.trim_holder;
      put({{"log", log.name},
           {"replica", label_of(holder.replica)},
           {"holder", kind_of(holder, log)}},
          entries_between(holder.free_through, log.marks.committed));
    }
  }

  void archives() {
    of_archives("caisson_archive_size_bytes", "The size of the segments of the archive.",
                [](const ArchiveStatus& archive) { return archive.bytes; });
    of_archives("caisson_archive_free_bytes", "The room on the disk of the archive.",
                [](const ArchiveStatus& archive) { return archive.free_bytes; });
    of_logs("caisson_archive_lag_entries",
            "The committed entries that the archive has not flushed.",
            [](const LogStatus& log) -> MaybeValue {
              if (!log.archive) return std::nullopt;
              return entries_between(log.archive->through, log.marks.committed);
            });
    of_archives("caisson_archive_missing_entries", "The entries that the archive has yet to fetch.",
                [](const ArchiveStatus& archive) { return archive.missing_entries; });
    of_archives("caisson_archive_fetched_bytes_total", "The bytes that the archive has fetched.",
                [](const ArchiveStatus& archive) { return archive.fetched_bytes; });
    of_archives("caisson_archive_findings_total", "The segments that were damaged or missing.",
                [](const ArchiveStatus& archive) { return archive.findings; });
  }

  void flushes() {
    out_.family("caisson_flush_duration_seconds", "histogram",
                "The time of each flush of a region's disk, or of an archive.");
    for (const LogReading& log : reading_.logs) {
      for (const FlushReading& each : log.flushes)
        out_.add({{"log", log.status.name}, {"medium", each.medium}}, each.ended);
    }
    begin("caisson_flush_open_seconds",
          "The age of the flush under way, or of the scrub's read. 0: there is none.");
    for (const LogReading& log : reading_.logs) {
      for (const FlushReading& each : log.flushes)
        put({{"log", log.status.name}, {"medium", each.medium}},
            Value::seconds_of_ns(each.open_ns));
    }
  }

  void repairs() {
    of_logs("caisson_repairs_total", "How often this replica moved orphans to its salvage area.",
            [](const LogStatus& log) { return log.repairs; });
    of_logs("caisson_orphan_records", "The records of orphans that wait for an operator.",
            [](const LogStatus& log) { return log.orphans.records; });
    of_logs("caisson_orphan_bytes", "The bytes of these records.",
            [](const LogStatus& log) { return log.orphans.bytes; });
    of_logs("caisson_salvage_size_bytes", "The size of the salvage area.",
            [](const LogStatus& log) { return log.orphans.area_bytes; });
    of_logs("caisson_scrub_findings_total", "The corrupt entries that were found in the ring.",
            [](const LogStatus& log) { return log.scrub.findings; });
    of_logs("caisson_scrub_repaired_total", "The corrupt entries that were repaired from a peer.",
            [](const LogStatus& log) { return log.scrub.repaired; });
  }

  void mirrors() {
    std::vector<MirrorsOfLog> logs;
    logs.reserve(reading_.logs.size());
    for (const LogReading& log : reading_.logs)
      logs.push_back({log.status.name, log.status.mirrors});
    write_lags(out_, logs);
  }

  const Reading& reading_;
  const monitoring::NodeStatus& node_;
  const monitoring::Health* const judged_;  // null: the engine is not open
  Exposition out_;
};

}  // namespace

std::string text_of(const Reading& reading) { return Families(reading).write(); }

}  // namespace caisson::metrics
