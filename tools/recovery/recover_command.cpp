// SPDX-License-Identifier: BSD-3-Clause
// Commands that change the files of stopped replicas: `member recover` when a quorum is lost for
// good, `standby promote` when all voters are, and `member readmit` for replicas that return.
#include <algorithm>
#include <cinttypes>
#include <cstdio>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/sites.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/recovery/engine_recovery.hpp"
#include "core/engine/recovery/stopped_log.hpp"
#include "core/health/report.hpp"
#include "core/health/ways.hpp"
#include "recipes/checkpoint/checkpoint_files.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "tools/catalogue/catalogue_files.hpp"
#include "tools/commands.hpp"
#include "tools/recovery/shared_history.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

struct RecoverOptions {
  std::string configuration;
  LogChoice choice;
  unsigned replica = 0;
  std::vector<unsigned> lost;
  bool accept_loss = false;
  bool accept_damage = false;
  Token highest;
};

// A stopped replica: its own options, and its cluster, which the advised commands name.
struct Subject {
  Cluster cluster;
  EngineOptions options;
  ReplicaId id() const { return options.replica; }
};

Result<Subject> subject_of(const RecoverOptions& options) {
  if (!options.configuration.empty()) {
    auto cluster = load_cluster_of_node(options.configuration);
    if (!cluster) return tl::unexpected(cluster.error());
    EngineOptions node = *cluster->node;
    return Subject{std::move(*cluster), std::move(node)};
  }
  if (options.choice.directory.empty() || options.replica == 0) {
    return fail(Code::invalid, "name the survivor: --dir and --replica, or --config");
  }
  auto cluster = load_cluster(options.choice.directory);
  if (!cluster) return tl::unexpected(cluster.error());
  const auto replica = cluster->replica(ReplicaId{static_cast<uint8_t>(options.replica)});
  if (!replica) return tl::unexpected(replica.error());
  auto node = engine::load_node(cluster->configuration((*replica)->id));
  if (!node) return tl::unexpected(node.error());
  return Subject{std::move(*cluster), std::move(*node)};
}

// The answers of the peers whose regions this machine cannot see. They are asked once.
class UnseenPeers {
 public:
  explicit UnseenPeers(const RecoverOptions& options, bool also_seen = false)
      : options_(options), also_seen_(also_seen) {}

  std::vector<std::pair<ReplicaId, LogStatus>> of(const std::string& log) {
    if (!reports_) reports_ = ask();
    std::vector<std::pair<ReplicaId, LogStatus>> found;
    for (const ReplicaReport& report : *reports_) {
      if (const LogStatus* const status = report.log(log)) found.emplace_back(report.id, *status);
    }
    return found;
  }

 private:
  static constexpr uint64_t kAnswerWithinMs = 3'000;  // a handshake with another site takes long

  std::vector<ReplicaReport> ask() const {
    auto subject = subject_of(options_);
    if (!subject) return {};
    const bool sees_near =
        !also_seen_ && transport::traits_of(subject->options.fabric).shared_memory;
    const ReplicaSet far = config::far_peers_of(subject->options);
    std::erase_if(subject->cluster.replicas, [&](const ClusterReplica& replica) {
      return replica.id == subject->id() || (sees_near && !far.has(replica.id));
    });
    return ask_cluster_once(subject->cluster, kAnswerWithinMs);
  }

  const RecoverOptions& options_;
  const bool also_seen_;
  std::optional<std::vector<ReplicaReport>> reports_;
};

void print_recovered(const std::string& log, unsigned replica, const log::Recovered& recovered) {
  std::printf("log %s: replica %u goes on alone, in view %" PRIu64 "\n", log.c_str(), replica,
              recovered.view.value);
  std::printf("  kept        every entry through position %" PRIu64 "\n",
              recovered.position.value - 1);
  std::printf("  lost        acknowledged entries from position %" PRIu64
              " on, unless they are among those kept\n",
              recovered.loss_from.value);
}

// The regions of a replica that was given up. `empty`: they are new, and were never admitted.
enum class Held : uint8_t { nothing, empty, old };

Held held_by(const Cluster& cluster, ReplicaId id) {
  const std::filesystem::path data = cluster.data(id);
  Held held = Held::nothing;
  for (const ClusterLog& log : cluster.logs) {
    const std::string region = engine::region_path(data.string(), log.name);
    if (data.empty() || !engine::file_exists(region)) continue;
    const auto superblock = engine::superblock_at(region);
    const bool empty = superblock && superblock->membership.view.value == 0;
    held = std::max(held, empty ? Held::empty : Held::old);
  }
  return held;
}

