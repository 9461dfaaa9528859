// SPDX-License-Identifier: BSD-3-Clause
// Readers, trims and retention of logs that are larger than their rings (R53).
#include <gmock/gmock.h>

#include "core/engine/archive/archive_end.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

using std::chrono::system_clock;

constexpr uint64_t kSmallRingBytes = 1 << 20;
constexpr size_t kLapEntries = kSmallRingBytes / 4096;

std::string numbered(size_t number) { return std::to_string(number) + std::string(4000, '.'); }

Shape archived_shape(const std::function<void(LogOptions&)>& adjust = [](LogOptions& /*log*/) {}) {
  Shape shape;
  shape.ring_bytes = kSmallRingBytes;
  shape.adjust = [adjust](EngineOptions& options) {
    options.logs[0].archive = options.directory + "/archive";
    options.logs[0].archive_segment_bytes = 256 << 10;
    options.server.enabled = true;
    adjust(options.logs[0]);
  };
  return shape;
}

class Archives : public testing::Test {
 protected:
  void start(const Shape& shape = archived_shape()) {
    led_.emplace(shape);
    ASSERT_NE(led_->appender, nullptr);
  }
  Cluster& cluster() { return led_->cluster; }
  Log& leader() { return led_->log(); }
  int follower() const { return led_->leader % 3 + 1; }

  void append(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      const Completion done = led_->appender->append(bytes_of(numbered(positions_.size())),
                                                     {.timeout_ns = kPatienceNs});
      ASSERT_EQ(done.code, Code::ok);
      positions_.push_back(done.position);
    }
  }
  static void expect_next(Subscription& subscription, size_t from, size_t to) {
    for (size_t i = from; i < to; ++i) {
      Entry entry;
      ASSERT_EQ(subscription.next_wait(entry, kPatienceNs), Code::ok) << i;
      ASSERT_EQ(text_of(entry.payload), numbered(i));
    }
  }
  void expect_all(Log& log, size_t from = 0) {
    const auto subscription = log.subscribe(Position{0});
    ASSERT_TRUE(subscription) << subscription.error().message;
    expect_next(**subscription, from, positions_.size());
  }
  Code trim(Position p, TrimHolder& holder) {
    Code code = Code::ok;
    EXPECT_TRUE(cluster().until([&] { return (code = leader().trim(p, holder)) != Code::again; }));
    return code;
  }
  monitoring::ArchiveStatus archive_of(int id) {
    return cluster().log(id).status().value().archive.value();
  }

  std::optional<Led> led_;
  std::vector<Position> positions_;
};
using Archives_R53 = Archives;

TEST_F(Archives_R53, ReadersBeginAnywhereAndHoldNothingInTheRing) {
  start();
  append(10);
  const auto early = cluster().log(follower()).subscribe(Position{0});
  Entry kept;
  ASSERT_EQ((*early)->next_wait(kept, kPatienceNs), Code::ok);
  append(5 * kLapEntries);
  EXPECT_EQ(text_of(kept.payload), numbered(0)) << "its place in the ring was overwritten";
  expect_next(**early, 1, positions_.size());

  EXPECT_EQ(leader().marks().trimmed, Position{});
  EXPECT_GT(leader().status()->ring_trimmed, positions_[3 * kLapEntries]);
  std::vector<std::byte> payload;
  for (size_t i = 0; i < positions_.size(); i += 97) {
    ASSERT_EQ(leader().read(positions_[i], payload), Code::ok);
    EXPECT_EQ(text_of(payload), numbered(i));
  }
  const auto speculative = leader().subscribe(positions_[5], {.speculative = true});
  expect_next(**speculative, 5, positions_.size());
  EXPECT_EQ(leader().subscribe(Position{0}, {.seen = {Term{1}, positions_[7]}}).error().code,
            Code::set_back);
}

TEST_F(Archives_R53, TrimOfTheUserHoldsOnEveryReplicaAndFreesTheFiles) {
  start();
  append(5 * kLapEntries);
  const size_t first_kept = 3 * kLapEntries;
  const Position through = positions_[first_kept - 1];
  TrimHolder holder;
  auto hold =
      cluster().log(follower()).hold(positions_[2], {.name = "slow", .ttl_ns = kPatienceNs});
  ASSERT_TRUE(hold);
  ASSERT_TRUE(cluster().until([&] { return leader().trimmable() + 1 >= positions_[2]; }));
  EXPECT_LT(leader().trimmable(), positions_[2]);
  ASSERT_EQ(trim(through, holder), Code::held);
  EXPECT_TRUE(cluster().until(
      [&] { return trim(through, holder) == Code::held && holder.replica.value == follower(); }));
  hold->reset();
  ASSERT_TRUE(cluster().until([&] { return trim(through, holder) == Code::ok; }));
  EXPECT_EQ(leader().marks().trimmed, through);

  led_->appender.reset();
  for (int id = 1; id <= 3; ++id) {
    EXPECT_TRUE(cluster().until([&] { return archive_of(id).bytes < 3 * kSmallRingBytes; }));
    cluster().close(id);
    cluster().open(id);
    ASSERT_NE(cluster().leader(), 0);
    ASSERT_TRUE(cluster().until([&] { return cluster().log(id).marks().trimmed == through; }));
    std::vector<std::byte> payload;
    EXPECT_EQ(cluster().log(id).read(through, payload), Code::trimmed);
    expect_all(cluster().log(id), first_kept);
  }
}

