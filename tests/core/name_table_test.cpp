// SPDX-License-Identifier: BSD-3-Clause
// The names that a log remembers for a time (R49).
#include "core/log/name_table.hpp"

#include <gtest/gtest.h>

#include "core/log/checkpoint_format.hpp"
#include "core/log/name_digest.hpp"

namespace caisson::log {
namespace {

constexpr Position kFarTail{1'000'000'000};  // no name is remembered by position there
constexpr std::array<std::byte, sizeof(CheckpointHeader)> kPartWithoutStreams{};

// The request at `position` has its number as its name. Tick 0: as release 0.2.0 writes it.
void name_request(NameTable& table, uint64_t position, uint64_t tick) {
  const std::string name = std::to_string(position);
  std::vector<std::byte> payload;
  put_name({{position, 257, position + 1, 9, 3, static_cast<uint32_t>(name.size())}, name},
           payload);
  if (tick != 0) put_tick(tick, payload);
  table.forget(Position{position - 2});
  table.apply(Position{position - 1}, payload);
}

bool knows_request(const NameTable& table, uint64_t position, Position tail = kFarTail) {
  const auto first = table.find(std::to_string(position), tail);
  return first && first->token == Token{Term{257}, Position{position}} &&
         first->fingerprint == fingerprint_of(9, 3);
}

void pass_tick(NameTable& table, uint64_t tick) {
  const TickPayload payload{.tick = tick};
  table.apply_noop(std::as_bytes(std::span(&payload, 1)));
}

TEST(NameDigest, IsBlake2sOf96Bits) {
  EXPECT_EQ(digest_of_name("abc"), (NameDigest{0x52c68a0e, 0x1558b90e, 0xa372e312}));
  EXPECT_EQ(digest_of_name(std::string(64, 'n')), (NameDigest{0x5c20b9ea, 0xcfc3b6ae, 0x49a9df51}));
}

TEST(NameTable, NameEntryWithoutATickIsRememberedByPosition) {
  NameTable table;
  name_request(table, 10, 0);
  EXPECT_TRUE(knows_request(table, 10, Position{11}));
  EXPECT_FALSE(knows_request(table, 10, Position{12}));
  EXPECT_EQ(table.carry(Position{10}, kPartWithoutStreams).size(), 1U);
}

TEST(NameTable, NameExpiresWithItsLastTick) {
  NameTable table;
  name_request(table, 10, 5);
  name_request(table, 20, 4 + kNameTicks);
  EXPECT_TRUE(knows_request(table, 10));
  pass_tick(table, 5 + kNameTicks);
  EXPECT_FALSE(knows_request(table, 10));
  EXPECT_TRUE(knows_request(table, 20));
}

TEST(NameTable, RollbackTakesBackNamesAndTicks) {
  NameTable table;
  name_request(table, 10, 5);
  const uint64_t bytes = table.recent().ring_bytes();
  name_request(table, 12, 5);
  name_request(table, 14, 9);
  table.rollback(Position{10});
  EXPECT_TRUE(knows_request(table, 10));
  EXPECT_FALSE(knows_request(table, 12));
  EXPECT_EQ(table.recent().tick(), 5U);
  EXPECT_EQ(table.recent().ring_bytes(), bytes);
}

TEST(NameTable, RingThatBeginsWithinACheckpointGetsEveryNameFromTheNextOne) {
  constexpr uint64_t kLast = 10'000;
  NameTable whole;
  for (uint64_t position = 2; position <= kLast; position += 2)
    name_request(whole, position, 1 + position / 4000);
  const auto earlier = whole.carry(kFarTail, kPartWithoutStreams);
  NameTable restarted;
  restarted.reset(Position{kLast + 5});
  restarted.take_over(Position{kLast + 6}, earlier.back());
  for (NameTable* const table : {&whole, &restarted}) name_request(*table, kLast + 8, 3);
  restarted.take_over(kFarTail, kPartWithoutStreams);
  for (const auto& part : whole.carry(kFarTail, kPartWithoutStreams))
    restarted.take_over(kFarTail, part);
  for (uint64_t position = 2; position <= kLast; position += 2)
    ASSERT_TRUE(knows_request(restarted, position)) << position;
  EXPECT_EQ(restarted.recent().tick(), 3U);
}

TEST(NameTable, DefaultRingAdmitsTenThousandNamesASecond) {
  constexpr uint64_t kBytesMax = recent_names_bytes_max(uint64_t{64} << 20);
  RecentNames names;
  uint32_t count = 0;
  for (uint64_t tick = 1; tick <= kNameTicks + 3; ++tick) {
    // A failover leaves out two seconds, and the clients make up for them.
    const uint64_t due = (tick == kNameTicks + 1 ? 5 : 1) * (10'000 * kNameTickNs / 1'000'000'000);
    names.advance(tick);
    for (uint64_t i = 0; i < due; ++i, ++count)
      names.add({count, count, 0}, {{Term{257}, Position{2 * uint64_t{count}}}, 0});
    ASSERT_TRUE(names.admits(tick, kBytesMax)) << tick;
  }
}

}  // namespace
}  // namespace caisson::log
