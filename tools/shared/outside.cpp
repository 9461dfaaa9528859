// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/outside.hpp"

#include <algorithm>
#include <cstdio>

#include "tools/shared/advice.hpp"

namespace caisson::tools {

bool goes_on_without(const std::vector<ReplicaReport>& cluster, const std::string& log,
                     ReplicaId id) {
  const auto members = view_of_leader(cluster, log).members;
  return !members.empty() && !std::ranges::contains(members, id, &MemberStatus::replica);
}

bool warn_if_outside(const Cluster& cluster, const std::string& log, ReplicaId id) {
  if (id == ReplicaId{} || cluster.of_mirrors) return false;
  // Its own answer usually saves the question to all others. One that has missed its removal calls
  // itself a follower, but of nobody.
  const auto own = log_status(cluster, id, log);
  if (!own || own->role == "leader" || (own->role == "follower" && own->leader != ReplicaId{}))
    return false;
  if (!goes_on_without(ask_cluster_once(cluster), log, id)) return false;
  std::fprintf(stderr,
               "replica %d is no member of log '%s', and gets no new entries: leave out --replica, "
               "or see %s\n",
               id.value, log.c_str(), command_on(cluster, "member list").c_str());
  return true;
}

}  // namespace caisson::tools
