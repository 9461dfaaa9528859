// SPDX-License-Identifier: BSD-3-Clause
// The judgement of health (core/health), from the answers of a cluster's nodes.
#pragma once

#include "core/health/judge.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

health::Evidence evidence_of(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                             health::InStep in_step = health::InStep::lately);
// Of the cluster. If only one of its nodes was asked: as that node judges it.
health::Health health_of(const Cluster& cluster, const std::vector<ReplicaReport>& reports);

// True if nodes that run have yet to meet, or to catch up.
bool is_settling(const health::Health& health);

Json health_object(const health::Health& health);
// "amber: takes appends, and survives no further failure"
std::string verdict_text(const health::LogHealth& log);
// One line for each trouble. `advised`: the caller has printed the commands for a lost or damaged
// region. They depend on the other replicas, so the general cure is left out.
void print_troubles(const std::vector<health::Trouble>& troubles, bool advised);

}  // namespace caisson::tools
