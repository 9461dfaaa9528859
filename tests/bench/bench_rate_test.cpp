// SPDX-License-Identifier: BSD-3-Clause
// A benchmark's rate counts only entries that every follower has verified.
#include <gtest/gtest.h>
#include <signal.h>

#include "bench/harness/append_load.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/status.hpp"

namespace caisson::test {
namespace {

class BenchRate : public testing::Test {
 protected:
  void SetUp() override {
    auto cluster = tools::load_cluster(replicas_.directory());
    ASSERT_TRUE(cluster) << cluster.error().message;
    cluster_ = std::move(*cluster);
    auto client = Client::connect(cluster_.client_file());
    ASSERT_TRUE(client) << client.error().message;
    client_ = std::move(*client);
  }

  // Appends one entry at a time, `count` of them, with the load of the benchmarks.
  bench::VerifiedRate append(uint64_t count, uint64_t patience_ns) {
    Log& log = *client_->open_log("main").value();
    bench::Load load(
        {.ring_bytes = cluster_.logs.front().ring_bytes, .verification_patience_ns = patience_ns},
        nullptr, log, log.appender().value());
    const auto rate = load.run_verified(0, nullptr, [&] { return load.appended() < count; });
    EXPECT_TRUE(rate) << rate.error().message;
    EXPECT_EQ(load.appended(), count);
    last_ = load.last();
    return rate.value_or(bench::VerifiedRate{});
  }

  const Replicas replicas_;
  tools::Cluster cluster_;
  std::unique_ptr<Client> client_;
  Position last_;
};

TEST_F(BenchRate, EntriesThatAStoppedFollowerHasNotVerifiedAreNotCounted) {
  ASSERT_EQ(append(10, 60'000'000'000).entries, 10u);
  for (const tools::ClusterReplica& replica : cluster_.replicas) {
    EXPECT_GE(tools::log_status(cluster_, replica.id, "main", 20'000).value().marks.delivered,
              last_);
  }

  const ReplicaId id{static_cast<uint8_t>(replicas_.follower())};
  const tools::ProcessId follower = tools::running(cluster_, id).value();
  ASSERT_TRUE(tools::send_signal(follower, SIGSTOP));
  EXPECT_TRUE(eventually([&] { return tools::stopped(follower); }));
  const bench::VerifiedRate rate = append(10, 50'000'000);
  ASSERT_TRUE(tools::send_signal(follower, SIGCONT));
  EXPECT_EQ(rate.entries, 0u);
  EXPECT_EQ(rate.per_s(), 0);
}

// All entries are due at once, and travel one by one. So each has waited longer than the one
// before.
TEST_F(BenchRate, OfferedEntriesCountTheirWaitBeforeTheAppend) {
  Log& log = *client_->open_log("main").value();
  bench::Load load({.ring_bytes = cluster_.logs.front().ring_bytes}, nullptr, log,
                   log.appender().value());
  bench::Samples samples(1000);
  ASSERT_TRUE(load.run_offered(1e9, 199, samples));
  ASSERT_EQ(samples.size() + samples.in_histogram(), 200U);
  const auto file = replicas_.scratch() / "samples";
  ASSERT_TRUE(samples.save(file));
  std::vector<uint32_t> ticks(samples.size());
  read_file(file).copy(reinterpret_cast<char*>(ticks.data()), 4 * ticks.size());
  EXPECT_TRUE(std::ranges::is_sorted(ticks));
}

// 200 entries are due within 200 ns, and one append takes far longer.
TEST_F(BenchRate, OfferedEntriesBeyondTheBacklogAreShed) {
  auto load = bench::Load::open({.ring_bytes = cluster_.logs.front().ring_bytes, .backlog_max = 10},
                                nullptr, *client_->open_log("main").value());
  bench::Samples samples(1000);
  ASSERT_TRUE(load.value().run_offered(1e9, 199, samples));
  EXPECT_EQ(load->appended(), 1U);
  EXPECT_EQ(load->shed(), 189U) << "the backlog is dropped at the end";
}

}  // namespace
}  // namespace caisson::test
