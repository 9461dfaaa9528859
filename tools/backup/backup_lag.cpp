// SPDX-License-Identifier: BSD-3-Clause
#include "tools/backup/backup_lag.hpp"

#include <algorithm>
#include <map>
#include <thread>

#include "base/text.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/replication/term_jump.hpp"
#include "pmem/file_region.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

constexpr std::chrono::milliseconds kLagLookPause{50};

// A replica, with the last position that it knew to be committed.
struct Witness {
  ReplicaId replica;
  Token reached;
};
using Witnesses = std::vector<Witness>;

// A leader that stops hands over, so the nodes that stop after it may commit a term without data.
// Entries that cannot be read count as data.
Position last_committed_data(const std::string& file, const log::Superblock& superblock) {
  const auto region = pmem::FileRegion::open_read_only(file);
  if (!region) return superblock.committed;
  const log::Ring ring((*region)->ring_data(), (*region)->geometry().ring_bytes);
  Position last = superblock.trim.position;
  for (log::Cursor at = superblock.trim; at.position < superblock.committed;) {
    const log::Step step = log::step(ring, at, superblock.trim.end + ring.bytes());
    if (step.reason != log::Break::none) return superblock.committed;
    at = step.next;
    if (log::Kind{step.header.kind} == log::Kind::data) last = at.position;
  }
  return last;
}

// Beyond `held`, only entries with data count.
Result<Token> reached_in(const std::string& directory, const BackupPlan::Copy& copy,
                         Position held = Position{log::kNumberMax}) {
  const std::string file = engine::region_path(directory, copy.log.name);
  return engine::peer_superblock(copy.node, copy.log, file).map([&](const log::Superblock& found) {
    return Token{found.validated.term,
                 found.committed > held ? last_committed_data(file, found) : found.committed};
  });
}

Result<Witnesses> witnesses_by_answers(const std::vector<ReplicaReport>& reports,
                                       const std::string& log) {
  if (leader_of(reports, log) == ReplicaId{}) return fail(Code::no_quorum, "no leader answers");
  Witnesses all;
  for (const ReplicaReport& report : reports) {
    if (const LogStatus* const status = report.log(log))
      all.push_back({report.id, {status->term, status->marks.committed}});
  }
  return all;
}

// Without a leader, only the regions of all replicas together show where the log ends.
Result<Witnesses> witnesses_by_files(const Cluster& cluster, const BackupPlan::Copy& copy,
                                     Position held) {
  Witnesses all;
  for (const ClusterReplica& replica : cluster.replicas) {
    const std::string directory = cluster.data(replica.id);
    if (directory.empty()) return fail(Code::no_quorum, "no leader answers");
    const auto reached = reached_in(directory, copy, held);
    if (reached) all.push_back({replica.id, *reached});
    if (reached || reached.error().code == Code::amnesia) continue;
    return fail(Code::no_quorum, formatted("no leader answers, and replica {} cannot be read ({})",
                                           replica.id, reached.error().message));
  }
  return all;
}

// A takeover or a recovery lets the terms jump, and so begins another history.
bool is_of_later_history(Token one, Token other) {
  return one.term.value >= other.term.value + replication::kTermJump / 2;
}

std::optional<Error> why_behind(const BackupPlan::Copy& copy, Token own,
                                const Witnesses& witnesses) {
  for (const auto& [replica, reached] : witnesses) {
    const bool given_up = is_of_later_history(reached, own);
    if (!given_up && (reached.position <= own.position || is_of_later_history(own, reached)))
      continue;
    return Error{
        Code::not_yet,
        formatted("log '{}': replica {} {}. It has committed position {}, and replica {} "
                  "position {}: back up that replica instead",
                  copy.log.name, copy.node.replica, given_up ? "was given up" : "is behind",
                  own.position, replica, reached.position)};
  }
  return std::nullopt;
}

