// SPDX-License-Identifier: BSD-3-Clause
// The troubles that the status of one node shows by itself.
#include "base/log_owner.hpp"
#include "base/text.hpp"
#include "core/control/differences.hpp"
#include "core/health/report.hpp"
#include "core/replication/salvage.hpp"
#include "pmem/lost_memory.hpp"

namespace caisson::health {

namespace {

// The status and the node's log warn earlier, but a certificate that is renewed in time is no
// trouble.
constexpr int64_t kCertificateAheadS = int64_t{7} * 24 * 3600;

class Troubles {
 public:
  explicit Troubles(ReplicaId replica) : replica_(replica) {}
  // `what` follows the words "replica N".
  void add(const Cause& cause, const std::string& log, const std::string& what,
           std::string cure = "") {
    all_.push_back({std::string(cause.name), replica_, log,
                    formatted("replica {}{}", replica_, what), std::move(cure)});
  }
  // For a text of the status, which has its cure in it. Empty: no trouble.
  void add_text(const Cause& cause, const std::string& log, const std::string& text) {
    if (!text.empty()) add(cause, log, ": " + text);
  }
  ReplicaId replica() const { return replica_; }
  std::vector<Trouble> take() { return std::move(all_); }

 private:
  const ReplicaId replica_;
  std::vector<Trouble> all_;
};

// The reason for which a replica takes part in nothing. One may look like another, so the order
// matters.
void add_withdrawal(const monitoring::LogStatus& log, Troubles& troubles) {
  if (!log.disk_fault.empty()) return troubles.add_text(kDisk, log.name, log.disk_fault);
  if (log.forgot) {
    return troubles.add(kAmnesia, log.name,
                        " has a region that went back in time, as another replica remembers (were "
                        "its machine or its data put back from an older copy?)",
                        pmem::kLostMemoryCure);
  }
  if (log.poison.deleted) {
    return troubles.add(
        kDeleted, log.name,
        " has a region whose file was deleted while it is in use, so its entries end with its "
        "process (in /dev/shm, a login manager may do that: see caisson doctor)",
        pmem::kLostMemoryCure);
  }
  if (log.poison.poisoned) {
    return troubles.add(kPoisoned, log.name,
                        formatted(" cannot read the page at byte {} of its region any more (memory "
                                  "poison, or the file was cut short)",
                                  log.poison.at_byte),
                        pmem::kLostMemoryCure);
  }
  if (log.given_up) {
    return troubles.add(kGivenUp, log.name,
                        " was given up by a takeover or a recovery, and takes part in nothing",
                        "stop the node, keep the entries that only it holds (caisson member "
                        "readmit), start it, and admit it (caisson member add)");
  }
  if (log.replaced) {
    return troubles.add(
        kNotAdmitted, log.name,
        " has a recreated region, which has no vote, because it knows no earlier acknowledgements",
        "stop the node, move only logs/" + log.name +
            " out of its data directory, start it empty "
            "(caisson node --create --join), and admit it (caisson member replace)");
  }
  if (log.role == "damaged") {
    troubles.add(
        kDamaged, log.name,
        " lacks entries that it has acknowledged, and has no vote until it is repaired",
        "start all replicas, and move the lead to a sound voter (caisson leader transfer)");
  }
}

void add_application(const monitoring::LogStatus& log, Troubles& troubles) {
  const monitoring::StateTransferStatus& state = log.state_transfer;
  if (state.apply_error) troubles.add_text(kApply, log.name, state.apply_error->message);
  if (state.snapshot_error) troubles.add_text(kSnapshot, log.name, state.snapshot_error->message);
  if (log.base_wanted == Position{} && state.wanted == Position{}) return;
  if (state.error) {
    troubles.add(kState, log.name, " cannot get its application's state", state.error->message);
  } else if (state.hook) {
    troubles.add(kState, log.name, " is fetching its application's state",
                 "wait, and keep the other replicas");
  } else {
    troubles.add(kState, log.name,
                 " needs its application's state, because the log is trimmed beyond it",
                 "build the program on recipes::Store, or give it a StateHook");
  }
}

// Nothing rests on a learner, so it may do without the history and the state.
void add_lacking_parts(const monitoring::LogStatus& log, Troubles& troubles) {
  const auto& members = log.members.members;
  const auto own =
      std::ranges::find(members, troubles.replica(), &monitoring::MemberStatus::replica);
  if (own == members.end() || (own->part == "learner" && !own->away)) return;
  if (log.lacks_through) {
    troubles.add(
        kArchive, log.name,
        formatted(" has no archive, and so lacks the entries through {}", *log.lacks_through),
        "add the key archive to its [[log]], restart it, and keep the other replicas");
  }
  if (runs_on_replicas(owner_named(log.owner)) && !log.state_transfer.hook) {
    troubles.add(
        kState, log.name,
        formatted(" runs without the log's owner ({}), and so has no state", log.owner),
        "start the owner's program there in place of caisson node, and keep the other replicas");
  }
}

// A voter that is away or was demoted has a trouble of its own.
void add_missing_voters(const monitoring::LogStatus& log, Troubles& troubles) {
  const auto voters = std::ranges::count_if(log.members.members, [](const auto& member) {
    return member.part == "voter" || member.away || member.demoted;
  });
  if (!log.leads || !log.members.settled || voters >= log.members.voters_meant) return;
  troubles.add(
      kFewVoters, log.name,
      formatted(" leads {} of the {} voters that the log is meant to have", voters,
                log.members.voters_meant),
      "add a voter (caisson member add), or keep the smaller number (caisson member accept)");
}

void add_log(const monitoring::LogStatus& log, Troubles& troubles) {
  add_withdrawal(log, troubles);
  if (log.contradiction) {
    troubles.add(kDiverged, log.name,
                 formatted(" is the only one with the acknowledged entries {} to {}, and the log "
                           "goes on without them",
                           log.contradiction->from, log.contradiction->through),
                 formatted("save them (caisson read --log {} --replica {}) before it comes back "
                           "empty (caisson node --create --join, caisson member replace)",
                           log.name, troubles.replica()));
  }
  if (log.orphans.full) {
    troubles.add(kSalvageFull, log.name, " follows no leader, because its salvage area is full",
                 replication::kFullAreaCure);
  }
  if (log.stuck) {
    troubles.add(kStuck, log.name,
                 " cannot revoke the write access of other nodes, and has no vote until it can",
                 log.stuck_because);
  }
  if (log.scrub.rotten != Position{}) {
    troubles.add(kCorrupt, log.name,
                 formatted(" has a corrupt entry at position {}, which no peer has repaired yet",
                           log.scrub.rotten),
                 "start the other replicas, and look after its memory");
  }
  if (log.archive) {
    troubles.add_text(kArchive, log.name, log.archive->fault);
    troubles.add_text(kArchiveSpace, log.name, log.archive->warning);
  }
  if (log.archive && log.archive->missing_entries != 0) {
    troubles.add(kFetching, log.name, " lacks old entries, which it fetches into its archive",
                 "wait, and keep the other replicas; caisson status shows how many are left");
  }
  add_application(log, troubles);
  add_lacking_parts(log, troubles);
  add_missing_voters(log, troubles);
  if (log.retention) troubles.add_text(kRetention, log.name, log.retention->refused);
}

void add_certificates(const monitoring::CertificateStatus& certificates, Troubles& troubles) {
  if (!certificates.unusable.empty()) {
    return troubles.add(kCertificate, "",
                        " would not start again with the certificate files that it has now",
                        certificates.unusable);
  }
  const int64_t left_s = certificates.left_s.value_or(INT64_MAX);
  if (left_s > kCertificateAheadS) return;
  // These dates sort as texts.
  const bool own = certificates.ends <= certificates.authority_ends;
  troubles.add(
      kCertificate, "",
      formatted(" has {} certificate that {} on {}, and from then on new connections are refused",
                own ? "a" : "an authority's", left_s > 0 ? "expires" : "has expired",
                own ? certificates.ends : certificates.authority_ends),
      "renew it (caisson cert renew); the node takes the new file by itself");
}

}  // namespace

std::optional<Trouble> withdrawal_of(ReplicaId id, const monitoring::LogStatus& log) {
  Troubles troubles(id);
  add_log(log, troubles);
  // Most other reasons show as damage, too.
  std::optional<Trouble> found;
  for (const Trouble& trouble : troubles.take()) {
    if (withdraws(trouble) && (!found || has_cause(*found, kDamaged))) found = trouble;
  }
  return found;
}

std::vector<Trouble> own_troubles(const monitoring::NodeStatus& status) {
  Troubles troubles(status.replica);
  std::string adapter = status.adapter_fault;
  for (const std::string& problem : status.problems) {
    const auto is_repeated = [&](const monitoring::DifferenceStatus& each) {
      return problem.starts_with(control::difference_head(each.replica, each.key));
    };
    if (std::ranges::none_of(status.differences, is_repeated))
      adapter += (adapter.empty() ? "" : "; ") + problem;
  }
  troubles.add_text(kAdapter, "", adapter);
  if (status.catalogue && !status.catalogue->problems.empty())
    troubles.add_text(kCatalogue, "", status.catalogue->problems.front());
  if (status.certificates) add_certificates(*status.certificates, troubles);
  if (status.clients && status.clients->connected >= status.clients->max) {
    troubles.add(kClientsFull, "",
                 formatted(" has {} clients, and takes no more", status.clients->max),
                 "raise server.clients_max and the limit on open files, or end some clients");
  }
  for (const monitoring::LogStatus& log : status.logs) add_log(log, troubles);
  return troubles.take();
}

}  // namespace caisson::health
