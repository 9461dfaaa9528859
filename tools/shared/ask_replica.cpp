// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/status_json.hpp"
#include "tools/shared/node_link.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

Result<ReplicaReport> report_of(const std::string& answer, const std::string& who) {
  auto node = engine::decode_status(answer);
  if (!node) return fail(node.error().code, who + ": " + node.error().message);
  ReplicaReport report;
  report.id = node->replica;
  report.state = "running";
  report.logs = std::exchange(node->logs, {});
  report.node = std::move(*node);
  report.answer = Json::parse(answer, nullptr, false);
  return report;
}

Result<ReplicaReport> ask_replica(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms,
                                  bool* no_clients) {
  const std::chrono::milliseconds timeout(timeout_ms);
  auto link = NodeLink::connect(cluster, id, timeout, no_clients);
  if (!link) return tl::unexpected(link.error());
  const auto status = (*link)->call<protocol::StatusIs>(protocol::Status{}, timeout);
  if (!status) return tl::unexpected(status.error());
  auto report = report_of(status->json, (*link)->who());
  if (report) report->id = id;
  return report;
}

}  // namespace caisson::tools
