// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/judge.hpp"

#include "base/text.hpp"
#include "core/health/standstill.hpp"
#include "core/health/ways.hpp"
#include "core/replication/recovery.hpp"

namespace caisson::health {

namespace {

// The best account of one log.
struct Account {
  LogReport log;
  bool of_leader = false;
};

// That of the leader with the highest term. Without one: the newest view, and the leader of the
// highest term that a replica follows, unless that replica has denied it.
Account account_of(const Evidence& evidence, const std::string& name) {
  Account account{.log = {name, {}, {}, {}}};
  const LogReport* const led = newest_lead(evidence, name);
  const LogReport* followed = nullptr;
  for (const Report& report : evidence.reports) {
    const LogReport* const log = report.log(name);
    if (log == nullptr) continue;
    if (log->view >= account.log.view) account.log = *log;
    if (log->leader == ReplicaId{} || evidence.of(log->leader) != nullptr) continue;
    if (followed == nullptr || log->term > followed->term) followed = log;
  }
  if (led != nullptr && (followed == nullptr || led->term >= followed->term)) return {*led, true};
  account.log.leader = followed != nullptr ? followed->leader : ReplicaId{};
  return account;
}

std::vector<Trouble> own_troubles_in(const Evidence& evidence) {
  std::vector<Trouble> all;
  for (const Report& report : evidence.reports)
    all.insert(all.end(), report.troubles.begin(), report.troubles.end());
  for (const Trouble& trouble : evidence.hearsay) {
    if (trouble.replica.value <= kReplicaIdMax && std::ranges::count(all, trouble) == 0)
      all.push_back(trouble);
  }
  return all;
}

uint64_t era(View view) { return view.value / replication::kRecoveryViews; }

uint32_t quorum_of(const LogReport& log) {
  return std::max(log.commit_quorum, log.election_quorum);
}

std::vector<ReplicaId> list_of(ReplicaSet set) {
  std::vector<ReplicaId> list;
  for_each(set, [&](ReplicaId id) { list.push_back(id); });
  return list;
}

ReplicaSet set_of(const std::vector<ReplicaId>& list) {
  ReplicaSet set;
  for (const ReplicaId id : list) set.add(id);
  return set;
}

class LogJudge {
 public:
  // `troubles` has those of the nodes, and gets those of this log.
  LogJudge(const Evidence& evidence, const Ways& ways, const std::vector<Trouble>& own,
           Account account, std::vector<Trouble>& troubles)
      : evidence_(evidence),
        ways_(ways),
        own_(own),
        log_(std::move(account.log)),
        of_leader_(account.of_leader),
        troubles_(troubles) {
    if (ways.silent.has(log_.leader)) log_.leader = {};
  }

  LogHealth judge() {
    const ReplicaSet withdrawn = take_own_troubles();
    if (of_leader_) add_leaders_findings();
    for_each(log_.away, [&](ReplicaId id) {
      add(kAway, id, "is away, and votes again once it is back and in step",
          evidence_.of(id) != nullptr ? "mend its other troubles, or wait"
                                      : "start its node if it does not run");
    });
    for_each(log_.demoted, [&](ReplicaId id) {
      add(kDemoted, id, "was slow, and is a learner without a vote now",
          "find out why, and make it a voter again (caisson member add)");
    });
    const ReplicaSet taking =
        (of_leader_ ? log_.in_step : following()) - ways_.no_entries - withdrawn - log_.new_regions;
    const ReplicaSet in_step = log_.members & (taking - ways_.no_votes - spoilt_);
    compare_retentions();
    const bool split = add_second_leader() || add_second_history();
    LogHealth health{log_.name,
                     "",
                     log_.leader,
                     takes_appends(taking),
                     0,
                     list_of(in_step),
                     list_of(log_.members - in_step)};
    if (log_.leader != ReplicaId{})
      for_each(log_.members - in_step, [&](ReplicaId id) { explain(id); });
    const auto sound = static_cast<uint32_t>((in_step & log_.voters).count());
    if (health.takes_appends && !split) health.survives = sound - std::min(sound, quorum_of(log_));
    const bool troubled = std::ranges::any_of(troubles_, [&](const Trouble& trouble) {
      return concerns(trouble) &&
             (trouble.replica == ReplicaId{} || log_.members.has(trouble.replica));
    });
    const bool unapplied =
        !not_applying_.empty() && ((log_.voters & taking) - not_applying_).empty();
    health.level = !health.takes_appends || split || unapplied ? kRed : troubled ? kAmber : kGreen;
    return health;
  }