// Prints the next steps: start the survivor, admit replicas without a region with an empty one, and
// readmit those that have their old region.
void print_recovery_way_on(const Subject& subject, const std::string& log) {
  const Cluster& cluster = subject.cluster;
  std::printf("now start it:\n%s", command_lines({start_command(cluster, subject.id())}).c_str());
  const bool sees_all = std::ranges::none_of(
      cluster.replicas, [&](const ClusterReplica& one) { return cluster.data(one.id).empty(); });
  if (!sees_all) {
    std::printf(
        "a replica on another machine that still has its region comes back, with the "
        "entries that only it holds, by: caisson member readmit --config ITS-FILE\n");
  }
  std::vector<std::string> empty, back;
  for (const ClusterReplica& other : cluster.replicas) {
    if (other.id == subject.id() || other.spare) continue;
    if (const auto only = cluster.log(log); !log.empty() && only && !(*only)->lives_on(other.id))
      continue;
    const Held held = held_by(cluster, other.id);
    if (held == Held::old) {
      for (const std::string& each : readmit_commands(cluster, other.id)) back.push_back(each);
      continue;
    }
    if (held == Held::nothing) {
      empty.push_back(start_command(cluster, other.id, Memory::empty));
    } else if (!running(cluster, other.id)) {
      empty.push_back(start_command(cluster, other.id));
    }
    empty.push_back(command_on(cluster, "member add", other.id) +
                    (log.empty() ? "" : " --log " + log));
  }
  if (!empty.empty()) {
    std::printf("then admit the replicas that have lost their region, with an empty one:\n%s",
                command_lines(empty).c_str());
  }
  if (back.empty()) return;
  back.push_back(command_on(cluster, "salvage list"));
  std::printf(
      "%sreadmit the replicas that still have their old region, and list the entries that only "
      "they hold:\n%s",
      empty.empty() ? "then " : "and ", command_lines(back).c_str());
}

// True if the log was created without this replica, which was not admitted since.
bool missed_creation(const Subject& subject, const LogOptions& log, engine::Trial trial) {
  const auto& known = subject.cluster.catalogue;
  const catalogue::Log* const listed = known != nullptr ? known->log(log.id) : nullptr;
  if (listed == nullptr || !listed->awaited.has(subject.id())) return false;
  if (trial == engine::Trial::no)
    std::fprintf(
        stderr,
        "caisson: log '%s' is left as it is, because this replica was not admitted to it yet\n",
        log.name.c_str());
  return true;
}

// For each chosen log, one(options, log, trial) returns the text to print, or an error that ends
// the loop. Every log is tried before any is changed. way_on(subject, log) then prints the next
// steps for people.
template <class One, class WayOn>
Exit over_files(const RecoverOptions& options, bool json, One&& one, WayOn&& way_on) {
  const auto subject = subject_of(options);
  if (!subject) return report(subject.error(), json);
  if (const auto ended = await_ended(subject->cluster, subject->id()); !ended) {
    return report(ended.error(), json);
  }
  const EngineOptions* const engine_options = &subject->options;
  Json logs;
  for (const engine::Trial trial : {engine::Trial::yes, engine::Trial::no}) {
    logs = Json::array();
    for (const LogOptions& log : engine_options->logs) {
      if (!options.choice.log.empty() && log.name != options.choice.log) continue;
      Result<Json> said = one(*engine_options, log, trial);
      if (!said && options.choice.log.empty() && missed_creation(*subject, log, trial)) continue;
      if (!said) return report(said.error(), json);
      (*said)["log"] = log.name;
      logs.push_back(std::move(*said));
    }
  }
  if (logs.empty()) {
    return report({Code::not_found, "there is no log '" + options.choice.log + "'"}, json);
  }
  // Only the commands that let a replica go on alone ask for consent.
  if (options.accept_loss && options.choice.log.empty() && subject->cluster.catalogue != nullptr) {
    const auto done = recover_catalogue(subject->cluster, subject->options);
    std::fprintf(stderr, "caisson: %s\n",
                 done ? "changes of the catalogue that this node has missed are lost, and it has "
                        "only the logs named here: check caisson log list and access list"
                      : ("the catalogue is left as it is: " + done.error().message).c_str());
  }
  if (json) {
    print_json({{"ok", true}, {"replica", engine_options->replica.value}, {"logs", logs}});
  } else {
    way_on(*subject, options.choice.log);
  }
  return Exit::ok;
}

