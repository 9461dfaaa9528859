// SPDX-License-Identifier: BSD-3-Clause
// `member`: the members of the logs.
#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <thread>

#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/members/member_change.hpp"
#include "tools/members/member_states.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/status.hpp"
#include "tools/shared/waiting.hpp"

namespace caisson::tools {

namespace {

constexpr std::chrono::milliseconds kLookEvery{20};
constexpr std::chrono::milliseconds kLookEveryMax{500};
// A request is repeated after this time, because a leader may die before it has acted on it.
constexpr std::chrono::milliseconds kAskEvery{500};
constexpr std::chrono::milliseconds kHelloWithin{2'000};

// The change of members that a command asks for, and the test whether a view has it.
struct Goal {
  MemberChange change;
  bool or_standby = false;  // a standby counts as a learner, too
  // Replicas that the change both removes and adds: they have lost their region, and become voters
  // again with a new one.
  ReplicaSet anew() const { return change.add & change.remove; }
  // True if a learner may have lost its region, because the leader does not write to it. The
  // request is then repeated, and admits the learner's new region once that has sent `Hello`.
  bool may_be_gone(const SeenView& view) const {
    bool any = false;
    for_each(change.learn, [&](ReplicaId id) {
      any = any || (view.part(id) == "learner" && view.state(id) == "detached");
    });
    return any;
  }
  bool reached(const SeenView& view) const {
    bool all = view.settled && (!change.fewer_voters || view.voters() >= view.voters_meant);
    for_each(change.add, [&](ReplicaId id) { all = all && view.part(id) == "voter"; });
    // If the change was lost with its leader, the voter of that id is still the lost region.
    for_each(anew(), [&](ReplicaId id) { all = all && view.state(id) != "detached"; });
    for_each(change.learn, [&](ReplicaId id) {
      const std::string part = view.part(id);
      all = all && (part == "learner" || (or_standby && part == "standby"));
    });
    for_each(change.standby, [&](ReplicaId id) { all = all && view.part(id) == "standby"; });
    for_each(change.remove - change.add, [&](ReplicaId id) { all = all && view.part(id).empty(); });
    return all;
  }
};

Error unheard(const Cluster& cluster, const std::string& log, ReplicaId id) {
  return {Code::not_found,
          "log '" + log + "': the leader has not heard from the replica to admit. " +
              (cluster.catalogue != nullptr ? "Start"
                                            : "List it as [[peer]] of every node, and start") +
              " its node:\n" + command_lines({start_command(cluster, id)}) +
              "  If it has lost its region, or was a member before, start it with an empty one:\n" +
              command_lines({start_command(cluster, id, Memory::empty)})};
}

Error refusal(const Cluster& cluster, Code code, const Goal& goal, const std::string& log,
              const SeenView& view) {
  std::string message = "log '" + log + "': ";
  switch (code) {
    case Code::not_found: {
      ReplicaId who;
      for_each(goal.change.add | goal.change.learn | goal.change.standby,
               [&who](ReplicaId id) { who = id; });
      return unheard(cluster, log, who);
    }
    case Code::exists:
      message += goal.anew().empty()
                     ? "a voter cannot become a learner: remove it first"
                     : "the replica has not lost its region and is a member already; nothing was "
                       "changed";
      break;
    case Code::no_quorum:
      message +=
          "too few of the remaining voters are alive and take entries, so this would stop the log, "
          "and nothing was changed. Start or mend them, or remove the failed one first; see " +
          command_on(cluster, "status");
      break;
    case Code::invalid:
      if (goal.change.remove.empty()) {
        message += "this changes nothing";
      } else if (view.voters() <= 1) {
        message += "no voter would be left";
      } else {
        message += formatted(
            "it is meant to have {} voters, and would have fewer without this sound one, so the "
            "log was not changed. First add a voter (caisson member add --log {}), or keep the "
            "smaller number with --fewer-voters",
            view.voters_meant, log);
      }
      break;
    case Code::unsupported:
      message +=
          "the replica would be no copy of the log, so it was not admitted. Give it an archive "
          "(the key archive in its [[log]]) if the log has archives. If the log holds a store or "
          "RocksDB, start that program in place of caisson node. Then repeat this command";
      break;
    case Code::held:
      message +=
          "the replica to be removed may have the only copy of old entries, or of the state of a "
          "store or RocksDB. Wait until the health shows another whole copy, or give them up with "
          "--i-accept-loss";
      break;
    default: message += client::advice(code);
  }
  return {code, message};
}

std::string progress_text(const SeenView& view, const std::string& log) {
  std::string text = formatted("{}: view {}", log, view.view);
  for (const MemberStatus& member : view.members) {
    if (member.part != "joining" && (member.part != "learner" || member.state == "in_sync"))
      continue;
    text += formatted(", replica {} {}, {} behind", member.replica,
                      member.state.empty() ? "detached" : member.state,
                      config::bytes_text(member.behind_bytes.value_or(0)));
  }
  return text;
}

// exists: a replica to be added looks like a voter, but that vote belongs to a region that it lost.
Result<void> expect_regions(const Cluster& cluster, const std::string& log, ReplicaSet added,
                            const SeenView& view) {
  Result<void> kept;
  for_each(added, [&](ReplicaId id) {
    if (view.state(id) != "detached") return;
    const auto own = log_status(cluster, id, log);
    if (!own || own->members.view != View{}) return;
    kept = fail(Code::exists,
                formatted("log '{}': voter {} has lost its region. Admit its empty one:\n    {} "
                          "--by {}",
                          log, id, command_on(cluster, "member replace", id), id));
  });
  return kept;
}

Result<SeenView> reach(const Cluster& cluster, const std::string& log, const Goal& goal,
                       Clock::time_point deadline, Progress& progress) {
  LogClient client(cluster, log);
  const auto started = Clock::now();
  const auto pause = [started] {
    std::this_thread::sleep_for(next_pause(Clock::now() - started, kLookEvery, kLookEveryMax));
  };
  auto ask_at = started;
  bool taken = goal.anew().empty();  // with a new region, the old view already looks like the goal
  Error last{Code::timed_out, "log '" + log + "': not asked yet"};
  while (Clock::now() < deadline) {
    if (const auto reached = client.reach(deadline - Clock::now()); !reached)
      return tl::unexpected(reached.error());
    const auto view = view_of(client, log);
    if (!view) {
      last = view.error();
      pause();
      continue;
    }
    if (progress.due()) progress.show(progress_text(*view, log));
    const bool hello_in_time = Clock::now() < started + kHelloWithin;
    if (taken && goal.reached(*view) && !(hello_in_time && goal.may_be_gone(*view))) {
      const auto kept = expect_regions(cluster, log, goal.change.add, *view);
      if (kept || !hello_in_time) return kept.map([&] { return *view; });
      last = kept.error();
    } else if (Clock::now() >= ask_at) {
      const auto done = client.call<protocol::Done>(protocol::request_for(goal.change));
      ask_at = Clock::now() + kAskEvery;
      if (!done) {
        if (done.error().code == Code::denied) return tl::unexpected(done.error());
        last = done.error();
        pause();
        continue;
      }
      // A node that was just started sends `Hello` soon. Before that, the leader does not know the
      // node's new region, and refuses the change. After a failover, the next leader may refuse it
      // again.
      const bool anew = !goal.anew().empty();
      const bool unheard = done->code == Code::not_found || (anew && done->code == Code::exists);
      // The leader may not have noticed yet that the voter to be removed has just died.
      const bool sound =
          done->code == Code::invalid && !goal.change.remove.empty() && view->voters() > 1;
      const bool patient =
          (unheard || sound || done->code == Code::no_quorum) && (hello_in_time || (anew && taken));
      taken = taken || done->code == Code::ok;
      // The leader takes a standby only after it has caught up, so the request is repeated.
      const bool later = done->code == Code::again || done->code == Code::not_yet;
      if (done->code != Code::ok && !later && !patient) {
        return tl::unexpected(refusal(cluster, done->code, goal, log, *view));
      }
      last = {
          Code::timed_out,
          "log '" + log +
              "': the change is not complete yet. It goes on in this log, but the other logs and "
              "the catalogue need this command again, so repeat it until it succeeds; see " +
              command_on(cluster, "member list")};
    }
    pause();
  }
  last.code = Code::timed_out;
  return tl::unexpected(last);
}

Result<void> expect_known(const Cluster& cluster, const std::vector<Goal>& goals) {
  ReplicaSet named;
  for (const Goal& goal : goals) {
    const MemberChange& change = goal.change;
    named = named | change.add | change.learn | change.remove | change.standby;
  }
  Result<void> known;
  for_each(named, [&](ReplicaId id) {
    const auto found = cluster.replica(id);
    if (!found && known)
      known = fail(Code::not_found, found.error().message + ". caisson member init adds a node");
  });
  return known;
}

// The old entries that the archives of these replicas lack, at most. Null: one does not answer.
std::optional<uint64_t> entries_to_fetch(const Cluster& cluster, const std::string& log,
                                         ReplicaSet replicas) {
  std::optional<uint64_t> most = 0;
  for_each(replicas, [&](ReplicaId id) {
    const auto status = log_status(cluster, id, log, kBusyNodeMs);
    if (!status) most.reset();
    if (most && status->archive) most = std::max(*most, status->archive->missing_entries);
  });
  return most;
}

// An embedded replica may have no server, so a missing answer is no error.
void warn_of_past(const Cluster& cluster, const std::string& log, ReplicaSet added) {
  const auto left = entries_to_fetch(cluster, log, added);
  if (left == 0) return;
  const std::string what = left ? formatted("has {}", *left) : "does not answer, and may have";
  std::fprintf(stderr,
               "caisson: log '%s': the new member %s old entries to fetch. Keep all other replicas "
               "until the health is green\n",
               log.c_str(), what.c_str());
}

// A takeover keeps only what the standby has, and a voter is a whole copy only with the past.
Result<void> await_past(const Cluster& cluster, const std::string& log, ReplicaSet members,
                        const char* part, Clock::time_point deadline, Progress& progress) {
  for (uint64_t left = 0;; std::this_thread::sleep_for(kLookEveryMax)) {
    left = entries_to_fetch(cluster, log, members).value_or(left);
    if (left == 0) return {};
    const std::string text =
        formatted("log '{}': the {} has {} old entries to fetch", log, part, left);
    if (Clock::now() >= deadline)
      return fail(Code::timed_out,
                  text + ", and goes on with that. Repeat the command to wait for it");
    if (progress.due()) progress.show(text);
  }
}

Result<SeenView> reach_in_turn(const Cluster& cluster, const std::string& log,
                               const std::vector<Goal>& goals, Clock::time_point deadline,
                               Progress& progress) {
  Result<SeenView> view;
  for (const Goal& goal : goals) {
    view = reach(cluster, log, goal, deadline, progress);
    if (view)
      view = await_past(cluster, log, goal.change.standby, "standby", deadline, progress).map([&] {
        return *view;
      });
    progress.clear();
    if (!view) break;
  }
  return view;
}

// A replica with a state leaves only once its successor has one.
Result<SeenView> reach_with_states(const Cluster& cluster, const std::string& log,
                                   const std::vector<Goal>& goals, Clock::time_point deadline,
                                   Progress& progress) {
  const MemberChange& last = goals.back().change;
  const ReplicaSet added = last.add | last.standby;
  const auto needed = needs_states(cluster, log, added, deadline);
  if (!needed) return tl::unexpected(needed.error());
  const bool split = *needed && has_application(cluster, log, last.remove - last.add);
  auto view = reach_in_turn(cluster, log, split ? std::vector{Goal{{.add = last.add}}} : goals,
                            deadline, progress);
  if (!view || !*needed) return view;
  const auto ready = await_states(cluster, log, added, deadline, progress);
  progress.clear();
  if (!ready) return tl::unexpected(ready.error());
  return split ? reach_in_turn(cluster, log,
                               {Goal{{.remove = last.remove, .accept_loss = last.accept_loss}}},
                               deadline, progress)
               : view;
}

// held: the replicas to be removed may have the only copy of a part of the archive.
Result<void> expect_history_to_stay(const Cluster& cluster,
                                    const std::vector<ReplicaReport>& reports,
                                    const std::string& log, ReplicaSet leaving) {
  const ViewStatus view = newest_view(reports, log);
  std::array<uint64_t, 2> fewest_missing{UINT64_MAX, UINT64_MAX};  // of those who stay, and leave
  bool silent = false;  // one who leaves, and may have everything
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    const bool member = std::ranges::count(view.members, report.id, &MemberStatus::replica) != 0;
    if (status == nullptr && member && leaving.has(report.id)) silent = true;
    if (status == nullptr || !status->archive || !member) continue;
    if (leaving.has(report.id) && status->ring_trimmed <= status->marks.trimmed) continue;
    uint64_t& fewest = fewest_missing[leaving.has(report.id) ? 1 : 0];
    fewest = std::min(fewest, status->archive->missing_entries);
  }
  if (silent && fewest_missing[0] != UINT64_MAX) fewest_missing[1] = 0;
  if (fewest_missing[0] <= fewest_missing[1]) return {};
  return fail(
      Code::held,
      formatted("log '{}': the replica to be removed may have the only copy of old entries. Wait "
                "until {} shows another member with an archive and no entries to fetch, or give "
                "them up with --i-accept-loss",
                log, command_on(cluster, "status")));
}

struct MemberPlan {
  const ChangeOptions& options;
  std::vector<Goal> goals;                      // in turn
  const std::set<std::string>* only = nullptr;  // unless null: the logs to change
  // Each log has its own. A repeated command visits every log again, so with one deadline for all
  // it would never reach the last of many logs.
  Clock::time_point deadline() const { return Clock::now() + milliseconds_of(options.timeout_s); }
};

// Adds the view of each chosen log to `views`, unless it is there.
Result<void> change_each_log(const Cluster& cluster, const MemberPlan& plan, bool quiet,
                             Json& views) {
  const MemberChange& last = plan.goals.back().change;
  auto logs = prepare_members(cluster, plan.options.choice.log, last,
                              milliseconds_of(plan.options.timeout_s));
  if (!logs) return tl::unexpected(logs.error());
  for (const Json& view : views) std::erase(*logs, view["log"].get<std::string>());
  const ReplicaSet leaving = last.remove - last.add;
  if (!leaving.empty() && !logs->empty() && !plan.options.accept_loss) {
    const auto reports = ask_cluster(cluster);
    for (const std::string& log : *logs) {
      if (auto safe = expect_history_to_stay(cluster, reports, log, leaving); !safe) return safe;
    }
  }
  Progress progress(quiet);
  for (const std::string& log : *logs) {
    const bool chosen = plan.only == nullptr || plan.only->contains(log);
    const auto view = reach_with_states(cluster, log, chosen ? plan.goals : std::vector<Goal>(1),
                                        plan.deadline(), progress);
    if (!view) return tl::unexpected(view.error());
    if (!quiet) print_view(log, *view);
    if (cluster.catalogue == nullptr) warn_of_past(cluster, log, last.add | last.standby);
    views.emplace_back(view->json)["log"] = log;
  }
  return {};
}

Result<Json> carry_out(const MemberPlan& plan, bool quiet) {
  const LogChoice& choice = plan.options.choice;
  const MemberChange& last = plan.goals.back().change;
  const auto cluster = chosen_cluster(choice);
  if (!cluster) return tl::unexpected(cluster.error());
  const bool listed = cluster->catalogue != nullptr;
  Json views = Json::array();
  auto done = check_client_files(*cluster);
  if (done) done = expect_known(*cluster, plan.goals);
  if (done) done = change_each_log(*cluster, plan, quiet, views);
  if (done && choice.log.empty()) done = record_parts(*cluster, last, false, plan.deadline());
  if (done && listed) {  // for logs that were created meanwhile
    done = chosen_cluster(choice).and_then(
        [&](const Cluster& now) { return change_each_log(now, plan, quiet, views); });
  }
  Progress progress(quiet);
  for (const Json& view : views) {
    if (done && listed)
      done = await_past(*cluster, view["log"], last.add, "new voter", plan.deadline(), progress);
  }
  const bool replaces = listed && choice.log.empty() && plan.options.by != 0;
  if (done && (plan.options.for_good || replaces))
    done = record_parts(*cluster, {.remove = last.remove - last.add}, true, plan.deadline());
  return done.map([&] { return views; });
}

Exit report_views(const Result<Json>& views, bool json) {
  if (!views) return report(views.error(), json);
  if (json) print_json({{"ok", true}, {"logs", *views}});
  return Exit::ok;
}

Exit run_add(const ChangeOptions& options, bool json) {
  return report_views(add_to_logs(options, json), json);
}

// The logs are meant to have the voters that they have now.
Exit run_accept_voters(const ChangeOptions& options, bool json) {
  Progress progress(json);
  return over_logs(options.choice, json, [&](const Cluster& cluster, const std::string& log) {
    const auto deadline = Clock::now() + milliseconds_of(options.timeout_s);
    return reach(cluster, log, {{.fewer_voters = true}}, deadline, progress)
        .map([&](const SeenView& view) {
          progress.clear();
          if (!json) print_view(log, view);
          return view.json;
        });
  });
}

Exit run_remove(const ChangeOptions& options, bool json) {
  return report_views(remove_from_logs(options, json), json);
}

Error made_as_founder(const std::string& log, ReplicaId id) {
  return {Code::exists,
          formatted("log '{}': replica {} has a region that was recreated without --join, and "
                    "nothing was changed. Stop the node, move only logs/{} out of its data "
                    "directory, start it empty (caisson node --create --join), and repeat this "
                    "command",
                    log, id, log)};
}

// The logs in which the present region of `id` has no part: the node says so, or the leader does,
// since a node can miss its own removal. Empty: the views say that all lost regions were replaced
// already. not_found: the node does not answer · exists: no region is lost.
Result<std::set<std::string>> lost_logs(const LogChoice& choice, ReplicaId id,
                                        Clock::duration patience) {
  const auto cluster = chosen_cluster(choice);
  if (!cluster) return tl::unexpected(cluster.error());
  if (const auto sound = check_client_files(*cluster); !sound) return tl::unexpected(sound.error());
  if (const auto known = cluster->replica(id); !known) return tl::unexpected(known.error());
  const auto logs = prepare_members(*cluster, choice.log, {.add = just(id)}, patience);
  if (!logs) return tl::unexpected(logs.error());
  std::set<std::string> lost;
  bool replaced = false;
  for (const std::string& log : *logs) {
    LogClient node(*cluster, log, id);
    const auto own = log_of(node, log);
    if (!own) {
      Error error = unheard(*cluster, log, id);
      error.message += "  " + own.error().message;
      return tl::unexpected(error);
    }
    if (own->status.replaced) return tl::unexpected(made_as_founder(log, id));
    const SeenView view{own->status.members, {}, {}};
    const std::string part = view.part(id);
    replaced |= view.of(id).replaced;
    if (part.empty() || part == "joining") {
      lost.insert(log);
      continue;
    }
    const auto newest = leaders_view(*cluster, log, patience);
    if (!newest) return tl::unexpected(newest.error());
    if (newest->part(id).empty()) lost.insert(log);
  }
  if (!lost.empty() || replaced) return lost;
  return fail(Code::exists,
              formatted("replica {} has not lost its region, and nothing was changed. If the "
                        "region is damaged for good, stop the replica, move that log's directory "
                        "away, and start it with --join first",
                        id));
}

Exit run_replace(const ChangeOptions& options, bool json) {
  Goal goal;
  goal.change.remove = just(id_of(options.replica));
  goal.change.add = just(id_of(options.by));
  goal.change.accept_loss = options.accept_loss;
  if (options.by != options.replica) {
    return report_views(carry_out({options, {goal}}, json), json);
  }
  const auto lost =
      lost_logs(options.choice, id_of(options.replica), milliseconds_of(options.timeout_s));
  if (!lost) return report(lost.error(), json);
  return report_views(carry_out({options, {goal}, &*lost}, json), json);
}

void add_accept_loss(CLI::App* command, ChangeOptions& options) {
  command->add_flag("--i-accept-loss", options.accept_loss,
                    "also if only the removed replica may have some old entries");
}

}  // namespace

Result<Json> add_to_logs(const ChangeOptions& options, bool quiet) {
  const ReplicaSet who = just(id_of(options.replica));
  Goal goal;
  if (!options.standby) {
    (options.learner ? goal.change.learn : goal.change.add) = who;
    return carry_out({options, {goal}}, quiet);
  }
  // Appends wait for a standby that is far behind, so the replica first catches up as a learner.
  Goal bounded;
  goal.change.learn = bounded.change.standby = who;
  goal.or_standby = true;
  return carry_out({options, {goal, bounded}}, quiet);
}

Result<Json> remove_from_logs(const ChangeOptions& options, bool quiet) {
  Goal goal;
  goal.change.remove = just(id_of(options.replica));
  goal.change.fewer_voters = options.fewer_voters;
  goal.change.accept_loss = options.accept_loss;
  return carry_out({options, {goal}}, quiet);
}

void add_member(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("member", "the members of the logs");
  group->require_subcommand(1);

  auto list = std::make_shared<LogChoice>();
  CLI::App* command = commands.add(*group, "list", "print the members, as the leader knows them",
                                   "  caisson member list --dir D\n", list, run_member_list);
  add_choice(command, *list);

  auto admit = std::make_shared<ChangeOptions>();
  command =
      commands.add(*group, "add", "admit a replica; it becomes a member once it has caught up",
                   "  caisson member add --dir D --replica 4\n"
                   "  caisson member add --dir D --replica 4 --learner     without a vote\n"
                   "  caisson member add --dir D --replica 4 --standby     without a vote, and "
                   "never far behind\n\n"
                   "The replica's node has to run. With a standby, appends wait if it falls too "
                   "far behind.\n"
                   "If you interrupt the command, run it again: it changes one log after the "
                   "other.\n"
                   "If the replica has lost its region since, this admits the new region.\n",
                   admit, run_add);
  add_choice(command, admit->choice);
  add_replica(command, "--replica", admit->replica, "the replica to admit");
  auto* learner = command->add_flag("--learner", admit->learner,
                                    "the replica receives the log, but has no vote");
  command
      ->add_flag(
          "--standby", admit->standby,
          "as a learner whose lag is bounded, so that it can take over (caisson standby promote)")
      ->excludes(learner);
  add_timeout(command, admit->timeout_s, "how long to wait for each log");

  auto dismiss = std::make_shared<ChangeOptions>();
  command = commands.add(
      *group, "remove", "remove a replica from the members",
      "  caisson member remove --dir D --replica 4\n"
      "  caisson member remove --dir D --replica 3 --fewer-voters     three voters become two\n",
      dismiss, run_remove);
  add_choice(command, dismiss->choice);
  add_replica(command, "--replica", dismiss->replica, "the replica to remove");
  add_accept_loss(command, *dismiss);
  command->add_flag("--fewer-voters", dismiss->fewer_voters,
                    "the logs are meant to have fewer voters from now on");
  command
      ->add_flag("--for-good", dismiss->for_good,
                 "it also leaves the cluster, and its certificate is refused")
      ->excludes("--log");
  add_timeout(command, dismiss->timeout_s, "how long to wait for each log");

  auto accept = std::make_shared<ChangeOptions>();
  command =
      commands.add(*group, "accept", "let the logs be meant to have no more voters than they have",
                   "  caisson member accept --dir D     after a dead voter was removed for good\n",
                   accept, run_accept_voters);
  add_choice(command, accept->choice);
  add_timeout(command, accept->timeout_s, "how long to wait for each log");

  auto swap = std::make_shared<ChangeOptions>();
  command = commands.add(*group, "replace", "replace one replica by another",
                         "  caisson member replace --dir D --replica 3 --by 4\n"
                         "  caisson member replace --dir D --replica 3 --by 3     the replica has "
                         "lost its region: admit "
                         "the new one\n",
                         swap, run_replace);
  add_choice(command, swap->choice);
  add_replica(command, "--replica", swap->replica, "the replica to remove");
  add_replica(command, "--by", swap->by, "the replica to admit");
  add_accept_loss(command, *swap);
  add_timeout(command, swap->timeout_s, "how long to wait for each log");
}

}  // namespace caisson::tools
