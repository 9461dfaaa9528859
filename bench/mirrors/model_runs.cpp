// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/model_runs.hpp"

#include "bench/mirrors/mirror_load.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kSimulatedEntries = 200;  // over which a rate is taken
constexpr uint64_t kSimulatedPatienceNs = 600'000'000'000;

// Two followers feed the mirrors.
Result<std::unique_ptr<MirrorModel>> settled_model(size_t mirrors, size_t fan_out, double link) {
  auto model = MirrorModel::make(
      {.members = 2, .mirrors = mirrors, .fan_out = fan_out, .link_bytes_per_s = link});
  if (model) (*model)->run_for(2'000'000'000);
  return model;
}

void commit_one(MirrorModel& model) {
  static const std::vector<std::byte> payload(kMirroredBytes);
  for (const size_t member : {size_t{0}, size_t{1}}) {
    model.member(member).append(Term{1}, payload);
    model.member(member).commit();
  }
}

tl::unexpected<Error> simulation_stuck() {
  return fail(Code::internal, "the last mirror of the simulator has not got all entries");
}

}  // namespace

Result<double> simulated_rate(size_t mirrors, double link_bytes_per_s, double committed_per_s) {
  const auto made = settled_model(mirrors, 1, link_bytes_per_s);
  if (!made) return tl::unexpected(made.error());
  MirrorModel& model = **made;
  const log::LogState& last = model.store(mirrors - 1).state();
  const auto every_ns =
      static_cast<uint64_t>(1e9 * kMirroredBytes / std::max(committed_per_s, 1e3));
  const uint64_t end_ns = model.now_ns() + kSimulatedPatienceNs;
  std::vector<uint64_t> arrived_ns;
  while (arrived_ns.size() <= kSimulatedEntries) {
    if (model.now_ns() > end_ns || model.status(mirrors - 1).skipped_entries != 0)
      return simulation_stuck();
    commit_one(model);
    model.run_for(every_ns);
    arrived_ns.resize(last.committed().value, model.now_ns());
  }
  return rate_since(arrived_ns, 0);
}

Result<double> simulated_delay(size_t mirrors, size_t fan_out, double link_bytes_per_s) {
  constexpr uint64_t kStepNs = 50'000;
  const auto made = settled_model(mirrors, fan_out, link_bytes_per_s);
  if (!made) return tl::unexpected(made.error());
  MirrorModel& model = **made;
  commit_one(model);
  for (uint64_t ns = 0; ns < kSimulatedPatienceNs; ns += kStepNs) {
    if (model.store(mirrors - 1).state().committed() != Position{}) return static_cast<double>(ns);
    model.run_for(kStepNs);
  }
  return simulation_stuck();
}

}  // namespace caisson::bench
