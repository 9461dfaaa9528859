// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include <array>

#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/memory/shadow_region.hpp"
#include "tests/transport/fabric_bench.hpp"

namespace caisson::transport::testing {

namespace {

constexpr uint64_t kMomentNs = 1'000;
constexpr uint64_t kFramesMomentNs = 10'000;  // a lost frame is sent again after a few of these
constexpr uint64_t kLongNs = 10'000'000;      // nothing is that late

sim::SimOptions nasty(uint64_t seed) {
  sim::Random random(seed);
  sim::SimOptions o;
  o.late_permille = static_cast<uint32_t>(random.below(100));
  o.scatter_permille = static_cast<uint32_t>(random.below(1000));
  o.words_permille = static_cast<uint32_t>(random.below(300));
  o.duplicate_permille = static_cast<uint32_t>(random.below(300));
  o.early_placed_permille = static_cast<uint32_t>(random.below(1000));
  o.live_source_permille = static_cast<uint32_t>(random.below(1000));
  o.stale_cell_permille = static_cast<uint32_t>(random.below(1000));
  return o;
}

class SimBench final : public FabricBench {
 public:
  SimBench(const sim::SimOptions& options, uint64_t seed) : fabric_(options, seed) {
    for (const ReplicaId id : {kA, kB, kC}) {
      region(id) = std::make_unique<pmem::ShadowRegion>(pmem::Geometry{kRingBytes, 4096, 16 * 1024},
                                                        Persistence::adr);
      fabric_.add_node(id, *region(id));
    }
    for (const ReplicaId id : {kA, kB, kC}) process(id) = fabric_.open_endpoint(id);
    if (options.frames) settle();  // the endpoints introduce themselves
  }

  Endpoint& endpoint(ReplicaId id) override { return *process(id); }
  const std::byte* ring_data(ReplicaId id) override { return region(id)->ring_data(); }
  void store_own(ReplicaId id, Offset at, std::span<const std::byte> bytes) override {
    region(id)->store_ring(at, bytes.data(), bytes.size());
    EXPECT_EQ(region(id)->persist_ring(at, bytes.size()), Code::ok);
  }
  void store_claimed(ReplicaId id, std::byte* at, std::span<const std::byte> bytes) override {
    EXPECT_TRUE(fabric_.application_store(id, at, bytes));
  }
  void restart(ReplicaId id) override {
    fabric_.process_died(id);
    process(id) = fabric_.open_endpoint(id);
  }
  void pass() override { run(fabric_.frames() != nullptr ? kFramesMomentNs : kMomentNs); }
  void settle() override {
    for (int i = 0; i < 100; ++i) run(kLongNs / 100);
  }

 private:
  void run(uint64_t ns) {
    fabric_.run_until(fabric_.now_ns() + ns);
    if (fabric_.frames() == nullptr) return;
    for (const ReplicaId id : {kA, kB, kC}) {
      fabric_.frames()->serve(id);
      process(id)->attend();
    }
  }
  std::unique_ptr<pmem::ShadowRegion>& region(ReplicaId id) { return regions_[id.value - 1u]; }
  std::unique_ptr<Endpoint>& process(ReplicaId id) { return processes_[id.value - 1u]; }

  std::array<std::unique_ptr<pmem::ShadowRegion>, 3> regions_;
  sim::SimFabric fabric_;
  std::array<std::unique_ptr<Endpoint>, 3> processes_;
};

}  // namespace

std::unique_ptr<FabricBench> make_sim_bench(uint64_t seed) {
  return std::make_unique<SimBench>(nasty(seed), seed);
}

std::unique_ptr<FabricBench> make_frames_bench(uint64_t seed) {
  sim::SimOptions options = nasty(seed);
  options.frames = true;
  options.frame_bytes = std::array{548u, 1472u, 8972u}[seed % 3];
  options.frame_loss_permille = static_cast<uint32_t>(seed % 4 * 40);
  options.frame_flip_permille = 10;
  return std::make_unique<SimBench>(options, seed);
}

}  // namespace caisson::transport::testing
