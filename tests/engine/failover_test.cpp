// SPDX-License-Identifier: BSD-3-Clause
// Leaders that stop, in one thread: an engine that is not turned is a process that is stopped
// (SIGSTOP).
#include <array>
#include <atomic>
#include <map>
#include <thread>

#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

// Every completion so far, by tag, in order of arrival.
using Told = std::map<uint64_t, std::vector<Completion>>;

void take_all(Appender& appender, Told& told) {
  std::array<Completion, 64> batch;
  const size_t n = appender.completions(batch);
  for (size_t i = 0; i < n; ++i) told[batch[i].tag].push_back(batch[i]);
}

bool settled(const Told& told, size_t tags) {
  return told.size() == tags && std::all_of(told.begin(), told.end(), [](const auto& one) {
           return one.second.back().code != Code::indefinite;
         });
}

// `first` stops, another leads and appends "elsewhere", `first` goes on. Who leads; 0: it failed.
int depose(Cluster& cluster, int first) {
  cluster.sleep(first);
  const int second = cluster.leader({}, {first});
  auto next = second != 0 ? cluster.appender(second, {.client = 8}) : nullptr;
  if (next == nullptr || next->append(bytes_of("elsewhere")).code != Code::ok) return 0;
  cluster.wake(first);
  return second;
}

// The others stop in turn until `first` leads again, and has decided an append.
Code append_leading_again(Cluster& cluster, int first, Appender& appender, std::string_view text) {
  Completion done;
  (void)cluster.until([&] {
    if (!cluster.log(first).leadership().is_self) {
      const int now = cluster.leader({}, {first});
      cluster.sleep(now);
      (void)cluster.leader({}, {now});
      cluster.wake(now);
    }
    done = appender.append(bytes_of(text), {.timeout_ns = kSecondNs});
    return done.code == Code::ok || done.code == Code::fenced;
  });
  return done.code;
}

TEST(Failover, AnotherLeaderServesWhenTheFirstStops) {
  Led led(inline_shape(), {.client = 42});
  ASSERT_NE(led.appender, nullptr);
  const Completion before = led.appender->append(bytes_of("before"));
  ASSERT_EQ(before.code, Code::ok);
  led.cluster.sleep(led.leader);
  const int second = led.cluster.leader({}, {led.leader});
  ASSERT_NE(second, 0);
  auto next = led.cluster.appender(second, {.client = 42, .resume = true});
  ASSERT_NE(next, nullptr);
  EXPECT_EQ(next->last_identity().sequence, 1u);
  const Completion after = next->append(bytes_of("after"));
  ASSERT_EQ(after.code, Code::ok);
  EXPECT_GT(after.token(), before.token());
  led.cluster.wake(led.leader);
  ASSERT_TRUE(led.cluster.until([&] { return led.log().tail() >= after.position; }));
  EXPECT_FALSE(led.log().leadership().is_self);
  for (int id = 1; id <= 3; ++id) {
    ASSERT_TRUE(led.cluster.until([&] { return led.cluster.log(id).tail() >= after.position; }));
    EXPECT_EQ(led.cluster.contents(id), (std::vector<std::string>{"before", "after"})) << id;
  }
}

TEST(Failover, AStandbyThatAwaitsLeadershipHasItsStreamOpen) {
  Cluster cluster;
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  const int first = cluster.leader();
  ASSERT_NE(first, 0);
  const int one = first % 3 + 1;
  const int other = one % 3 + 1;
  const auto refused = cluster.log(one).appender({.timeout_ns = kPatienceNs});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::not_leader) << "it did not ask to wait";
  const auto late = cluster.log(one).appender({.await_leadership = true, .timeout_ns = 1'000'000});
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, Code::timed_out);
  std::atomic<int> leads{0};
  std::atomic<int> ended{0};
  const auto stand_by = [&](int id) {
    auto opened = cluster.log(id).appender({.await_leadership = true, .timeout_ns = kPatienceNs});
    if (opened && (*opened)->append(bytes_of("on")).code == Code::ok) leads = id;
    ++ended;
  };
  std::thread a(stand_by, one);
  std::thread b(stand_by, other);
  cluster.close(first);
  EXPECT_TRUE(cluster.until([&] { return leads != 0 || ended == 2; }));
  EXPECT_TRUE(leads == one || leads == other);
  // Ends the other's wait.
  cluster.engine(one).close();
  cluster.engine(other).close();
  a.join();
  b.join();
}

