// SPDX-License-Identifier: BSD-3-Clause
#include "tools/backup/backup_cut.hpp"

#include <algorithm>

#include "base/text.hpp"

namespace caisson::tools {

namespace {

constexpr Position kMissing{UINT64_MAX};

// The entry `effect` of one log needs the entry `cause` of another.
struct Tie {
  size_t log = 0;
  Position effect;
  size_t cause_log = 0;
  Position cause;  // beyond the tail of its log: the copy lacks it
  // False: the copy shows no cause, which may also lie before its snapshot or outside of caisson.
  // It does so if the effect is older than all copies.
  bool certain = true;
  Position transaction{};  // 0: the tie is no step of an atomic commit
};

class TieFinder {
 public:
  explicit TieFinder(const std::vector<LogTies>& logs) : logs_(logs) {
    for (size_t log = 0; log < logs.size(); ++log) {
      add_parts(log);
      add_decisions(log);
      add_messages(log);
    }
  }
  std::vector<Tie> ties;
  std::set<std::string> absent_logs;  // a sentence for each

 private:
  std::optional<size_t> find(const std::string& name) const {
    const auto found = std::ranges::find(logs_, name, &LogTies::name);
    if (found == logs_.end()) return std::nullopt;
    return found - logs_.begin();
  }
  std::optional<size_t> partner(size_t log, const std::string& name) {
    const auto found = find(name);
    if (!found) {
      absent_logs.insert("log '" + logs_[log].name + "' has atomic commits with log '" + name +
                         "', which this backup lacks");
    }
    return found;
  }

  void add_parts(size_t log) {
    for (const auto& [id, part] : logs_[log].parts) {
      const auto decider = partner(log, id.decisions);
      if (!decider) continue;
      // Otherwise another transaction of the restored log would get the same id.
      ties.push_back({log, part.prepared, *decider, id.position, true, id.position});
      const auto decision = logs_[*decider].decisions.find(id.position);
      if (part.concluded == Position{} || decision == logs_[*decider].decisions.end()) continue;
      const auto applied = part.commits ? recipes::Verdict::commit : recipes::Verdict::abort;
      const Position cause = decision->second.verdict == applied ? decision->second.at : kMissing;
      ties.push_back({log, part.concluded, *decider, cause, true, id.position});
    }
  }

  void add_decisions(size_t log) {
    const size_t first = ties.size();
    const auto add = [&](Position effect, Position transaction, const std::string& name,
                         bool needs_commit) {
      const auto participant = partner(log, name);
      if (!participant) return;
      const LogTies& other = logs_[*participant];
      const auto part = other.parts.find({logs_[log].name, transaction});
      const bool known = part != other.parts.end();
      Position cause = known ? part->second.prepared : kMissing;
      if (known && needs_commit) cause = part->second.commits ? part->second.concluded : kMissing;
      ties.push_back({log, effect, *participant, cause, known || !other.trimmed, transaction});
    };
    for (const auto& [transaction, decision] : logs_[log].decisions) {
      if (decision.verdict != recipes::Verdict::commit) continue;
      for (const std::string& name : decision.prepared) add(decision.at, transaction, name, false);
    }
    for (const LogTies::Report& report : logs_[log].reports) {
      add(report.at, report.transaction, report.participant, true);
    }
    settle_doubts(std::span(ties).subspan(first));
  }

  // A transaction that began after an effect of one of the participant's entries cannot lie before
  // the participant's snapshot.
  void settle_doubts(std::span<Tie> of_decisions) const {
    std::vector<Position> after_snapshot(logs_.size(), kMissing);
    for (const Tie& tie : of_decisions) {
      if (tie.cause == kMissing || tie.cause == Position{} || tie.effect == Position{}) continue;
      after_snapshot[tie.cause_log] = std::min(after_snapshot[tie.cause_log], tie.effect);
    }
    for (Tie& tie : of_decisions) tie.certain |= tie.transaction > after_snapshot[tie.cause_log];
  }

  void add_messages(size_t log) {
    for (const LogTies::Cause& cause : logs_[log].causes) {
      if (const auto other = find(cause.log))
        ties.push_back({log, cause.at, *other, cause.position});
    }
    // An input names its source as it likes, but terms are random, and tell the logs apart.
    for (const auto& [at, token] : logs_[log].inputs) {
      for (size_t other = 0; other < logs_.size(); ++other) {
        if (other == log || !logs_[other].terms.contains(token.term)) continue;
        ties.push_back({log, at, other, token.position});
      }
    }
    // The receiver of an output is unknown. Without this note, the output is delivered again.
    for (const Position at : logs_[log].sent) {
      if (logs_.size() > 1) ties.push_back({log, at, log, kMissing, false});
    }
  }

  const std::vector<LogTies>& logs_;
};

std::string describe(const std::vector<LogTies>& logs, const Tie& first, size_t count) {
  const std::string what = first.transaction != Position{}
                               ? formatted("a step of transaction {}", first.transaction)
                               : "an entry";
  return "log '" + logs[first.log].name + "' holds " + what + " whose cause in log '" +
         logs[first.cause_log].name + "' is missing" +
         (count > 1 ? formatted(", and {} more such entries", count - 1) : "");
}

// `cuts`: an entry whose cause lies beyond the end of its log may be left out.
BackupCut judge(const std::vector<LogTies>& logs, const std::vector<Position>& settled, bool cuts) {
  const TieFinder found(logs);
  BackupCut cut{{}, {found.absent_logs.begin(), found.absent_logs.end()}};
  for (const LogTies& log : logs) cut.ends.push_back(log.committed);
  const auto broken = [&](const Tie& tie) {
    return tie.effect <= cut.ends[tie.log] && tie.cause > cut.ends[tie.cause_log] &&
           (tie.certain || tie.effect > settled[tie.log]);
  };
  const auto may_go = [&](const Tie& tie) {
    return cuts && (tie.cause <= logs[tie.cause_log].tail || tie.effect > settled[tie.log]);
  };
  for (bool moved = true; std::exchange(moved, false);) {
    for (const Tie& tie : found.ties) {
      if (!broken(tie) || !may_go(tie) || tie.effect <= logs[tie.log].least) continue;
      cut.ends[tie.log] = Position{tie.effect.value - 1};
      moved = true;
    }
  }
  std::map<std::pair<size_t, size_t>, std::pair<Tie, size_t>> pairs;
  for (const Tie& tie : found.ties) {
    if (!broken(tie)) continue;
    cut.trimmed_too_far |= may_go(tie);
    if (tie.certain) ++pairs.try_emplace({tie.log, tie.cause_log}, tie, 0).first->second.second;
  }
  for (const auto& [pair, split] : pairs)
    cut.splits.push_back(describe(logs, split.first, split.second));
  return cut;
}

}  // namespace

BackupCut cut_backup(const std::vector<LogTies>& logs, const std::vector<Position>& settled) {
  return judge(logs, settled, true);
}

std::vector<std::string> splits_of(const std::vector<LogTies>& logs) {
  return judge(logs, std::vector(logs.size(), kMissing), false).splits;
}

std::optional<std::string> participant_without_evidence(const std::vector<LogTies>& logs) {
  for (const LogTies& log : logs) {
    if (log.participates && log.trimmed && log.parts.empty()) return log.name;
  }
  return std::nullopt;
}

}  // namespace caisson::tools
