// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/status.hpp"

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <thread>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/certificates.hpp"
#include "tools/shared/health.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/lost_memory.hpp"
#include "tools/shared/memory_trouble.hpp"
#include "tools/shared/mirror_lags.hpp"
#include "tools/shared/outside.hpp"

namespace caisson::tools {

namespace {

Json replica_object(const ReplicaReport& report) {
  Json object{{"id", report.id.value},
              {"state", report.state},
              {"alive", report.process.has_value() || !report.logs.empty()},
              {"pid", report.process ? Json(report.process->pid) : Json(nullptr)},
              {"address", report.address}};
  if (!report.problem.empty()) object["problem"] = report.problem;
  object["logs"] = Json::array();
  if (report.answer.is_null()) return object;
  object["logs"] = report.answer.value("logs", Json::array());
  object["node"] = report.answer;
  object["node"].erase("logs");
  return object;
}

Position highest_committed(const std::vector<ReplicaReport>& reports, const std::string& log) {
  Position highest;
  for (const ReplicaReport& report : reports) {
    if (const LogStatus* status = report.log(log)) {
      highest = std::max(highest, status->marks.committed);
    }
  }
  return highest;
}

Json log_object(const std::vector<ReplicaReport>& reports, const ClusterLog& log) {
  const ReplicaId leader = leader_of(reports, log.name);
  Term term;
  for (const ReplicaReport& report : reports) {
    if (report.id != leader) continue;
    if (const LogStatus* status = report.log(log.name)) term = status->term;
  }
  return {{"name", log.name},
          {"id", log.id},
          {"ring_bytes", log.ring_bytes},
          {"leader", leader.value == 0 ? Json(nullptr) : Json(leader.value)},
          {"term", term.value},
          {"committed", highest_committed(reports, log.name).value},
          {"mirrors", lags_object(mirrors_of(reports, log.name))}};
}

// Names the orphans that wait for a decision (R15).
void print_orphans(const Cluster& cluster, const ReplicaReport& report, const LogStatus& status) {
  const uint64_t records = status.orphans.records;
  if (records == 0) return;
  std::printf("  replica %u holds %" PRIu64
              " %s of entries that the log goes on without (%s)%s:\n"
              "    %s --log %s --replica %u\n"
              "  then resubmit or discard them\n",
              unsigned{report.id.value}, records, records == 1 ? "record" : "records",
              human_bytes(static_cast<double>(status.orphans.bytes)).c_str(),
              status.orphans.full ? ", has no room for more, and follows no leader" : "",
              command_on(cluster, "salvage list").c_str(), status.name.c_str(),
              unsigned{report.id.value});
}

// Names the entries that became corrupt, and how many were repaired from peers (R44).
void print_scrub(const ReplicaReport& report, const LogStatus& status) {
  const uint64_t findings = status.scrub.findings;
  if (findings == 0) return;
  const uint64_t corrupt = status.scrub.rotten.value;
  std::printf("  replica %u: %" PRIu64 " %s found corrupt since it started, %" PRIu64
              " repaired%s\n",
              unsigned{report.id.value}, findings, findings == 1 ? "entry was" : "entries were",
              status.scrub.repaired,
              corrupt == 0 ? "" : (formatted(", not yet the one at position {}", corrupt)).c_str());
}

const LogStatus* leading(const std::vector<ReplicaReport>& reports, const std::string& log) {
  const ReplicaId leader = leader_of(reports, log);
  for (const ReplicaReport& report : reports) {
    if (report.id == leader) return report.log(log);
  }
  return nullptr;
}

bool misses(const ReplicaReport& witness, ReplicaId id) {
  const health::Report report = health::report_of(witness.node);
  const health::PeerReport* const peer = report.peer(id);
  return peer != nullptr && peer->unheard;
}

bool seems_busy(const std::vector<ReplicaReport>& reports, const ReplicaReport& one) {
  return one.late && one.state != "stopped" &&
         std::ranges::none_of(
             reports, [&](const ReplicaReport& witness) { return misses(witness, one.id); });
}

}  // namespace

const LogStatus* ReplicaReport::log(const std::string& name) const {
  for (const LogStatus& candidate : logs) {
    if (candidate.name == name) return &candidate;
  }
  return nullptr;
}

Result<LogStatus> log_status(const Cluster& cluster, ReplicaId id, const std::string& log,
                             uint64_t timeout_ms) {
  const auto report = ask_replica(cluster, id, timeout_ms);
  if (!report) return tl::unexpected(report.error());
  if (const LogStatus* status = report->log(log)) return *status;
  return fail(Code::not_found, formatted("replica {} has no log '{}'", id, log));
}

std::vector<ReplicaReport> ask_cluster_once(const Cluster& cluster, uint64_t timeout_ms) {
  std::vector<ReplicaReport> reports(cluster.replicas.size());
  std::vector<std::thread> askers;
  for (size_t i = 0; i < cluster.replicas.size(); ++i) {
    askers.emplace_back([&, i] {
      const ClusterReplica& replica = cluster.replicas[i];
      bool no_clients = false;
      auto answer = ask_replica(cluster, replica.id, timeout_ms, &no_clients);
      ReplicaReport& report = reports[i];
      if (answer) {
        report = std::move(*answer);
      } else {
        report.problem = answer.error().message;
        report.late = answer.error().code == Code::timed_out;
      }
      const auto owner = answer ? std::nullopt : foreign_owner(cluster, replica.id);
      report.id = replica.id;
      report.serves_no_clients = no_clients;
      report.address = config::address_text(replica.host, replica.port);
      report.process = running(cluster, replica.id);
      if (report.process && stopped(*report.process)) {
        report.state = "stopped";
      } else if (answer) {
        report.state = "running";
      } else {
        report.state = report.process || owner                ? "silent"
                       : process_visible(cluster, replica.id) ? "dead"
                                                              : "unknown";
      }
      // An application may run this replica in its own process.
      if (owner && no_clients) {
        report.problem =
            "runs embedded in an application, which serves no clients; see server.enabled";
      }
      if (owner) report.process = owner;
    });
  }
  for (std::thread& asker : askers) asker.join();
  const std::vector<ReplicaReport> all = reports;
  for (ReplicaReport& report : reports) {
    if (report.state != "running" || !in_memory_trouble(report)) continue;
    const auto trouble = memory_trouble(cluster, all, report);
    report.state = trouble->state;
    report.problem = trouble->problem;
  }
  return reports;
}

std::vector<ReplicaReport> ask_cluster(const Cluster& cluster, uint64_t timeout_ms) {
  uint64_t left_ms = std::max<uint64_t>(timeout_ms, 1);
  for (uint64_t step_ms = kStatusTimeoutMs;; step_ms *= 2) {
    step_ms = std::min(step_ms, left_ms);
    left_ms -= step_ms;
    auto reports = ask_cluster_once(cluster, step_ms);
    const auto in_doubt = [&](const ReplicaReport& one) { return seems_busy(reports, one); };
    // A last round that is shorter than the one before would only lose answers.
    if (left_ms < step_ms || std::ranges::none_of(reports, in_doubt)) return reports;
  }
}

ViewStatus view_of_leader(const std::vector<ReplicaReport>& reports, const std::string& log) {
  const LogStatus* const status = leading(reports, log);
  return status != nullptr ? status->members : ViewStatus{};
}

ViewStatus newest_view(const std::vector<ReplicaReport>& reports, const std::string& log) {
  ViewStatus view;
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    if (status != nullptr && status->members.view >= view.view) view = status->members;
  }
  return view;
}

