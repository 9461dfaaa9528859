// SPDX-License-Identifier: BSD-3-Clause
// The key-value map.
#include "caisson/recipes/map.hpp"

#include "tests/client/set_back.hpp"
#include "tests/recipes/site.hpp"

namespace caisson::recipes {
namespace {

TEST(Map, ReadSeesEveryEarlierWriteOfAnotherHandle) {
  Site site;
  Map writer = must(Map::open(site.at_leader(), kPatient));
  Map reader = must(Map::open(site.of_client(), kPatient));
  const std::string key("any\0bytes\xff", 10);
  for (int i = 0; i < 100; ++i) {
    must(writer.put(key, std::to_string(i)));
    ASSERT_EQ(must(reader.get(key)).value_or(Value{}).bytes, std::to_string(i));
  }
  EXPECT_FALSE(must(reader.compare_and_set(key, "98", "stale")));
  EXPECT_FALSE(must(reader.compare_and_set(key, std::nullopt, "exists")));
  EXPECT_TRUE(must(reader.compare_and_set(key, "99", "-5")));
  EXPECT_EQ(must(writer.increment(key, 7)), 2);
  must(reader.erase(key));
  EXPECT_FALSE(must(writer.get(key)));
  EXPECT_EQ(must(writer.increment(key)), 1);
}

TEST(Map, TransactionWritesAllKeysOrNone) {
  Site site;
  Map map = must(Map::open(site.at_leader(), kPatient));
  const Position version = must(map.transact(Transaction().put("a", "1").put("text", "x"))).version;
  const auto before = must(map.list(""));
  const Outcome refused =
      must(map.transact(Transaction().put("b", "2").if_equal("a", "0").get("a")));
  EXPECT_FALSE(refused.applied);
  EXPECT_THAT(refused.values, ElementsAre(Value{"1", version}));
  expect_error(map.transact(Transaction().put("b", "2").increment("text", 1)), Code::invalid,
               "key 'text' holds 'x'");
  expect_error(map.transact(Transaction().increment("a", INT64_MAX - 1).increment("a", 1)),
               Code::invalid, "64 bits");
  EXPECT_EQ(must(map.list("")), before);
  const Outcome done = must(map.transact(Transaction()
                                             .if_version("a", version)
                                             .if_version("b", {})
                                             .erase("text")
                                             .increment("text", 4)
                                             .get("b")));
  EXPECT_TRUE(done.applied);
  EXPECT_THAT(done.values, ElementsAre(Value{"4", done.version}, std::nullopt));
  EXPECT_EQ(must(map.last_outcome()).values, done.values);

  must(map.transact_async(Transaction().if_equal("a", "0").put("b", "refused")));
  must(map.transact_async(Transaction().if_equal("a", "1").put("c", "3").erase("a").erase("text")));
  EXPECT_THAT(must(map.list("")), ElementsAre(testing::Key("c")));
}

TEST(Map, WatchGetsEveryChangeOrSaysThatItMissedSome) {
  Site site;
  Map writer = must(Map::open(site.at_leader(), kPatient));
  Map watcher = must(Map::open(site.at_follower(), kPatient));
  must(writer.put("app/a", "1"));
  Watch watch = must(watcher.watch("app/"));
  EXPECT_EQ(watch.initial.at("app/a").bytes, "1");
  EXPECT_EQ(watcher.next_change(watch, kMsNs).error().code, Code::timed_out);
  const Position at =
      must(writer.transact(
               Transaction().put("app/b", "2").put("other", "3").erase("app/a").erase("app/c")))
          .version;
  EXPECT_EQ(must(watcher.next_change(watch, kPatienceNs)), (Change{"app/b", "2", at}));
  EXPECT_EQ(must(watcher.next_change(watch, kPatienceNs)), (Change{"app/a", std::nullopt, at}));
  for (int i = 0; i < 1500; ++i) must(writer.put_async("app/b", std::string(1000, 'x')));
  expect_error(watcher.next_change(watch, kPatienceNs), Code::trimmed, "begin a new one");
}

TEST(Map, HandleAndWatchThatHaveAppliedLostCommandsFail) {
  Site site;
  Map ahead = must(Map::open(site.of_client(), kPatient));
  Map watcher = must(Map::open(site.of_client(), kPatient));
  must(ahead.put("key", "kept"));
  Watch watch = must(watcher.watch(""));
  ASSERT_NO_FATAL_FAILURE(engine_test::set_back(site, [&] {
    must(ahead.put("key", "lost"));
    must(ahead.get("key"));  // a put need not wait until its own handle has applied it
    EXPECT_EQ(must(watcher.next_change(watch, kPatienceNs)).value, "lost");
  }));
  Map fresh = must(Map::open(site.log(3), kPatient));
  for (int i = 0; i < 20; ++i) must(fresh.increment("count"));
  expect_error(watcher.next_change(watch, kPatienceNs), Code::set_back, "open a new handle");
  expect_error(ahead.get("key"), Code::set_back, "open a new handle");
  expect_error(ahead.put("key", "stale"), Code::set_back, "open a new handle");
  EXPECT_EQ(must(fresh.get("key")).value().bytes, "kept");
}

TEST(Map, FullMapTakesOnlyPutsThatEnlargeNoValue) {
  Site site;
  Map map = must(Map::open(site.at_leader(), kPatient));
  const std::string large(3500, 'x');
  for (int i = 0; map.put(std::to_string(i), large); ++i) ASSERT_LT(i, 100);
  expect_error(map.put("new", ""), Code::no_space, "an eighth");
  expect_error(map.put("0", large + "x"), Code::no_space, "an eighth");
  expect_error(map.transact(Transaction().put("0", "").put("new", large)), Code::no_space,
               "an eighth");
  must(map.put("0", std::string(large.size(), 'y')));
  must(map.put("1", ""));
  EXPECT_EQ(must(map.get("1")).value().bytes, "");
}

}  // namespace
}  // namespace caisson::recipes
