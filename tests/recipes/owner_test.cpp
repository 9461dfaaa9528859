// SPDX-License-Identifier: BSD-3-Clause
// The nodes guard the state of a log's owner against programs, too (R72).
#include "base/log_owner.hpp"
#include "base/snapshot_finder.hpp"
#include "caisson/recipes/map.hpp"
#include "tests/recipes/site.hpp"
#include "tests/recipes/stores.hpp"

namespace caisson::recipes {
namespace {

// Returns the code once no replica or reader holds the trim any more.
Code trim_when_free(engine_test::Cluster& cluster, Log& log, Position through) {
  Code code = Code::again;
  cluster.until([&] {
    TrimHolder holder;
    code = log.trim(through, holder);
    return code != Code::again && (code != Code::held || holder.reader == kOwnerAsReader);
  });
  return code;
}

TEST(Owner_R72, ProgramCannotTrimAMapAway) {
  Site site;
  must(must(Map::open(site.of_client(), kPatient)).put("kept", "1"));
  for (const bool with_snapshot : {false, true}) {
    if (with_snapshot) {
      must(must(Map::open(site.of_client(), kPatient)).snapshot());
      site.move_the_lead();  // the entry that has named the owner is trimmed by now
    }
    for (Log* const log : {&site.at_leader(), &site.of_client()}) {
      EXPECT_EQ(must(log->status()).owner, "recipe");
      EXPECT_EQ(trim_when_free(site, *log, log->tail()), Code::held);
      EXPECT_EQ(trim_when_free(site, *log, must(log->ask_trimmable())), Code::ok);
    }
    EXPECT_TRUE(must(must(Map::open(site.of_client(), kPatient)).get("kept")));
  }
}

TEST(Owner_R72, EntriesThatOnlyLookLikeARecipeAndAStrangersClaimOwnNothing) {
  Site site;
  Log& log = site.at_leader();
  std::string record;
  write_record({Record::Kind::declare, 0, 0, 0, "map"}, record);
  const Position last =
      must(log.appender({.client = kStoreClient}))->append(as_bytes(record)).position;
  EXPECT_EQ(trim_when_free(site, log, last), Code::ok);
  EXPECT_EQ(must(log.status()).owner, "");
}

TEST(SnapshotFinder, FindsOnlyASnapshotOfWhichOneAuthorHasWrittenEveryPart) {
  SnapshotFinder finder;
  const auto take = [&](uint64_t author, uint64_t round, Position began, size_t part) {
    const std::string state = encode(Token{Term{1}, began}) + std::string(98, 's');
    std::string record;
    write_record({Record::Kind::snapshot_part, round, 40 * part, state.size(),
                  std::string_view(state).substr(40 * part, 40)},
                 record);
    finder.take(author, record);
    return finder.latest().value;
  };
  take(1, 1, Position{10}, 0);
  EXPECT_EQ(take(1, 1, Position{10}, 2), 0U) << "a part is missing";
  take(2, 1, Position{10}, 1);
  EXPECT_EQ(take(1, 1, Position{10}, 2), 0U) << "it was another author's";
  take(1, 1, Position{10}, 0);
  take(1, 1, Position{10}, 1);
  EXPECT_EQ(take(1, 1, Position{10}, 2), 10U) << "a part may be repeated";
  take(2, 2, Position{20}, 1);
  EXPECT_EQ(take(2, 2, Position{20}, 2), 10U) << "the first part is trimmed";
}

using store_test::Stores;
struct StoreOwner_R72 : Stores {
  void run_plain_node(int id) {
    stores.erase(id);
    cluster.open(id);
  }
};

TEST_P(StoreOwner_R72, VoterThatDoesNotRunTheStoreIsNoCopy) {
  start();
  trim_all();
  const int plain = follower();
  run_plain_node(plain);
  EXPECT_THAT(await_trouble("state", plain), testing::HasSubstr("without the log's owner (store)"));
  const auto health = must(store(leader()).engine().status()).health;
  EXPECT_EQ(health.value_or(monitoring::Health{}).logs.at(0).survives, 0U);
}

TEST_P(StoreOwner_R72, NodeThatDoesNotRunTheStoreGetsNoVote) {
  start();
  await("owner", [&] { return must(store(leader()).log().status()).owner == "store"; });
  cluster.open(kSpare);
  Code code = Code::not_found;
  await("answer", [&] {
    code = store(leader()).log().change_members({.add = just(replica(kSpare))}, kPatienceNs);
    return code != Code::not_found;
  });
  EXPECT_EQ(code, Code::unsupported);
}

TEST_P(StoreOwner_R72, LastReplicaWithTheStateStaysAndPlainNodesTrimNothing) {
  start();
  trim_all();
  const Position last = submit(leader());
  for (const int id : {1, 2}) run_plain_node(id);
  const auto lead_at_1 = [&] {
    for (Log* const log : {&cluster.log(2), &store(3).log()})
      (void)log->hand_over(replica(1), kSecondNs);
    return cluster.log(1).leadership().is_self;
  };
  await("plain leader", lead_at_1);
  Log& log = cluster.log(1);
  await("refusal", [&] {
    return log.change_members({.remove = just(replica(3)), .fewer_voters = true}, kSecondNs) !=
           Code::no_quorum;
  });
  EXPECT_TRUE(log.members().voters.has(replica(3)));
  TrimHolder holder;
  EXPECT_EQ(log.trim(last, holder), Code::held);
  EXPECT_EQ(holder.reader, kOwnerAsReader);
  expect_error(Map::open(log, kPatient), Code::invalid, "it holds a store");
}

INSTANTIATE_TEST_SUITE_P(With, StoreOwner_R72, testing::Bool(), store_test::archive_kind);

}  // namespace
}  // namespace caisson::recipes
