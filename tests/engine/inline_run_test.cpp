// SPDX-License-Identifier: BSD-3-Clause
// With an inline poller, short appends are collected and submitted together. An application must
// not be able to tell.
#include <random>

#include "core/engine/engine_impl.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

// Appends numbered payloads through some streams, and compares the log with them.
class InlineRuns : public testing::Test, protected Led {
 protected:
  explicit InlineRuns(Shape shape = {.runs_inline = true}, const AppenderOptions& options = {})
      : Led(std::move(shape), options) {}
  void SetUp() override { ASSERT_NE(appender, nullptr); }

  Code send(Appender& through, size_t bytes, const AppendOptions& options = {}) {
    std::string text = std::to_string(sent_.size());
    text.resize(bytes, static_cast<char>('a' + sent_.size() % 26));
    const Code code = through.append_async(bytes_of(text), sent_.size(), options);
    if (code == Code::ok) sent_.push_back(std::move(text));
    return code;
  }
  // Returns how many were taken before the first `again`.
  size_t send_until_refused(size_t bytes) {
    const size_t before = sent_.size();
    Code code = Code::ok;
    while (code == Code::ok) code = send(*appender, bytes);
    EXPECT_EQ(code, Code::again);
    return sent_.size() - before;
  }
  void take(Appender& from) {
    std::array<Completion, 7> some{};
    const size_t count = from.completions(some);
    completed_.insert(completed_.end(), some.begin(), some.begin() + static_cast<ptrdiff_t>(count));
  }
  void expect_all_acknowledged(Appender* second = nullptr) {
    ASSERT_TRUE(cluster.until([&] {
      take(*appender);
      if (second != nullptr) take(*second);
      return completed_.size() >= sent_.size();
    }));
    std::set<uint64_t> tags;
    for (const Completion& completion : completed_) {
      ASSERT_EQ(completion.code, Code::ok) << completion.tag;
      EXPECT_TRUE(tags.insert(completion.tag).second) << completion.tag;
      ASSERT_TRUE(cluster.until([&] { return log().tail() >= completion.position; }));
      std::vector<std::byte> payload;
      ASSERT_EQ(log().read(completion.position, payload), Code::ok);
      EXPECT_EQ(text_of(payload), sent_.at(completion.tag));
    }
    for (int id = 1; id <= cluster.shape().replicas; ++id) {
      ASSERT_TRUE(cluster.until([&] { return cluster.log(id).tail() >= log().tail(); }));
      EXPECT_EQ(cluster.contents(id), sent_) << id;
    }
  }

  std::vector<std::string> sent_;
  std::vector<Completion> completed_;
};

TEST_F(InlineRuns, EntriesOfEveryLengthAndLevelKeepTheOrderOfTheCalls) {
  const auto second = cluster.appender(leader);
  ASSERT_NE(second, nullptr);
  std::mt19937 random(1);
  std::array<Appender*, 2> streams{appender.get(), second.get()};
  for (size_t i = 0; i < 3000; ++i) {
    if (random() % 30 == 0) std::swap(streams[0], streams[1]);
    AppendOptions options;
    if (random() % 40 == 0) options.durability = Durability::replicated;
    if (random() % 40 == 0) options.timeout_ns = kPatienceNs;
    const size_t bytes = random() % 8 == 0 ? 1000 + i : i % 300;
    while (send(*streams[0], bytes, options) == Code::again) {
      take(*streams[0]);
      cluster.turn();
    }
    if (random() % 60 == 0) take(*streams[1]);
  }
  expect_all_acknowledged(second.get());
}

TEST_F(InlineRuns, BatchIsCheckedLikeASingleAppend) {
  const std::array batch{bytes_of("one"), bytes_of("two")};
  const auto first = cluster.appender(leader, {.client = kClient});
  ASSERT_NE(first, nullptr);
  const View view = log().members().view;
  EXPECT_EQ(first->append_batch_async(batch, 0, {.view = View{view.value + 1}}), Code::wrong_view);
  ASSERT_EQ(first->append_batch_async(batch, 0, {.view = view}), Code::ok);
  const auto second = cluster.appender(leader, {.client = kClient});
  ASSERT_NE(second, nullptr);
  EXPECT_EQ(first->append_batch_async(batch, 0), Code::stale_stream);
  ASSERT_EQ(second->append(bytes_of("three")).code, Code::ok);
  EXPECT_EQ(cluster.contents(leader), (std::vector<std::string>{"one", "two", "three"}));
}

TEST_F(InlineRuns, MarksCountEveryAppendThatWasTaken) {
  const Position before = log().marks().submitted;
  for (int i = 0; i < 3; ++i) ASSERT_EQ(send(*appender, 8), Code::ok);
  EXPECT_EQ(log().marks().submitted, before + 3);
  EXPECT_EQ(appender->last_identity().sequence, 3u);
  expect_all_acknowledged();
  EXPECT_EQ(appender->acknowledged().sequence, 3u);
}

TEST_F(InlineRuns, AppendsOutliveTheirAppender) {
  for (int i = 0; i < 3; ++i) ASSERT_EQ(send(*appender, 8), Code::ok);
  appender.reset();
  EXPECT_TRUE(cluster.until([&] { return cluster.contents(leader) == sent_; }));
}

