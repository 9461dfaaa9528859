// SPDX-License-Identifier: BSD-3-Clause
// R52 at real mirrors. Their nodes are links and a feeder, with an empty log that the test
// controls.
#include <gmock/gmock.h>

#include <list>
#include <thread>

#include "caisson/client.hpp"
#include "caisson/mirror.hpp"
#include "core/engine/feeds/feeder.hpp"
#include "core/feed/store.hpp"
#include "core/mirror/known_cluster.hpp"
#include "core/mirror/memory_ring.hpp"
#include "tests/links/cluster_fixture.hpp"
#include "tests/support/must.hpp"
#include "tests/support/waiting.hpp"

namespace caisson::tests {
namespace {

class EmptySource final : public feed::Source {
 public:
  EmptySource(const config::ClusterUuid& cluster, uint64_t ring_bytes)
      : ring_(test::must(mirror::MemoryRing::make(ring_bytes))),
        store_({cluster, 1}, ring_->data(), ring_bytes) {}

  void tell(const feed::ClusterNews& news) {
    const std::lock_guard lock(mutex_);
    news_ = std::make_shared<feed::ClusterNews>(news);
  }
  std::shared_ptr<const feed::ClusterNews> cluster_news() const {
    const std::lock_guard lock(mutex_);
    return news_;
  }
  const std::string& name() const override { return name_; }
  const log::LogState& state() const override { return store_.state(); }
  const archive::Catalog* archive() const override { return nullptr; }
  Position trimmed() const override { return {}; }
  Result<void> serves() const override {
    return open ? Result<void>() : fail(Code::closed, "closed");
  }
  feed::News news() const override {
    return {1, ReplicaId{1}, {}, {}, std::vector<std::string>{reader.load()}};
  }
  uint64_t news_mark() const override { return 0; }
  bool leads() const override { return false; }
  feed::Roster& roster() const override { return roster_; }
  bool exposable() const override { return false; }
  Result<std::unique_ptr<feed::Exposure>> expose(const std::string&) const override {
    return fail(Code::unsupported, "");
  }

  void raise_format_level(uint32_t level) { store_.raise_format_level(level); }

  std::atomic<bool> open{true};
  std::atomic<const char*> reader{"*"};

 private:
  const std::string name_ = "main";
  const std::unique_ptr<mirror::MemoryRing> ring_;
  feed::MirrorRing store_;
  mutable feed::Roster roster_;
  mutable std::mutex mutex_;
  std::shared_ptr<const feed::ClusterNews> news_;
};

class ClusterNews_R52 : public LinksTest {
 protected:
  static constexpr uint64_t kRingBytes = 1 << 20;
  static std::string address(uint16_t port) { return "127.0.0.1:" + std::to_string(port); }
  static monitoring::MirroredLogStatus status(const Mirror& mirror) {
    return test::must(mirror.status()).logs.at(0);
  }
  // An empty `source` stands for none.
  static bool follows(const Mirror& mirror, const std::string& source) {
    return test::eventually([&] {
      for (const auto& each : status(mirror).sources) {
        if (each.followed) return each.address == source;
      }
      return source.empty();
    });
  }

  feed::Origin origin() {
    return {[this] {
      const std::lock_guard lock(mutex_);
      return log_->cluster_news();
    }};
  }
  std::string run_node(ReplicaId id, bool has_log = true) {
    auto& feeder = feeders_.emplace_back(
        [this, has_log](uint64_t) -> Result<std::shared_ptr<const feed::Source>> {
          const std::lock_guard lock(mutex_);
          if (has_log) return log_;
          return fail(Code::not_found, "no such log");
        },
        origin());
    auto options = node_options(id);
    options.on_mirror = [&feeder](auto socket) { (void)feeder.take(std::move(socket)); };
    return address(nodes_.emplace_back(start(options, told_))->port());
  }
  void end_oldest_node() {
    nodes_.pop_front();
    feeders_.pop_front();
  }
  std::unique_ptr<Mirror> run_mirror(const std::string& name, std::vector<std::string> sources) {
    MirrorOptions options{cluster_, name, std::move(sources), {{"main", 1, kRingBytes}}};
    options.tls = tls(links::Identity::of_mirror(cluster_, name));
    options.listen_port = mirror_port_ = vacant_port();
    options.log_level = "error";
    auto mirror = test::must(Mirror::open(options));
    EXPECT_TRUE(test::eventually([&] { return status(*mirror).state == "following"; }));
    return mirror;
  }