TEST(Failover, AppendsOfADeposedLeaderAreIndefiniteThenDecided) {
  Led led(inline_shape(), {.client = 7, .outstanding_max = 64});
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("settled")).code, Code::ok);
  Told told;
  std::map<uint64_t, std::string> sent;
  for (uint64_t tag = 1; tag <= 50; ++tag) {
    sent[tag] = "outstanding " + std::to_string(tag);
    ASSERT_EQ(led.appender->append_async(bytes_of(sent[tag]), tag), Code::ok);
  }
  // Taken, and never turned again until the others have gone on without it.
  const int second = depose(led.cluster, led.leader);
  ASSERT_NE(second, 0);
  ASSERT_TRUE(led.cluster.until([&] {
    take_all(*led.appender, told);
    return settled(told, sent.size());
  })) << told.size();
  // Each resolves once for good, and what it says is true: the decided ones are a prefix (R4).
  const auto contents = led.cluster.contents(second);
  bool lost = false;
  for (const auto& [tag, completions] : told) {
    ASSERT_LE(completions.size(), 2u);
    if (completions.size() == 2) {
      EXPECT_EQ(completions[0].code, Code::indefinite);
    }
    const Completion& last = completions.back();
    const auto count = std::count(contents.begin(), contents.end(), sent[tag]);
    if (last.code == Code::ok) {
      EXPECT_FALSE(lost) << "a later append of the stream is in, an earlier one is not";
      EXPECT_EQ(count, 1) << tag;
      std::vector<std::byte> payload;
      ASSERT_EQ(led.cluster.log(second).read(last.position, payload), Code::ok);
      EXPECT_EQ(text_of(payload), sent[tag]);
    } else {
      EXPECT_EQ(last.code, Code::not_appended) << name(last.code);
      EXPECT_EQ(count, 0) << tag;
      lost = true;
    }
  }
  EXPECT_EQ(led.appender->append_async(bytes_of("x"), 99), Code::not_leader);
}

TEST(Failover, ALostBatchIsLostWhole) {
  Led led(inline_shape(), {.client = 7, .outstanding_max = 64});
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("settled")).code, Code::ok);
  constexpr size_t kBatch = 4;
  Told told;
  std::map<uint64_t, std::vector<std::string>> sent;
  for (uint64_t tag = 1; tag <= 8; ++tag) {
    std::vector<std::span<const std::byte>> batch;
    for (size_t i = 0; i < kBatch; ++i) {
      sent[tag].push_back(std::to_string(tag) + " of " + std::to_string(i));
    }
    for (const std::string& text : sent[tag]) batch.push_back(bytes_of(text));
    ASSERT_EQ(led.appender->append_batch_async(batch, tag), Code::ok);
  }
  const int second = depose(led.cluster, led.leader);
  ASSERT_NE(second, 0);
  ASSERT_TRUE(led.cluster.until([&] {
    take_all(*led.appender, told);
    return settled(told, sent.size());
  })) << told.size();
  const auto contents = led.cluster.contents(second);
  uint64_t held = 0;
  for (const auto& [tag, completions] : told) {
    const bool ok = completions.back().code == Code::ok;
    if (ok) {
      EXPECT_EQ(tag, ++held) << "what is held is a prefix";
    }
    for (const std::string& text : sent[tag]) {
      EXPECT_EQ(std::count(contents.begin(), contents.end(), text), ok ? 1 : 0) << text;
    }
  }
  const auto resumed = led.cluster.appender(second, {.client = 7, .resume = true});
  ASSERT_NE(resumed, nullptr);
  EXPECT_EQ(resumed->last_identity().sequence, contents.size() - 1)
      << "numbers without a gap; one entry is the other client's";
}

TEST(Failover, StreamIsFencedForGoodOnceAnotherReplicaHasLed) {
  Led led(inline_shape(), {.client = 7});
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("mine")).code, Code::ok);
  ASSERT_NE(depose(led.cluster, led.leader), 0);
  ASSERT_TRUE(led.cluster.until([&] { return !led.log().leadership().is_self; }));
  ASSERT_EQ(append_leading_again(led.cluster, led.leader, *led.appender, "blind"), Code::fenced);
  const std::array batch{bytes_of("blind"), bytes_of("blind")};
  EXPECT_EQ(led.appender->append_batch_async(batch, 1), Code::fenced);
  EXPECT_EQ(led.appender->append(bytes_of("blind"), {.name = "key"}).code, Code::fenced);
  auto claim = led.appender->claim(8);
  ASSERT_TRUE(claim);
  EXPECT_EQ(led.appender->submit(std::move(*claim), 8, 2), Code::fenced);
  const auto next = led.cluster.appender(led.leader, {.client = 7, .resume = true});
  ASSERT_NE(next, nullptr);
  EXPECT_EQ(next->append(bytes_of("anew")).code, Code::ok);
  EXPECT_EQ(led.cluster.contents(led.leader),
            (std::vector<std::string>{"mine", "elsewhere", "anew"}));
}

TEST(Failover, EntryThatWasAcknowledgedAndLostIsNotConfirmedByItsPosition) {
  Led led(inline_shape());
  ASSERT_NE(led.appender, nullptr);
  const Completion kept = led.appender->append(bytes_of("kept"));
  const int second = depose(led.cluster, led.leader);
  ASSERT_NE(second, 0);
  const Completion lost =
      led.appender->append(bytes_of("lost"), {.durability = Durability::volatile_});
  ASSERT_EQ(lost.code, Code::ok);
  ASSERT_TRUE(led.cluster.until([&] { return led.log().tail() >= lost.position; }));
  for (const int id : {led.leader, second}) {
    EXPECT_EQ(led.cluster.log(id).wait_for(kept.token(), kSecondNs), Code::ok);
    EXPECT_EQ(led.cluster.log(id).wait_for(lost.token(), kSecondNs), Code::not_appended);
  }
}

