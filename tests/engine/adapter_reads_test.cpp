// SPDX-License-Identifier: BSD-3-Clause
// A follower on an RDMA adapter proves a read by itself, unless it has a disk to flush (R61).
#include <variant>

#include "core/engine/fault_hooks.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

class CountingOutbox final : public control::Outbox {
 public:
  CountingOutbox(std::unique_ptr<control::Outbox> under, std::atomic<int>& questions)
      : under_(std::move(under)), questions_(questions) {}
  void send(ReplicaId to, const control::Message& message) override {
    if (std::holds_alternative<control::ReadRequest>(message)) ++questions_;
    under_->send(to, message);
  }

 private:
  const std::unique_ptr<control::Outbox> under_;
  std::atomic<int>& questions_;
};

class AdapterReads_R61 : public testing::Test, private engine::FaultHooks {
 protected:
  AdapterReads_R61() { engine::set_fault_hooks(*this); }
  ~AdapterReads_R61() override { engine::set_fault_hooks(before_); }
  void SetUp() override {
    if (adapter_wanted() == nullptr) GTEST_SKIP() << "needs an adapter: CAISSON_TEST_VERBS";
  }
  static void read_at_a_follower(bool on_disks) {
    Led led({.on_disks = on_disks});
    ASSERT_NE(led.appender, nullptr);
    const Position last = led.appender->append(bytes_of("one")).position;
    const auto point = led.cluster.log(led.leader % 3 + 1).read_point(ReadPath::proof, kPatienceNs);
    ASSERT_TRUE(point) << point.error().message;
    EXPECT_GE(*point, last);
  }
  int questions_to_the_leader() const { return questions_; }

 private:
  std::unique_ptr<control::Outbox> outbox(std::unique_ptr<control::Outbox> made) override {
    return std::make_unique<CountingOutbox>(std::move(made), questions_);
  }

  engine::FaultHooks& before_ = engine::fault_hooks();
  std::atomic<int> questions_{0};
};

TEST_F(AdapterReads_R61, FollowerWithMemoryAsksNobody) {
  read_at_a_follower(false);
  EXPECT_EQ(questions_to_the_leader(), 0);
}

TEST_F(AdapterReads_R61, FollowerWithADiskAsksItsLeader) {
  if (getenv("CAISSON_GUEST") != nullptr) GTEST_SKIP() << "this virtual machine has no disk";
  read_at_a_follower(true);
  EXPECT_GT(questions_to_the_leader(), 0);
}

}  // namespace
}  // namespace caisson::engine_test