  std::mutex mutex_;  // guards changes of log_
  std::shared_ptr<EmptySource> log_ = std::make_shared<EmptySource>(cluster_, kRingBytes);
  NodeRecorder told_;
  std::list<engine::Feeder> feeders_;
  std::list<std::unique_ptr<links::Links>> nodes_;
  uint16_t mirror_port_ = 0;  // of the last one
};

TEST_F(ClusterNews_R52, AFeedSendsEachVersionAtOnceAndOnlyOnce) {
  feed::Feed fed([&](uint64_t) { return log_; }, 0, origin());
  const auto sent = [&](uint64_t now_ns) {
    return test::must(feed::decode_state(test::must(feed::frame_at(fed.next(now_ns))).body))
        .cluster;
  };
  const std::string ask = feed::encode(1, feed::Ask{feed::Want::look, 1, "main", {}, false, 0, ""});
  feed::ClusterNews news{1, {{"node:3", "ab"}}, {"a:1"}};
  log_->tell(news);
  for (int asks = 0; asks < 2; ++asks) {
    ASSERT_TRUE(fed.take(*feed::frame_at(feed::bytes_in(ask)), 1));
    EXPECT_EQ(sent(1), news);
  }
  ++news.version;
  log_->tell(news);
  EXPECT_EQ(sent(2), news);
  EXPECT_FALSE(sent(fed.due_ns()));
}

TEST_F(ClusterNews_R52, AFeedEndsForAnOlderMirrorWhenTheFormatLevelRises) {
  feed::Feed fed([&](uint64_t) { return log_; }, 0);
  const auto state = [&] {
    return test::must(feed::decode_state(test::must(feed::frame_at(fed.next(fed.due_ns()))).body));
  };
  const std::string ask =
      feed::encode(1, feed::Ask{feed::Want::send, 1, "main", {}, false, 0, "", 0});
  ASSERT_TRUE(fed.take(*feed::frame_at(feed::bytes_in(ask)), 1));
  EXPECT_NE(state().verdict, Code::wrong_version);
  log_->raise_format_level(log::kFormatLevelMax);
  const feed::State refusal = state();
  EXPECT_EQ(refusal.verdict, Code::wrong_version);
  EXPECT_THAT(refusal.message, testing::HasSubstr("upgrade this mirror"));
}

TEST_F(ClusterNews_R52, AMirrorKeepsTheHighestVersion) {
  config::Bans bans;
  mirror::KnownCluster known({"relay:1", "a:1"}, [&](const config::Bans& told) { bans = told; });
  known.take({2, {{"client:x", ""}}, {"a:1", "b:1", "no address"}}, false);
  known.take({1, {}, {"c:1"}}, true);
  EXPECT_EQ(bans.size(), 1U);
  EXPECT_THAT(known.sources(), testing::ElementsAre("relay:1", "a:1", "b:1"));
}

TEST_F(ClusterNews_R52, BansReachTheReadersFollowersAndSourcesOfAChain) {
  const std::string node = run_node(one_);
  const auto first = run_mirror("first", {node});
  const auto second = run_mirror("second", {address(mirror_port_)});
  auto options = client_options(mirror_port_);
  options.at_mirror = true;
  const auto reader = test::must(links::ClientConnection::connect(options));
  log_->tell({1, {{"client:ops", ""}}, {node}});
  EXPECT_EQ(reader->receive(kPatience).error().code, Code::closed);
  EXPECT_FALSE(links::ClientConnection::connect(options));
  log_->tell({2, {{"mirror:second", ""}}, {node}});
  EXPECT_TRUE(follows(*second, ""));
  EXPECT_EQ(status(*second).sources.size(), 1U) << "its file lists no node";
  log_->tell({3, {{"node:1", ""}}, {}});
  EXPECT_TRUE(follows(*first, ""));
}

TEST_F(ClusterNews_R52, AMirrorOutlivesAllNodesOfItsFile) {
  const auto mirror = run_mirror("m", {run_node(one_)});
  for (const ReplicaId id : {two_, three_}) {
    const std::string next = run_node(id);
    log_->tell({id.value, {}, {next}});
    ASSERT_TRUE(test::eventually([&] { return status(*mirror).sources.back().address == next; }));
    end_oldest_node();
    EXPECT_TRUE(follows(*mirror, next));
    EXPECT_EQ(status(*mirror).sources.size(), 2U);
  }
}

TEST_F(ClusterNews_R52, AMirrorPassesNodesWithoutTheLogAndReturnsToAReopenedOne) {
  const std::string node = run_node(one_);
  const auto mirror = run_mirror("m", {run_node(two_, false), node});
  const std::weak_ptr<EmptySource> closed = log_;
  log_->open = false;
  EXPECT_TRUE(follows(*mirror, ""));
  {
    const std::lock_guard lock(mutex_);
    log_ = std::make_shared<EmptySource>(cluster_, 2 * kRingBytes);
  }
  EXPECT_TRUE(follows(*mirror, node));
  EXPECT_TRUE(closed.expired());
}

TEST_F(ClusterNews_R52, AMirrorThatGetsNoFeedHearsOfARemovalAndOfItsEnd) {
  const auto mirror = run_mirror("m", {run_node(one_)});
  const auto entries = test::must(mirror->subscribe("main", Position{0}));
  log_->open = false;
  ASSERT_TRUE(follows(*mirror, ""));
  Entry entry;
  log_->tell({1, {}, {}, {{2, {"*"}}}, {}, 3});
  EXPECT_EQ(entries->next_wait(entry, test::patient(uint64_t{5'000'000'000})), Code::not_found);
  EXPECT_THAT(status(*mirror).fault, testing::HasSubstr("was removed"));
  log_->tell({2, {}, {}, {{1, {"*"}}}, {}, 3});
  EXPECT_TRUE(test::eventually([&] { return entries->next(entry) == Code::not_yet; }));
}

TEST_F(ClusterNews_R52, AWaitingSubscriptionEndsWithItsRightThoughNoEntryComes) {
  const auto mirror = run_mirror("m", {run_node(one_)});
  const auto client = test::must(Client::connect(ClientOptions{
      .addresses = {address(mirror_port_)}, .tls = client_options(0).tls, .mirrors = true}));
  const auto entries = test::must(test::must(client->open_log("main"))->subscribe(Position{0}));
  Entry entry;
  ASSERT_EQ(entries->next_wait(entry, 100'000'000), Code::timed_out);
  log_->reader = "another";
  EXPECT_EQ(entries->next_wait(entry, test::patient(uint64_t{5'000'000'000})), Code::denied);
}

}  // namespace
}  // namespace caisson::tests
