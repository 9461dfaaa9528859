// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/report_format.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void report_seeds(const AddSeed& add) {
  const ReplicaSet all{0b1110};
  health::Report report{.replica = ReplicaId{1}, .address = "10.0.1.1"};
  report.peers = {{.id = ReplicaId{2}, .beats = true}, {.id = ReplicaId{3}, .beats = true}};
  report.logs = {{"main", ReplicaId{1}, Term{65}, View{1}, true, 2, 2, all, all, {}, {}, all}};
  add(encode(report));
  report.peers.back() = {ReplicaId{3}, true, false, true, true, "refused", "a is 1", "10.0.0.6"};
  report.logs.back().holder = "it has not been trimmed";
  report.troubles = {{"disk", ReplicaId{1}, "main", "its disk has failed", "mend it"}};
  add(encode(report));
}

}  // namespace caisson::fuzz
