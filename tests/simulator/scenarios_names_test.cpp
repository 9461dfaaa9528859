// SPDX-License-Identifier: BSD-3-Clause
// Named requests (R49) under failovers, trims and restarts.
#include <gtest/gtest.h>

#include "core/replication/leader/ring_room.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

// A stream of named requests. The payload of each is its name, unless the test says otherwise.
class NamedStream {
 public:
  using Answer = std::shared_ptr<replication::Resolution>;  // not_yet: none so far
  NamedStream(World& world, uint64_t client) : world_(world), client_(client) {}

  // Sends the next request of the stream, or the last one again if that was not acknowledged.
  Answer send(uint8_t id, const std::string& name, const std::string& more = {},
              Durability level = Durability::persisted) {
    if (last_ != nullptr && last_->code == Code::ok) ++sequence_;
    last_ = std::make_shared<replication::Resolution>(
        replication::Resolution{0, Code::not_leader, {}, {}});
    if (id == 0 || !world_.machine(id).turns()) return last_;
    // Like a real client, it shuns a deposed leader, to which the stream would seem to have a gap.
    const Term term = world_.machine(id).replica->status().promised;
    if (term < latest_) return last_;
    latest_ = term;
    const std::string payload = name + more;
    const replication::Payload bytes = std::as_bytes(std::span(payload));
    replication::Submission s{{client_, 1, sequence_}, {&bytes, 1}, 0, level};
    s.name = name;
    last_->code =
        world_.submit(id, s, {[answer = last_](const replication::Resolution& r) { *answer = r; }})
            .code;
    if (last_->code != Code::ok) return last_;
    world_.record(
        {.what = What::submit, .id = {client_, 1, sequence_}, .digest = digest_of(bytes)});
    last_->code = Code::not_yet;
    return last_;
  }
  // Sends a request to the leader until the answer is definite.
  replication::Resolution ask(const std::string& name, const std::string& more = {}) {
    for (int attempt = 0; attempt < 200; ++attempt) {
      const Answer answer = send(world_.leader(), name, more);
      world_.run_until([&] { return answer->code != Code::not_yet; }, 3 * kMs);
      const Code code = answer->code;
      if (code == Code::ok || code >= Code::invalid) return *answer;
      last_.reset();
      world_.run_for(kMs / 2);
    }
    world_.breach("LIVE", "the request " + name + " is not answered");
    return {0, Code::timed_out, {}, {}};
  }
  // The answer to the last request is lost on its way.
  void lose_answer() { last_.reset(); }

 private:
  World& world_;
  const uint64_t client_;
  uint64_t sequence_ = 1;
  Term latest_;
  Answer last_;
};

constexpr uint64_t kShortTickNs = 2 * kMs;
// This time has as many short ticks as 30 s have real ones.
constexpr uint64_t kShortLifeNs = 30'000 * kMs / log::kNameTickNs * kShortTickNs;

WorldOptions world_of_names(uint64_t seed, uint64_t name_entries = 1'000'000,
                            uint64_t tick_ns = log::kNameTickNs) {
  WorldOptions options = quiet_world(seed);
  options.trims = false;
  options.name_entries = name_entries;
  options.adjust = [tick_ns](replication::ReplicaOptions& o) { o.name_tick_ns = tick_ns; };
  return options;
}

const log::RecentNames& recent_names(World& world, uint8_t id) {
  return world.machine(id).replica->log().names().recent();
}

void require_of_names(World& world, bool holds, const std::string& what) {
  if (!holds) world.breach("R49", what);
}

void trim_names_through(World& world, Position through) {
  const bool done = world.run_until(
      [&] {
        if (world.leader() == 0) return false;
        Machine& leader = world.machine(world.leader());
        world.inside(leader, [&] { (void)leader.replica->trim(through, nullptr); });
        return std::ranges::all_of(world.ids(), [&](uint8_t id) {
          return world.machine(id).replica->log().trimmed() >= through;
        });
      },
      60 * kMs);
  if (!done) world.breach("LIVE", "the log is not trimmed");
}