ReplicaId leader_of(const std::vector<ReplicaReport>& reports, const std::string& log) {
  ReplicaId leader;
  Term highest;
  for (const ReplicaReport& report : reports) {
    const LogStatus* status = report.log(log);
    if (status == nullptr || !status->leads || status->term < highest) continue;
    leader = report.id;
    highest = status->term;
  }
  return leader;
}

namespace {

// A member of the leader's view, apart from learners, that does not answer; 0: there is none.
ReplicaId silent_voter(const std::vector<ReplicaReport>& reports, const std::string& log) {
  ReplicaId silent;
  for (const MemberStatus& member : view_of_leader(reports, log).members) {
    const bool answers = std::any_of(reports.begin(), reports.end(), [&](const auto& other) {
      return other.id == member.replica && other.log(log) != nullptr;
    });
    if (!answers && member.part != "learner") silent = member.replica;
  }
  return silent;
}

// The replica or reader that needs the oldest entries, and the last position that none needs any
// more.
struct Holder {
  Position free{UINT64_MAX};
  std::string who;
  void add(Position need, const std::string& name) {
    if (need >= free) return;
    free = need;
    who = name;
  }
};

Holder holder_of(const std::vector<ReplicaReport>& reports, const std::string& log,
                 const LogStatus& leads) {
  Holder holder;
  for (const MemberStatus& member : leads.members.members) {
    for (const ReplicaReport& report : reports) {
      const LogStatus* const status = report.log(log);
      if (status == nullptr || report.id != member.replica || member.part == "learner") continue;
      const std::string id = formatted("replica {}", report.id);
      holder.add(status->state_transfer.replays ? status->marks.committed : status->marks.applied,
                 id);
      for (const monitoring::ReaderStatus& reader : status->readers) {
        holder.add(Position{std::max<uint64_t>(reader.from.value, 1) - 1},
                   "reader '" + reader.name + "' at " + id);
      }
    }
  }
  return holder;
}

// Why no entries leave the ring. Empty: no replica has an archive.
std::string archive_trouble(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                            const std::string& log, const LogStatus& leads) {
  std::string lacking;
  std::optional<std::pair<Position, ReplicaId>> slowest;
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    const auto member = std::ranges::find(leads.members.members, report.id, &MemberStatus::replica);
    if (status == nullptr || member == leads.members.members.end() || member->part == "learner")
      continue;
    if (status->archive && !status->archive->fault.empty())
      return formatted("replica {} says: {}", report.id, status->archive->fault);
    if (!status->archive && member->part != "standby") lacking = formatted("replica {}", report.id);
    if (status->archive && (!slowest || status->archive->through < slowest->first))
      slowest = {status->archive->through, report.id};
  }
  if (!slowest) return "";
  if (!lacking.empty()) return lacking + " has no archive yet: " + archive_advice(cluster, log);
  return formatted(
      "the archive of replica {} takes entries more slowly than they come: look at its disk",
      slowest->second);
}

}  // namespace

