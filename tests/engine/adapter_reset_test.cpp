// SPDX-License-Identifier: BSD-3-Clause
// A node uses its RDMA adapter again after a reset, and loses no acknowledged entry. Each node has
// a device of the mock adapter. tests/vm does the same with SoftRoCE.
#include <dlfcn.h>
#include <fcntl.h>
#include <gmock/gmock.h>

#include "bench/verbs/mock/plugs.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/fabrics/one_sided_feed.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "transport/verbs/ring_reading.hpp"

namespace caisson::engine_test {
namespace {

template <class Function>
Function* of_the_mock(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_DEFAULT, name));
}

class AdapterReset_R64 : public testing::Test {
 protected:
  void SetUp() override {
    if (plug_ == nullptr) GTEST_SKIP() << "needs the mock adapter: mock_adapter_engine_test.sh";
    for (int id = 1; id <= 3; ++id) plug_(device_of(id).c_str());
  }
  void start(PersistenceMode mode) {
    const auto own_device = [](EngineOptions& options) {
      options.verbs.device = device_of(options.replica.value);
      // The GID returns at another index. The nodes also differ in their ways to send.
      options.verbs.gid_index =
          transport::verbs::Device::open(engine::device_options(options.verbs))
              .value()
              ->gid_index();
      options.verbs.post_singly = options.verbs.relaxed_ordering = options.replica.value != 2;
    };
    cluster_.emplace(Shape{.suspect_after_us = 100'000,
                           .adjust = own_device,
                           .on_disks = mode == PersistenceMode::disk});
    ASSERT_NO_FATAL_FAILURE(cluster_->start());
    append_some();
  }
  void TearDown() override {
    appender_.reset();
    cluster_.reset();
    if (plug_ == nullptr) return;
    for (int id = 1; id <= 3; ++id) unplug_(device_of(id).c_str());
    EXPECT_EQ(leftovers_(), 0u);
  }

  static std::string device_of(int id) { return "mock" + std::to_string(id); }
  std::string fault_of(int id) { return cluster_->engine(id).status()->adapter_fault; }
  void take_away(int id) {
    unplug_(device_of(id).c_str());
    const std::string cure = "there is no RDMA device " + device_of(id);
    EXPECT_TRUE(cluster_->until([&] { return fault_of(id).find(cure) != std::string::npos; }));
    EXPECT_THAT(fault_of(id), testing::HasSubstr("was reset"));
    EXPECT_EQ(leftovers_(), 0u) << "of the old device";
  }
  void give_back(int id) {
    plug_(device_of(id).c_str());
    EXPECT_TRUE(cluster_->until([&] { return fault_of(id).empty(); })) << fault_of(id);
  }

  // False: not acknowledged.
  bool append_one() {
    const std::string entry = std::to_string(++appended_);
    const bool done =
        appender_->append(bytes_of(entry), {.timeout_ns = kSecondNs / 4}).code == Code::ok;
    if (done) acknowledged_.push_back(entry);
    return done;
  }
  // At whichever node leads, but not at one that is `away`.
  void append_some(const std::set<int>& away = {}) {
    const size_t wanted = acknowledged_.size() + 20;
    EXPECT_TRUE(cluster_->until([&] {
      if (appender_ == nullptr && (leader_ = cluster_->leader({}, away)) != 0)
        appender_ = cluster_->log(leader_).appender({.timeout_ns = kSecondNs}).value_or(nullptr);
      if (appender_ != nullptr && !append_one()) appender_.reset();
      return acknowledged_.size() == wanted;
    }));
  }
  // An entry whose append has failed may be there, too.
  bool holds_acknowledged(int id) {
    std::vector<std::string> held = cluster_->contents(id);
    std::erase_if(held,
                  [&](const auto& one) { return std::ranges::count(acknowledged_, one) == 0; });
    return held == acknowledged_;
  }
  void expect_acknowledged_everywhere() {
    for (int id = 1; id <= 3; ++id)
      EXPECT_TRUE(cluster_->until([&] { return holds_acknowledged(id); })) << "replica " << id;
  }

  decltype(caisson_mock_plug)* const plug_ =
      of_the_mock<decltype(caisson_mock_plug)>("caisson_mock_plug");
  decltype(caisson_mock_unplug)* const unplug_ =
      of_the_mock<decltype(caisson_mock_unplug)>("caisson_mock_unplug");
  decltype(caisson_mock_leftovers)* const leftovers_ =
      of_the_mock<decltype(caisson_mock_leftovers)>("caisson_mock_leftovers");
  std::optional<Cluster> cluster_;
  int leader_ = 0;
  std::unique_ptr<Appender> appender_;
  int appended_ = 0;
  std::vector<std::string> acknowledged_;
};

