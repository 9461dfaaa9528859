// SPDX-License-Identifier: BSD-3-Clause
// One cluster on the hosts of a benchmark: sends its configurations, runs its processes through the
// launcher, and removes everything again.
#pragma once

#include <nlohmann/json.hpp>

#include "bench/harness/scratch_directory.hpp"
#include "bench/hosts/hosts_file.hpp"
#include "core/links/certs.hpp"

namespace caisson::bench {

struct HostPlan {
  uint32_t replicas = 0;  // on the first hosts
  uint32_t logs = 1;
  uint64_t ring_bytes = 0;
  bool fails_over = false;  // true: the time limits are those of limits_of()
  // Limits how long a process may run on a host, even if this process dies.
  std::chrono::seconds patience{};
  std::filesystem::path kept;  // gets the configurations and the output of the hosts
};

// A node's default time limits, stretched to a longer round trip of the hosts.
EngineOptions limits_of(const HostsFile& hosts);

// Its calls throw if a host prints JSON of an unexpected form.
class HostCluster {
 public:
  using Json = nlohmann::ordered_json;

  HostCluster(const HostsFile& hosts, HostPlan plan);
  ~HostCluster();
  HostCluster(const HostCluster&) = delete;
  HostCluster& operator=(const HostCluster&) = delete;

  // With RDMA it also examines each host, and fails if a node could not run there.
  Result<void> prepare();
  // With RDMA, sets `findings` and `adapter` of each host. The counters are those since prepare().
  Result<void> describe(Json& hosts);

  Result<void> start_followers();
  // Runs the leader on the first host, and returns every line that it printed.
  Result<std::vector<Json>> lead(const std::string& options);
  // Copies a file from the first host.
  Result<void> fetch(const std::string& file);

  // Roles and tasks are those of agents/roles.cpp.
  Result<void> start_agents(std::string_view role);
  Result<Json> conduct(Json task);

 private:
  const BenchHost& host(uint32_t i) const { return hosts_.hosts[i]; }
  std::string home(uint32_t i) const;
  uint16_t link_port(uint32_t i) const;
  uint16_t bench_port(uint32_t i) const { return static_cast<uint16_t>(link_port(i) + 1); }
  std::filesystem::path errors(uint32_t i) const;
  links::KeyPairFiles authority() const;
  std::string program(uint32_t i, std::string_view command, std::string_view name) const;
  Result<std::string> run(uint32_t i, const std::string& command) const;
  Result<std::string> run_program(uint32_t i, std::string_view command, const std::string& options);
  Result<Json> run_task(uint32_t i, const Json& task);
  Result<void> start_from(uint32_t first, std::string_view command,
                          const std::function<std::string(uint32_t)>& options);
  EngineOptions node_options(uint32_t i) const;
  Result<void> send(uint32_t i);
  Result<Json> examine(uint32_t i);
  Result<void> await_ready(uint32_t i);
  Error explained(Error error, uint32_t i) const;

  const tools::Undisturbed until_hosts_are_clean_;
  const HostsFile& hosts_;
  const HostPlan plan_;
  ScratchDirectory local_;
  const std::string secret_;
  const std::string name_;
  config::ClusterUuid uuid_{};
  std::vector<Json> examined_;
  uint32_t sent_ = 0;          // hosts that have a directory
  bool task_may_run_ = false;  // on the first host
  std::map<uint32_t, RemoteCommand> servers_;
};

// Runs agents::check_failover() on a cluster of its own.
Result<HostCluster::Json> run_failovers(const HostsFile& hosts, HostPlan plan, uint32_t rounds);
// One sentence about its result.
std::string failover_text(const HostCluster::Json& result);

}  // namespace caisson::bench
