// SPDX-License-Identifier: BSD-3-Clause
// One archive beside a log that the test writes by hand: other histories, gaps, and damage (R53).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/archive/archive.hpp"
#include "core/archive/reader.hpp"
#include "core/replication/term_jump.hpp"
#include "tests/simulator/world/archive_disk.hpp"

namespace caisson::simtest {
namespace {

constexpr LogIdentity kByHand{{7}, 1};
constexpr uint64_t kStepNs = 1'000'000'000;

// Its ring never wraps. Every tenth entry is a time mark, whose time is its position.
class LogByHand {
 public:
  LogByHand() { state.reset(log::origin(kByHand)); }

  void append_through(uint64_t last, uint64_t term, size_t payload_bytes = 1000) {
    while (state.tail().position.value < last) {
      const log::Cursor tail = state.tail();
      log::EntryHeader header{};
      header.position = tail.position.value + 1;
      const bool marks = header.position % 10 == 0;
      const log::TimeMark mark{.archived = 1,
                               .wall_ns = static_cast<int64_t>(header.position) + ahead_ns};
      std::byte* const at = &ring_[tail.end.value];
      if (marks) std::memcpy(at + log::kHeaderBytes, &mark, sizeof mark);
      header.term = term;
      header.offset_line = log::offset_line(tail.end);
      header.payload_bytes = static_cast<uint32_t>(marks ? sizeof mark : payload_bytes);
      header.kind = static_cast<uint8_t>(marks ? log::Kind::noop : log::Kind::data);
      header.flags = log::kFlagBatchEnd;
      header.format = log::kEntryFormat;
      log::finish_header(header, tail.chain,
                         log::crc32c(log::kCrcSeed, at + log::kHeaderBytes, header.payload_bytes));
      std::memcpy(at, &header, sizeof header);
      state.take_on();
    }
    state.commit(state.tail().position, state.tail().end);
  }
  void trim(uint64_t through) {
    log::Cursor to = state.cursor_at(Position{through}).value();
    to.term = state.term_at(to.position);
    state.trim(to);
  }

 private:
  std::vector<std::byte> ring_ = std::vector<std::byte>(size_t{8} << 20);