// Names the old entries that the survivor had not fetched yet. Null: there are none.
Json say_lacking_past(const EngineOptions& node, const LogOptions& log, engine::Trial trial,
                      bool json) {
  if (trial == engine::Trial::yes) return nullptr;
  const auto lacking = engine::lacking_past(node, log);
  if (!lacking) {
    std::fprintf(stderr, "caisson: log '%s': its archive may lack old entries: %s\n",
                 log.name.c_str(), lacking.error().message.c_str());
  }
  if (!lacking || !*lacking) return nullptr;
  const auto [from, through] = **lacking;
  if (!json) {
    std::printf("  but         its archive lacks entries among the positions %" PRIu64
                " to %" PRIu64 ": keep the archives of the others, from which it can fetch them\n",
                from.value, through.value);
  }
  return {{"from", from.value}, {"through", through.value}};
}

// exists: the replicas that answer have a leader, or can elect one with this survivor (R72).
Result<void> expect_quorum_lost(UnseenPeers& peers, const std::string& log, ReplicaSet survivor,
                                ReplicaSet lost) {
  ReplicaSet sound;
  ViewStatus view;
  bool led = false;
  for (const auto& [id, status] : peers.of(log)) {
    if (lost.has(id) || health::withdrawal_of(id, status) || status.role == "learner") continue;
    sound.add(id);
    led = led || status.leads;
    if (status.members.view >= view.view) view = status.members;
  }
  const auto able = std::ranges::count_if(view.members, [&](const MemberStatus& member) {
    return member.part == "voter" && (sound | survivor).has(member.replica);
  });
  const bool elects = view.settled && able >= std::max(view.election_quorum, view.commit_quorum);
  if (!led && !elects) return {};
  return fail(
      Code::exists,
      formatted("log '{}': no quorum is lost, as the answers of {} show. Start this replica; "
                "nothing has to be given up. To give them up all the same, name each with --lost",
                log, health::replicas_text(sound)));
}

// held: a member that answers has committed entries that this survivor lacks (R72).
Result<void> expect_farthest(UnseenPeers& peers, const EngineOptions& node, const LogOptions& log,
                             ReplicaSet lost) {
  const auto own = engine::StoppedLog::open(node, log);
  if (!own) return {};  // the recovery names the obstacle
  const Position tail = own->state->tail().position;
  for (const auto& [id, status] : peers.of(log.name)) {
    if (lost.has(id) || status.view < own->state->membership().view ||
        status.marks.committed <= tail)
      continue;
    return fail(
        Code::held,
        formatted("log '{}': replica {} has committed through position {}, and this one ends at "
                  "{}. Let that one go on instead. To give it up all the same, add --lost {}",
                  log.name, id, status.marks.committed, tail, id));
  }
  return {};
}

bool is_damaged(const EngineOptions& node, const LogOptions& log, ReplicaSet lost) {
  const auto tried = engine::recover_log(node, log, lost, engine::Trial::yes);
  return !tried && tried.error().code == Code::damaged;
}

Exit run_recover(const RecoverOptions& options, bool json) {
  if (!options.accept_loss) {
    return report_usage(
        "member recover gives up for good all entries that only the lost replicas held. If no "
        "quorum will ever come back, confirm this with --i-accept-loss; else start the others" +
            (options.configuration.empty() && !options.choice.directory.empty()
                 ? ": caisson cluster start " + options.choice.option()
                 : ""),
        json);
  }
  ReplicaSet lost;
  for (const unsigned id : options.lost) lost.add(ReplicaId{static_cast<uint8_t>(id)});
  UnseenPeers peers(options);
  const auto damage = options.accept_damage ? engine::Damage::accepted : engine::Damage::refused;
  return over_files(
      options, json,
      [&](const EngineOptions& engine, const LogOptions& log, engine::Trial trial) -> Result<Json> {
        const bool sound = !options.accept_damage || !is_damaged(engine, log, lost);
        const ReplicaSet own = sound ? just(engine.replica) : ReplicaSet{};
        if (const auto gone = expect_quorum_lost(peers, log.name, own, lost); !gone)
          return tl::unexpected(gone.error());
        if (const auto best = expect_farthest(peers, engine, log, lost); !best)
          return tl::unexpected(best.error());
        const auto recovered =
            engine::recover_log(engine, log, lost, trial, options.highest.term, damage);
        if (!recovered) return tl::unexpected(recovered.error());
        if (!json && trial == engine::Trial::no) {
          print_recovered(log.name, engine.replica.value, *recovered);
        }
        return Json{{"view", recovered->view.value},
                    {"loss_from", recovered->loss_from.value},
                    {"adopted_through", recovered->position.value - 1},
                    {"lacks", say_lacking_past(engine, log, trial, json)}};
      },
      print_recovery_way_on);
}