void strike_names(World& world, Script& script) {
  const uint8_t leader = script.await_leader();
  if (leader == 0) return;
  world.run_for(world.random().below(20 * kUs));
  switch (world.random().below(8)) {
    case 0: world.kill(leader); break;
    case 1: world.power_cut_all(); break;
    case 2:
      world.isolate(leader);
      script.await_successor(leader);
      break;
    case 3:
      return trim_names_through(world, Position{world.committed_max() - world.random().below(3)});
    default: return;
  }
  world.heal();
}

TEST(Names_R49, EveryClientGetsTheFirstPositionWhateverFails) {
  const Outcome sum = over_seeds(1, kSanitized ? 5 : 40, [](uint64_t seed) {
    // With odd seeds, only their time keeps the names.
    World world(world_of_names(seed, seed % 2 == 0 ? 1'000'000 : 1));
    Script script(world);
    script.await_service();
    std::array streams{NamedStream(world, 7), NamedStream(world, 8)};
    std::map<std::string, Token> firsts;
    for (int i = 0; i < 60; ++i) {
      const std::string name = "order-" + std::to_string(world.random().below(30));
      for (NamedStream& stream : streams) stream.send(world.leader(), name);
      strike_names(world, script);
      if (world.random().below(2) == 0) script.await_service();
      for (NamedStream& stream : streams) {
        stream.lose_answer();
        const auto done = stream.ask(name);
        const Token first = firsts.try_emplace(name, Token{done.term, done.position}).first->second;
        require_of_names(world, done.code == Code::ok && first == Token{done.term, done.position},
                         name + " has two answers: " + std::string(caisson::name(done.code)) +
                             " at " + std::to_string(done.position.value) + ", first at " +
                             std::to_string(first.position.value));
      }
    }
    world.run_for(kMs);
    for (const auto& [name, first] : firsts) {
      std::set<Token> places;
      for (const Event& e : world.history()) {
        if (e.what == What::expose && e.digest == digest_of(std::as_bytes(std::span(name))))
          places.insert({Term{e.term}, Position{e.position}});
      }
      require_of_names(world, places == std::set{first},
                       name + " is not in the log once, where it was answered");
    }
    return conclude(world);
  });
  EXPECT_GT(sum.elections, 50u);
}

TEST(Names_R49, SuffixThatIsCutOffTakesItsNamesBack) {
  over_seeds(1, 10, [](uint64_t seed) {
    World world(world_of_names(seed));
    Script script(world);
    const uint8_t old = script.await_service();
    NamedStream(world, 6).ask("before");
    world.isolate(old);
    const auto first = NamedStream(world, 7).send(old, "lost", "", Durability::local);
    const auto second = NamedStream(world, 8).send(old, "lost");
    const auto other = NamedStream(world, 9).send(old, "lost", "!");
    script.await_successor(old);
    require_of_names(world, first->code == Code::ok && second->code != Code::ok,
                     "a repeat does not wait for its own level");
    require_of_names(world, other->code == Code::again,
                     "other bytes are refused before the first request is committed");
    script.reconnect(old);
    world.run_for(10 * kMs);
    require_of_names(world, second->code == Code::not_appended,
                     "a repeat does not share the fate of the first request");
    // Without a restart, which would read the table from the log again.
    world.run_until([&] { return world.hand_over(old) == Code::ok; }, 20 * kMs);
    require_of_names(world, world.run_until([&] { return world.leader() == old; }, 20 * kMs),
                     "the old leader does not lead again");
    require_of_names(world, NamedStream(world, 10).ask("lost", "?").code == Code::ok,
                     "a lost name is still taken");
    return conclude(world);
  });
}

