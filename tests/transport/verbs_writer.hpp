// SPDX-License-Identifier: BSD-3-Clause
// A test in which A writes to B over an adapter. B's poller runs only where the test says so.
#pragma once

#include <gtest/gtest.h>

#include <array>

#include "base/clock.hpp"
#include "tests/support/patience.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "transport/verbs/verbs_endpoint.hpp"

namespace caisson::transport::testing {

class VerbsWriter : public ::testing::Test {
 protected:
  static inline const uint64_t kPatienceNs = test::patient(uint64_t{10'000'000'000});

  void SetUp() override {
    if (const char* const why = why_no_verbs()) GTEST_SKIP() << why;
  }
  void start(Making making, Offset from = {}) {
    bench_ = make_verbs_bench(making);
    end_ = last_.placed_through = last_.persisted_through = from;
    ASSERT_EQ(target().revoke_all(), Code::ok);
    const auto grant = target().grant(kA, Term{1});
    ASSERT_TRUE(grant) << grant.error().message;
    ASSERT_EQ(writer().attach(kB, *grant, from), Code::ok);
  }
  verbs::VerbsEndpoint& writer() {
    return dynamic_cast<verbs::VerbsEndpoint&>(bench_->endpoint(kA));
  }
  verbs::VerbsEndpoint& target() {
    return dynamic_cast<verbs::VerbsEndpoint&>(bench_->endpoint(kB));
  }

  // Gives the replica a device that is opened anew, after its endpoint has left the old one.
  void resume(ReplicaId id) {
    const auto device = verbs::Device::open({});
    ASSERT_TRUE(device) << device.error().message;
    ASSERT_TRUE(bench_->wake_channel(id).resume_on(*device));
    ASSERT_TRUE((id == kA ? writer() : target()).resume_on(*device));
  }

  void write(size_t bytes) {
    writer().fan_out(set_of({kB}), end_, filled(bytes, end_.value).data(), bytes);
    end_ = end_ + bytes;
    writer().complete_through(set_of({kB}), true, end_);
  }
  // Polls the writer until `done()`. False: patience ran out.
  template <class Done>
  bool await(Done done) {
    for (const uint64_t until_ns = monotonic_ns() + kPatienceNs; monotonic_ns() < until_ns;) {
      std::array<Completion, 4> out;
      for (const Completion& each : std::span(out).first(writer().poll(out))) {
        if (each.target == kB) last_ = each;
      }
      if (done()) return true;
    }
    return false;
  }
  bool await_flushed() {
    return await([&] {
      target().attend();
      return last_.persisted_through == end_;
    });
  }

  std::unique_ptr<AdapterBench> bench_;
  Offset end_;
  Completion last_;  // for B
};

}  // namespace caisson::transport::testing
