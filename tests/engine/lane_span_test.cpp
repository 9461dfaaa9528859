// SPDX-License-Identifier: BSD-3-Clause
// A lane hands consecutive appends to the log as one span. An application must not be able to tell.
#include "core/engine/engine_impl.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

// Runs `push` in a turn of the leader's poller, so that all its appends wait in the lane together.
template <class Push>
void in_one_turn(Led& led, Push push) {
  auto& engine = engine::EngineAccess::of(led.cluster.engine(led.leader));
  EXPECT_TRUE(engine.first_poller().call([&](uint64_t) { push(); }));
}

TEST(SpansOfALane, EachEntryKeepsItsOwnOptions) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  const View other{led.log().members().view.value + 1};
  in_one_turn(led, [&] {
    EXPECT_EQ(led.appender->append_async(bytes_of("one"), 0), Code::ok);
    EXPECT_EQ(led.appender->append_async(bytes_of("two"), 1), Code::ok);
    EXPECT_EQ(led.appender->append_async(bytes_of("other view"), 2, {.view = other}), Code::ok);
    EXPECT_EQ(led.appender->append_async(bytes_of("after a gap"), 3), Code::ok);
  });
  std::array<Code, 4> codes{};
  for (size_t taken = 0; taken < codes.size(); ++taken) {
    Completion done;
    ASSERT_EQ(led.appender->completions_wait({&done, 1}, kPatienceNs), 1u);
    codes.at(done.tag) = done.code;
  }
  EXPECT_EQ(codes, (std::array{Code::ok, Code::ok, Code::wrong_view, Code::wrong_view}));
  EXPECT_EQ(led.cluster.contents(led.leader), (std::vector<std::string>{"one", "two"}));
}

// Returns how many entries a ring takes that is never trimmed.
uint64_t fill_in_spans(bool singly) {
  constexpr size_t kSpan = 50;
  Led led({.ring_bytes = 1 << 20});
  if (led.appender == nullptr) return 0;
  // An append that names a view is checked by itself.
  const AppendOptions options{.view = singly ? led.log().members().view : View{}};
  const std::string payload(1000, 'x');
  std::array<Completion, kSpan> done{};
  uint64_t taken = 0;
  for (uint64_t pushed = 0; taken == pushed && pushed < 2000; pushed += kSpan) {
    in_one_turn(led, [&] {
      for (size_t i = 0; i < kSpan; ++i)
        EXPECT_EQ(led.appender->append_async(bytes_of(payload), 0, options), Code::ok);
    });
    // Only the last span finds no room, but every follower has to keep up.
    const uint64_t patience_ns = pushed < 800 ? kPatienceNs : 2 * kSecondNs;
    for (size_t count = 1; count != 0 && taken < pushed + kSpan; taken += count)
      count = led.appender->completions_wait(done, patience_ns);
  }
  return taken;
}

TEST(SpansOfALane, StopWhereSingleAppendsStop) {
  const uint64_t in_spans = fill_in_spans(false);
  const uint64_t singly = fill_in_spans(true);
  EXPECT_GT(singly, 800u);
  // An election more takes some room.
  EXPECT_LE(std::max(in_spans, singly) - std::min(in_spans, singly), 2u)
      << in_spans << " " << singly;
}

}  // namespace
}  // namespace caisson::engine_test