TEST(Names_R49, FullTableRefusesNewNamesAndKeepsEachForItsEntries) {
  constexpr uint64_t kEntries = 200;
  World world(world_of_names(1, kEntries, kShortTickNs));
  Script script(world);
  const uint8_t leader = script.await_service();
  NamedStream stream(world, 7);
  const Position first = stream.ask("0").position;
  for (uint64_t i = 1; i < log::names_max(world.options().ring_bytes); ++i)
    ASSERT_EQ(stream.ask(std::to_string(i)).code, Code::ok);
  EXPECT_EQ(stream.ask("new").code, Code::no_space);
  EXPECT_EQ(stream.ask("0", "other bytes").code, Code::identity_reused);
  world.run_for(2 * kShortLifeNs);
  while (script.tail_position(leader) < first + kEntries) ASSERT_EQ(stream.ask("1").code, Code::ok);
  EXPECT_EQ(stream.ask("new").code, Code::no_space);
  EXPECT_EQ(stream.ask("0").position, first);
  stream.lose_answer();
  EXPECT_EQ(stream.ask("0").position, first)
      << "a retry gets its answer also after the name is forgotten";
  EXPECT_GT(stream.ask("0", "other bytes").position, first + kEntries);
  expect_sound(conclude(world), 1);
}

TEST(Names_R49, DefaultNeverFillsTheTableAndAFullRingCanBeTrimmed) {
  World world(world_of_names(1, 0));
  Script script(world);
  const uint8_t leader = script.await_service();
  NamedStream stream(world, 7);
  int laps = 0;
  for (int i = 100'000; laps < 3 && !HasFailure(); ++i) {
    const auto answer =
        stream.send(leader, std::string(kRequestNameBytesMax - 6, 'n') + std::to_string(i));
    world.run_until([&] { return answer->code != Code::not_yet; }, 3 * kMs);
    if (answer->code == Code::ok) continue;
    EXPECT_EQ(answer->code, Code::again);
    trim_names_through(world, Position{world.committed_max()});
    ++laps;
  }
  expect_sound(conclude(world), 1);
}

TEST(Names_R49, NameIsKeptForItsTimeWhateverIsAppendedAndHoweverClocksStep) {
  over_seeds(1, kSanitized ? 2 : 8, [](uint64_t seed) {
    World world(world_of_names(seed, 1, kShortTickNs));
    Script script(world);
    script.await_service();
    NamedStream stream(world, 7);
    stream.ask("earlier");
    world.run_for(world.random().below(kShortTickNs));
    const uint64_t end_ns = world.now() + kShortLifeNs;
    const Position first = stream.ask("order").position;
    for (int round = 0; world.now() < end_ns; ++round) {
      if (round == 3 || round == 9) {
        for (const uint8_t id : world.ids()) world.machine(id).clock_offset_ns += 3600'000'000'000;
      }
      // Faults make a name last longer, so half of the runs have none.
      if (seed % 2 == 0) strike_names(world, script);
      stream.ask("other-" + std::to_string(round));
      const Position again = stream.ask("order").position;
      require_of_names(world, again == first || world.now() >= end_ns, "a name expires early");
      world.run_for(kShortTickNs / 2);
    }
    script.await_service();
    world.run_for(kShortLifeNs * 3 / 2);
    for (const uint8_t id : world.ids())
      require_of_names(world, recent_names(world, id).empty(), "an idle log keeps its names");
    require_of_names(world, stream.ask("order").position > first, "a name never expires");
    return conclude(world);
  });
}