std::string archive_advice(const Cluster& cluster, const std::string& log) {
  const std::string files =
      cluster.node ? "the file of each node" : (cluster.directory / "replica-*/node.toml").string();
  return formatted(
      "add the line archive = \"archive/{}\" to the [[log]] in {}, and restart the nodes one by "
      "one",
      log, files);
}

namespace {

// Only a leader reports its room. Padding and the headers of entries take a little more.
bool has_room(const LogStatus& status, uint64_t payload_bytes) {
  return !status.room_bytes || *status.room_bytes >= payload_bytes + (32 << 10);
}

}  // namespace

bool seems_full(const Cluster& cluster, ReplicaId leader, const std::string& log,
                uint64_t payload_bytes) {
  const auto status = log_status(cluster, leader, log);
  const auto at_bound = [](const MemberStatus& member) {
    return member.lag && member.lag->at_bound;
  };
  return status && (!has_room(*status, payload_bytes) ||
                    std::ranges::any_of(status->members.members, at_bound));
}

std::string full_ring(const Cluster& cluster, const std::string& log, uint64_t payload_bytes) {
  const auto reports = ask_cluster_once(cluster);
  const LogStatus* const status = leading(reports, log);
  if (status == nullptr || has_room(*status, payload_bytes)) return "";
  const Holder holder = holder_of(reports, log, *status);
  const bool held = holder.free <= status->ring_trimmed.value_or(status->marks.trimmed);
  const Position through = held ? status->marks.committed : holder.free;
  const std::string forget = formatted("trim the log with {} --log {} --through {}",
                                       command_on(cluster, "trim"), log, through);
  const std::string full = "the ring of log '" + log + "' is full";
  // It is unknown how much a silent member has applied, and entries that it has not applied cannot
  // be trimmed.
  if (const ReplicaId silent = silent_voter(reports, log); silent.value != 0) {
    const auto report = std::ranges::find(reports, silent, &ReplicaReport::id);
    const auto member = std::ranges::find(status->members.members, silent, &MemberStatus::replica);
    const bool heard = member->suspected == false && member->state == "in_sync";
    if (heard || (report != reports.end() && seems_busy(reports, *report))) {
      return formatted(
          "{}, and replica {}, which is slow to answer, may still need its entries: see {}", full,
          silent, command_on(cluster, "status"));
    }
    return formatted(
        "{}, and replica {}, which does not answer, may still need its entries. Start that replica "
        "again, or go on without it ({} --log {}); then {}",
        full, silent, command_on(cluster, "member remove", silent), log, forget);
  }
  if (held) {
    return full + ", and " + holder.who +
           " still needs its oldest entries. Once it has applied or read them, " + forget;
  }
  if (const std::string stuck = archive_trouble(cluster, reports, log, *status); !stuck.empty())
    return full + ", and " + stuck;
  return full + ". To keep all entries, " + archive_advice(cluster, log) + ". To drop old ones, " +
         forget + ", or a lower position if later entries are still needed";
}