// ---- A standby takes over ----------------------------------------------------------------------

// The commands that move the lead to the standby without any loss, while the primary still runs.
std::string change_over(const Subject& subject) {
  return command_lines(
      {command_on(subject.cluster, "member add", subject.id()),
       formatted("{} --to {}", command_on(subject.cluster, "leader transfer"), subject.id())});
}

Json unless_0(uint64_t bound) { return bound == 0 ? Json(nullptr) : Json(bound); }

void print_takeover(const std::string& log, unsigned replica,
                    const replication::Takeover& takeover) {
  const uint64_t first = takeover.last.position.value + 1;
  const uint64_t most = replication::entries_at_most(takeover.bounds);
  std::printf("log %s: standby %u takes over, in view %" PRIu64 "\n", log.c_str(), replica,
              takeover.recovered.view.value);
  std::printf("  kept        every entry through position %" PRIu64 ", of term %" PRIu64 "\n",
              takeover.last.position.value, takeover.last.term.value);
  std::printf("  lost        at most the entries at positions %" PRIu64 " to %" PRIu64 ": %" PRIu64
              " entries, %s",
              first, first + most - 1, most, config::bytes_text(takeover.bounds.bytes).c_str());
  if (takeover.bounds.ms != 0) std::printf(", within %" PRIu64 " ms", takeover.bounds.ms);
  std::printf("\n  unless      it was removed from the members, and has reached none since\n");
  if (takeover.beyond > takeover.last.position) {
    std::printf("  certainly   the primary had committed through position %" PRIu64 "\n",
                takeover.beyond.value);
  }
}

Json takeover_object(const replication::Takeover& takeover) {
  const uint64_t last = takeover.last.position.value;
  const uint64_t most = replication::entries_at_most(takeover.bounds);
  const bool beyond = takeover.beyond > takeover.last.position;
  return {{"view", takeover.recovered.view.value},
          {"last", {{"position", last}, {"term", takeover.last.term.value}}},
          {"loss",
           {{"from", last + 1},
            {"through", last + most},
            {"entries", most},
            {"bytes", takeover.bounds.bytes},
            {"ms", unless_0(takeover.bounds.ms)},
            {"unless_removed_unheard", true},
            {"committed_through", beyond ? Json(takeover.beyond.value) : Json(nullptr)}}}};
}

Result<void> expect_primary_silent(UnseenPeers& peers, const std::string& log) {
  for (const auto& [id, status] : peers.of(log)) {
    const auto& members = status.members.members;
    const auto own = std::ranges::find(members, id, &MemberStatus::replica);
    if (status.given_up || own == members.end() || own->part != "voter") continue;
    return fail(Code::busy,
                formatted("log '{}': replica {} of the primary answers. Two of them must never go "
                          "on at once: stop what is left of the primary, or change over without "
                          "loss, by caisson member add and caisson leader transfer",
                          log, id));
  }
  return {};
}

Exit run_promote(const RecoverOptions& options, bool json) {
  if (!options.accept_loss) {
    const auto subject = subject_of(options);
    return report_usage(
        "standby promote gives up the entries that the primary had and the standby lacks. If the "
        "primary will not come back, confirm this with --i-accept-loss; while it runs, move the "
        "lead without loss" +
            (subject ? ":\n" + change_over(*subject) : ""),
        json);
  }
  UnseenPeers peers(options);
  return over_files(
      options, json,
      [&](const EngineOptions& engine, const LogOptions& log, engine::Trial trial) -> Result<Json> {
        if (const auto silent = expect_primary_silent(peers, log.name); !silent)
          return tl::unexpected(silent.error());
        const auto takeover = engine::promote_log(engine, log, trial, options.highest.term);
        if (!takeover) return tl::unexpected(takeover.error());
        if (!json && trial == engine::Trial::no) {
          print_takeover(log.name, engine.replica.value, *takeover);
        }
        Json said = takeover_object(*takeover);
        said["lacks"] = say_lacking_past(engine, log, trial, json);
        return said;
      },
      [](const Subject& subject, const std::string& log) {
        print_recovery_way_on(subject, log);
        print_text(
            "once the old site is back, the short way is caisson node --readmit on each of its "
            "machines, and then caisson standby return\n");
      });
}

