// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/bench_cluster.hpp"

#include <unistd.h>

#include <chrono>
#include <thread>

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/status.hpp"

namespace caisson::bench {

std::vector<std::string> numbered_logs(uint32_t count) {
  std::vector<std::string> logs{"main"};
  while (logs.size() < count) logs.push_back(formatted("log-{}", logs.size() + 1));
  return logs;
}

Result<std::unique_ptr<BenchCluster>> BenchCluster::make(const BenchClusterOptions& options) {
  tools::ClusterShape shape;
  shape.directory = options.directory / formatted("caisson-{}-{}", options.name, getpid());
  shape.replicas = options.replicas;
  shape.spares = options.spares;
  shape.logs = options.logs;
  shape.ring_bytes = options.ring_bytes;
  shape.fabric = options.media.fabric();
  shape.persistence = options.media.persistence;
  shape.archive = options.archive;
  shape.archives_in = options.archives_in;
  if (!options.pins_pollers) shape.cores.assign(options.replicas + options.spares, {-1});
  shape.suspect_after_us = options.suspect_after_us;
  shape.poller_priority = options.poller_priority;
  shape.metrics_port = options.metrics_port;
  const auto layout = tools::create_cluster(shape);
  if (!layout) return tl::unexpected(layout.error());
  std::unique_ptr<BenchCluster> cluster(new BenchCluster(*layout));
  const Result<void> done = options.tls ? Result<void>() : cluster->switch_tls_off();
  return done.map([&] { return std::move(cluster); });
}

BenchCluster::~BenchCluster() {
  for (const tools::ClusterReplica& replica : layout_.replicas)
    (void)tools::stop_replica(layout_, replica.id);
  std::error_code ignored;
  std::filesystem::remove_all(layout_.directory, ignored);
}

// A client then uses the file of a node, because its own file names certificates.
Result<void> BenchCluster::switch_tls_off() {
  for (const tools::ClusterReplica& replica : layout_.replicas) {
    const std::filesystem::path file = layout_.configuration(replica.id);
    const auto written = config::load_config(file).and_then([&](EngineOptions node) {
      node.tls = {.enabled = false, .ca_file = {}, .certificate_file = {}, .key_file = {}};
      return tools::write_text(file, config::to_toml(node));
    });
    if (!written) return written;
  }
  return tools::load_cluster_of_node(layout_.configuration(layout_.replicas.back().id))
      .map([&](tools::Cluster seen) { asked_ = std::move(seen); });
}

Result<tools::ProcessId> BenchCluster::start(ReplicaId id, std::vector<int> cores,
                                             const std::vector<std::string>& more_words) const {
  std::vector<std::string> words{"node", "--config", layout_.configuration(id), "--json",
                                 "--with-parent"};
  words.insert(words.end(), more_words.begin(), more_words.end());
  return tools::program_beside(tools::kNodeProgram).and_then([&](const std::string& program) {
    return tools::start_replica(layout_, id, {std::move(cores), words, program});
  });
}

Result<void> BenchCluster::start_all() const {
  for (const tools::ClusterReplica& replica : layout_.replicas) {
    if (const auto started = start(replica.id); !started) return tl::unexpected(started.error());
  }
  return {};
}

std::vector<tools::ProcessId> BenchCluster::processes() const {
  std::vector<tools::ProcessId> all;
  for (const tools::ClusterReplica& replica : layout_.replicas) {
    if (const auto process = tools::running(layout_, replica.id)) all.push_back(*process);
  }
  return all;
}

Result<void> BenchCluster::wipe(ReplicaId id) const {
  if (auto stopped = tools::stop_replica(layout_, id); !stopped) return stopped;
  std::error_code error;
  std::filesystem::remove_all(layout_.data(id) / "logs", error);
  if (!error) return {};
  return fail(Code::io,
              formatted("the region of replica {} cannot be destroyed: {}", id, error.message()));
}

Result<std::unique_ptr<Client>> BenchCluster::connect() const {
  return Client::connect(asked_.node_file.empty() ? asked_.client_file() : asked_.node_file);
}

Result<void> BenchCluster::await_leader() const {
  for (const uint64_t deadline_ns = deadline_in(30'000'000'000); !has_passed(deadline_ns);) {
    if (tools::leader_of(tools::ask_cluster_once(asked_), first_log()).value != 0) return {};
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return fail(Code::no_quorum, "no replica leads after 30 s");
}

Result<Position> BenchCluster::delivered_by(ReplicaId id) const {
  return tools::log_status(asked_, id, first_log()).map([](const tools::LogStatus& log) {
    return log.marks.delivered;
  });
}

}  // namespace caisson::bench
