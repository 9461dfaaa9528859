// SPDX-License-Identifier: BSD-3-Clause
#include <thread>

#include "tools/catalogue_client.hpp"
#include "tools/member_change.hpp"

namespace caisson::tools {

namespace {

// The leaders report a node that does not run.
void await_regions(const Cluster& cluster, ReplicaId id, Clock::time_point deadline) {
  constexpr std::chrono::milliseconds kPause{50}, kStartsWithin{3'000};
  for (auto seen = Clock::now(); Clock::now() < std::min(deadline, seen + kStartsWithin);
       std::this_thread::sleep_for(kPause)) {
    const auto report = ask_replica(cluster, id);
    const auto own = report ? report->node.catalogue : std::nullopt;
    if (own && own->applied >= cluster.catalogue->version) return;
    if (own && own->problems.empty()) seen = Clock::now();
  }
}

}  // namespace

Result<std::vector<std::string>> prepare_members(const Cluster& cluster, const std::string& log,
                                                 const MemberChange& change,
                                                 Clock::time_point deadline) {
  auto logs = chosen_logs(cluster, log);
  if (!logs || cluster.catalogue == nullptr) return logs;
  const ReplicaId joiner = (change.add | change.learn | change.standby).lowest();
  const ReplicaId subject = change.remove.empty() ? joiner : change.remove.lowest();
  if (log.empty())
    std::erase_if(
        *logs, [&](const std::string& name) { return !(*cluster.log(name))->lives_on(subject); });
  if (joiner == ReplicaId{}) return logs;
  await_regions(cluster, joiner, deadline);
  for (const std::string& name : *logs) {
    if ((*cluster.log(name))->lives_on(joiner)) continue;
    const auto added = change_cluster(
        cluster, {.kind = catalogue::Request::Kind::add_host, .log = name, .node = {joiner}},
        deadline - Clock::now());
    if (!added) return tl::unexpected(added.error());
  }
  return logs;
}

Result<void> record_parts(const Cluster& cluster, const MemberChange& change, bool for_good,
                          Clock::time_point deadline) {
  using catalogue::Part;
  if (cluster.catalogue == nullptr && !for_good) return {};
  for (const auto& [who, part] :
       {std::pair{change.add, Part::voter},
        {change.standby, Part::standby},
        {change.learn, Part::spare},
        {change.remove - change.add, for_good ? Part::removed : Part::spare}}) {
    if (who.empty()) continue;
    const catalogue::Request request{.kind = catalogue::Request::Kind::set_part,
                                     .node = {.id = who.lowest(), .part = part}};
    if (const auto set = change_cluster(
            cluster, request, std::max<Clock::duration>(deadline - Clock::now(), kCallTimeout));
        !set)
      return fail(set.error().code, "the logs have changed, but not the catalogue: " +
                                        set.error().message + ". Then repeat this command");
  }
  return {};
}

}  // namespace caisson::tools
