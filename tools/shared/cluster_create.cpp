// SPDX-License-Identifier: BSD-3-Clause
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>

#include "base/chance.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "caisson/caisson.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/links/certs.hpp"
#include "pmem/region_place.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/cluster_plan.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/lost_regions.hpp"
#include "transport/fabric_traits.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

constexpr char kHost[] = "127.0.0.1";
// Below the range from which Linux takes ports of outgoing connections (32768 and up), so that a
// port that was free when the cluster was made is still free when it is started again.
constexpr uint16_t kPortFirst = 20'000;
constexpr uint16_t kPortLast = 32'000;
constexpr int kPortAttempts = 1'000;

// Lists the files while they are made. A signal may end the command at any point. The next command
// finds the list, removes these files, and begins again.
fs::path making_file(const fs::path& directory) { return directory / "making"; }

// The files below the directory of a cluster, apart from cluster.json.
std::vector<std::string> parts_of(const ClusterShape& shape) {
  std::vector<std::string> names{"authority.crt", "authority.key", "client.crt", "client.key",
                                 "client.toml"};
  for (uint32_t i = 1; i <= shape.replicas + shape.spares; ++i) {
    names.push_back(formatted("replica-{}", i));
  }
  return names;
}

// A region below `home` whose replica has run, so that it may hold entries; empty: there is none.
std::string region_that_ran(const fs::path& home) {
  std::error_code error;
  for (fs::recursive_directory_iterator it(home, error), end; !error && it != end;
       it.increment(error)) {
    if (it->path().filename() != "region") continue;
    const auto superblock = engine::superblock_at(it->path().string());
    if (superblock && superblock->incarnation != Incarnation{}) return it->path().string();
  }
  return "";
}

// Removes the files of an earlier command that did not finish.
Result<void> clear_unfinished(const fs::path& directory) {
  const auto list = read_text(making_file(directory));
  if (!list) return {};  // no command began here, or it finished
  std::istringstream names(*list);
  std::vector<fs::path> parts;
  for (std::string name; std::getline(names, name);) {
    if (name.empty() || name == "." || name == ".." || name.contains('/')) continue;
    parts.push_back(directory / name);
    if (const std::string ran = region_that_ran(parts.back()); !ran.empty()) {
      return fail(Code::exists, "'" + directory.string() + "' holds replicas that have run (" +
                                    ran +
                                    "), but no cluster.json: restore that file, or name an empty "
                                    "directory");
    }
  }
  std::error_code error;
  for (const fs::path& part : parts) {
    fs::remove_all(part, error);
    if (error) {
      return tl::unexpected(system_error(
          "'" + part.string() + "', the rest of an interrupted command, cannot be removed",
          error.value()));
    }
  }
  return {};
}

// On destruction, removes the files that were made, unless keep() has been called because the
// cluster is complete.
class Scaffold {
 public:
  explicit Scaffold(fs::path directory) : directory_(std::move(directory)) {}
  ~Scaffold() {
    std::error_code error;
    for (const fs::path& path : made_) fs::remove_all(path, error);
    if (!made_directory_) return;
    fs::remove(directory_ / ".lock", error);
    fs::remove(directory_, error);  // if the directory is empty
  }
  Scaffold(const Scaffold&) = delete;
  Scaffold& operator=(const Scaffold&) = delete;

  Result<void> begin() {
    made_directory_ = !engine::may_exist(directory_.string());
    if (const auto made = make_directories(directory_); !made) return made;
    auto lock = FileLock::take(directory_ / ".lock");
    if (!lock) {
      made_directory_ = false;
      return tl::unexpected(lock.error());
    }
    lock_.emplace(std::move(*lock));
    return {};
  }
  // Files that were there before do not belong to this command, and stay.
  fs::path note(const fs::path& path) {
    if (!engine::may_exist(path.string())) made_.push_back(path);
    return path;
  }
  void keep() {
    made_.clear();
    made_directory_ = false;
  }

 private:
  fs::path directory_;
  std::optional<FileLock> lock_;  // so that two commands never make the same cluster
  std::vector<fs::path> made_;
  bool made_directory_ = false;
};