TEST_F(Archives_R53, ReaderWaitsWhileALostArchiveIsFetched) {
  start();
  append(4 * kLapEntries);
  // The replica may add a file while its directory is being emptied.
  ASSERT_TRUE(cluster().until([directory = archive_of(follower()).directory] {
    std::error_code error;
    std::filesystem::remove_all(directory, error);
    return !error;
  }));
  expect_all(cluster().log(follower()));
  append(2 * kLapEntries);
  expect_all(cluster().log(follower()));
  EXPECT_GT(archive_of(follower()).findings, 0U);
}

TEST_F(Archives_R53, EndThatDoesNotFitIntoTheRingIsRefused) {
  ASSERT_NO_FATAL_FAILURE(start());
  append(1);
  const EngineOptions options = cluster().options(led_->leader);
  LogOptions log = options.logs[0];
  ASSERT_TRUE(cluster().until([&] {
    const auto end = engine::end_of_archive(options, log);
    return end && end->superblock.committed != Position{};
  }));
  led_->appender.reset();
  cluster().close(led_->leader);
  log.ring_bytes = 32;  // less than any batch
  const auto end = engine::end_of_archive(options, log);
  ASSERT_FALSE(end);
  EXPECT_EQ(end.error().code, Code::too_large);
  EXPECT_THAT(end.error().message, testing::HasSubstr("raise ring_bytes"));
}

TEST_F(Archives_R53, TimesLeadToPositions) {
  start();
  std::vector<system_clock::time_point> times;
  for (int round = 0; round < 3; ++round) {
    times.push_back(system_clock::now());
    append(kLapEntries);
    ASSERT_TRUE(cluster().until([&] { return leader().tail() > positions_.back(); }))
        << "no mark follows";
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
  }
  for (size_t round = 1; round < times.size(); ++round) {
    const auto first = cluster().log(follower()).position_at(times[round]);
    ASSERT_TRUE(first) << first.error().message;
    EXPECT_GT(*first, positions_[round * kLapEntries - 1]);
    EXPECT_LE(*first, positions_[round * kLapEntries]);
  }
  EXPECT_EQ(leader().position_at({}), Position{1});
  EXPECT_EQ(leader().position_at(system_clock::now() + std::chrono::hours(1)), leader().tail() + 1);
}

TEST_F(Archives_R53, RetentionBySizeObeysAHold) {
  start(archived_shape([](LogOptions& log) { log.retention_bytes = 2 * kSmallRingBytes; }));
  append(kLapEntries);
  auto hold =
      cluster().log(follower()).hold(positions_[100], {.name = "slow", .ttl_ns = kPatienceNs});
  append(4 * kLapEntries);
  EXPECT_TRUE(cluster().until([&] { return leader().marks().trimmed + 1 == positions_[100]; }));
  expect_all(cluster().log(follower()), 100);
  hold->reset();
  EXPECT_TRUE(
      cluster().until([&] { return leader().marks().trimmed > positions_[2 * kLapEntries]; }));
  EXPECT_LT(leader().marks().trimmed, positions_[3 * kLapEntries + 10]);
}

TEST_F(Archives_R53, RetentionTrimsARingWithoutAnArchive) {
  start(archived_shape([](LogOptions& log) {
    log.archive.clear();
    log.retention_bytes = kSmallRingBytes / 4;
    log.retention_age_ms = 1'000;
  }));
  append(3 * kLapEntries);
  std::vector<std::byte> payload;
  EXPECT_EQ(leader().read(positions_.front(), payload), Code::trimmed);
  EXPECT_TRUE(cluster().until([&] { return leader().marks().trimmed >= positions_.back(); }));
}

TEST_F(Archives_R53, RetentionIsRefusedOnTheLogOfARecipe) {
  start(archived_shape([](LogOptions& log) { log.retention_bytes = kSmallRingBytes / 4; }));
  const std::string record = "\xca\x15\x01" + numbered(0);
  for (size_t i = 0; i < 2 * kLapEntries; ++i)
    ASSERT_EQ(led_->appender->append(bytes_of(record), {.timeout_ns = kPatienceNs}).code, Code::ok);
  EXPECT_TRUE(cluster().until([&] { return !leader().status()->retention->refused.empty(); },
                              20 * kSecondNs));
  EXPECT_EQ(leader().marks().trimmed, Position{});
}

}  // namespace
}  // namespace caisson::engine_test