TEST(Failover, AMinoritySaysThatItDoesNotLead) {
  Cluster cluster(inline_shape());
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  const int first = cluster.leader();
  ASSERT_NE(first, 0);
  cluster.sleep(first);
  const int second = cluster.leader({}, {first});
  ASSERT_NE(second, 0);
  cluster.sleep(second);
  const int third = 6 - first - second;
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
  (void)cluster.until([&] { return std::chrono::steady_clock::now() > end; });
  EXPECT_FALSE(cluster.log(third).leadership().is_self);
  const auto refused = cluster.log(third).appender({.timeout_ns = kSecondNs});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::not_leader);
}

// ---- With poller threads ----

TEST(Fencing, StreamOfAPollerIsFencedAfterTheLeadHasLeftAndReturned) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  for (const int to : {led.leader % 3 + 1, led.leader}) {
    ASSERT_TRUE(led.cluster.until([&] {
      const int now = led.cluster.leader();
      if (now != to)
        (void)led.cluster.log(now).hand_over(ReplicaId{static_cast<uint8_t>(to)}, kSecondNs);
      return now == to;
    }));
  }
  ASSERT_EQ(led.appender->append_async(bytes_of("blind"), 1), Code::ok);
  EXPECT_EQ(led.appender->flush(kPatienceNs), Code::fenced);
  EXPECT_EQ(led.appender->append(bytes_of("blind")).code, Code::fenced);
  EXPECT_EQ(led.cluster.contents(led.leader), std::vector<std::string>());
}

TEST(Fencing, StreamGoesOnIfItsOwnReplicaIsElectedAgain) {
  Led led({.replicas = 2});
  // Either replica may win, so the election is repeated until the old leader does.
  ASSERT_TRUE(led.cluster.until([&] {
    led.appender = led.cluster.appender_at_leader(led.leader);
    const Completion first = led.appender->append(bytes_of("a"));
    const int other = 3 - led.leader;
    led.cluster.close(other);
    (void)led.appender->append(bytes_of("b"), {.durability = Durability::local});
    (void)led.cluster.until([&] { return !led.log().leadership().is_self; });
    led.cluster.open(other);
    (void)led.cluster.leader();
    const Completion next = led.appender->append(bytes_of("c"));
    return first.code == Code::ok && next.code == Code::ok && next.term > first.term;
  }));
}

TEST(Failover, ClosingTheLeaderLosesNothingAcknowledged) {
  // An emulated machine on a busy host stops a thread for 400 ms now and then.
  Cluster cluster({.suspect_after_us = adapter_wanted() != nullptr ? 1'000'000U : 200'000U});
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  std::vector<std::string> acknowledged;
  constexpr uint64_t kClient = 99;
  for (int round = 0; round < 3; ++round) {
    int leader = 0;
    auto appender = cluster.appender_at_leader(leader, {.client = kClient, .resume = true});
    ASSERT_NE(appender, nullptr);
    EXPECT_EQ(appender->last_identity().sequence, acknowledged.size());
    for (int i = 0; i < 200; ++i) {
      const std::string text = std::to_string(round) + "/" + std::to_string(i);
      const Completion done = appender->append(bytes_of(text));
      ASSERT_EQ(done.code, Code::ok) << name(done.code);
      acknowledged.push_back(text);
    }
    appender.reset();
    cluster.close(leader);
    ASSERT_NE(cluster.leader(), 0);
    cluster.open(leader);
    ASSERT_FALSE(HasFatalFailure());
  }
  for (int id = 1; id <= 3; ++id) {
    std::vector<std::string> found;
    (void)cluster.until([&] {
      found = cluster.contents(id);
      return found.size() >= acknowledged.size();
    });
    EXPECT_EQ(found, acknowledged) << "replica " << id;
  }
}

TEST(Failover, TheWholeClusterRestartsWithItsLog) {
  Cluster cluster;
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  std::vector<std::string> written;
  for (int round = 0; round < 3; ++round) {
    int leader = 0;
    auto appender = cluster.appender_at_leader(leader);
    ASSERT_NE(appender, nullptr);
    for (int i = 0; i < 100; ++i) {
      written.push_back(std::to_string(round) + "." + std::to_string(i));
      ASSERT_EQ(appender->append(bytes_of(written.back())).code, Code::ok);
    }
    appender.reset();
    for (int id = 1; id <= 3; ++id) cluster.close(id);
    for (int id = 1; id <= 3; ++id) cluster.open(id);
    ASSERT_FALSE(HasFatalFailure());
  }
  ASSERT_NE(cluster.leader(), 0);
  for (int id = 1; id <= 3; ++id) {
    std::vector<std::string> found;
    (void)cluster.until([&] {
      found = cluster.contents(id);
      return found.size() >= written.size();
    });
    EXPECT_EQ(found, written) << "replica " << id;
  }
}

}  // namespace
}  // namespace caisson::engine_test
