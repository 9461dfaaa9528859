// SPDX-License-Identifier: BSD-3-Clause
// A state machine on real engines: answers, snapshots, trims, new members, and refusals.
#include "caisson/recipes/map.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/remote_log.hpp"
#include "recipes/deadline.hpp"
#include "tests/recipes/site.hpp"
#include "tests/recipes/toy_log.hpp"

namespace caisson::recipes {
namespace {

struct Tallied {
  explicit Tallied(Log& log, const Options& options = kPatient)
      : handle(must(StateMachine::open(log, "toy", tally, options))) {}
  uint64_t count() {
    must(handle.sync());
    return tally->count;
  }
  // Each command takes more than a 1000th of the ring.
  void post(uint64_t commands) {
    for (uint64_t i = 0; i < commands; ++i) must(handle.post(std::string(1000, 'x')));
    must(handle.flush());
  }
  std::shared_ptr<Tally> tally = std::make_shared<Tally>();
  StateMachine handle;
};

Result<StateMachine> open_tally(Log& log) {
  return StateMachine::open(log, "toy", std::make_shared<Tally>(), kPatient);
}

TEST(StateMachine, HandlesOnEveryReplicaAndClientGetTheirAnswersOverFailovers) {
  Site site;
  std::array<Tallied, 3> all{Tallied(site.at_leader()), Tallied(site.at_follower()),
                             Tallied(site.of_client())};
  uint64_t count = 0;
  for (int round = 0; round < 3; ++round) {
    for (Tallied& each : all) {
      EXPECT_EQ(must(each.handle.submit("one")).bytes, std::to_string(++count));
      must(each.handle.flush());
    }
    for (int i = 0; i < 200; ++i, ++count)
      must(all.at(static_cast<size_t>(round)).handle.post("many"));
    site.move_the_lead();
    must(all.at(static_cast<size_t>(round)).handle.flush());
  }
  for (Tallied& each : all) EXPECT_EQ(each.count(), count);
}

TEST(StateMachine, RingWrapsUnderAnyWriterAndLateHandlesLoadASnapshot) {
  Site site;
  Tallied idle(site.at_leader());
  for (Log* const log : {&site.at_follower(), &site.of_client(), &site.at_leader()})
    Tallied(*log).post(2000);
  EXPECT_GT(site.at_leader().marks().trimmed.value, 5000u);
  EXPECT_EQ(idle.count(), 6000u);
  EXPECT_EQ(Tallied(site.of_client()).tally->bytes, 6'000'000u);
}

TEST(StateMachine, NewMemberGetsTheStateOfATrimmedLog) {
  engine_test::Shape shape = site_shape();
  shape.replicas = 4;
  shape.adjust = [](EngineOptions& options) {
    options.peers[3].spare = options.server.enabled = true;
  };
  Site site(shape);
  Tallied(site.at_leader()).post(1500);
  ASSERT_TRUE(site.until([&] {
    return site.at_leader().change_members({.add = just(ReplicaId{4})}, kPatienceNs) == Code::ok;
  }));
  EXPECT_EQ(must(Tallied(site.log(4)).handle.submit("x")).bytes, "1501");
}

TEST(StateMachine, CommandsStopAtHalfTheRingWhileAVoterIsAwayAndThenGoOn) {
  Site site(waiting_shape());
  const int away = site.leader() % 3 + 1;
  Tallied writer(site.at_leader(), {.timeout_ns = kSecondNs});
  site.close(away);
  Result<Answer> answer;
  while (answer) answer = writer.handle.submit(std::string(1000, 'x'));
  ASSERT_LT(writer.handle.commands(), 500u);
  expect_error(answer, Code::again,
               "replica " + std::to_string(away) + " keeps it from being trimmed");
  const uint64_t taken = writer.handle.commands();
  EXPECT_GT(taken, 400u);
  site.open(away);
  Tallied later(site.at_follower());
  later.post(2000);
  EXPECT_EQ(later.count(), taken + 2000);
}

void expect_commands_without_a_voter(bool archives) {
  engine_test::Shape shape = site_shape();
  shape.adjust = [archives](EngineOptions& options) {
    options.logs[0].absent = AbsentPolicy::demote;
    if (archives) options.logs[0].archive = options.directory + "/archive";
  };
  Site site(shape);
  const int first = site.leader(), away = first % 3 + 1, other = away % 3 + 1;
  site.close(away);
  Tallied(site.at_leader()).post(10'000);
  ASSERT_TRUE(site.until([&] {
    (void)site.log(first).hand_over(engine_test::replica(other), kSecondNs);
    return site.log(other).leadership().is_self;
  }));
  site.open(away);
  ASSERT_TRUE(site.until([&] {
    const Members members = site.log(other).members();
    return members.settled() && members.voters.count() == 3;
  }));
  EXPECT_EQ(Tallied(site.log(away)).count(), 10'000u);
}

TEST(StateMachine, AbsentVoterThatMayBeDemotedStopsNoCommand) {
  expect_commands_without_a_voter(false);
}
TEST(StateMachine, AbsentVoterStopsNoCommandOfALogWithArchives) {
  expect_commands_without_a_voter(true);
}

TEST(StateMachine, LogWithRetentionIsRefused) {
  engine_test::Shape shape = site_shape();
  shape.adjust = [](EngineOptions& options) { options.logs[0].retention_age_ms = 60'000; };
  Site site(shape);
  const auto opened = open_tally(site.at_leader());
  ASSERT_FALSE(opened);
  EXPECT_NE(opened.error().message.find("its retention would drop"), std::string::npos);
}

TEST(StateMachine, CommandThatTimesOutIsAppliedOnceAndItsAnswerCanBeFetched) {
  Site site;
  Tallied writer(site.of_client(), {.timeout_ns = 2 * kSecondNs});
  must(writer.handle.submit("first"));
  for (int id = 1; id <= 3; ++id) site.close(id);
  EXPECT_EQ(writer.handle.submit("second").error().code, Code::timed_out);
  for (int id = 1; id <= 3; ++id) site.open(id);
  Result<Answer> answer;
  ASSERT_TRUE(site.until([&] { return (answer = writer.handle.last_answer()).has_value(); }));
  EXPECT_EQ(answer->bytes, "2");
  EXPECT_EQ(Tallied(site.at_leader()).count(), 2u);
}

TEST(StateMachine, WaitForTheAppendCountsAgainstTheTimeOfTheCall) {
  Deadline deadline(kMillisecondNs);
  EXPECT_EQ(deadline.roughly_left_ns(), kMillisecondNs);
  std::this_thread::sleep_for(std::chrono::nanoseconds(kMillisecondNs + kTickNsMax));
  EXPECT_TRUE(deadline.passed());
}

TEST(StateMachine, NamedHandleSucceedsItsPredecessorAndShutsItOut) {
  Site site;
  const Options named{.timeout_ns = kPatienceNs, .name = "billing"};
  Tallied first(site.at_leader(), named);
  first.post(3);
  Tallied(site.at_leader()).post(1500);
  Tallied second(site.of_client(), named);
  EXPECT_EQ(second.handle.commands(), 3u);
  EXPECT_EQ(must(second.handle.last_answer()).bytes, "3");
  must(first.handle.post("late"));
  Tallied(site.at_leader()).post(1500);  // trims the refused command away
  expect_error(first.handle.flush(), Code::stale_stream, "stop using this one");
  EXPECT_EQ(must(second.handle.submit("x")).bytes, "3004");
}

TEST(StateMachine, SnapshotOfADeadAuthorIsSuperseded) {
  Site site;
  Tallied writer(site.at_leader());
  writer.post(1);
  std::string begun;
  write_record({Record::Kind::snapshot, 1}, begun);
  ASSERT_EQ(must(site.at_leader().appender())->append(as_bytes(begun)).code, Code::ok);
  writer.post(1500);
  EXPECT_EQ(Tallied(site.of_client()).count(), 1501u);
}

TEST(StateMachine, FullStateRefusesGrowthAndTakesDeletions) {
  Site site;
  Map map = must(Map::open(site.at_leader(), kPatient));
  Result<void> put;
  int keys = 0;
  while ((put = map.put(std::to_string(keys), std::string(1000, 'x')))) ++keys;
  expect_error(put, Code::no_space, "an eighth of the ring");
  EXPECT_GT(keys, 120);
  for (int round = 0; round < 3000; ++round) must(map.erase(std::string(1000, 'y')));
  for (int key = 100; key < keys; ++key) must(map.erase(std::to_string(key)));
  must(map.put("fits", "again"));
  EXPECT_EQ(must(must(Map::open(site.of_client(), kPatient)).list("")).size(), 101u);
}

// A full ring lets calls time out. The test then still fails within the minute that a mutant has.
constexpr uint64_t kFullRingNs = 20 * kSecondNs;

TEST(StateMachine, ManyIdleHandlesDoNotFillTheRing) {
  Site site;
  Log& log = site.at_leader();
  std::vector<Tallied> all;
  for (int i = 0; i < 300; ++i) all.emplace_back(log, Options{kFullRingNs}).post(1);
  std::this_thread::sleep_for(std::chrono::milliseconds(150));  // all become idle
  for (Tallied& each : all) {
    must(each.handle.post(std::string(4000, 'x')));
    must(each.handle.flush());
  }
  EXPECT_EQ(Tallied(log).count(), 600u);
}

// Each command adds 4,000 bytes, or removes all.
struct Balloon : Machine {
  Result<std::string> apply(std::string_view command, Context& /*context*/) override {
    state = command == "blow" ? state + std::string(4000, 'x') : "";
    return std::string();
  }
  std::string save() const override { return state; }
  bool load(std::string_view saved) override { return (state = saved), true; }
  bool may_grow(std::string_view command) const override { return command == "blow"; }
  std::string state;
};

TEST(StateMachine, StateBeyondTheRingGetsNoSnapshotAndCanBeEmptied) {
  Site site;
  const auto open = [&](const Options& options) {
    return must(StateMachine::open(site.at_leader(), "b", std::make_shared<Balloon>(), options));
  };
  StateMachine first = open({kFullRingNs});
  Result<Answer> answer;
  while (answer) answer = first.submit("blow");
  expect_error(answer, Code::no_space, "remove some of it");
  must(open({kFullRingNs, "a restart"}).submit("pop"));
  must(first.snapshot());
  must(first.submit("blow"));
}

TEST(StateMachine, UnsuitableLogsAndCommandsAreRefusedWithTheCure) {
  engine_test::Shape shape = site_shape({"main", "data", "manual"});
  shape.adjust = [](EngineOptions& options) {
    options.logs[2].auto_apply = false;
    options.server.enabled = true;
  };
  Site site(shape);
  ASSERT_EQ(must(site.at_leader("data").appender())->append(as_bytes("an order")).code, Code::ok);
  expect_error(open_tally(site.at_leader("data")), Code::invalid, "a log of its own");
  expect_error(open_tally(site.at_leader("manual")), Code::invalid, "auto_apply = true");

  Log& log = site.at_leader();
  Map early = must(Map::open(log, kPatient));
  Tallied first(log);
  first.post(1);
  expect_error(early.put("a", "b"), Code::invalid, "belongs to the recipe 'toy'");
  expect_error(first.handle.submit(std::string(4097, 'x')), Code::too_large, "limit of 4096");
  expect_error(Tallied(log, {.read_only = true}).handle.submit("x"), Code::denied, "read_only");

  const auto appender = must(log.appender());
  ASSERT_EQ(appender->append(as_bytes("a stray line")).code, Code::ok);
  EXPECT_EQ(must(first.handle.submit("x")).bytes, "2");
  const Position through{first.handle.applied().value - 1};
  ASSERT_TRUE(site.until([&] {
    const auto forced = engine::HandleAccess::remote(log).call<client::protocol::Trimmed>(
        client::protocol::Trim{0, through, true}, client::Needs::leader, deadline_in(kPatienceNs));
    return first.handle.poll() && must(forced).code == Code::ok;
  }));
  expect_error(open_tally(log), Code::trimmed, "call snapshot()");
  must(first.handle.snapshot());
  EXPECT_EQ(Tallied(log).count(), 2u);

  ASSERT_EQ(appender->append(as_bytes("\xca\x15\x02 of a later format")).code, Code::ok);
  expect_error(first.handle.sync(), Code::wrong_version, "upgrade this program");
}

TEST(StateMachine, HandleRunsAnEngineWithAnInlinePoller) {
  engine_test::Shape shape = site_shape();
  shape.replicas = 1;
  shape.runs_inline = true;
  Site site(shape);
  Tallied writer(site.at_leader());
  writer.post(3000);
  EXPECT_EQ(must(writer.handle.submit("x")).bytes, "3001");
}

}  // namespace
}  // namespace caisson::recipes
