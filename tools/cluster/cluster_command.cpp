// SPDX-License-Identifier: BSD-3-Clause
#include <signal.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdio>
#include <set>
#include <thread>

#include "base/text.hpp"
#include "caisson/caisson.hpp"
#include "tools/cluster/no_leader.hpp"
#include "tools/commands.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/cluster_plan.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/environment.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/health.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/lost_memory.hpp"
#include "tools/shared/lost_regions.hpp"
#include "tools/shared/memory_trouble.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/outside.hpp"
#include "tools/shared/status.hpp"
#include "tools/shared/waiting.hpp"

namespace caisson::tools {

namespace {

constexpr std::chrono::milliseconds kClusterLookEvery{20};
constexpr std::chrono::milliseconds kClusterLookEveryMax{500};
constexpr std::chrono::seconds kLookAroundEvery{1};  // how often to ask the other replicas
constexpr uint64_t kKilledTimeoutMs = 10'000;

struct StartOptions {
  std::string directory;
  uint32_t replicas = 3;
  uint32_t spares = 0;
  std::vector<std::string> logs{"main"};
  uint64_t ring_bytes = 64ull << 20;
  std::string quorum = "majority";
  std::string persistence;
  std::string idle = "adaptive";
  unsigned replica = 0;
  bool join = false;
  bool archive = false;
  uint16_t metrics_port = 0;  // 0: not given
  double timeout_s = 60;
  // Options given on the command line, which have to agree with an existing cluster.
  CLI::Option* replicas_given = nullptr;
  CLI::Option* spares_given = nullptr;
  CLI::Option* logs_given = nullptr;
  CLI::Option* quorum_given = nullptr;
  CLI::Option* ring_given = nullptr;
  CLI::Option* persistence_given = nullptr;
  CLI::Option* idle_given = nullptr;
  CLI::Option* archive_given = nullptr;
};

struct DirectoryOptions {
  std::string directory;
};

struct KillOptions {
  std::string directory;
  std::string replica;
  std::string log;
  std::string signal = "KILL";
};

Result<FileLock> lock(const std::filesystem::path& directory) {
  return FileLock::take(directory / ".lock");
}

// How pollers wait is read from each node's configuration file, so --idle has to agree with these
// files.
Result<void> check_idle(const StartOptions& options, const Cluster& cluster) {
  for (const ClusterReplica& replica : cluster.replicas) {
    const auto node = config::load_config(cluster.configuration(replica.id));
    if (!node || config::name(node->idle) == options.idle) continue;
    return fail(Code::exists, "--idle " + options.idle + ": '" +
                                  cluster.configuration(replica.id).string() + "' says idle = \"" +
                                  std::string(config::name(node->idle)) +
                                  "\": change it there, or leave the option out");
  }
  return {};
}

Result<void> check_archive(const StartOptions& options, const Cluster& cluster) {
  const auto node = config::load_config(cluster.configuration(cluster.replicas.front().id));
  if (!node || node->logs.front().archive.empty() != options.archive) return {};
  return fail(Code::exists,
              "the cluster in '" + cluster.directory.string() + "' was made " +
                  (options.archive
                       ? "without an archive: " + archive_advice(cluster, cluster.logs.front().name)
                       : "with an archive: leave --no-archive out"));
}

Result<void> check_metrics_port(const StartOptions& options, const Cluster& cluster) {
  const auto file = cluster.configuration(cluster.replicas.front().id);
  const auto node = config::load_config(file);
  if (!node || node->metrics.port == options.metrics_port) return {};
  return fail(Code::exists,
              formatted("--metrics-port {}: '{}' has {}: write [metrics] with a port of its own "
                        "into the file of each replica, or leave the option out",
                        options.metrics_port, file.string(),
                        node->metrics.port == 0 ? "no [metrics]" : "another metrics.port"));
}

// The shape of a cluster never changes, so the command line has to agree with it.
Result<void> check_same(const StartOptions& options, const Cluster& cluster) {
  const auto differs = [&](const std::string& what) -> Result<void> {
    return fail(Code::exists, "the cluster in '" + cluster.directory.string() + "' was made with " +
                                  what +
                                  ", which cannot change: leave the option out, or use another "
                                  "directory");
  };
  const auto spares =
      static_cast<size_t>(std::count_if(cluster.replicas.begin(), cluster.replicas.end(),
                                        [](const ClusterReplica& each) { return each.spare; }));
  if (*options.replicas_given && options.replicas != cluster.replicas.size() - spares) {
    return differs(formatted("{} replicas", cluster.replicas.size() - spares));
  }
  if (*options.spares_given && options.spares != spares) {
    return differs(formatted("{} spares", spares));
  }
  if (*options.ring_given && options.ring_bytes != cluster.logs.front().ring_bytes) {
    return differs(formatted("rings of {} bytes", cluster.logs.front().ring_bytes));
  }
  if (*options.logs_given) {
    const bool same = std::equal(
        options.logs.begin(), options.logs.end(), cluster.logs.begin(), cluster.logs.end(),
        [](const std::string& name, const ClusterLog& log) { return name == log.name; });
    if (!same) return differs("other logs");
  }
  if (*options.quorum_given && options.quorum != cluster.logs.front().quorum) {
    return differs("quorum " + cluster.logs.front().quorum);
  }
  const std::string persistence(config::name(cluster.persistence));
  if (*options.persistence_given && options.persistence != persistence) {
    return differs("persistence " + persistence);
  }
  if (*options.archive_given) {
    if (auto same = check_archive(options, cluster); !same) return same;
  }
  if (options.metrics_port != 0) {
    if (auto same = check_metrics_port(options, cluster); !same) return same;
  }
  return *options.idle_given ? check_idle(options, cluster) : Result<void>{};
}

// The mistake in arguments that are wrong for every cluster; empty: there is none.
std::string bad_argument(const StartOptions& options) {
  if (*options.ring_given &&
      (!std::has_single_bit(options.ring_bytes) || options.ring_bytes < config::kRingBytesMin ||
       options.ring_bytes > config::kRingBytesMax)) {
    return "--ring-bytes: " + config::bytes_text(options.ring_bytes) +
           " is not the size of a ring: use a power of two from 1MiB to 1TiB";
  }
  if (auto bad = quorum_mistake(options.quorum, options.replicas); !bad.empty()) return bad;
  std::set<std::string> names;
  for (const std::string& name : options.logs) {
    if (!config::log_name_allowed(name)) {
      return "--logs: '" + name +
             "' is no log name: use 1 to 64 of a-z 0-9 - _ and begin with a letter or digit";
    }
    if (!names.insert(name).second) return "--logs: '" + name + "' is named twice";
  }
  if (names.size() > config::kLogsMax) {
    return formatted("--logs: at most {} are possible", config::kLogsMax);
  }
  return "";
}

Result<Cluster> make_cluster(const StartOptions& options) {
  ClusterShape shape;
  shape.directory = options.directory;
  shape.replicas = options.replicas;
  shape.spares = options.spares;
  shape.logs = options.logs;
  shape.ring_bytes = options.ring_bytes;
  shape.quorum = options.quorum;
  shape.metrics_port = options.metrics_port;
  shape.persistence = config::persistence_named(options.persistence)
                          .value_or(safest_persistence(options.directory));
  shape.archive =
      *options.archive_given ? options.archive : shape.persistence == PersistenceMode::disk;
  shape.idle = options.idle == "busy"    ? Idle::busy
               : options.idle == "yield" ? Idle::yield
                                         : Idle::adaptive;
  auto cluster = create_cluster(shape);
  if (cluster) warn_unless_durable(*cluster);
  return cluster;
}

// Waits until every log has a leader, by the answer of the leader itself. Then it gives the other
// replicas a moment to get in step, so that a sound cluster is green when the command ends.
Result<std::vector<ReplicaReport>> await_leaders(const Cluster& cluster, uint64_t timeout_ms,
                                                 Progress& progress) {
  const auto since = std::chrono::steady_clock::now();
  const auto until = since + std::chrono::milliseconds(timeout_ms);
  constexpr int kSettlingLooks = 25;
  for (int settling = 0;;) {
    auto reports = ask_cluster_once(cluster);
    const auto waiting = std::find_if(
        cluster.logs.begin(), cluster.logs.end(),
        [&](const ClusterLog& log) { return leader_of(reports, log.name).value == 0; });
    if (waiting == cluster.logs.end()) {
      if (++settling > kSettlingLooks || !is_settling(health_of(cluster, reports))) return reports;
      std::this_thread::sleep_for(kClusterLookEvery);
      continue;
    }
    if (progress.due()) progress.show("waiting for a leader of log " + waiting->name + " …");
    if (std::chrono::steady_clock::now() >= until) {
      const std::string why = why_no_leader(cluster, reports, waiting->name);
      return fail(Code::no_quorum,
                  "log '" + waiting->name + "' has no leader yet" +
                      (why.empty() ? ": its replicas run, and have not elected one" : "") +
                      "; see caisson cluster status " + cluster.option() + why);
    }
    std::this_thread::sleep_for(next_pause(std::chrono::steady_clock::now() - since,
                                           kClusterLookEvery, kClusterLookEveryMax));
  }
}

// Starts the replicas that do not run; `only`: that one alone. After a failure it still starts the
// others, because two replicas of three can serve. The first failure is reported.
Result<std::vector<ReplicaId>> start_missing(const Cluster& cluster, ReplicaId only,
                                             Progress& progress) {
  std::vector<ReplicaId> started;
  tl::expected<void, Error> failed;
  ReplicaId lost, given_up;
  for (const ClusterReplica& replica : cluster.replicas) {
    if (only.value != 0 && replica.id != only) continue;
    const bool removed =
        cluster.catalogue != nullptr && cluster.catalogue->node(replica.id) == nullptr;
    if ((removed && only.value == 0) || running(cluster, replica.id)) continue;
    if (progress.due()) progress.show(formatted("starting replica {} …", replica.id));
    const auto process = start_replica(cluster, replica.id);
    if (process) {
      started.push_back(replica.id);
    } else if (failed) {
      failed = tl::unexpected(process.error());
      const Code code = process.error().code;
      if (code == Code::amnesia || code == Code::damaged) lost = replica.id;
      if (code == Code::wrong_view) given_up = replica.id;
    }
  }
  // The advice follows after all replicas were started, because it depends on whether the others
  // are sound.
  if (lost.value != 0) failed.error().message += lost_replica_advice(cluster, lost);
  if (given_up.value != 0) {
    failed.error().message += ":\n" + command_lines(readmit_commands(cluster, given_up));
  }
  if (!failed) return tl::unexpected(failed.error());
  return started;
}

// The leader's view decides, because a replica that returns just after its removal may still find a
// leader. A spare without a vote may never have been admitted.
void say_if_removed(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                    const ClusterReplica& replica) {
  const auto own = std::ranges::find(reports, replica.id, &ReplicaReport::id);
  for (const ClusterLog& log : cluster.logs) {
    const LogStatus* const status = own != reports.end() ? own->log(log.name) : nullptr;
    const bool was_member = !replica.spare || (status != nullptr && status->role != "learner");
    if (!was_member || !goes_on_without(reports, log.name, replica.id)) continue;
    std::fprintf(stderr,
                 "replica %d runs, but is no member of log '%s', because it was removed; see %s\n",
                 replica.id.value, log.name.c_str(), command_on(cluster, "member list").c_str());
    return;
  }
}

// Waits until the replica knows a leader, because it takes part from then on.
Result<void> await_part(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms) {
  const auto since = std::chrono::steady_clock::now();
  const auto until = since + std::chrono::milliseconds(timeout_ms);
  auto look_around = since + kLookAroundEvery;
  for (;;) {
    const auto report = ask_replica(cluster, id);
    if (report && in_memory_trouble(*report)) {
      // The remedy depends on the state of the other replicas.
      const auto trouble = memory_trouble(cluster, ask_cluster(cluster), *report);
      if (trouble) return fail(trouble->code, trouble->problem);
    }
    const bool takes_part =
        report && std::all_of(report->logs.begin(), report->logs.end(), [](const LogStatus& log) {
          // A replica that is not admitted yet knows no leader, and waits to be admitted.
          return log.leader.value != 0 || log.role == "learner";
        });
    if (takes_part) return {};
    if (report && std::chrono::steady_clock::now() >= look_around) {
      const auto all = ask_cluster_once(cluster);
      const bool removed = std::ranges::any_of(report->logs, [&](const LogStatus& log) {
        return log.leader.value == 0 && goes_on_without(all, log.name, id);
      });
      if (removed) return {};
      look_around = std::chrono::steady_clock::now() + kLookAroundEvery;
    }
    const auto process = running(cluster, id);
    // On a full disk, only its lock names the process.
    if (!process && !foreign_owner(cluster, id)) {
      return fail(Code::closed,
                  formatted("replica {} has ended meanwhile: see {}, and start it again", id,
                            cluster.output(id).string()));
    }
    if (process && stopped(*process)) {
      return fail(
          Code::busy,
          formatted(
              "replica {} is stopped by a signal; continue it with: {} --signal CONT --replica {}",
              id, command_on(cluster, "cluster kill"), id));
    }
    if (std::chrono::steady_clock::now() >= until) {
      const auto all = ask_cluster_once(cluster);
      std::string why;
      for (const ClusterLog& log : cluster.logs) {
        if (leader_of(all, log.name).value == 0) why += why_no_leader(cluster, all, log.name);
      }
      return fail(Code::timed_out,
                  formatted("replica {} runs, but found no leader in time; see {}{}", id,
                            cluster.output(id).string(), why));
    }
    std::this_thread::sleep_for(next_pause(std::chrono::steady_clock::now() - since,
                                           kClusterLookEvery, kClusterLookEveryMax));
  }
}

Result<Cluster> open_or_make(const StartOptions& options, Progress& progress) {
  if (cluster_exists(options.directory)) {
    auto cluster = load_cluster(options.directory);
    if (!cluster) return cluster;
    if (const auto same = check_same(options, *cluster); !same) return tl::unexpected(same.error());
    // Release 0.1.0 wrote none. The nodes do not need it, so a failure must not stop them.
    if (!read_text(cluster->client_file())) (void)write_client_file(*cluster);
    return cluster;
  }
  if (options.replica != 0) {
    return fail(Code::not_found,
                "there is no cluster in '" + options.directory +
                    "' with a replica to start; leave out --replica to make a cluster");
  }
  if (progress.due()) progress.show(formatted("making {} replicas …", options.replicas));
  return make_cluster(options);
}

// Creates empty regions in place of lost ones.
Result<void> make_to_join(const Cluster& cluster, ReplicaId id) {
  const auto node = config::load_config(cluster.configuration(id));
  if (!node) return tl::unexpected(node.error());
  return Engine::create(*node, Engine::Creation::joining);
}

Exit run_start(const StartOptions& options, bool json) {
  if (const std::string bad = bad_argument(options); !bad.empty()) return report_usage(bad, json);
  Progress progress(json);
  auto cluster = open_or_make(options, progress);
  if (!cluster) return report(cluster.error(), json);
  const auto held = lock(cluster->directory);
  if (!held) return report(held.error(), json);
  const ReplicaId only{static_cast<uint8_t>(options.replica)};
  if (only.value != 0) {
    if (const auto known = cluster->replica(only); !known) return report(known.error(), json);
  }
  if (const auto sound = check_client_files(*cluster); !sound) return report(sound.error(), json);
  for (const ClusterReplica& replica : cluster->replicas) {
    if (only.value != 0 && replica.id != only) continue;
    // Without this wait, a process that is about to end would count as running.
    if (const auto ended = await_ended(*cluster, replica.id); !ended) {
      return report(ended.error(), json);
    }
  }
  if (options.join) {
    if (const auto made = make_to_join(*cluster, only); !made) return report(made.error(), json);
  }
  const auto started = start_missing(*cluster, only, progress);
  if (!started) return report(started.error(), json);
  const auto timeout_ms = static_cast<uint64_t>(milliseconds_of(options.timeout_s).count());
  if (only.value != 0) {
    if (const auto part = await_part(*cluster, only, timeout_ms); !part)
      return report(part.error(), json);
  }
  const auto reports = await_leaders(*cluster, timeout_ms, progress);
  progress.clear();
  if (!reports) return report(reports.error(), json);
  if (only.value != 0 && !options.join)
    say_if_removed(*cluster, *reports, **cluster->replica(only));
  if (json) {
    Json object = status_object(*cluster, *reports);
    Json list = Json::array();
    for (const ReplicaId id : *started) list.push_back(id.value);
    object["started"] = list;
    print_json(object);
  } else {
    print_status(*cluster, *reports);
  }
  return Exit::ok;
}

Exit run_stop(const DirectoryOptions& options, bool json) {
  const auto cluster = load_cluster(options.directory);
  if (!cluster) return report(cluster.error(), json);
  const auto held = lock(cluster->directory);
  if (!held) return report(held.error(), json);
  if (const auto lost = lost_logs(*cluster); !lost.empty()) {
    return report(files_deleted(cluster->directory, lost), json);
  }
  std::vector<std::thread> stoppers;
  std::vector<Result<void>> results(cluster->replicas.size());
  Json list = Json::array();
  for (size_t i = 0; i < cluster->replicas.size(); ++i) {
    const ReplicaId id = cluster->replicas[i].id;
    if (running(*cluster, id)) list.push_back(id.value);
    stoppers.emplace_back([&, i, id] { results[i] = stop_replica(*cluster, id); });
  }
  for (std::thread& stopper : stoppers) stopper.join();
  const auto failed = std::ranges::find_if(results, [](const auto& result) { return !result; });
  if (failed != results.end()) {
    Error error = failed->error();
    const auto stopped = std::ranges::count_if(results, [](const auto& one) { return !!one; });
    error.message += formatted("; of {} replicas, {} do not run any more", results.size(), stopped);
    return report(error, json);
  }
  if (json) {
    print_json({{"ok", true}, {"stopped", list}});
  } else {
    std::printf("stopped %zu of %zu replicas\n", list.size(), cluster->replicas.size());
  }
  return Exit::ok;
}

Exit run_status(const DirectoryOptions& options, bool json) {
  const auto cluster = load_cluster(options.directory);
  if (!cluster) return report(cluster.error(), json);
  if (const auto sound = check_client_files(*cluster); !sound) return report(sound.error(), json);
  const auto reports = ask_cluster(*cluster);
  if (json) {
    print_json(status_object(*cluster, reports));
  } else {
    print_status(*cluster, reports);
  }
  return Exit::ok;
}

// 0: the text is no replica number.
ReplicaId parse_replica(const std::string& text) {
  unsigned number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || stop != end || number > kReplicaIdMax) number = 0;
  return ReplicaId{static_cast<uint8_t>(number)};
}

std::string expect_replica_or_leader(const std::string& text) {
  if (text == "leader" || parse_replica(text).value != 0) return "";
  return "'" + text + "' is no replica: use a number from 1 to 63, or leader";
}

Result<ReplicaId> replica_meant(const Cluster& cluster, const KillOptions& options) {
  constexpr uint64_t kLateLeaderMs = 15'000;
  if (options.replica == "leader") {
    const auto log = cluster.log(options.log);
    if (!log) return tl::unexpected(log.error());
    if (const auto sound = check_client_files(cluster); !sound)
      return tl::unexpected(sound.error());
    const std::string& name = (*log)->name;
    const auto reports = ask_cluster(cluster, kLateLeaderMs);
    if (const ReplicaId leader = leader_of(reports, name); leader.value != 0) return leader;
    return fail(Code::no_quorum,
                "log '" + name + "' has no leader now" + why_no_leader(cluster, reports, name));
  }
  const auto replica = cluster.replica(parse_replica(options.replica));
  if (!replica) return tl::unexpected(replica.error());
  return (*replica)->id;
}

int signal_number(const std::string& name) {
  return name == "STOP" ? SIGSTOP : name == "CONT" ? SIGCONT : name == "TERM" ? SIGTERM : SIGKILL;
}

Exit run_kill(const KillOptions& options, bool json) {
  const auto cluster = load_cluster(options.directory);
  if (!cluster) return report(cluster.error(), json);
  const auto id = replica_meant(*cluster, options);
  if (!id) return report(id.error(), json);
  const auto process = running(*cluster, *id);
  if (!process) {
    if (const auto owner = foreign_owner(*cluster, *id)) return report(not_ours(*id, *owner), json);
    return report({Code::not_found, formatted("replica {} does not run", id->value)}, json);
  }
  const int signal = signal_number(options.signal);
  if (const auto sent = send_signal(*process, signal); !sent) return report(sent.error(), json);
  if (signal == SIGKILL && !wait_gone(*process, kKilledTimeoutMs)) {
    return report({Code::timed_out, formatted("process {} is still there", process->pid)}, json);
  }
  // The next command of a script may need the files and the port of the node.
  if (signal == SIGTERM && !stopped(*process)) (void)wait_gone(*process, kKilledTimeoutMs);
  if (json) {
    print_json(
        {{"ok", true}, {"replica", id->value}, {"pid", process->pid}, {"signal", options.signal}});
  } else {
    std::printf("replica %u (process %d): SIG%s\n", unsigned{id->value}, process->pid,
                options.signal.c_str());
  }
  return Exit::ok;
}

void add_start(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<StartOptions>();
  CLI::App* command = commands.add(
      group, "start", "make a cluster if there is none, and start the replicas that do not run",
      "  caisson cluster start --dir D\n"
      "  caisson cluster start --dir D --replicas 5 --logs orders,audit --ring-bytes 256MiB\n"
      "  caisson cluster start --dir D --replica 2      start a killed replica again\n"
      "  caisson cluster start --dir D --replica 2 --join      the replica has lost its region\n\n"
      "Returns once every log has a leader. A replica whose region is missing is refused (exit "
      "code\n"
      "15).\n",
      options, run_start);
  add_directory(command, options->directory,
                "the cluster's directory, which holds all of its state");
  require_cluster(command, LogsMeant::all);
  options->replicas_given =
      command->add_option("--replicas", options->replicas, "the number of voters; 3 if not given")
          ->check(CLI::Range(1, 7));
  options->spares_given =
      command
          ->add_option("--spares", options->spares,
                       "further nodes, which take part in nothing until caisson member add")
          ->check(CLI::Range(0, 15));
  options->logs_given =
      command
          ->add_option("--logs", options->logs,
                       "the names of the logs, with commas: [a-z0-9_-]; main if not given")
          ->delimiter(',');
  options->ring_given = add_bytes(command, "--ring-bytes", options->ring_bytes,
                                  "of each log: a power of two (64MiB)");
  options->quorum_given =
      command->add_option("--quorum", options->quorum, kQuorumHelp)->capture_default_str();
  options->persistence_given =
      command
          ->add_option("--persistence", options->persistence,
                       "disk (over TCP) and real (persistent memory): entries survive a loss of "
                       "power; emulated (over shared memory): only the death of processes. disk if "
                       "D is on a local disk, else emulated")
          ->check(CLI::IsMember({"emulated", "real", "disk"}));
  options->archive_given = command->add_flag("--archive,!--no-archive", options->archive,
                                             "keep the entries that do not fit into the ring in "
                                             "files; the default on disks");
  command
      ->add_option("--metrics-port", options->metrics_port,
                   "replica 1 serves metrics on this port of 127.0.0.1, replica 2 on the next …")
      ->check(CLI::Range(1, 65535));
  options->idle_given = command->add_option("--idle", options->idle, "how pollers wait")
                            ->check(CLI::IsMember({"busy", "yield", "adaptive"}))
                            ->capture_default_str();
  CLI::Option* const replica =
      command->add_option("--replica", options->replica, "start only this one")
          ->check(CLI::Range(1, 63));
  command
      ->add_flag("--join", options->join,
                 "the replica has lost its region: make an empty one, to be admitted with caisson "
                 "member replace, or without a vote with caisson member add")
      ->needs(replica);
  add_timeout(command, options->timeout_s, "how long to wait for leaders");
}

void add_kill(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<KillOptions>();
  CLI::App* command = commands.add(group, "kill", "send a replica's process a signal",
                                   "  caisson cluster kill --dir D --replica leader\n"
                                   "  caisson cluster kill --dir D --replica 3 --signal STOP\n",
                                   options, run_kill);
  add_directory(command, options->directory);
  require_cluster(command, LogsMeant::one);
  command->add_option("--replica", options->replica, "a number, or leader")
      ->required()
      ->check(CLI::Validator(expect_replica_or_leader, "", ""));
  command->add_option(
      "--log", options->log,
      "with --replica leader: the log whose leader is meant; the first one if not given");
  command->add_option("--signal", options->signal, "the signal to send")
      ->check(CLI::IsMember({"KILL", "STOP", "CONT", "TERM"}))
      ->capture_default_str();
}

}  // namespace

void add_cluster(Commands& commands) {
  CLI::App* group =
      commands.app.add_subcommand("cluster", "make a cluster, and run its nodes on this machine");
  group->require_subcommand(1);
  add_cluster_init(commands, *group);
  add_start(commands, *group);

  auto stop = std::make_shared<DirectoryOptions>();
  CLI::App* command = commands.add(*group, "stop", "close every replica cleanly",
                                   "  caisson cluster stop --dir D\n", stop, run_stop);
  add_directory(command, stop->directory);
  require_cluster(command, LogsMeant::all);

  auto status = std::make_shared<DirectoryOptions>();
  command = commands.add(*group, "status", "the state of each replica, by its own answer",
                         "  caisson cluster status --dir D\n"
                         "  caisson cluster status --dir D --json | jq '.logs[0].leader'\n",
                         status, run_status);
  add_directory(command, status->directory);
  require_cluster(command, LogsMeant::all);
  add_kill(commands, *group);
}

}  // namespace caisson::tools
