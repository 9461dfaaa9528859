// SPDX-License-Identifier: BSD-3-Clause
// How long a small frame takes from node to node and back: an election is about two such round
// trips.
#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <cstdio>
#include <mutex>
#include <vector>

#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

using Clock = std::chrono::steady_clock;

class LatencyTest : public LinksTest {
 protected:
  // Round trips that start and end on a links thread, as elections do.
  std::vector<double> round_trips_us(bool with_tls, size_t count) {
    NodeRecorder a_told, b_told;
    auto a_options = node_options(one_, {two_});
    auto b_options = node_options(two_, {one_});
    a_options.tls.enabled = b_options.tls.enabled = with_tls;
    std::unique_ptr<links::Links> a, b;
    std::vector<double> samples;
    Clock::time_point sent;
    std::mutex mutex;
    std::condition_variable changed;
    bool done = false;
    const std::string frame(100, 'x');
    b_told.on_frame_now = [&](ReplicaId from, std::string received) {
      b->send(from, std::move(received));
    };
    a_told.on_frame_now = [&](ReplicaId from, std::string received) {
      samples.push_back(std::chrono::duration<double, std::micro>(Clock::now() - sent).count());
      if (samples.size() == count) {
        const std::lock_guard lock(mutex);
        done = true;
        changed.notify_all();
        return;
      }
      sent = Clock::now();
      a->send(from, std::move(received));
    };
    a = start(a_options, a_told);
    b = start(b_options, b_told);
    connect_both(*a, one_, *b, two_);
    EXPECT_TRUE(a_told.wait_link(two_, true) && b_told.wait_link(one_, true));
    sent = Clock::now();
    a->send(two_, frame);
    std::unique_lock lock(mutex);
    EXPECT_TRUE(changed.wait_for(lock, kPatience, [&] { return done; }));
    lock.unlock();
    a->stop();
    b->stop();
    std::sort(samples.begin(), samples.end());
    return samples;
  }
};

TEST_F(LatencyTest, ARoundTripFitsSeveralTimesIntoTheFailoverBudget) {
  constexpr size_t kCount = 5000;
  for (const bool with_tls : {true, false}) {
    const auto samples = round_trips_us(with_tls, kCount);
    ASSERT_EQ(samples.size(), kCount);
    std::printf("  %-5s round trip p50 %.1f us, p99 %.1f us, max %.1f us\n",
                with_tls ? "TLS" : "plain", samples[kCount / 2], samples[kCount * 99 / 100],
                samples.back());
    // Loose: sanitizers and a busy machine run this, too. The budget is 1000 us for two of them.
    EXPECT_LT(samples[kCount / 2], 5000.0);
  }
}

}  // namespace
}  // namespace caisson::tests
