// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as a report of health: refused with a typed error, or a report that survives its
// encoding, and whose judgement explains every level but green.
#include "core/health/judge.hpp"
#include "core/health/report_format.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using caisson::fuzz::require;
  const ReplicaId from{1};
  const auto report = health::decode_report(from, {reinterpret_cast<const char*>(data), size});
  if (!report) {
    require(report.error().code == Code::invalid, "a refusal is typed");
    return 0;
  }
  require(health::decode_report(from, health::encode(*report)) == *report,
          "a report that was decoded can be encoded and decoded again");
  const health::Evidence evidence{{"main"}, {*report}};
  const health::Health judged = health::judge(evidence);
  require((judged.level == health::kGreen) == judged.troubles.empty(), "only green has no trouble");
  (void)health::is_ready(evidence, judged, from);
  (void)health::may_stop(evidence, judged, from);
  return 0;
}
