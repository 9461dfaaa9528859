// SPDX-License-Identifier: BSD-3-Clause
// Nodes come to a running cluster, and leave it.
#include "tests/changes/changing_cluster.hpp"

namespace caisson::engine_test {
namespace {

// Node 1 founds the log alone. Each node starts with those up to `known`, or up to itself.
Shape growing(Shape shape, size_t known = 1, const std::set<int>& far = {}) {
  shape.adjust = [=](EngineOptions& options) {
    options.peers.resize(std::max<size_t>(known, options.replica.value));
    if (!options.inline_poller) options.poller_cores = {-1, -1};
    for (PeerOptions& peer : options.peers) {
      peer.spare = peer.id.value != 1;
      if (!far.contains(peer.id.value)) continue;
      peer.site = "far-" + std::to_string(peer.id.value);
      peer.round_trip_us = 50'000;
    }
    const std::string here = options.peers[options.replica.value - 1].site;
    for (PeerOptions& peer : options.peers) {
      if (peer.site != here) peer.directory.clear();
    }
  };
  shape.logs = {"main", "other"};
  return shape;
}

void name_nodes(ChangingCluster& cluster, int count) {
  const std::vector<PeerOptions> all = cluster.options(count).peers;
  for (int id = 1; id <= count; ++id)
    must(cluster.outside([&] { return cluster.node(id).set_peers(all); }));
}

void expect_a_later_log_to_reach_all(ChangingCluster& cluster) {
  must(cluster.outside([&] { return cluster.node(2).remove_log("main"); }));
  must(cluster.outside([&] { return cluster.node(2).add_log(cluster.options(2).logs[0]); }));
  cluster.close(1);
  EXPECT_TRUE(cluster.spreads("without the founder"));
}

void grow_and_shrink(const Shape& shape) {
  ChangingCluster cluster(shape);
  cluster.create_all();
  ASSERT_NO_FATAL_FAILURE(cluster.open(1));
  ASSERT_TRUE(cluster.spreads("alone"));
  const Term term = cluster.log(1).leadership().term;
  for (uint8_t id = 2; id <= 3; ++id) {
    ASSERT_NO_FATAL_FAILURE(cluster.open(id));
    name_nodes(cluster, id);
    ASSERT_EQ(cluster.change_members(1, {.add = set_of({id})}), Code::ok);
    ASSERT_TRUE(cluster.spreads("with " + std::to_string(id)));
  }
  EXPECT_EQ(cluster.engine(1).status()->peers.size(), 3U);

  cluster.close(3);
  ASSERT_TRUE(cluster.until([&] { return cluster.engine(1).suspected() == set_of({3}); }));
  name_nodes(cluster, 2);
  ASSERT_TRUE(cluster.spreads("without 3"));
  EXPECT_FALSE(cluster.engine(1).suspected().has(ReplicaId{3}));

  ASSERT_NO_FATAL_FAILURE(cluster.open(3));
  name_nodes(cluster, 3);
  ASSERT_TRUE(cluster.spreads("with 3 again"));
  EXPECT_EQ(cluster.log(1).leadership().term, term);

  expect_a_later_log_to_reach_all(cluster);
}

TEST(Nodes_R52, ComeAndGoOverTcp) { grow_and_shrink(growing(shape_on(true))); }

TEST(Nodes_R52, ComeAndGoWithInlinePollers) {
  Shape shape = shape_on(true);
  shape.runs_inline = true;
  grow_and_shrink(growing(shape));
}

TEST(Nodes_R52, ComeAndGoAtAnotherSite) { grow_and_shrink(growing(shape_on(true), 1, {3})); }

TEST(Nodes_R52, ComeAndGoOverDpdk) {
  if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
  Shape shape = shape_on(false);
  shape.on_dpdk = true;
  grow_and_shrink(growing(shape));
}

// Shared memory has to know its near peers from the start.
TEST(Nodes_R52, ComeAndGoBesideOneSidedWrites) {
  grow_and_shrink(growing(shape_on(false), 2, {2, 3}));
  if (adapter_wanted() == nullptr) return;
  grow_and_shrink(growing(shape_on(false), 2, {2}));
  grow_and_shrink(growing(shape_on(false)));
}

TEST(Nodes_R52, NodeBeyondTheOneSidedFabricNeedsARestart) {
  ChangingCluster cluster(growing(shape_on(false), 1, {3}));
  cluster.create_all();
  ASSERT_NO_FATAL_FAILURE(cluster.open(1));
  EXPECT_EQ(outcome_of(cluster.node(1).set_peers({})), Code::invalid);
  EXPECT_EQ(outcome_of(cluster.node(1).set_peers(cluster.options(2).peers)),
            adapter_wanted() != nullptr ? Code::ok : Code::unsupported);
  EXPECT_EQ(outcome_of(cluster.node(1).set_peers(cluster.options(3).peers)), Code::unsupported);
  EXPECT_EQ(cluster.node(1).peers().size(), 3U);
  EXPECT_TRUE(cluster.spreads("goes on"));
}

TEST(Nodes_R52, FollowersOfARemovedNodeElect) {
  ChangingCluster cluster(shape_on(true));
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const int gone = cluster.leader();
  std::vector<PeerOptions> rest = cluster.options(1).peers;
  rest.erase(rest.begin() + gone - 1);
  for (const PeerOptions& peer : rest) must(cluster.node(peer.id.value).set_peers(rest));
  cluster.close(gone);
  EXPECT_NE(cluster.leader(), 0);
}

TEST(Nodes_R52, OnlyHostsHearOfALog) {
  ChangingCluster cluster(growing(shape_on(true), 2));
  cluster.create_all();
  ASSERT_NO_FATAL_FAILURE(cluster.open(2));
  must(cluster.node(2).remove_log("main"));
  must(cluster.node(2).add_log(cluster.options(2).logs[0], set_of({2, 3})));
  ASSERT_NO_FATAL_FAILURE(cluster.open(1));
  ASSERT_EQ(cluster.leader({}, {2}), 1);
  EXPECT_EQ(cluster.change_members(1, {.add = set_of({2})}, kSecondNs), Code::not_found);
  cluster.node(2).set_hosts("main", set_of({1, 2}));
  EXPECT_EQ(cluster.change_members(1, {.add = set_of({2})}), Code::ok);
}

}  // namespace
}  // namespace caisson::engine_test