TEST_F(InlineRuns, EveryAppendEndsWhenTheEngineCloses) {
  for (int i = 0; i < 3; ++i) ASSERT_EQ(send(*appender, 8), Code::ok);
  cluster.engine(leader).close();
  EXPECT_EQ(send(*appender, 8), Code::closed);
  take(*appender);
  EXPECT_TRUE(std::ranges::any_of(completed_, [](const auto& each) { return each.tag == 2; }));
}

TEST_F(InlineRuns, OpenClaimOfAnotherStreamHoldsAppendsBack) {
  const auto second = cluster.appender(leader);
  ASSERT_NE(second, nullptr);
  for (int i = 0; i < 3; ++i) ASSERT_EQ(send(*appender, 8), Code::ok);
  {
    const auto claim = second->claim(8);
    ASSERT_TRUE(claim) << claim.error().message;
    EXPECT_EQ(send(*appender, 8), Code::again);
  }
  ASSERT_EQ(send(*appender, 8), Code::ok);
  expect_all_acknowledged();
}

TEST_F(InlineRuns, SynchronousAppendOfARunNeedsItsQuorum) {
  for (int i = 0; i < 3; ++i) ASSERT_EQ(appender->append(bytes_of("with a quorum")).code, Code::ok);
  // The successor seals the other follower, while the leader has no turn to learn of it.
  cluster.sleep(leader);
  ASSERT_NE(cluster.leader({}, {leader}), 0);
  const Completion late = appender->append(bytes_of("without one"), {.timeout_ns = kSecondNs / 10});
  EXPECT_NE(late.code, Code::ok);
}

// Other threads see only the published lead. The leader gets idle turns in between, so
// that no publication after work comes by chance.
TEST_F(InlineRuns, LeadHasEndedForOtherThreadsInTheTurnThatLosesIt) {
  for (int round = 0; round < 5; ++round) {
    leader = cluster.leader();
    const ReplicaId next{static_cast<uint8_t>(leader % 3 + 1)};
    engine::LogImpl& old =
        engine::EngineAccess::of(cluster.engine(leader)).logs().find("main")->log;
    ASSERT_TRUE(cluster.until([&] {
      (void)old.hand_over(next);
      for (int turn = 0; turn < 3 && old.leadership().is_self; ++turn)
        cluster.engine(leader).poll();
      return !old.leadership().is_self;
    }));
    EXPECT_EQ(old.leading(), Term{});
  }
}

struct InlineRunsOfANarrowStream : InlineRuns {
  InlineRunsOfANarrowStream() : InlineRuns({.runs_inline = true}, {.outstanding_max = 21}) {}
};
TEST_F(InlineRunsOfANarrowStream, StopAtItsLimit) {
  EXPECT_EQ(send_until_refused(64), 21u);
  ASSERT_TRUE(cluster.until([&] {
    take(*appender);
    return !completed_.empty();
  }));
  EXPECT_EQ(send_until_refused(64), completed_.size());
  expect_all_acknowledged();
}

struct InlineRunsOfANarrowLog : InlineRuns {
  InlineRunsOfANarrowLog() : InlineRuns({.runs_inline = true, .outstanding_max = 32}) {}
};
TEST_F(InlineRunsOfANarrowLog, StopAtItsLimit) {
  EXPECT_EQ(send_until_refused(64), 32u);
  expect_all_acknowledged();
}

struct InlineRunsInASmallRing : InlineRuns {
  InlineRunsInASmallRing() : InlineRuns({.runs_inline = true, .ring_bytes = 1 << 20}) {}

  // Returns how many entries of this length the ring takes.
  static size_t fill(Led& led, size_t bytes, const AppendOptions& options) {
    const std::string payload(bytes, 'x');
    std::vector<Completion> completions(1024);
    size_t taken = 0;
    EXPECT_TRUE(led.cluster.until([&] {
      const bool settled = std::ranges::all_of(std::array{1, 2, 3}, [&](int id) {
        return led.cluster.log(id).tail() == led.log().marks().submitted;
      });
      if (!settled) return false;
      (void)led.appender->completions(completions);
      const size_t before = taken;
      // The last appends before a stream's own limit would be in no run.
      while (taken < before + 200 &&
             led.appender->append_async(bytes_of(payload), 0, options) == Code::ok) {
        ++taken;
      }
      return taken == before || taken * bytes > led.cluster.shape().ring_bytes;
    }));
    return taken;
  }
  // An append that names a view is in no run.
  void expect_as_many_as_singly(size_t bytes) {
    const size_t in_runs = fill(*this, bytes, {});
    Led twin(cluster.shape());
    ASSERT_NE(twin.appender, nullptr);
    const size_t singly = fill(twin, bytes, {.view = twin.log().members().view});
    EXPECT_GT(singly * (bytes + 64), 1u << 19);
    // An election more takes some room.
    EXPECT_LE(std::max(in_runs, singly) - std::min(in_runs, singly), 4u);
  }
};
// The entries are the longest that an appender collects.
TEST_F(InlineRunsInASmallRing, StopWhereSingleAppendsStop) { expect_as_many_as_singly(255); }
TEST_F(InlineRunsInASmallRing, LargeEntriesStopThereToo) { expect_as_many_as_singly(3000); }

}  // namespace
}  // namespace caisson::engine_test
