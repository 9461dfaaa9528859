// SPDX-License-Identifier: BSD-3-Clause
#include <thread>

#include "base/text.hpp"
#include "tools/catalogue/catalogue_client.hpp"
#include "tools/members/member_change.hpp"

namespace caisson::tools {

namespace {

// The leaders report a node that does not run. held: it cannot open one of `logs`.
Result<void> await_regions(const Cluster& cluster, ReplicaId id,
                           const std::vector<std::string>& logs, Clock::time_point deadline) {
  constexpr std::chrono::milliseconds kPause{50}, kStartsWithin{3'000};
  for (auto seen = Clock::now(); Clock::now() < std::min(deadline, seen + kStartsWithin);
       std::this_thread::sleep_for(kPause)) {
    const auto report = ask_replica(cluster, id);
    const auto own = report ? report->node.catalogue : std::nullopt;
    if (own && (own->has_quorum || own->problems.empty())) seen = Clock::now();
    if (!own || own->applied < cluster.catalogue->version) continue;
    for (const std::string& problem : own->problems) {
      const auto is_about = [&](const std::string& log) {
        return problem.starts_with("log " + log + ": ");
      };
      if (std::ranges::any_of(logs, is_about))
        return fail(Code::held, formatted("replica {}: {}. Then repeat this command", id, problem));
    }
    break;
  }
  return {};
}

// The catalogue names a further node of a log only if its admission can follow.
Result<void> add_host(const Cluster& cluster, const std::string& log, ReplicaId id,
                      Clock::time_point deadline) {
  if (!ask_replica(cluster, id))
    return fail(
        Code::not_found,
        formatted("replica {} does not answer: start it (caisson node --create-if-empty)", id));
  const catalogue::Request request{
      .kind = catalogue::Request::Kind::add_host, .log = log, .node = {id}};
  return LogClient(cluster, log)
      .reach(deadline - Clock::now())
      .and_then(
          [&](const auto&) { return change_cluster(cluster, request, deadline - Clock::now()); })
      .map([](const Changed&) {});
}

}  // namespace

Result<std::vector<std::string>> prepare_members(const Cluster& cluster, const std::string& log,
                                                 const MemberChange& change,
                                                 Clock::duration patience) {
  auto logs = chosen_logs(cluster, log);
  if (!logs || cluster.catalogue == nullptr) return logs;
  const ReplicaId joiner = (change.add | change.learn | change.standby).lowest();
  const ReplicaId subject = change.remove.empty() ? joiner : change.remove.lowest();
  if (log.empty())
    std::erase_if(
        *logs, [&](const std::string& name) { return !(*cluster.log(name))->lives_on(subject); });
  const auto nodes_of = [&](const std::string& name) {
    const catalogue::Log* const listed = cluster.catalogue->log(name);
    return listed != nullptr ? listed->settings.nodes : ReplicaSet{};
  };
  // A log on few nodes is the first to lose its quorum, and must not hold up the others.
  std::stable_partition(logs->begin(), logs->end(),
                        [&](const std::string& name) { return nodes_of(name).empty(); });
  if (joiner == ReplicaId{}) {
    const auto lone = std::ranges::find(*logs, just(subject), nodes_of);
    if (lone == logs->end()) return logs;
    return fail(Code::held,
                formatted("only replica {} has log '{}', so nothing was changed: first give it "
                          "another member (caisson member add --log {}), or remove that log",
                          subject, *lone, *lone));
  }
  if (const auto there = await_regions(cluster, joiner, *logs, Clock::now() + patience); !there)
    return tl::unexpected(there.error());
  for (const std::string& name : *logs) {
    if ((*cluster.log(name))->lives_on(joiner)) continue;
    if (const auto added = add_host(cluster, name, joiner, Clock::now() + patience); !added)
      return tl::unexpected(added.error());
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