// ---- A replica that was given up returns ------------------------------------------------------

// Where the peers have gone on without this replica.
Result<std::vector<engine::WentOn>> ways_gone(const RecoverOptions& options, UnseenPeers& peers,
                                              const EngineOptions& node, const LogOptions& log) {
  const auto answers = peers.of(log.name);
  std::vector<engine::WentOn> told;
  for (const auto& [id, status] : answers) {
    if (const auto& was = status.recovered) {
      const Position committed{was->loss_from.value - 1};
      told.push_back({was->view, {committed, was->adopted_through}, status.promised});
    }
  }
  const auto own = engine::StoppedLog::open(node, log);
  const auto subject = subject_of(options);
  if (!own || !subject || answers.empty()) return told;  // the readmission names the obstacle
  const View first = replication::decreed_after(own->state->membership().view);
  const auto& [id, status] = *std::ranges::max_element(answers, {}, [](const auto& each) {
    return std::pair(each.second.view, each.second.marks.committed);
  });
  if (status.view < first || std::ranges::count(told, first, &engine::WentOn::view) != 0)
    return told;
  LogClient member(subject->cluster, log.name, id);
  const auto shared = last_shared(*own->state, member, status);
  if (!shared) return tl::unexpected(shared.error());
  told.push_back({status.view, {*shared, *shared}, status.promised});
  return told;
}

// A store or a RocksDB would refuse files that include entries which the log has given up, but only
// once it has its vote back. Its restart could then stop a log that has few voters.
void set_state_aside(recipes::CheckpointKind kind, const EngineOptions& node,
                     const std::string& log, Position agreed) {
  const std::string directory = recipes::find_directory(kind, node, log).value_or("");
  if (directory.empty()) return;
  const auto listing = recipes::read_listing(directory);
  if (!listing || listing->position <= agreed) return;
  const std::string aside = formatted("{}.through-{}", directory, listing->position);
  const auto moved = recipes::rename_file(directory, aside).and_then([&] {
    return recipes::sync_directory(std::filesystem::path(directory).parent_path());
  });
  const std::string outcome =
      moved ? "It is now in " + aside
            : "Empty that directory before you start the replica: " + moved.error().message;
  std::fprintf(stderr, "caisson: log '%s': the %s in %s includes lost entries. %s\n", log.c_str(),
               recipes::title_of(kind).c_str(), directory.c_str(), outcome.c_str());
}

// Returns the position through which the replica agrees with its peers.
Result<Position> readmit(const RecoverOptions& options, UnseenPeers& peers,
                         const EngineOptions& node, const LogOptions& log, engine::Trial trial) {
  auto agreed = ways_gone(options, peers, node, log).and_then([&](const auto& told) {
    return engine::readmit_log(node, log, trial, told);
  });
  if (agreed && trial == engine::Trial::no) {
    for (const auto kind : recipes::kCheckpointKinds)
      set_state_aside(kind, node, log.name, *agreed);
  }
  return agreed;
}

Exit run_readmit(const RecoverOptions& options, bool json) {
  UnseenPeers peers(options, true);
  return over_files(
      options, json,
      [&](const EngineOptions& engine, const LogOptions& log, engine::Trial trial) -> Result<Json> {
        const auto agreed = readmit(options, peers, engine, log, trial);
        if (!agreed) return tl::unexpected(agreed.error());
        if (!json && trial == engine::Trial::no) {
          std::printf("log %s: replica %u agrees through position %" PRIu64
                      "; later entries are in its salvage area\n",
                      log.name.c_str(), unsigned{engine.replica.value}, agreed->value);
        }
        return Json{{"agrees_through", agreed->value}};
      },
      [](const Subject& subject, const std::string& /*log*/) {
        const Cluster& cluster = subject.cluster;
        std::printf("now start it, admit it, and list the entries that only it holds:\n%s",
                    command_lines({start_command(cluster, subject.id()),
                                   command_on(cluster, "member add", subject.id()),
                                   command_on(cluster, "salvage list")})
                        .c_str());
      });
}

