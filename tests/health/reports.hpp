// SPDX-License-Identifier: BSD-3-Clause
// The reports of a sound cluster, for tests to spoil.
#pragma once

#include <gmock/gmock.h>

#include "core/health/judge.hpp"

namespace caisson::health {

inline ReplicaId node(int id) { return ReplicaId{static_cast<uint8_t>(id)}; }

// One log, "main". All nodes are voters in step, and replica 1 leads.
class Reports {
 public:
  explicit Reports(int nodes = 3) {
    const ReplicaSet all{(uint64_t{2} << nodes) - 2};
    const auto majority = static_cast<uint32_t>(nodes / 2 + 1);
    for_each(all, [&](ReplicaId id) {
      Report& report = evidence.reports.emplace_back(Report{id});
      for_each(all - just(id),
               [&](ReplicaId peer) { report.peers.push_back({.id = peer, .beats = true}); });
      report.logs.push_back(
          {"main", node(1), Term{65}, View{1}, true, majority, majority, all, all});
    });
    log(1).in_step = all;
  }

  Report& of(int id) { return *std::ranges::find(evidence.reports, node(id), &Report::replica); }
  LogReport& log(int id) { return of(id).logs.front(); }
  PeerReport& peer(int id, int other) {
    return *std::ranges::find(of(id).peers, node(other), &PeerReport::id);
  }

  // Changes how this node and all others see each other.
  template <class Spoil>
  void around(int id, Spoil spoil) {
    for (Report& report : evidence.reports) {
      for (PeerReport& each : report.peers) {
        if (report.replica == node(id) || each.id == node(id)) spoil(each);
      }
    }
  }
  void drop(int id) {
    std::erase_if(evidence.reports,
                  [&](const Report& report) { return report.replica == node(id); });
  }
  void kill(int id) {
    around(id,
           [](PeerReport& each) { each = {.id = each.id, .unheard = true, .beats_lost = true}; });
    for (Report& report : evidence.reports) report.logs.front().in_step.remove(node(id));
    drop(id);
  }

  // As "amber 0 silent:3": the level, the failures that the log survives, and each trouble with its
  // node.
  std::string verdict() const {
    const Health health = judge(evidence);
    std::string text = health.level + " " + std::to_string(health.logs.at(0).survives);
    for (const Trouble& trouble : health.troubles)
      text += " " + trouble.cause + ":" + std::to_string(trouble.replica.value);
    return text;
  }
  bool ready(int id) const { return is_ready(evidence, judge(evidence), node(id)); }
  Code stop(int id) const {
    const auto answer = may_stop(evidence, judge(evidence), node(id));
    return answer ? Code::ok : answer.error().code;
  }

  Evidence evidence{{"main"}, {}};
};

}  // namespace caisson::health