// The state of the cluster when the command began. Each part is fixed once it is known, so that a
// replica of a busy log can reach it.
class Evidence {
 public:
  explicit Evidence(Cluster cluster) : cluster_(std::move(cluster)) {
    for (const ClusterReplica& replica : cluster_.replicas) {
      if (cluster_.data(replica.id).empty()) continue;
      const auto record = engine::read_record(cluster_.data(replica.id));
      if (record) catalogue_ = std::max(catalogue_, {record->catalogue.version, replica.id});
    }
    ask();
  }

  void ask() {
    reports_ = ask_cluster_once(cluster_);
    for (const ReplicaReport& report : reports_) {
      if (report.node.catalogue)
        catalogue_ = std::max(catalogue_, {report.node.catalogue->version, report.id});
    }
  }
  // False: no node answers, and none is merely slow, so no leader will be found.
  bool may_improve() const {
    return std::ranges::any_of(reports_,
                               [](const ReplicaReport& it) { return it.late || !it.logs.empty(); });
  }

  std::vector<Lag> lags_of(const BackupPlan& plan) {
    std::vector<Lag> lags;
    for (const BackupPlan::Copy& copy : plan.copies) {
      if (auto why = lag_of(copy)) lags.push_back({copy.log.name, std::move(*why)});
    }
    if (const auto& [version, replica] = catalogue_; plan.catalogue.version < version) {
      lags.push_back(
          {"",
           {Code::not_yet,
            formatted("the catalogue is behind, and so may lack logs and rights. It has version "
                      "{}, and replica {} has version {}: back up that replica instead",
                      plan.catalogue.version, replica, version)}});
    }
    return lags;
  }

 private:
  std::optional<Error> lag_of(const BackupPlan::Copy& copy) {
    const auto own = reached_in(copy.node.directory, copy);
    const auto listed = cluster_.replica(copy.node.replica);
    // The copy itself refuses a region that cannot be read, and that of an empty spare.
    if (!own || (own->position == Position{} && listed && (*listed)->spare)) return std::nullopt;
    const std::string& name = copy.log.name;
    if (!witnesses_.contains(name)) {
      auto found = witnesses_by_answers(reports_, name);
      if (!found) found = witnesses_by_files(cluster_, copy, own->position);
      if (!found) {
        return Error{
            Code::no_quorum,
            formatted("log '{}': {}, so replica {} may be behind: start a majority of the "
                      "nodes, with server.enabled if they are embedded; or name a cluster of "
                      "cluster start with --dir",
                      name, found.error().message, copy.node.replica)};
      }
      witnesses_[name] = std::move(*found);
    }
    return why_behind(copy, *own, witnesses_[name]);
  }

  const Cluster cluster_;
  std::vector<ReplicaReport> reports_;
  std::map<std::string, Witnesses> witnesses_;  // by log
  std::pair<uint64_t, ReplicaId> catalogue_;    // the newest version, and a node that has it
};

}  // namespace

Result<std::vector<Lag>> await_current(const BackupSource& source, const std::vector<LostLog>& lost,
                                       std::chrono::milliseconds timeout) {
  auto plan = plan_backup(source, lost);
  if (!plan) return tl::unexpected(plan.error());
  if (plan->copies.empty()) return {};
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  auto cluster = chosen_cluster(source.choice);
  if (!cluster) return tl::unexpected(cluster.error());
  for (Evidence evidence(std::move(*cluster));; std::this_thread::sleep_for(kLagLookPause)) {
    plan = plan_backup(source, lost);
    if (!plan) return tl::unexpected(plan.error());
    std::vector<Lag> lags = evidence.lags_of(*plan);
    const bool unproven =
        std::ranges::any_of(lags, [](const Lag& it) { return it.why.code == Code::no_quorum; });
    if (lags.empty() || (unproven && !evidence.may_improve()) ||
        std::chrono::steady_clock::now() >= deadline)
      return lags;
    if (unproven) evidence.ask();
  }
}

}  // namespace caisson::tools