 private:
  bool concerns(const Trouble& trouble) const {
    return trouble.log.empty() || trouble.log == log_.name;
  }

  void add(const Cause& cause, ReplicaId id, const std::string& what, std::string cure) {
    const bool known = std::ranges::any_of(troubles_, [&](const Trouble& trouble) {
      return has_cause(trouble, cause) && trouble.replica == id && concerns(trouble);
    });
    if (known) return;
    troubles_.push_back({std::string(cause.name), id, log_.name,
                         id == ReplicaId{} ? what : formatted("replica {} {}", id, what),
                         std::move(cure)});
  }

  // Returns the members that take part in nothing, by their own account.
  ReplicaSet take_own_troubles() {
    ReplicaSet withdrawn;
    for (const Trouble& trouble : own_) {
      // A replica that was removed may still hold the only copy of some entries.
      const bool counts = log_.members.has(trouble.replica) || has_cause(trouble, kDiverged) ||
                          has_cause(trouble, kGivenUp);
      if (trouble.log != log_.name || !counts) continue;
      troubles_.push_back(trouble);
      if (withdraws(trouble)) withdrawn.add(trouble.replica);
      if (spoils_the_copy(trouble)) spoilt_.add(trouble.replica);
      if (has_cause(trouble, kApply)) not_applying_.add(trouble.replica);
    }
    return withdrawn;
  }

  void compare_retentions() {
    std::map<std::string, ReplicaSet> keepers;
    for (const Report& report : evidence_.reports) {
      const LogReport* const log = report.log(log_.name);
      if (log != nullptr && log_.voters.has(report.replica))
        keepers[log->retention].add(report.replica);
    }
    if (keepers.size() < 2) return;
    std::string what = "the retentions differ, so the most generous one counts";
    for (const auto& [kept, replicas] : keepers)
      what += formatted("; {} at {}", kept, replicas_text(replicas));
    add(kRetentionDiffers, {}, what, "give every voter the same retention_bytes and retention_age");
  }

  // Only a takeover or a recovery can leave an earlier leader its quorum.
  bool add_second_leader() {
    return std::ranges::any_of(evidence_.reports, [&](const Report& report) {
      const LogReport* const old = report.log(log_.name);
      if (old == nullptr || old->leader != report.replica || era(old->view) >= era(log_.view))
        return false;
      add(kTwoLeaders, report.replica,
          "still leads, although the log has gone on without it, so its new entries will be lost",
          "stop " + replicas_text(old->voters - log_.voters) +
              ", and keep their entries (caisson member readmit)");
      return true;
    });
  }

  // Founders that have all lost their regions may found the log again, without its later voters.
  bool add_second_history() {
    if (!of_leader_ || log_.leader == ReplicaId{} || log_.blocked) return false;
    return std::ranges::any_of(evidence_.reports, [&](const Report& report) {
      const LogReport* const its = report.log(log_.name);
      if (its == nullptr || its->view <= log_.view || era(its->view) != era(log_.view) ||
          its->leader == log_.leader || !(its->voters - log_.members).has(report.replica))
        return false;
      add(kFoundedTwice, report.replica,
          "votes in a view that the leader does not know, so the log seems to be founded twice",
          "if that lasts, save the new entries (caisson read --log " + log_.name +
              "), stop all nodes, move the data of " + replicas_text(log_.members) +
              " away, and let this one go on alone (caisson member recover)");
      return true;
    });
  }