std::string why_full(const Cluster& cluster, const std::string& log, uint64_t payload_bytes) {
  const std::string lagging = lagging_standby(cluster, log);
  return lagging.empty() ? full_ring(cluster, log, payload_bytes) : lagging;
}

std::string lag_text(const ViewStatus& view, const monitoring::LagStatus& lag) {
  using Number = std::optional<uint64_t>;
  const auto of = [](Number is, Number bound, const std::string& unit) {
    return (is ? std::to_string(*is) : "?") + (bound ? formatted(" of {}", *bound) : "") + unit;
  };
  const auto bounds = view.standby_bounds.value_or(monitoring::StandbyBoundsStatus{});
  return "lacks " + of(lag.entries, bounds.entries, " entries") + ", " +
         of(lag.bytes, bounds.bytes, " B") + ", " + of(lag.ms, bounds.ms, " ms") +
         (lag.at_bound ? ": appends wait for it" : "");
}

std::string lagging_standby(const Cluster& cluster, const std::string& log) {
  // The append may have been refused after the node last published its status, so this asks again.
  constexpr int kLooks = 5;
  std::string text;
  bool any = true;
  for (int look = 0; look < kLooks && any && text.empty(); ++look) {
    if (look > 0) std::this_thread::sleep_for(std::chrono::milliseconds(20));
    any = false;
    for (const MemberStatus& member : view_of_leader(ask_cluster_once(cluster), log).members) {
      any = any || member.lag.has_value();
      if (!member.lag || !member.lag->at_bound) continue;
      const std::string id = std::to_string(member.replica.value);
      text = formatted(
          "standby {} lacks {} entries ({}) of log '{}', and may not be farther behind. Find out "
          "what delays it ({}), or go on without it: {} --replica {}",
          id, member.lag->entries, human_bytes(static_cast<double>(member.lag->bytes)), log,
          command_on(cluster, "member list"), command_on(cluster, "member remove"), id);
    }
  }
  return text;
}