CLI::App* add_offline(CLI::App* command, RecoverOptions& options, const char* who) {
  add_directory(command, options.choice.directory)->required(false);
  command->add_option("--log", options.choice.log, "only this log; every log if not given");
  auto* replica = command->add_option("--replica", options.replica, who)->check(CLI::Range(1, 63));
  command
      ->add_option("--config", options.configuration,
                   "instead of --dir: the configuration file of that replica")
      ->excludes(replica);
  return command;
}

}  // namespace

Result<void> readmit_node(const std::string& configuration) {
  RecoverOptions options;
  options.configuration = configuration;
  const auto subject = subject_of(options);
  if (!subject) return tl::unexpected(subject.error());
  const EngineOptions& node = subject->options;
  UnseenPeers peers(options, true);
  if (std::ranges::all_of(node.logs,
                          [&](const LogOptions& log) { return peers.of(log.name).empty(); }))
    return fail(Code::no_quorum,
                "no node answers that could say where the logs have gone on: start the one that "
                "has taken over");
  for (const LogOptions& log : node.logs) {
    const auto answers = peers.of(log.name);
    if (std::ranges::any_of(answers, [&](const auto& it) { return it.second.id != log.id; }))
      continue;
    const auto agreed = readmit(options, peers, node, log, engine::Trial::no);
    if (!agreed && agreed.error().code != Code::not_found) return tl::unexpected(agreed.error());
    if (agreed)
      std::fprintf(stderr,
                   "caisson: log %s agrees through position %" PRIu64
                   "; later entries are in the salvage area\n",
                   log.name.c_str(), agreed->value);
  }
  return {};
}

void add_recover(Commands& commands) {
  CLI::App& member = *commands.app.get_subcommand("member");
  auto options = std::make_shared<RecoverOptions>();
  CLI::App* command = commands.add(
      member, "recover", "a quorum is lost for good: let one stopped survivor go on alone",
      "  caisson member recover --dir D --replica 3 --i-accept-loss\n"
      "  caisson member recover --config node.toml --log main --i-accept-loss\n"
      "  caisson member recover --dir D --replica 3 --i-accept-loss --lost 1   its disk is dead\n\n"
      "Choose the survivor whose log reaches farthest (caisson log verify). Entries that only the\n"
      "lost replicas held are given up. If these replicas return, they are refused until they are\n"
      "readmitted.\n",
      options, run_recover);
  add_offline(command, *options, "the survivor")
      ->add_flag("--i-accept-loss", options->accept_loss,
                 "required: confirms that no quorum will ever come back");
  command
      ->add_option("--lost", options->lost,
                   "a replica to give up, although it answers, or its region is damaged or cannot "
                   "be read; may be repeated")
      ->check(CLI::Range(1, 63));
  command->add_flag("--accept-damage", options->accept_damage,
                    "every survivor is damaged: go on with the entries before the damage");
  add_highest_token(command, options->highest);

  auto back = std::make_shared<RecoverOptions>();
  command = commands.add(
      member, "readmit",
      "admit a stopped replica again that was given up, and keep the entries that only it holds",
      "  caisson member readmit --dir D --replica 1\n"
      "  caisson member readmit --config node.toml\n\n"
      "Afterwards the replica holds the same entries as the others, and has no vote. Start it, "
      "and\n"
      "add it like a new one. Its other entries are in its salvage area (caisson salvage). "
      "Running\n"
      "the command again changes nothing.\n",
      back, run_readmit);
  add_offline(command, *back, "the replica to readmit");

  CLI::App* group = commands.app.add_subcommand("standby", "an asynchronous standby");
  group->require_subcommand(1);
  auto promote = std::make_shared<RecoverOptions>();
  command = commands.add(
      *group, "promote", "the primary is lost: let its stopped standby take over",
      "  caisson standby promote --dir D --replica 4 --i-accept-loss\n"
      "  caisson standby promote --config node.toml --log main --i-accept-loss --json\n\n"
      "Prints what the standby has, and the positions in which all lost entries lie. Running the\n"
      "command again prints the same. caisson member list shows how far each standby is behind.\n",
      promote, run_promote);
  add_offline(command, *promote, "the standby")
      ->add_flag("--i-accept-loss", promote->accept_loss,
                 "required: confirms that the primary will not come back");
  add_highest_token(command, promote->highest);
}

}  // namespace caisson::tools