  void add_leaders_findings() {
    for_each(log_.new_regions, [&](ReplicaId id) {
      add(kNotAdmitted, id,
          "runs with a new, empty region, and takes no entries until that is admitted",
          (log_.voters | log_.away).has(id)
              ? formatted("caisson member replace --replica {} --by {}", id, id)
              : formatted("caisson member add --replica {} --learner; for a standby, then the same "
                          "with --standby",
                          id));
    });
    for_each(log_.diverged, [&](ReplicaId id) {
      add(kDiverged, id,
          "is the only one with some acknowledged entries, and the log goes on without them",
          formatted("save them (caisson read --log {} --replica {}) before it comes back empty",
                    log_.name, id));
    });
    for_each(log_.slow, [&](ReplicaId id) {
      add(kSlow, id, "is slow, as the leader sees it",
          "look at its disk, its core, and the other programs on its machine");
    });
    for_each(log_.blocked ? log_.at_bound : ReplicaSet{}, [&](ReplicaId id) {
      add(kStandbyAtBound, id,
          "is a standby at the bound of its lag, so appends wait or are refused",
          "start it, or go on without it (caisson member remove)");
    });
    if (!log_.holder.empty()) {
      add(kRingFull, {}, "the ring is full, because " + log_.holder,
          log_.holder_cure.empty() ? "see caisson status" : log_.holder_cure);
    }
  }

  // Without the leader's report: the members that say that they follow it, or that cannot say so.
  ReplicaSet following() const {
    ReplicaSet set;
    if (log_.leader == ReplicaId{}) return set;
    for_each(log_.members, [&](ReplicaId id) {
      const Report* const report = evidence_.of(id);
      const LogReport* const log = report != nullptr ? report->log(log_.name) : nullptr;
      if (report == nullptr || (log != nullptr && log->leader == log_.leader)) set.add(id);
    });
    return set;
  }

  // The nodes whose region of this log has never had a view.
  ReplicaSet blank() const {
    ReplicaSet set;
    for (const Report& report : evidence_.reports) {
      const LogReport* const log = report.log(log_.name);
      if (log != nullptr && log->members.empty()) set.add(report.replica);
    }
    return set;
  }

  std::string election_cure() const {
    if (log_.members.empty()) {
      return std::string("no member of the log answers; start their nodes") +
             (blank().empty() ? ""
                              : ". If all have lost their regions, restore a backup, or give the "
                                "log up (caisson log remove)");
    }
    if (std::cmp_less((log_.voters - blank()).count(), quorum_of(log_))) {
      return formatted(
          "the quorum is lost with the region of {}; let another voter go on alone (caisson member "
          "recover --log {})",
          replicas_text(log_.voters & blank()), log_.name);
    }
    uint32_t answering = 0;
    for_each(log_.voters,
             [&](ReplicaId id) { answering += evidence_.of(id) != nullptr ? 1U : 0U; });
    const std::string needs = formatted("an election needs {} of the voters", quorum_of(log_));
    if (answering < quorum_of(log_)) return needs + "; bring them back";
    return needs +
           "; cure their other troubles. If they have none, round_trip_us may be too short for "
           "their disks or their network: see caisson doctor";
  }

  // If it takes none, adds the reason.
  bool takes_appends(ReplicaSet taking) {
    if (log_.leader == ReplicaId{}) {
      add(kNoLeader, {}, "no replica leads", election_cure());
      return false;
    }
    const bool has_obstacle = !log_.holder.empty() || (log_.blocked && !log_.at_bound.empty());
    if (of_leader_ && has_obstacle) return false;
    const auto copies = static_cast<uint32_t>((taking & log_.voters).count());
    std::string why;
    std::string cure = "mend the troubles of the members. If they have none, look at their disks";
    if (evidence_.unanswered.contains(log_.leader)) {
      why = "clients do not reach it";
      cure = "check the way from here to its node, and whether that node hangs";
    } else if (!taking.has(log_.leader)) {
      why = "it cannot send every entry";
    } else if (copies < log_.commit_quorum) {
      why = formatted("a commit needs {} voters in step", log_.commit_quorum);
    } else if (log_.blocked) {
      why = "appends wait, and nothing is committed";
    } else {
      return true;
    }
    add(kNoCommit, {}, formatted("replica {} leads, but {}", log_.leader, why), std::move(cure));
    return false;
  }

  // A member that is not in step always has a trouble.
  void explain(ReplicaId id) {
    const bool explained = std::ranges::any_of(troubles_, [&](const Trouble& trouble) {
      return trouble.replica == id && concerns(trouble) && !has_cause(trouble, kCertificate) &&
             !has_cause(trouble, kClientsFull) && !has_cause(trouble, kFewVoters);
    });
    // If the leader is at fault, no follower is in step.
    if (explained || (ways_.no_entries | ways_.no_votes).has(log_.leader)) return;
    if (log_.catching_up.has(id))
      return add(kBehind, id, "is catching up",
                 "wait; caisson member list shows how far it has got");
    add(kBehind, id, "takes no entries of the leader",
        "if that lasts, look at its log file and its disk");
  }