Json status_object(const Cluster& cluster, const std::vector<ReplicaReport>& reports) {
  Json replicas = Json::array();
  for (const ReplicaReport& report : reports) replicas.push_back(replica_object(report));
  Json logs = Json::array();
  for (const ClusterLog& log : cluster.logs) logs.push_back(log_object(reports, log));
  Json ending = Json::array();
  for (const EndingCertificate& one : ending_certificates(cluster, reports)) {
    ending.push_back({{"of", one.whose}, {"warning", one.text}});
  }
  return {{"ok", true},
          {"directory", cluster.directory.string()},
          {"cluster", config::to_hex(cluster.uuid)},
          {"fabric", config::name(cluster.fabric)},
          {"persistence", config::name(cluster.persistence)},
          {"replicas", replicas},
          {"logs", logs},
          {"ending_certificates", ending},
          {"health", health_object(health_of(cluster, reports))}};
}

namespace {

bool waits_for_founders(const std::vector<ReplicaReport>& reports, const std::string& log) {
  const auto silent =
      std::ranges::count(reports, nullptr, [&](const auto& one) { return one.log(log); });
  return silent != 0 && silent != std::ssize(reports) &&
         highest_committed(reports, log) <= client::kCommittedAtFounding;
}

// Prints what to do about a recreated region. A founder's vote belongs to its first region (P17).
void print_place(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                 const ReplicaReport& report, const LogStatus& status) {
  if (!status.replaced) {
    const auto members = view_of_leader(reports, status.name).members;
    const auto member = std::ranges::find(members, report.id, &MemberStatus::replica);
    if (member == members.end() || !member->new_region) return;
    std::printf("  replica %u runs with a new, empty region; admit it:\n%s",
                unsigned{report.id.value},
                command_lines(admit_commands(cluster, reports, report.id, status.name)).c_str());
    return;
  }
  const std::string id = std::to_string(report.id.value);
  std::printf(
      "  replica %s has a recreated region, which has no vote, because it knows no earlier "
      "acknowledgements\n",
      id.c_str());
  if (!sound_quorum(cluster, reports, status.name)) {
    std::printf("  %s", keep_copies(cluster, reports, id, false).c_str());
    return;
  }
  const std::filesystem::path data = cluster.data(report.id);
  const auto commands =
      replace_commands(cluster, reports, report.id, "", {data, data.string() + "-recreated"});
  std::printf("  admit the new region:\n%s", command_lines(commands).c_str());
}

// A spare at another site is meant to be a standby, and protects nothing until it is admitted.
void print_waiting_standby(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                           const ReplicaReport& report, const LogStatus& status) {
  const auto& peers = report.node.peers;
  const auto self = std::ranges::find(peers, report.id, &monitoring::PeerStatus::id);
  const auto leader =
      std::ranges::find(peers, leader_of(reports, status.name), &monitoring::PeerStatus::id);
  if (self == peers.end() || leader == peers.end() || !self->spare || self->site == leader->site)
    return;
  if (status.marks.committed > client::kCommittedAtFounding ||
      !goes_on_without(reports, status.name, report.id))
    return;
  const std::string admit =
      formatted("{} --log {} --standby", command_on(cluster, "member add", report.id), status.name);
  std::printf("  replica %u is no standby yet, and holds no entries; admit it:\n%s",
              unsigned{report.id.value}, command_lines({admit}).c_str());
}

void print_archive(const ReplicaReport& report, const LogStatus& status) {
  if (!status.archive) return;
  const monitoring::ArchiveStatus& archive = *status.archive;
  const std::string text = formatted(
      "archive through {}, {} in {} segments{}{}", archive.through,
      human_bytes(static_cast<double>(archive.bytes)), archive.segments,
      archive.free_bytes ? ", " + human_bytes(static_cast<double>(*archive.free_bytes)) + " free"
                         : "",
      archive.missing_entries != 0 ? formatted(", {} entries to fetch", archive.missing_entries)
                                   : "");
  std::printf("  replica %u: %s\n", unsigned{report.id.value}, text.c_str());
}

}  // namespace

