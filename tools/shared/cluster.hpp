// SPDX-License-Identifier: BSD-3-Clause
// A cluster of node processes on this machine, all of its state under one directory:
//
//   cluster.json           identity, replicas with their ports, logs; written last
//   authority.crt .key     the cluster's certificate authority
//   client.crt .key        what the command line shows the nodes
//   client.toml            configuration of a client with that certificate
//   replica-N/node.toml    configuration
//   replica-N/node.crt .key    certificate
//   replica-N/data/        regions
//   replica-N/log, pid     output and identity of the process
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "caisson/options.hpp"
#include "caisson/types.hpp"
#include "core/catalogue/catalogue.hpp"
#include "core/config/config.hpp"
#include "tools/shared/process.hpp"

namespace caisson::tools {

struct ClusterReplica {
  ReplicaId id;
  std::string host;
  uint16_t port = 0;
  bool spare = false;  // not a founding voter
};

struct ClusterLog {
  std::string name;
  uint64_t id = 0;
  uint64_t ring_bytes = 0;
  uint32_t entry_bytes_max = 0;
  std::string quorum = "majority";  // or all, or the number of copies that commit (R17)
  ReplicaSet nodes{};               // that have it; empty: all
  bool lives_on(ReplicaId node) const { return nodes.empty() || nodes.has(node); }
};

struct Cluster {
  std::filesystem::path directory;
  // For nodes that `cluster start` did not make: the configuration file of the node on this
  // machine, and its content. Of the other nodes only the addresses are known, and the directories
  // if they are on this machine. The file of a client counts as that of a node without a replica.
  std::filesystem::path node_file;
  std::optional<EngineOptions> node;
  std::string client_name = "cli";  // only without TLS
  bool of_mirrors = false;          // the replicas are mirrors, and have no ids
  config::ClusterUuid uuid{};
  FabricKind fabric = FabricKind::shm;
  PersistenceMode persistence = PersistenceMode::emulated;
  std::vector<ClusterReplica> replicas;                   // ascending by id
  std::vector<ClusterLog> logs;                           // the first one is the default
  std::shared_ptr<const catalogue::Catalogue> catalogue;  // null: it has none

  // The option that names this cluster, for commands in messages: "--dir D" or "--config FILE".
  std::string option() const;
  std::filesystem::path home(ReplicaId id) const;
  std::filesystem::path configuration(ReplicaId id) const;
  std::filesystem::path data(ReplicaId id) const;  // empty: not known
  std::filesystem::path output(ReplicaId id) const { return home(id) / "log"; }
  std::filesystem::path client_file() const { return directory / "client.toml"; }
  std::filesystem::path pid_file(ReplicaId id) const { return home(id) / "pid"; }
  // not_found: the message lists those that exist.
  Result<const ClusterReplica*> replica(ReplicaId id) const;
  Result<const ClusterLog*> log(const std::string& name) const;  // "": the first
  // The certificate that commands show the nodes: a client's, or that of the node on this machine.
  TlsOptions client_tls() const;
};

struct ClusterShape {
  std::filesystem::path directory;
  uint32_t replicas = 3;
  uint32_t spares = 0;  // numbered after the replicas
  std::vector<std::string> logs{"main"};
  uint64_t ring_bytes = 64ull << 20;
  std::string quorum = "majority";               // as ClusterLog::quorum
  std::map<std::string, std::string> quorum_of;  // of single logs, if it differs
  Idle idle = Idle::adaptive;
  PersistenceMode persistence = PersistenceMode::emulated;  // disk implies TCP
  bool archive = false;
  std::filesystem::path archives_in;  // empty: in the directory of each replica
  FabricKind fabric = FabricKind::shm;
  std::vector<std::vector<int>> cores;  // of each replica's pollers; empty: chosen by the engine
  uint64_t suspect_after_us = 0;        // 0: the default
  uint32_t poller_priority = 0;
  uint16_t metrics_port = 0;  // of replica 1, and the others have those after it; 0: none
  // Makes a replica's regions. Empty function: they are created empty.
  std::function<Result<void>(const EngineOptions&)> make_regions;
};

// The persistence of a new cluster in this directory, unless the user names one.
PersistenceMode safest_persistence(const std::filesystem::path& directory);
// Says on standard error which faults the entries of a new cluster do not survive, if any.
void warn_unless_durable(const Cluster& cluster);

// True if the directory holds a cluster.
bool cluster_exists(const std::filesystem::path& directory);
// not_found, invalid, wrong_version.
Result<Cluster> load_cluster(const std::filesystem::path& directory);
// The cluster of a node that was made by hand, found from the node's configuration file.
Result<Cluster> load_cluster_of_node(const std::filesystem::path& file);
// The same from the file of a node or of a client. For a client, a node has to answer.
Result<Cluster> load_cluster_of_file(const std::filesystem::path& file);
// Takes the logs of the catalogue, unless it is of version 0.
void take_logs(catalogue::Catalogue known, Cluster& cluster);
std::string quorum_text(const LogSettings& log);  // as ClusterLog::quorum
Result<void> write_client_file(const Cluster& cluster);
Result<config::ClusterUuid> random_uuid();
// The first of `count` ports in a row that are free on 127.0.0.1 just now. busy: none were found.
Result<uint16_t> free_ports_in_a_row(uint32_t count);
// Makes directories, certificates, configurations and regions, and starts nothing. exists,
// no_space, denied, invalid, io: everything made before the failure is removed again.
Result<Cluster> create_cluster(const ClusterShape& shape);

// The process that runs a replica, if it lives and this machine can see it.
std::optional<ProcessId> running(const Cluster& cluster, ReplicaId id);
// If a replica's process has been asked to end, waits until it is gone. busy: it still runs after
// `timeout_ms`.
Result<void> await_ended(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms = 10'000);
// False: the replica's process may live on another machine, or where this user may not look.
bool process_visible(const Cluster& cluster, ReplicaId id);

// The process that holds a replica's data directory although `cluster start` did not start it: a
// `caisson node`, or an application with an embedded engine.
std::optional<ProcessId> foreign_owner(const Cluster& cluster, ReplicaId id);
// The error `busy` for a process that `cluster start` did not start. It says how to end the
// process.
Error not_ours(ReplicaId id, const ProcessId& owner);

struct StartWith {
  std::vector<int> cores;            // empty: any core
  std::vector<std::string> command;  // of the program; empty: node --config …
  std::string program{};             // its path; empty: this program
};
// Starts one replica's process in the background, and waits until it reports that it takes part.
// busy: it runs already. An error that the node reports is returned as it is.
Result<ProcessId> start_replica(const Cluster& cluster, ReplicaId id, const StartWith& with = {});
// Asks the process to close, and kills it if it has not ended in time. busy: `cluster start` did
// not start this process.
Result<void> stop_replica(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms = 10'000);

// The code with this name(); internal if there is none.
Code code_named(std::string_view text);

}  // namespace caisson::tools
