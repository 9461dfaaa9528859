// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/status_json.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

Result<ReplicaReport> report_of(const std::string& answer, const std::string& who) {
  auto node = client::decode_status(answer);
  if (!node) return fail(node.error().code, who + ": " + node.error().message);
  ReplicaReport report;
  report.id = node->replica;
  report.state = "running";
  report.logs = std::exchange(node->logs, {});
  report.node = std::move(*node);
  report.answer = client::parse_answer(answer);
  return report;
}

Result<ReplicaReport> ask_replica(const Cluster& cluster, ReplicaId id, uint64_t timeout_ms,
                                  bool* no_clients) {
  LogClient node(cluster, {}, id);
  const auto status =
      node.call<protocol::StatusIs>(protocol::Status{}, std::chrono::milliseconds(timeout_ms));
  if (no_clients != nullptr) *no_clients = node.log().context().met_node_without_clients();
  if (!status) return tl::unexpected(status.error());
  auto report = report_of(status->json, node.who());
  if (report) report->id = id;
  return report;
}

}  // namespace caisson::tools