// Sends new names for `ns` as fast as they are taken. Returns the longest wait for one.
uint64_t flood_with_names(World& world, NamedStream& stream, uint64_t ns) {
  const uint64_t ring_bytes = world.options().ring_bytes;
  uint64_t longest_ns = 0;
  for (const uint64_t end_ns = world.now() + ns; world.now() < end_ns;) {
    const log::LogState& log = world.machine(world.leader()).replica->log();
    if (log.tail().end - log.trim_cursor().end > ring_bytes / 2)
      trim_names_through(world, Position{world.committed_max()});
    const uint64_t asked_ns = world.now();
    require_of_names(world, stream.ask(std::to_string(asked_ns)).code == Code::ok,
                     "a new name is refused");
    longest_ns = std::max(longest_ns, world.now() - asked_ns);
    require_of_names(
        world,
        recent_names(world, world.leader()).ring_bytes() <= log::recent_names_bytes_max(ring_bytes),
        "the names outgrow their room");
  }
  return longest_ns;
}

TEST(Names_R49, FloodOfNamesWaitsBrieflyAndLeavesRoomForItsCheckpoint) {
  World world(world_of_names(1, 0, kShortTickNs));
  Script script(world);
  const uint8_t old = script.await_service();
  NamedStream stream(world, 7);
  const uint64_t longest_ns = flood_with_names(world, stream, kShortLifeNs * 5 / 4);
  EXPECT_GT(longest_ns, kShortTickNs / 2);
  EXPECT_LT(longest_ns, 4 * kShortTickNs);
  world.kill(old);
  world.start(old);
  const uint8_t leader = script.await_service();
  EXPECT_LT(flood_with_names(world, stream, kShortLifeNs * 3 / 4), 4 * kShortTickNs)
      << "the next leader knows the age of the names";
  ASSERT_EQ(world.leader(), leader);
  NamedStream::Answer plain;
  do {
    plain = stream.send(leader, "", std::string(900, 'x') + std::to_string(world.now()));
    world.run_until([&] { return plain->code != Code::not_yet; }, 3 * kMs);
  } while (plain->code == Code::ok);
  EXPECT_EQ(plain->code, Code::again);
  const log::LogState& log = world.machine(leader).replica->log();
  const uint64_t ring_bytes = world.options().ring_bytes;
  EXPECT_GT(recent_names(world, leader).ring_bytes(), ring_bytes / 16);
  EXPECT_GE(
      log.window_end() - log.tail().end + ring_bytes / 64,
      replication::headroom_bytes(ring_bytes, true) + recent_names(world, leader).ring_bytes());
  trim_names_through(world, Position{world.committed_max()});
  expect_sound(conclude(world), 1);
}

TEST(Names_R49, TicksWaitForTheFormatLevel) {
  World world(world_of_names(1));
  world.machine(3).older_level = true;
  Script script(world);
  const uint8_t leader = script.await_service();
  NamedStream stream(world, 7);
  const Position first = stream.ask("order").position;
  EXPECT_TRUE(recent_names(world, leader).empty());
  world.kill(3);
  world.machine(3).older_level = false;
  world.start(3);
  EXPECT_TRUE(world.run_until(
      [&] { return world.machine(3).replica->log().format_level() >= log::kRecentNamesLevel; },
      200 * kMs));
  EXPECT_EQ(stream.ask("order").position, first);
  EXPECT_EQ(stream.ask("later").code, Code::ok);
  EXPECT_FALSE(recent_names(world, world.leader()).empty());
  expect_sound(conclude(world), 1);
}

TEST(Names_R49, FirstNameIsAcceptedWhileAMemberIsDown) {
  World world(world_of_names(1));
  Script script(world);
  const uint8_t absent = script.await_service();
  // After a restart, the other two have never heard from the absent one.
  for (const uint8_t id : world.ids()) world.kill(id);
  for (const uint8_t id : script.others(absent)) world.start(id);
  script.await_service();
  const auto first = NamedStream(world, 7).ask("order");
  EXPECT_EQ(first.code, Code::ok);
  world.start(absent);
  EXPECT_TRUE(
      world.run_until([&] { return script.tail_position(absent) >= first.position; }, 60 * kMs));
  EXPECT_EQ(NamedStream(world, 8).ask("order").position, first.position);
  expect_sound(conclude(world), 1);
}

}  // namespace
}  // namespace caisson::simtest
