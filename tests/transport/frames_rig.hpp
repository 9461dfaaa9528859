// SPDX-License-Identifier: BSD-3-Clause
// Three endpoints of the message fabric on a simulated network. A leads B, and a test sees, drops
// and repeats their frames.
#pragma once

#include <gtest/gtest.h>

#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::transport::testing {

// A network that loses and reorders nothing: 25 Gbit/s, and 5 us each way.
inline sim::SimOptions clean_network() {
  sim::SimOptions options;
  options.frames = true;
  options.frame_ns = 5'000;
  options.land_ns_max = options.late_permille = options.duplicate_permille = 0;
  return options;
}

class FramesRig {
 public:
  using Frame = sim::SimFrames::Frame;
  static constexpr uint64_t kTurnNs = 500;

  explicit FramesRig(const sim::SimOptions& options = clean_network(), uint64_t seed = 1)
      : fabric(options, seed) {
    for (const ReplicaId id : {kA, kB, kC}) {
      regions_[id.value] =
          std::make_unique<pmem::ShadowRegion>(pmem::Geometry{kRingBytes, 4096, 4096});
      fabric.add_node(id, region(id));
    }
    for (const ReplicaId id : {kA, kB, kC}) restart(id);
    lead();
  }

  Endpoint& at(ReplicaId id) { return *endpoints_[id.value]; }
  pmem::ShadowRegion& region(ReplicaId id) { return *regions_[id.value]; }
  sim::SimFrames& network() { return *fabric.frames(); }
  void restart(ReplicaId id) {
    endpoints_[id.value] = fabric.open_endpoint(id);
    run(10 * sim::kFramesRoundTripNs);
  }
  // B gives A a new grant.
  void lead() {
    EXPECT_EQ(at(kB).revoke_all(), Code::ok);
    grant = at(kB).grant(kA, Term{1}).value();
    EXPECT_EQ(at(kA).attach(kB, grant, end), Code::ok);
    persisted = end;
    fenced = false;
  }
  void append(const Frame& bytes) {
    at(kA).fan_out(just(kB), end, bytes.data(), bytes.size());
    end = end + bytes.size();
    at(kA).complete_through(just(kB), true, end);
  }
  void run(uint64_t ns = sim::kFramesRoundTripNs) {
    for (uint64_t passed = 0; passed < ns; passed += kTurnNs) {
      fabric.run_until(fabric.now_ns() + kTurnNs);
      for (const ReplicaId id : {kA, kB, kC}) network().serve(id);
      std::array<Completion, 4> out;
      for (const Completion& done : std::span(out).first(at(kA).poll(out))) {
        if (done.target != kB) continue;
        persisted = done.persisted_through;
        fenced |= done.code != Code::ok;
      }
    }
  }
  // From now on, collects the frames of this kind in `seen`. They arrive only if `pass`.
  void watch(message::Kind kind, bool pass) {
    network().tap = [this, kind, pass](ReplicaId, const Frame& frame) {
      if (message::decode_frame(frame)->header.kind != kind) return true;
      seen.push_back(frame);
      return pass;
    };
  }
  uint64_t count(ReplicaId id, std::string_view name) {
    const auto all = at(id).counters();
    return std::map(all.begin(), all.end()).at(name);
  }

  sim::SimFabric fabric;
  Grant grant;
  Offset end;        // of A's appends
  Offset persisted;  // at B, as A was told
  bool fenced = false;
  std::vector<Frame> seen;

 private:
  std::array<std::unique_ptr<pmem::ShadowRegion>, 4> regions_;
  std::array<std::unique_ptr<Endpoint>, 4> endpoints_;
};

}  // namespace caisson::transport::testing