 public:
  int64_t ahead_ns = 0;
  log::LogState state{kByHand, log::Ring(ring_.data(), ring_.size()), 16, 16};
};

struct NodeByHand {
  void start() {
    archive::ArchiveOptions options{.log = kByHand,
                                    .cuts = {.bytes = 20'000},
                                    .retention = {},
                                    .mending = {self, just(peer_id())},
                                    .scrub_bytes_per_s = scrub_bytes_per_s,
                                    .name = "orders"};
    const auto send = [this](ReplicaId /*to*/, std::string frame) {
      sent.push_back(std::move(frame));
      return peer != nullptr;
    };
    archive =
        archive::Archive::open(options, disk, {send, [](const std::string& /*warning*/) {}}, now_ns)
            .value();
    run();
  }
  void run() {
    for (int turn = 0; turn < 200; ++turn) {
      archive->poll(log->state, {Position{}, true}, now_ns += kStepNs);
      for (const std::string& ask : std::exchange(sent, {})) {
        if (peer == nullptr) continue;
        peer->archive->take(self, archive::decode_piece(ask).value(), peer->log->state, now_ns);
        archive->take(peer_id(), archive::decode_piece(peer->sent.back()).value(), log->state,
                      now_ns);
      }
    }
  }
  // The term of the entry; 0: it cannot be read.
  uint64_t term_at(uint64_t position) const {
    archive::Reader reader(archive->catalog());
    log::EntryView entry;
    return reader.read(Position{position}, entry) == Code::ok ? entry.header.term : 0;
  }
  ReplicaId peer_id() const { return ReplicaId{static_cast<uint8_t>(3 - self.value)}; }

  ReplicaId self{1};
  uint64_t scrub_bytes_per_s = archive::ArchiveOptions().scrub_bytes_per_s;
  std::unique_ptr<LogByHand> log = std::make_unique<LogByHand>();
  std::shared_ptr<ArchiveDisk> disk = std::make_shared<ArchiveDisk>();
  std::unique_ptr<archive::Archive> archive{};
  NodeByHand* peer = nullptr;
  std::vector<std::string> sent{};
  uint64_t now_ns = 0;
};

constexpr uint64_t kLost = 5;
constexpr uint64_t kRecovered = replication::jump_over(Term{kLost}).value;

// The archive has 100 entries of the term kLost. A recovery has kept 45 of them.
void recover(NodeByHand& node, uint64_t through) {
  node.log->append_through(100, kLost);
  node.start();
  node.log = std::make_unique<LogByHand>();
  node.log->append_through(45, kLost);
  node.log->append_through(through, kRecovered);
}

TEST(ArchiveFiles_R53, EntriesThatARecoveryHasDroppedAreSetAside) {
  for (const uint64_t through : {70U, 130U}) {
    NodeByHand node;
    recover(node, through);
    node.log->trim(33);
    node.start();
    for (uint64_t p = 1; p <= through; ++p)
      ASSERT_EQ(node.term_at(p), p <= 45 ? kLost : kRecovered) << p;
    EXPECT_THAT(node.disk->names().value(), testing::Contains(testing::EndsWith(".aside")));
    node.start();
    EXPECT_EQ(node.term_at(46), kRecovered);
    EXPECT_EQ(node.term_at(1), kLost);
  }
}

TEST(ArchiveFiles_R53, SegmentsBeforeAGapAndASetBackAreNotBelieved) {
  NodeByHand node;
  recover(node, 200);
  node.log->trim(150);
  node.start();
  EXPECT_EQ(node.term_at(60), 0U);

  NodeByHand peer{.self = ReplicaId{2}};
  peer.log->append_through(45, kLost);
  peer.log->append_through(200, kRecovered);
  peer.start();
  node.peer = &peer;
  node.run();
  for (uint64_t p = 1; p <= 200; ++p) ASSERT_EQ(node.term_at(p), p <= 45 ? kLost : kRecovered) << p;
}

TEST(ArchiveFiles_R53, EntriesOfAPeerWithAnotherHistoryAreRefused) {
  NodeByHand given_up{.self = ReplicaId{2}};
  given_up.log->append_through(100, kLost);
  given_up.start();
  NodeByHand node{.peer = &given_up};
  node.log->append_through(45, kLost);
  node.log->append_through(100, kRecovered);
  node.log->trim(70);
  node.start();
  EXPECT_EQ(node.term_at(65), 0U);
  EXPECT_EQ(node.archive->status(0).missing_entries, 70U);
  EXPECT_THAT(node.archive->status(0).fault,
              testing::HasSubstr("no replica that answers has entry 70"));
  EXPECT_THAT(node.archive->status(0).fault,
              testing::EndsWith("caisson trim --log orders --through 70"));
  EXPECT_THAT(node.disk->names().value(),
              testing::Not(testing::Contains(testing::EndsWith(".aside"))));
}

TEST(ArchiveFiles_R53, FullDiskOfAFetchingReplicaIsNotTakenForALossOfEntries) {
  NodeByHand whole{.self = ReplicaId{2}};
  whole.log->append_through(100, kLost);
  whole.start();
  NodeByHand node{.peer = &whole};
  node.log->append_through(100, kLost);
  node.log->trim(99);
  node.disk->capacity_bytes = whole.archive->status(0).bytes / 2;
  node.start();
  const monitoring::ArchiveStatus full = node.archive->status(0);
  EXPECT_THAT(full.fault, testing::HasSubstr("cannot store the entries that it fetches"));
  EXPECT_THAT(full.fault, testing::HasSubstr("is full; free some space"));
  EXPECT_GE(full.free_bytes, node.disk->capacity_bytes / 50) << "the reserve is for other files";
  EXPECT_EQ(node.archive->catalog().lack(), Code::not_yet);
  node.disk->capacity_bytes = UINT64_MAX;
  node.run();
  EXPECT_EQ(node.archive->status(0).fault, "");
  EXPECT_EQ(node.term_at(1), kLost);
}

TEST(ArchiveFiles_R53, ReaderStopsAtAGapAndReadsTheEntriesOnBothSides) {
  NodeByHand node;
  node.log->append_through(100, kLost);
  node.start();
  node.log->trim(90);
  const std::vector<std::string> names = node.disk->segments();
  ASSERT_TRUE(node.disk->remove(names[1]));
  node.start();
  archive::Reader reader(node.archive->catalog());
  log::EntryView entry;
  Position p{1};
  while (reader.read(p, entry) == Code::ok) p = p + 1;
  EXPECT_EQ(p, archive::position_before(names[1]).value() + 1);
  EXPECT_EQ(reader.read(p, entry), Code::damaged);
  EXPECT_EQ(node.term_at(archive::position_before(names[2]).value().value + 1), kLost);
  EXPECT_EQ(
      node.archive->catalog().mark_before(static_cast<int64_t>(p.value + 12), {}).error().code,
      Code::damaged);
}

TEST(ArchiveFiles_R53, FaultStaysTheSameWhileSeveralGapsCannotBeFilled) {
  NodeByHand node;
  node.log->append_through(200, kLost);
  node.start();
  node.log->trim(190);
  const std::vector<std::string> names = node.disk->segments();
  ASSERT_TRUE(node.disk->remove(names[1]) && node.disk->remove(names[3]));
  node.start();
  std::set<std::string> faults;
  for (int turn = 0; turn < 20; ++turn) {
    node.archive->poll(node.log->state, {Position{}, true}, node.now_ns += kStepNs);
    faults.insert(node.archive->status(0).fault);
  }
  EXPECT_THAT(faults, testing::ElementsAre(testing::HasSubstr("lacks entries")));
}

TEST(ArchiveFiles_R53, EveryFlippedByteIsFoundOrHarmless) {
  NodeByHand node;
  node.log->append_through(100, kLost, 100);
  node.log->append_through(200, kLost);
  node.start();
  const std::string name = node.disk->segments().front();
  const Position last = archive::position_before(node.disk->segments()[1]).value();
  for (uint64_t at = 0; at < node.disk->bytes_of(name); at += 13) {
    node.disk->flip_bit(name, at);
    archive::Reader reader(node.archive->catalog());
    log::EntryView entry;
    log::EntryView original;
    for (Position p{1}; p <= last && reader.read(p, entry) == Code::ok; p = p + 1) {
      ASSERT_EQ(node.log->state.read(p, original), Code::ok);
      ASSERT_TRUE(entry.cursor == original.cursor &&
                  std::ranges::equal(entry.payload, original.payload))
          << at;
    }
    node.disk->flip_bit(name, at);
  }
}

TEST(ArchiveFiles_R53, RingKeepsAndGivesWhatALostSegmentHad) {
  NodeByHand node;
  node.log->append_through(100, kLost);
  node.start();
  const std::string lost = node.disk->segments()[1];
  ASSERT_TRUE(node.disk->remove(lost));
  node.archive->poll(node.log->state, {Position{}, true}, node.now_ns += 10 * kStepNs);
  EXPECT_EQ(node.archive->hold(), archive::position_before(lost));
  node.run();
  EXPECT_EQ(node.archive->hold(), Position{100});
  EXPECT_THAT(node.disk->segments(), testing::Contains(lost));
}

TEST(ArchiveFiles_R53, LargestEntriesAndTimesAreFound) {
  NodeByHand node;
  node.log->append_through(5, kLost, size_t{1} << 20);
  node.log->append_through(100, kLost);
  node.start();
  for (uint64_t p = 1; p <= 100; ++p) ASSERT_EQ(node.term_at(p), kLost) << p;
  const archive::Catalog& catalog = node.archive->catalog();
  for (int64_t time = 1; time <= 100; ++time)
    EXPECT_EQ(catalog.mark_before(time, {}), Position{static_cast<uint64_t>((time - 1) / 10 * 10)})
        << time;
  EXPECT_EQ(catalog.mark_before(15, Position{42}), Position{42});
  EXPECT_EQ(catalog.mark_before(101, {}).error().code, Code::not_found);
}

TEST(ArchiveFiles_R53, SegmentsOfAnotherLogAreRefused) {
  NodeByHand node;
  node.log->append_through(10, kLost);
  node.start();
  EXPECT_EQ(archive::take_inventory(*node.disk, LogIdentity{{7}, 2}).error().code,
            Code::wrong_cluster);
}

TEST(ArchiveFiles_R71, SegmentThatIsCorruptEverywhereIsPutTogether) {
  NodeByHand one, two{.self = ReplicaId{2}};
  for (NodeByHand* const node : {&one, &two}) {
    node->log->append_through(100, kLost);
    node->start();
    node->log->trim(90);
    for (const uint64_t entry : {2U, 6U})
      node->disk->flip_bit(node->disk->segments()[0], (entry + node->self.value) * 1088 - 400);
    EXPECT_EQ(node->term_at(9), 0U);
    node->run();
  }
  one.peer = &two;
  one.run();
  for (uint64_t p = 1; p <= 100; ++p) ASSERT_EQ(one.term_at(p), kLost) << p;
}

TEST(ArchiveFiles_R70, LostHistoryBeyondTheEndOfTheLogHoldsNoRing) {
  NodeByHand node;
  recover(node, 47);
  while (archive::position_before(node.disk->segments().front()) < Position{50})
    ASSERT_TRUE(node.disk->remove(node.disk->segments().front()));
  node.start();
  EXPECT_EQ(node.archive->hold(), Position{47});
}

TEST(ArchiveFiles_R69, SpanEndsAtItsLastMarkAlthoughAClockWasAhead) {
  for (uint64_t wrong = 10; wrong <= 70; wrong += 10) {
    NodeByHand node;
    node.log->append_through(wrong - 1, kLost);
    node.log->ahead_ns = 3'600'000'000'000;
    node.log->append_through(wrong, kLost);
    node.log->ahead_ns = 0;
    node.log->append_through(100, kLost);
    node.start();
    for (uint64_t mark = wrong + 10; mark < 100; mark += 10)
      EXPECT_EQ(node.archive->catalog().last_mark_before(static_cast<int64_t>(mark + 5), {}),
                Position{mark})
          << wrong;
  }
}

TEST(ArchiveFiles_R69, SpanDoesNotEndBeforeAGapThatMayHaveItsLastMark) {
  NodeByHand node;
  node.log->append_through(200, kLost);
  node.start();
  node.log->trim(190);
  const std::string lost = node.disk->segments()[3];
  const auto time = static_cast<int64_t>(archive::position_before(lost)->value + 15);
  ASSERT_TRUE(node.disk->remove(lost));
  node.start();
  EXPECT_FALSE(node.archive->catalog().last_mark_before(time, {}));
  EXPECT_EQ(node.archive->catalog().last_mark_before(25, {}), Position{20});
  EXPECT_EQ(node.archive->catalog().last_mark_before(155, {}), Position{150});
}

TEST(ArchiveFiles_R71, StartKeepsWhatFollowsACorruptEntryOfAnUnfinishedSegment) {
  for (const uint64_t within_entry : {8U, 500U}) {  // header and payload
    NodeByHand one, two{.self = ReplicaId{2}};
    for (NodeByHand* const node : {&one, &two}) {
      node->log->append_through(15, kLost);
      node->start();
      node->log->trim(14);
      for (const uint64_t entry : {0U, 4U})
        node->disk->flip_bit(
            node->disk->segments()[0],
            archive::kLabelBytes + (entry + 2 * (node->self.value - 1U)) * 1088 + within_entry);
      node->start();
    }
    one.peer = &two;
    one.run();
    for (uint64_t p = 1; p <= 15; ++p) ASSERT_EQ(one.term_at(p), kLost) << p;
  }
}

TEST(ArchiveFiles_R68, SegmentThatIsCutShortIsMissedWithoutAScrub) {
  NodeByHand node{.scrub_bytes_per_s = 0};
  node.log->append_through(100, kLost);
  node.start();
  node.log->trim(90);
  ASSERT_TRUE(
      node.disk->open(node.disk->segments()[1], archive::Folder::Use::write).value()->shorten(0));
  node.run();
  EXPECT_GT(node.archive->missing_entries(), 0U);
}

TEST(ArchiveFiles_R68, OpenSegmentThatIsCutShortIsMissedAlthoughEntriesFollow) {
  NodeByHand whole{.self = ReplicaId{2}};
  NodeByHand node{.scrub_bytes_per_s = 0};
  for (NodeByHand* const each : {&whole, &node}) {
    each->log->append_through(10, kLost);
    each->start();
    each->log->trim(9);
  }
  ASSERT_EQ(node.disk->segments().size(), 1U);
  ASSERT_TRUE(node.disk->open(node.disk->segments()[0], archive::Folder::Use::write)
                  .value()
                  ->shorten(3'000));
  node.log->append_through(12, kLost);
  node.run();
  EXPECT_GT(node.archive->missing_entries(), 0U);
  node.peer = &whole;
  node.run();
  for (uint64_t p = 1; p <= 12; ++p) EXPECT_EQ(node.term_at(p), kLost) << p;
}

TEST(ArchiveFiles_R71, BytesThatChangeAfterTheirVerificationGetNoLastLabel) {
  NodeByHand node;
  node.log->append_through(9, kLost);
  node.start();
  const std::string name = node.disk->segments().back();
  const auto file = node.disk->open(name, archive::Folder::Use::write).value();
  const archive::Segment verified = archive::examine(*file).value().segment;
  node.disk->flip_bit(name, verified.summary.place_of(verified.end.end) - 500);
  EXPECT_FALSE(archive::finish_abandoned(*file, kByHand, verified));
}

}  // namespace
}  // namespace caisson::simtest