void print_status(const Cluster& cluster, const std::vector<ReplicaReport>& reports) {
  const bool of_client = cluster.node && cluster.node->directory.empty();
  const std::string place = of_client ? "" : " in " + cluster.directory.string();
  std::printf("cluster %s%s, fabric %s, persistence %s%s\n", config::to_hex(cluster.uuid).c_str(),
              place.c_str(), std::string(config::name(cluster.fabric)).c_str(),
              std::string(config::name(cluster.persistence)).c_str(),
              cluster.persistence == PersistenceMode::emulated
                  ? " (survives the death of processes, not the loss of power)"
                  : "");
  for (const ReplicaReport& report : reports) {
    std::printf("  replica %u  %-8s pid %-8s %s%s%s\n", unsigned{report.id.value},
                report.state.c_str(),
                report.process ? std::to_string(report.process->pid).c_str() : "-",
                report.address.c_str(), report.problem.empty() ? "" : "  ", report.problem.c_str());
  }
  const std::string ending = ending_advice(cluster, ending_certificates(cluster, reports));
  if (!ending.empty()) std::printf("  %s\n", ending.c_str());
  for (const ClusterLog& log : cluster.logs) {
    const ReplicaId leader = leader_of(reports, log.name);
    std::printf("log %s: %s\n", log.name.c_str(),
                leader.value == 0 ? "no leader" : (formatted("led by replica {}", leader)).c_str());
    if (leader.value == 0 && waits_for_founders(reports, log.name))
      std::printf("  %s\n", client::kFoundingRule);
    std::printf("  %-8s %-10s %10s %12s %12s %12s %12s  %s\n", "replica", "role", "term",
                "committed", "delivered", "applied", "trimmed", "ring used");
    for (const ReplicaReport& report : reports) {
      const LogStatus* status = report.log(log.name);
      if (status == nullptr) continue;
      const Marks& at = status->marks;
      const bool outside = !status->leads && goes_on_without(reports, log.name, report.id);
      std::printf("  %-8u %-10s %10" PRIu64 " %12" PRIu64 " %12" PRIu64 " %12" PRIu64 " %12" PRIu64
                  "  %s of %s\n",
                  unsigned{report.id.value}, outside ? "outside" : status->role.c_str(),
                  status->term.value, at.committed.value, at.delivered.value, at.applied.value,
                  at.trimmed.value, human_bytes(static_cast<double>(status->used_bytes)).c_str(),
                  human_bytes(static_cast<double>(status->ring_bytes)).c_str());
    }
    for (const ReplicaReport& report : reports) {
      if (const LogStatus* status = report.log(log.name)) print_orphans(cluster, report, *status);
      if (const LogStatus* status = report.log(log.name)) print_scrub(report, *status);
      if (const LogStatus* status = report.log(log.name)) print_archive(report, *status);
    }
    print_memory(cluster, reports, log.name);
    print_damage(cluster, reports, log.name);
    const ViewStatus view = view_of_leader(reports, log.name);
    for (const ReplicaReport& report : reports) {
      if (const LogStatus* status = report.log(log.name)) {
        print_place(cluster, reports, report, *status);
        print_waiting_standby(cluster, reports, report, *status);
      }
    }
    for (const MemberStatus& member : view.members) {
      if (!member.lag) continue;
      std::printf("  standby %u %s\n", unsigned{member.replica.value},
                  lag_text(view, *member.lag).c_str());
    }
    print_lags(mirrors_of(reports, log.name));
  }
  const health::Health health = health_of(cluster, reports);
  std::printf("health: %s\n", health.level.c_str());
  for (const health::LogHealth& log : health.logs)
    std::printf("  log %s is %s\n", log.name.c_str(), verdict_text(log).c_str());
  print_troubles(health.troubles, true);
  const bool lags = std::ranges::any_of(health.troubles, [](const health::Trouble& trouble) {
    return has_cause(trouble, health::kSlow) || has_cause(trouble, health::kBehind);
  });
  if (lags)
    std::printf("  to see how far each member is behind:\n%s",
                command_lines({command_on(cluster, "member list")}).c_str());
}

}  // namespace caisson::tools
