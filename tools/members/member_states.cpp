// SPDX-License-Identifier: BSD-3-Clause
#include "tools/members/member_states.hpp"

#include <thread>

#include "base/text.hpp"
#include "tools/members/member_view.hpp"

namespace caisson::tools {

namespace {

// Empty for a replica that does not answer, because an embedded one may have no server.
monitoring::StateTransferStatus application_of(const Cluster& cluster, const std::string& log,
                                               ReplicaId id) {
  const auto status = log_status(cluster, id, log, kBusyNodeMs);
  return status ? status->state_transfer : monitoring::StateTransferStatus{};
}

}  // namespace

bool has_application(const Cluster& cluster, const std::string& log, ReplicaSet replicas) {
  bool any = false;
  for_each(replicas, [&](ReplicaId id) { any = any || application_of(cluster, log, id).hook; });
  return any;
}

Result<bool> needs_states(const Cluster& cluster, const std::string& log, ReplicaSet added,
                          std::chrono::steady_clock::time_point deadline) {
  if (added.empty()) return false;
  LogClient client(cluster, log);
  if (const auto reached = client.reach(deadline - std::chrono::steady_clock::now()); !reached)
    return tl::unexpected(reached.error());
  const auto leading = log_of(client, log);
  if (!leading) return true;  // the lead has just moved, and a needless look does no harm
  const monitoring::StateTransferStatus& application = leading->status.state_transfer;
  if (!application.hook || !application.replays) return application.hook;
  Result<bool> same = true;
  for_each(added, [&](ReplicaId id) {
    const auto own = log_status(cluster, id, log, kBusyNodeMs);
    if (!own || own->state_transfer.hook) return;
    same = fail(Code::unsupported,
                formatted("log '{}' holds a store, which replica {} does not run. Start the "
                          "store's program there in place of caisson node, and repeat this command",
                          log, id));
  });
  return same;
}

Result<void> await_states(const Cluster& cluster, const std::string& log, ReplicaSet added,
                          std::chrono::steady_clock::time_point deadline, Progress& progress) {
  if (!has_application(cluster, log, added)) return {};
  for (;;) {
    // Also before the first look, because the entries have only just arrived.
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    std::string trouble;
    for_each(added, [&](ReplicaId id) {
      if (const auto error = application_of(cluster, log, id).apply_error)
        trouble = formatted("log '{}': replica {} is admitted, but has no usable state: {}", log,
                            id, error->message);
    });
    if (trouble.empty()) return {};
    if (std::chrono::steady_clock::now() >= deadline)
      return fail(Code::timed_out, trouble + ". Then repeat this command");
    if (progress.due()) progress.show(trouble);
  }
}

}  // namespace caisson::tools