  const Evidence& evidence_;
  const Ways& ways_;
  const std::vector<Trouble>& own_;
  LogReport log_;
  const bool of_leader_;
  std::vector<Trouble>& troubles_;
  ReplicaSet spoilt_;  // they take entries, but have no whole copy
  ReplicaSet not_applying_;
};

}  // namespace

const Report* Evidence::of(ReplicaId id) const {
  const auto found = std::ranges::find(reports, id, &Report::replica);
  return found != reports.end() ? &*found : nullptr;
}

Health judge(const Evidence& evidence) {
  std::vector<Account> accounts;
  ReplicaSet members;
  ReplicaSet leaders;
  for (const std::string& name : evidence.logs) {
    const LogReport& log = accounts.emplace_back(account_of(evidence, name)).log;
    members = members | log.members;
    leaders.add(log.leader);
  }
  if (members.empty()) {
    for (const auto& each : evidence.unanswered) members.add(each.first);
  }
  const Ways ways = judge_ways(evidence, members, leaders);
  Health health{std::string(kGreen), {}, ways.troubles};
  const std::vector<Trouble> own = own_troubles_in(evidence);
  for (const Trouble& trouble : own) {
    if (trouble.log.empty() && members.has(trouble.replica)) health.troubles.push_back(trouble);
  }
  for (Account& account : accounts)
    health.logs.push_back(
        LogJudge(evidence, ways, own, std::move(account), health.troubles).judge());
  if (!health.troubles.empty()) health.level = kAmber;
  if (std::ranges::count(health.logs, kRed, &LogHealth::level) != 0) health.level = kRed;
  return health;
}

bool is_ready(const Evidence& evidence, const Health& health, ReplicaId node) {
  // No log waits for such a node, but it would answer reads from another history.
  const auto is_given_up = [&](const Trouble& trouble) {
    return trouble.replica == node && trouble.cause == kGivenUp.name;
  };
  if (std::ranges::any_of(health.troubles, is_given_up)) return false;
  return std::ranges::all_of(health.logs, [&](const LogHealth& judged) {
    const Account account = account_of(evidence, judged.name);
    // Only the leader knows whether a follower has caught up.
    const bool known = account.of_leader || evidence.mute.has(judged.leader);
    // If no copy is whole, a load balancer still needs a node.
    const bool as_good =
        judged.in_step.empty() && judged.takes_appends && account.log.in_step.has(node);
    return judged.leader != ReplicaId{} && known &&
           (as_good || !set_of(judged.awaited).has(node)) && !account.log.away.has(node);
  });
}

Result<void> may_stop(const Evidence& evidence, const Health& health, ReplicaId node) {
  Result<void> answer;
  for (const LogHealth& judged : health.logs) {
    const LogReport log = account_of(evidence, judged.name).log;
    const auto refuse = [&](Code code, const std::string& why) {
      return fail(code, "log " + log.name + " " + why);
    };
    const ReplicaSet others = log.voters - just(node);
    const ReplicaSet sound = others & set_of(judged.in_step);
    const auto needed = static_cast<int>(quorum_of(log));
    if (log.settled && log.voters.has(node) && (others | log.away).count() < needed) {
      return refuse(Code::unsupported,
                    formatted("needs all of its voters, so it stops with replica {}: add a voter "
                              "first (caisson member add), or accept the pause",
                              node));
    }
    if (!answer || (!log.members.empty() && !log.members.has(node))) continue;
    if (judged.leader == ReplicaId{}) {
      answer = refuse(Code::no_quorum, "has no leader");
    } else if (!log.settled) {
      answer = refuse(Code::no_quorum, "is changing its members");
    } else if (sound.count() < needed) {
      answer = refuse(Code::no_quorum,
                      formatted("needs {} voters without replica {}, and waits for {}", needed,
                                node, replicas_text((others | log.away) - sound)));
    }
  }
  return answer;
}

}  // namespace caisson::health
