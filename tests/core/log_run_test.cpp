// SPDX-License-Identifier: BSD-3-Clause
// LogState::take_on() takes runs of entries at once, and RunWriter writes them so. The result has
// to equal that of one entry after the other.
#include <gtest/gtest.h>

#include <random>

#include "core/log/run_writer.hpp"
#include "tests/core/log_fixture.hpp"

namespace caisson::log {
namespace {

constexpr uint64_t kBytes = 1u << 15;
constexpr uint32_t kClients = 3;

struct EmptyLog : LogState {
  explicit EmptyLog(const MirroredRing& ring) : LogState(test_identity(), ring.ring(), 16, 64) {}
};

struct Dice {
  std::minstd_rand engine;
  uint64_t below(uint64_t n) { return engine() % n; }
};

// Fills the ring with runs that end in all the ways there are.
void fill(MirroredRing& ring, Dice& dice) {
  struct Client {
    uint32_t incarnation = 1;
    uint64_t sequence = 0;
  };
  std::array<Client, kClients> clients;
  Cursor tail = origin(test_identity());
  uint64_t term = 1, bytes = 64, client = 0;
  for (;;) {
    if (dice.below(20) == 0) ++term;
    if (dice.below(10) == 0) bytes = dice.below(dice.below(5) == 0 ? 4000 : 400);
    if (dice.below(10) == 0) client = dice.below(kClients);
    if (dice.below(30) == 0) clients[client] = {clients[client].incarnation + 1, 0};
    if (tail.end.value + entry_bytes(bytes) > kBytes) return;
    const uint64_t lag = std::min<uint64_t>(tail.position.value, 3);
    EntryIdentity identity{};
    if (client != 0) identity = {client, clients[client].incarnation, ++clients[client].sequence};
    tail = ring.append(tail, {.term = term,
                              .identity = identity,
                              .payload = test_payload(dice.below(1000), bytes),
                              .batch_end = dice.below(4) != 0,
                              .commit_lag = static_cast<uint32_t>(lag)});
  }
}

Scan one_by_one(LogState& state) {
  Scan result;
  for (;;) {
    const Step next = step(state.ring(), state.tail(), state.window_end());
    result.reason = next.reason;
    if (next.reason != Break::none) return result;
    result.hinted = std::max(result.hinted, commit_hint(next.header));
    state.extend(next.header, next.next, next.payload_crc);
    ++result.entries;
  }
}

void expect_equal(const LogState& state, const LogState& expected) {
  EXPECT_EQ(state.tail(), expected.tail());
  EXPECT_EQ(state.batch_tail(), expected.batch_tail());
  for (uint64_t p = 1; p <= expected.tail().position.value; ++p) {
    ASSERT_EQ(state.term_at(Position{p}), expected.term_at(Position{p})) << p;
    ASSERT_EQ(state.cursor_at(Position{p})->end, expected.cursor_at(Position{p})->end) << p;
  }
  for (uint64_t client = 1; client < kClients; ++client) {
    const auto stream = state.streams().find(client);
    const auto known = expected.streams().find(client);
    EXPECT_EQ(stream.incarnation, known.incarnation);
    EXPECT_EQ(stream.last_sequence, known.last_sequence);
  }
}

TEST(LogRun, EntriesTakenOnAtOnceEqualThoseTakenOnOneByOne) {
  uint64_t entries = 0;
  for (uint32_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    Dice dice{std::minstd_rand(seed)};
    MirroredRing ring(kBytes);
    fill(ring, dice);
    if (seed % 2 == 0) ring.flip(dice.below(kBytes * 8));
    EmptyLog expected(ring);
    const Scan slow = one_by_one(expected);
    EmptyLog state(ring);
    Scan sum;
    do {
      const Offset enough = state.tail().end + (seed % 3 == 0 ? 1 + dice.below(1000) : kBytes * 2);
      const Scan some =
          state.take_on(static_cast<uint32_t>(1 + dice.below(100)), Term{UINT64_MAX}, enough);
      sum = {some.reason, std::max(sum.hinted, some.hinted), sum.entries + some.entries};
    } while (sum.reason == Break::none);
    EXPECT_EQ(sum.reason, slow.reason);
    EXPECT_EQ(sum.entries, slow.entries);
    EXPECT_EQ(sum.hinted, slow.hinted);
    expect_equal(state, expected);
    entries += sum.entries;
    if (HasFailure()) return;
  }
  EXPECT_GT(entries, 10'000u);
}

TEST(LogRun, NoEntryOfALaterTermIsTakenOnThanAskedFor) {
  MirroredRing ring(kBytes);
  Cursor tail = origin(test_identity());
  for (const uint64_t term : {1u, 1u, 2u, 2u, 3u}) {
    tail = ring.append(tail, {.term = term, .payload = test_payload(term, 64)});
  }
  EmptyLog state(ring);
  EXPECT_EQ(EmptyLog(ring).take_on(UINT32_MAX, Term{3}, Offset{129}).entries, 2u);
  const Scan found = state.take_on(UINT32_MAX, Term{2});
  EXPECT_EQ(found.entries, 4u);
  EXPECT_EQ(found.reason, Break::none);
  EXPECT_EQ(state.tail().term, Term{2});
}

// The same entries in two rings: one gets them as runs, the other one by one.
struct Twins {
  MirroredRing ring{kBytes}, expected_ring{kBytes};
  EmptyLog state{ring}, expected{expected_ring};
  EntryIdentity next{1, 1, 1};

  void append_to_both(const std::string& payload) {
    for (MirroredRing* each : {&ring, &expected_ring}) {
      (void)each->append(expected.tail(), {.identity = next, .payload = payload});
    }
    (void)state.take_on();
    (void)expected.take_on();
    ++next.sequence;
  }

  void write_run(const std::vector<std::string>& payloads, bool batch_end) {
    RunWriter run(state, 1, next);
    for (const std::string& payload : payloads) {
      const bool last = batch_end && &payload == &payloads.back();
      const Cursor tail = expected.tail();
      std::vector<std::byte> bytes(entry_bytes(payload.size()), std::byte{0xee});
      run.write(bytes.data(), std::as_bytes(std::span(payload)), last);
      ring.store(tail.end, bytes.data(), bytes.size());
      const uint64_t lag = tail.position.value + 1 - expected.committed().value;
      (void)expected_ring.append(tail, {.identity = next,
                                        .payload = payload,
                                        .batch_end = last,
                                        .commit_lag = static_cast<uint32_t>(lag)});
      ASSERT_EQ(expected.take_on().entries, 1u);
      ++next.sequence;
    }
    run.finish(batch_end);
  }
};

TEST(LogRun, EntriesWrittenAtOnceEqualThoseWrittenOneByOne) {
  for (uint32_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    Dice dice{std::minstd_rand(seed)};
    Twins twins;
    twins.append_to_both(test_payload(seed, 20));
    while (twins.state.tail().end.value < kBytes / 2) {
      std::vector<std::string> payloads;
      for (uint64_t n = 1 + dice.below(12); n > 0; --n) {
        payloads.push_back(test_payload(n, dice.below(4) == 0 ? 64 : dice.below(1000)));
      }
      twins.write_run(payloads, dice.below(4) != 0);
      if (dice.below(3) != 0) continue;
      const Cursor& end = twins.state.batch_tail();
      for (LogState* state : {&twins.state, &twins.expected}) {
        state->commit(end.position, end.end);
      }
    }
    const std::span written(twins.ring.ring().at(Offset{0}), kBytes);
    const std::span expected(twins.expected_ring.ring().at(Offset{0}), kBytes);
    EXPECT_TRUE(std::ranges::equal(written, expected));
    expect_equal(twins.state, twins.expected);
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace caisson::log