// Holds a port by listening on it, so that two replicas are never given the same one.
class HeldPort {
 public:
  explicit HeldPort(uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    inet_pton(AF_INET, kHost, &address.sin_addr);
    held_ = socket_ &&
            bind(socket_.fd(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
            listen(socket_.fd(), 1) == 0;
  }
  bool held() const { return held_; }

 private:
  Descriptor socket_;
  bool held_ = false;
};

uint16_t random_port() {
  return static_cast<uint16_t>(kPortFirst + random_word() % (kPortLast - kPortFirst + 1));
}

// As many ports from `metrics_port` on are left to the metrics.
Result<std::vector<uint16_t>> free_ports(size_t count, uint16_t metrics_port) {
  std::vector<uint16_t> ports;
  std::vector<HeldPort> held;
  for (int attempt = 0; attempt < kPortAttempts && ports.size() < count; ++attempt) {
    const uint16_t port = random_port();
    if (port >= metrics_port && port < metrics_port + count) continue;
    HeldPort candidate(port);
    if (!candidate.held()) continue;
    ports.push_back(port);
    held.push_back(std::move(candidate));
  }
  if (ports.size() < count) {
    return fail(Code::busy, "no free port on 127.0.0.1 between 20000 and 32000");
  }
  return ports;
}

Result<void> check_shape(const ClusterShape& shape) {
  if (shape.replicas == 0 || shape.replicas > config::kVotersMax) {
    return fail(Code::invalid, formatted("--replicas {} is not possible: use 1 to {}",
                                         shape.replicas, config::kVotersMax));
  }
  if (shape.replicas + shape.spares > config::kPeersMax) {
    return fail(Code::invalid,
                formatted("--spares {} is not possible: a cluster has at most {} nodes",
                          shape.spares, config::kPeersMax));
  }
  if (const uint32_t most = UINT16_MAX + 1 - shape.replicas - shape.spares;
      shape.metrics_port > most) {
    return fail(Code::invalid,
                formatted("--metrics-port {} leaves no port for each replica: use at most {}",
                          shape.metrics_port, most));
  }
  for (const std::string& part : parts_of(shape)) {
    std::error_code error;
    if (!fs::exists(fs::symlink_status(shape.directory / part, error))) continue;
    const std::string cure =
        region_that_ran(shape.directory).empty()
            ? "no replica there has ever run, so nothing is lost if you remove "
              "the directory; or name an empty one"
            : "restore that file, or name an empty directory";
    return fail(Code::exists, "'" + shape.directory.string() + "' holds " + part +
                                  ", part of a cluster, but no cluster.json: " + cure);
  }
  return {};
}

Result<void> begin_making(const Cluster& cluster, const ClusterShape& shape, Scaffold& scaffold) {
  std::string list;
  for (const std::string& part : parts_of(shape)) list += part + "\n";
  return write_text(scaffold.note(making_file(cluster.directory)), list);
}

EngineOptions node_options(const Cluster& cluster, const ClusterShape& shape, size_t index) {
  const ClusterReplica& self = cluster.replicas[index];
  const fs::path archives = shape.archives_in.empty()
                                ? cluster.home(self.id) / "archive"
                                : fs::absolute(shape.archives_in) / std::to_string(self.id.value);
  EngineOptions options = plan_node(cluster, index, shape.archive ? archives : fs::path());
  options.directory = cluster.data(self.id).string();
  options.idle = shape.idle;
  if (shape.metrics_port != 0)
    options.metrics.port = static_cast<uint16_t>(shape.metrics_port + index);
  options.poller_priority = shape.poller_priority;
  if (index < shape.cores.size()) options.poller_cores = shape.cores[index];
  if (shape.suspect_after_us != 0) options.suspect_after_us = shape.suspect_after_us;
  options.tls = {true, (cluster.directory / "authority.crt").string(),
                 (cluster.home(self.id) / "node.crt").string(),
                 (cluster.home(self.id) / "node.key").string()};
  if (transport::traits_of(cluster.fabric).shared_memory) {
    for (PeerOptions& peer : options.peers) peer.directory = cluster.data(peer.id).string();
  }
  return options;
}

// The paths in a node's file are relative to its own directory. A cluster can therefore be moved,
// and a copy of it never writes to the original.
EngineOptions written_options(const Cluster& cluster, EngineOptions options) {
  const fs::path home = cluster.home(options.replica);
  const auto from_home = [&home](std::string& path) {
    if (!path.empty()) path = fs::path(path).lexically_relative(home).string();
  };
  from_home(options.directory);
  from_home(options.tls.ca_file);
  from_home(options.tls.certificate_file);
  from_home(options.tls.key_file);
  for (PeerOptions& peer : options.peers) from_home(peer.directory);
  for (LogOptions& log : options.logs) from_home(log.archive);
  return options;
}

Result<void> create_replica(const Cluster& cluster, const ClusterShape& shape, size_t index,
                            Scaffold& scaffold) {
  const ReplicaId id = cluster.replicas[index].id;
  const fs::path home = scaffold.note(cluster.home(id));
  const EngineOptions options = node_options(cluster, shape, index);
  if (const auto sound = config::check(options); !sound) return sound;
  if (const auto made = make_directories(home); !made) return made;
  if (const auto made = make_directories(cluster.data(id)); !made) return made;
  const auto issued = links::issue_certificate(
      {cluster.directory / "authority.crt", cluster.directory / "authority.key"},
      links::Identity::of_node(cluster.uuid, id), {home / "node.crt", home / "node.key"});
  if (!issued) return issued;
  const auto written =
      write_text(cluster.configuration(id), config::to_toml(written_options(cluster, options)));
  if (!written) return written;
  return shape.make_regions ? shape.make_regions(options) : Engine::create(options);
}

Result<void> make_certificates(const Cluster& cluster, Scaffold& scaffold) {
  const auto path = [&](const char* file) { return scaffold.note(cluster.directory / file); };
  const links::KeyPairFiles authority{path("authority.crt"), path("authority.key")};
  if (const auto made = links::make_authority(cluster.uuid, authority); !made) return made;
  return links::issue_certificate(authority, links::Identity::of_client(cluster.uuid, "cli"),
                                  {path("client.crt"), path("client.key")});
}

Result<void> save_cluster(const Cluster& cluster) {
  nlohmann::ordered_json replicas = nlohmann::ordered_json::array();
  for (const ClusterReplica& replica : cluster.replicas) {
    replicas.push_back({{"id", replica.id.value}, {"host", replica.host}, {"port", replica.port}});
    if (replica.spare) replicas.back()["spare"] = true;
  }
  nlohmann::ordered_json logs = nlohmann::ordered_json::array();
  for (const ClusterLog& log : cluster.logs) {
    logs.push_back({{"name", log.name},
                    {"id", log.id},
                    {"ring_bytes", log.ring_bytes},
                    {"entry_bytes_max", log.entry_bytes_max},
                    {"quorum", log.quorum}});
  }
  const nlohmann::ordered_json json{{"format", 1},
                                    {"cluster", config::to_hex(cluster.uuid)},
                                    {"fabric", config::name(cluster.fabric)},
                                    {"persistence", config::name(cluster.persistence)},
                                    {"replicas", replicas},
                                    {"logs", logs}};
  return write_text(cluster.directory / "cluster.json", json.dump(2) + "\n");
}

Result<Cluster> plan(const ClusterShape& shape) {
  std::error_code error;
  if (fs::exists(shape.directory, error) && !fs::is_directory(shape.directory, error)) {
    return fail(Code::exists,
                "'" + shape.directory.string() + "' is not a directory: name another one");
  }
  const fs::path directory = fs::absolute(shape.directory, error).lexically_normal();
  if (error)
    return tl::unexpected(system_error("'" + shape.directory.string() + "'", error.value()));
  const auto ports = free_ports(shape.replicas + shape.spares, shape.metrics_port);
  if (!ports) return tl::unexpected(ports.error());
  std::vector<config::NodeAddress> hosts;
  for (const uint16_t port : *ports) hosts.push_back({kHost, port});
  auto cluster = plan_cluster(shape, hosts);
  if (!cluster) return cluster;
  cluster->directory = directory;
  if (shape.persistence == PersistenceMode::disk) cluster->fabric = FabricKind::tcp;
  return cluster;
}

}  // namespace

Result<config::ClusterUuid> random_uuid() {
  config::ClusterUuid uuid{};
  const auto drawn = random_bytes(std::as_writable_bytes(std::span(uuid)));
  if (!drawn) return tl::unexpected(drawn.error());
  return uuid;
}

Result<uint16_t> free_ports_in_a_row(uint32_t count) {
  for (int attempt = 0; attempt < kPortAttempts; ++attempt) {
    const uint16_t first = random_port();
    uint32_t found = 0;
    while (found < count && HeldPort(static_cast<uint16_t>(first + found)).held()) ++found;
    if (found == count) return first;
  }
  return fail(Code::busy, "too few free ports on 127.0.0.1 between 20000 and 32000");
}

PersistenceMode safest_persistence(const fs::path& directory) {
  return pmem::expect_local_disk(pmem::nearest_existing(directory)) ? PersistenceMode::disk
                                                                    : PersistenceMode::emulated;
}

void warn_unless_durable(const Cluster& cluster) {
  if (cluster.persistence != PersistenceMode::emulated) return;
  std::fputs(
      safest_persistence(cluster.directory) == PersistenceMode::disk
          ? "caisson: with emulated persistence, entries survive the death of every process, "
            "but no loss of power and no crash of the kernel\n"
          : "caisson: this directory is not on a local disk, so its persistence is emulated: "
            "entries survive the death of every process, but no restart of the machine\n",
      stderr);
}

Result<Cluster> create_cluster(const ClusterShape& shape) {
  auto cluster = plan(shape);
  if (!cluster) return cluster;
  // Processes may still run a cluster whose files were deleted here. A new cluster would hide it.
  if (const auto lost = lost_logs(cluster->directory); !lost.empty()) {
    return tl::unexpected(files_deleted(cluster->directory, lost));
  }
  Scaffold scaffold(cluster->directory);
  if (const auto begun = scaffold.begin(); !begun) return tl::unexpected(begun.error());
  auto made = clear_unfinished(cluster->directory);
  if (made) made = check_shape(shape);
  if (made) made = pmem::expect_place_for_regions(cluster->directory.string());
  if (made) made = begin_making(*cluster, shape, scaffold);
  if (made) made = make_certificates(*cluster, scaffold);
  for (size_t i = 0; made && i < cluster->replicas.size(); ++i) {
    made = create_replica(*cluster, shape, i, scaffold);
  }
  if (made) scaffold.note(cluster->client_file());
  if (made) made = write_client_file(*cluster);
  if (made) made = save_cluster(*cluster);
  if (!made) return tl::unexpected(made.error());
  scaffold.keep();
  std::error_code ignored;
  fs::remove(making_file(cluster->directory), ignored);
  return cluster;
}

}  // namespace caisson::tools