TEST_F(AdapterReset_R64, FollowerCatchesUpAndCountsAgain) {
  ASSERT_NO_FATAL_FAILURE(start(PersistenceMode::disk));
  const int follower = leader_ % 3 + 1, other = follower % 3 + 1;
  take_away(follower);
  append_some();
  EXPECT_FALSE(holds_acknowledged(follower)) << "without an adapter";
  give_back(follower);
  unplug_(device_of(other).c_str());
  append_some();
  give_back(other);
  expect_acknowledged_everywhere();
}

TEST_F(AdapterReset_R64, LeaderAcknowledgesNothingWithoutItAndFollowsAfterwards) {
  ASSERT_NO_FATAL_FAILURE(start(PersistenceMode::emulated));
  const int old = leader_;
  unplug_(device_of(old).c_str());
  EXPECT_FALSE(append_one());
  appender_.reset();
  take_away(old);
  append_some({old});
  give_back(old);
  expect_acknowledged_everywhere();
}

TEST_F(AdapterReset_R64, AllNodesGoOnAfterResetsAtTheSameTime) {
  ASSERT_NO_FATAL_FAILURE(start(PersistenceMode::disk));
  for (int id = 1; id <= 3; ++id) {
    unplug_(device_of(id).c_str());
    plug_(device_of(id).c_str());
  }
  append_some();
  expect_acknowledged_everywhere();
}

TEST_F(AdapterReset_R64, IdleFollowerBehindTooSmallAnMtuIsNamed) {
  ASSERT_NO_FATAL_FAILURE(start(PersistenceMode::emulated));
  const int follower = leader_ % 3 + 1;
  const auto narrow = of_the_mock<decltype(caisson_mock_narrow)>("caisson_mock_narrow");
  const auto troubles = [&] {
    std::string text;
    const monitoring::Health health = *cluster_->engine(leader_).status()->health;
    for (const auto& trouble : health.troubles)
      text += trouble.cause + std::to_string(trouble.replica.value);
    return text;
  };
  narrow(device_of(follower).c_str(), 1024);
  EXPECT_TRUE(cluster_->until([&] { return troubles() == "small_mtu" + std::to_string(follower); }))
      << troubles();
  narrow(device_of(follower).c_str(), 0);
  EXPECT_TRUE(cluster_->until([&] { return troubles().empty(); })) << troubles();
}

TEST_F(AdapterReset_R64, LogIsOpenedOnlyOnceTheAdapterIsBack) {
  ASSERT_NO_FATAL_FAILURE(start(PersistenceMode::emulated));
  const int follower = leader_ % 3 + 1;
  engine::EngineImpl& node = engine::EngineAccess::of(cluster_->engine(follower));
  const LogOptions log = cluster_->options(follower).logs.front();
  ASSERT_TRUE(node.remove_log(log.name));
  take_away(follower);
  const auto early = node.add_log(log);
  ASSERT_FALSE(early);
  EXPECT_EQ(early.error().code, Code::not_yet) << early.error().message;
  give_back(follower);
  const auto added = node.add_log(log);
  ASSERT_TRUE(added) << added.error().message;
  append_some();
  expect_acknowledged_everywhere();
}

TEST_F(AdapterReset_R64, RemovedAdapterLeavesNoDescriptorBehind) {
  VerbsOptions options;
  options.device = device_of(1);
  const auto device = transport::verbs::Device::open(engine::device_options(options)).value();
  std::optional reading(transport::verbs::RingReading::open(device, 8, 8).value());
  const int descriptor = reading->descriptor();
  unplug_(device_of(1).c_str());
  reading.reset();
  EXPECT_EQ(fcntl(descriptor, F_GETFD), -1);
}

TEST_F(AdapterReset_R64, MirrorGetsANewDeviceWhileAnOldConnectionLasts) {
  VerbsOptions options;
  options.device = device_of(1);
  engine::FeedAdapter adapter(options);
  const auto old = adapter.device().value();
  EXPECT_EQ(adapter.device().value(), old);
  unplug_(device_of(1).c_str());
  plug_(device_of(1).c_str());
  EXPECT_NE(adapter.device().value(), old);
}

TEST_F(AdapterReset_R64, NamedGidIsFoundAtAnotherIndex) {
  ASSERT_NO_FATAL_FAILURE(start(PersistenceMode::emulated));
  take_away(1);
  plug_(device_of(1).c_str());
  EXPECT_TRUE(cluster_->until([&] { return fault_of(1).empty(); }, 20 * kSecondNs)) << fault_of(1);
}

}  // namespace
}  // namespace caisson::engine_test
