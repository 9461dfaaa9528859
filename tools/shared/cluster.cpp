// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/cluster.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/files.hpp"
#include "base/json_number.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/client_config.hpp"
#include "core/control/wire_code.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/kept_file.hpp"
#include "tools/shared/lost_regions.hpp"
#include "tools/shared/spawn_in.hpp"

namespace caisson::tools {

namespace {

constexpr uint64_t kReadyTimeoutMs = 60'000;
constexpr uint64_t kKillTimeoutMs = 5'000;
constexpr uint32_t kClusterFormat = 1;

std::filesystem::path cluster_file(const std::filesystem::path& directory) {
  return directory / "cluster.json";
}

template <class T>
T number_at(const nlohmann::json& json, const std::string& field) {
  return json_number<T>(json.at(field), "'" + field + "'");
}

Result<Cluster> parse_cluster(const std::filesystem::path& directory, const nlohmann::json& json) {
  if (number_at<uint32_t>(json, "format") > kClusterFormat) {
    return fail(Code::wrong_version, "'" + cluster_file(directory).string() +
                                         "' was written by a newer caisson: use that version");
  }
  Cluster cluster;
  cluster.directory = directory;
  const auto uuid = config::parse_cluster_uuid(json.at("cluster").get<std::string>());
  if (!uuid) return tl::unexpected(uuid.error());
  cluster.uuid = *uuid;
  cluster.persistence = config::persistence_named(json.at("persistence").get<std::string>())
                            .value_or(PersistenceMode::emulated);
  cluster.fabric = config::fabric_named(json.value("fabric", "shm")).value_or(FabricKind::shm);
  for (const auto& row : json.at("replicas")) {
    cluster.replicas.push_back({ReplicaId{number_at<uint8_t>(row, "id")},
                                row.at("host").get<std::string>(), number_at<uint16_t>(row, "port"),
                                row.value("spare", false)});
  }
  for (const auto& row : json.at("logs")) {
    cluster.logs.push_back({row.at("name").get<std::string>(), number_at<uint64_t>(row, "id"),
                            number_at<uint64_t>(row, "ring_bytes"),
                            number_at<uint32_t>(row, "entry_bytes_max"),
                            row.value("quorum", "majority")});
  }
  if (cluster.replicas.empty() || cluster.logs.empty()) {
    return fail(Code::invalid,
                "'" + cluster_file(directory).string() +
                    "' names no replica or no log: the file is incomplete; restore it");
  }
  catalogue::Catalogue newest;
  for (const ClusterReplica& replica : cluster.replicas) {
    auto record = engine::read_record(cluster.data(replica.id));  // its node reports a fault
    if (record && record->catalogue.version > newest.version) newest = std::move(record->catalogue);
  }
  take_logs(std::move(newest), cluster);
  return cluster;
}

template <class List, class Text>
std::string listed(const List& list, Text text) {
  std::string out;
  for (const auto& item : list) out += (out.empty() ? "" : ", ") + text(item);
  return out;
}

// The end of a node's output, which says why the node ended before it was ready.
std::string tail_of(const std::filesystem::path& path) {
  constexpr size_t kTailBytes = 600;
  const auto text = read_text(path);
  if (!text || text->empty()) return "";
  const size_t from = text->size() > kTailBytes ? text->find('\n', text->size() - kTailBytes) : 0;
  return from == std::string::npos ? "" : text->substr(from);
}

Result<void> judge_first_line(const std::string& line, const std::string& who) {
  const auto said = nlohmann::json::parse(line, nullptr, false);
  if (said.is_discarded()) return fail(Code::internal, who + " printed no JSON: " + line);
  if (said.value("ready", false)) return {};
  const auto error = said.value("error", nlohmann::json::object());
  return fail(code_named(error.value("code", "internal")),
              who + " does not start: " + error.value("message", line));
}

}  // namespace

Code code_named(std::string_view text) {
  for (const Code code : control::kWireCodes) {
    if (name(code) == text) return code;
  }
  return Code::internal;
}

std::string Cluster::option() const {
  return node ? "--config " + shell_word(node_file.string())
              : "--dir " + shell_word(directory.string());
}

std::filesystem::path Cluster::home(ReplicaId id) const {
  return directory / (formatted("replica-{}", id));
}

std::filesystem::path Cluster::configuration(ReplicaId id) const {
  if (!node) return home(id) / "node.toml";
  return id == node->replica ? node_file : std::filesystem::path();
}

std::filesystem::path Cluster::data(ReplicaId id) const {
  if (!node) return home(id) / "data";
  if (id == node->replica) return node->directory;
  for (const PeerOptions& peer : node->peers) {
    if (peer.id == id) return peer.directory;
  }
  return {};
}

Result<const ClusterReplica*> Cluster::replica(ReplicaId id) const {
  for (const ClusterReplica& candidate : replicas) {
    if (candidate.id == id) return &candidate;
  }
  return fail(Code::not_found,
              formatted("there is no replica {} in '{}'; there are {}", id, directory.string(),
                        listed(replicas, [](const ClusterReplica& one) {
                          return std::to_string(one.id.value);
                        })));
}

Result<const ClusterLog*> Cluster::log(const std::string& wanted) const {
  if (wanted.empty() && catalogue != nullptr && !catalogue->usual_log.empty())
    return log(catalogue->usual_log);
  if (wanted.empty()) return &logs.front();
  for (const ClusterLog& candidate : logs) {
    if (candidate.name == wanted) return &candidate;
  }
  return fail(Code::not_found, "there is no log '" + wanted + "' in '" + directory.string() +
                                   "'; there are " +
                                   listed(logs, [](const ClusterLog& one) { return one.name; }));
}

TlsOptions Cluster::client_tls() const {
  if (node) return node->tls;
  return {true, (directory / "authority.crt").string(), (directory / "client.crt").string(),
          (directory / "client.key").string()};
}

std::string quorum_text(const LogSettings& log) {
  return log.quorum == Quorums::flexible ? std::to_string(log.commit_quorum)
         : log.quorum == Quorums::all    ? "all"
                                         : "majority";
}

void take_logs(catalogue::Catalogue known, Cluster& cluster) {
  if (known.version == 0) return;
  cluster.logs.clear();
  for (const catalogue::Log& log : known.logs) {
    if (log.phase != LogPhase::ready) continue;
    LogOptions sizes;
    sizes.ring_bytes = log.settings.ring_bytes;
    sizes.entry_bytes_max = log.entry_bytes_max;
    cluster.logs.push_back({log.name, log.id, sizes.ring_bytes, config::entry_bytes_max_of(sizes),
                            quorum_text(log.settings), log.settings.nodes});
  }
  cluster.catalogue = std::make_shared<catalogue::Catalogue>(std::move(known));
}

bool cluster_exists(const std::filesystem::path& directory) {
  std::error_code error;
  return std::filesystem::exists(cluster_file(directory), error);
}

Result<Cluster> load_cluster(const std::filesystem::path& directory) {
  const auto text = read_text(cluster_file(directory));
  if (!text && text.error().code == Code::not_found) {
    if (const auto lost = lost_logs(directory); !lost.empty()) {
      return tl::unexpected(files_deleted(directory, lost));
    }
    return fail(Code::not_found, "there is no cluster in '" + directory.string() +
                                     "'; make one with: caisson cluster start --dir " +
                                     shell_word(directory.string()) +
                                     "\nFor nodes that `caisson node --create` made, name the "
                                     "configuration file of one of them: --config FILE");
  }
  if (!text) return tl::unexpected(text.error());
  std::error_code error;
  const auto absolute = std::filesystem::absolute(directory, error);
  try {
    return parse_cluster(error ? directory : absolute.lexically_normal(),
                         nlohmann::json::parse(*text));
  } catch (const std::exception& exception) {
    return fail(Code::invalid, "'" + cluster_file(directory).string() +
                                   "' is malformed: " + exception.what() +
                                   ". Restore it. The replicas' data are not affected");
  }
}

namespace {

// The process that has locked a data directory.
std::optional<ProcessId> owner_of(const std::filesystem::path& data) {
  if (data.empty()) return std::nullopt;
  const std::filesystem::path path = data / "lock";
  const Descriptor file(path, O_RDONLY);
  const bool held = file && flock(file.fd(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  const auto text = held ? read_text(path) : Result<std::string>(std::string());
  if (!text) return std::nullopt;
  const int pid = std::atoi(text->c_str());
  return pid > 0 ? identify(pid) : std::nullopt;
}

}  // namespace

Result<Cluster> load_cluster_of_node(const std::filesystem::path& file) {
  auto node = engine::load_node(file);
  if (!node) return tl::unexpected(node.error());
  Cluster cluster;
  std::error_code error;
  const auto absolute = std::filesystem::absolute(file, error);
  cluster.node_file = error ? file : absolute.lexically_normal();
  cluster.directory = cluster.node_file.parent_path();
  cluster.uuid = node->cluster;
  cluster.client_name = config::client_beside(*node).name;
  cluster.fabric = node->fabric;
  cluster.persistence = node->persistence;
  for (const PeerOptions& peer : node->peers) {
    cluster.replicas.push_back({peer.id, peer.host, peer.port, peer.spare});
  }
  std::sort(cluster.replicas.begin(), cluster.replicas.end(),
            [](const ClusterReplica& a, const ClusterReplica& b) { return a.id < b.id; });
  for (const LogOptions& log : node->logs) {
    cluster.logs.push_back(
        {log.name, log.id, log.ring_bytes, config::entry_bytes_max_of(log),
         quorum_text({.quorum = log.quorum, .commit_quorum = log.commit_quorum})});
  }
  take_logs(engine::read_own_record(*node).value_or(catalogue::Record{}).catalogue, cluster);
  cluster.node = std::move(*node);
  return cluster;
}

std::optional<ProcessId> running(const Cluster& cluster, ReplicaId id) {
  if (cluster.node) return owner_of(cluster.data(id));
  const auto process = read_pid_file(cluster.pid_file(id));
  if (!process || !alive(*process)) return std::nullopt;
  return process;
}

Result<void> await_ended(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms) {
  const auto process = running(cluster, id);
  if (!process || !ending(*process) || wait_gone(*process, timeout_ms)) return {};
  const std::string pid = std::to_string(process->pid);
  return fail(Code::busy, formatted("replica {} was asked to end, but process {} still runs; if it "
                                    "does not end, kill it: kill -9 {}",
                                    id, pid, pid));
}

bool process_visible(const Cluster& cluster, ReplicaId id) {
  const std::filesystem::path data = cluster.data(id);
  return !cluster.node || (!data.empty() && access((data / "lock").c_str(), R_OK) == 0);
}

std::optional<ProcessId> foreign_owner(const Cluster& cluster, ReplicaId id) {
  if (running(cluster, id)) return std::nullopt;
  return owner_of(cluster.data(id));
}

Error not_ours(ReplicaId id, const ProcessId& owner) {
  const std::string pid = std::to_string(owner.pid);
  return {Code::busy, formatted("replica {} is run by process {}, which `cluster start` did not "
                                "start: end it where it was started, or with kill {}",
                                id, pid, pid)};
}

Result<ProcessId> start_replica(const Cluster& cluster, ReplicaId id, const StartWith& with) {
  const std::string who = formatted("replica {}", id);
  if (const auto process = running(cluster, id)) {
    return fail(Code::busy, formatted("{} runs already, as process {}", who, process->pid));
  }
  const Result<std::string> program = with.program.empty() ? own_program() : with.program;
  if (!program) return tl::unexpected(program.error());
  SpawnOptions options;
  options.arguments = {*program};
  if (with.command.empty()) {
    options.arguments.insert(options.arguments.end(),
                             {"node", "--config", cluster.configuration(id).string(), "--json"});
  } else {
    options.arguments.insert(options.arguments.end(), with.command.begin(), with.command.end());
  }
  options.error_file = cluster.output(id);
  options.cores = with.cores;
  // No signal ends this command before the pid file is written, because `cluster stop` could not
  // end a node that no pid file names.
  std::optional<Undisturbed> undisturbed(std::in_place);
  const auto spawned = spawn_in(cluster.home(id), options);
  if (!spawned) return tl::unexpected(spawned.error());
  if (const auto written = write_pid_file(cluster.pid_file(id), spawned->process); !written) {
    // The node serves all the same, and its lock names the process.
    std::fprintf(stderr,
                 "warning: %s runs, but cluster stop cannot end it: %s; end it with kill %d\n",
                 who.c_str(), written.error().message.c_str(), spawned->process.pid);
  }
  undisturbed.reset();
  const auto line = read_line(spawned->output_fd, kReadyTimeoutMs);
  close(spawned->output_fd);
  if (!line) {
    if (alive(spawned->process)) (void)send_signal(spawned->process, SIGKILL);
    wait_gone(spawned->process, kKillTimeoutMs);
    return fail(line.error().code == Code::timed_out ? Code::timed_out : Code::internal,
                who + " did not become ready: " + line.error().message + "; see " +
                    cluster.output(id).string() + tail_of(cluster.output(id)));
  }
  if (const auto ready = judge_first_line(*line, who); !ready) {
    if (!wait_gone(spawned->process, 1'000)) (void)send_signal(spawned->process, SIGKILL);
    wait_gone(spawned->process, kKillTimeoutMs);
    return tl::unexpected(ready.error());
  }
  return spawned->process;
}

Result<void> stop_replica(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms) {
  const auto process = running(cluster, id);
  if (process) {
    // A process that a signal has stopped does not react before it continues.
    if (stopped(*process)) (void)send_signal(*process, SIGCONT);
    // After SIGTERM a leader would hand over to a node that is being stopped, too.
    const auto asked = send_signal(*process, SIGINT);
    if (!asked && asked.error().code != Code::not_found) return asked;
    if (!wait_gone(*process, timeout_ms)) {
      (void)send_signal(*process, SIGKILL);
      if (!wait_gone(*process, kKillTimeoutMs)) {
        return fail(Code::timed_out,
                    formatted("process {} of replica {} does not end", process->pid, id));
      }
    }
  }
  // Blanks the pid file, but does not delete it, so that the next start works on a full file
  // system, too.
  (void)overwrite_text(cluster.pid_file(id), "\n");
  if (const auto owner = foreign_owner(cluster, id)) return tl::unexpected(not_ours(id, *owner));
  return {};
}

}  // namespace caisson::tools
