// SPDX-License-Identifier: BSD-3-Clause
// R57: a mirror holds committed entries of one history, whatever its sources hold.
#include <gmock/gmock.h>

#include "core/feed/copies.hpp"
#include "tests/feed/simulated.hpp"

namespace caisson::feed_test {
namespace {

using testing::HasSubstr;

log::Stretch bytes_after(const log::LogState& state, const log::Cursor& after) {
  return {after.end, {state.ring().at(after.end), state.tail().end - after.end}};
}

TEST(Feed_R57, OrphansOfADeposedLeaderReachNoMirror) {
  Simulated all({.members = 2, .mirrors = 2});
  all.commit(1, "kept");
  all.append(0, 1, "orphan");
  all->run_for(1000 * kMs);
  ASSERT_EQ(all.source_of(0), "host-2");
  EXPECT_EQ(all.held_by(1), all.committed);
  all->member(0).drop_uncommitted();
  all.commit(2, "in its place");
  all->run_for(1000 * kMs);
  EXPECT_EQ(all.held_by(1), all.committed);
}

TEST(Feed_R57, AMirrorStopsWhenItsLogIsSetBack) {
  Simulated all({.members = 2, .mirrors = 2});
  all.commit(1, "both");
  all.append(0, 1, "lost");
  all->member(0).commit();
  all->run_for(1000 * kMs);
  all->set_life(all->host_of_member(0), Life::refuses);
  for (const char* text : {"new", "newer"}) all.append(1, 9, text);
  all->member(1).commit();
  all->run_for(5000 * kMs);
  for (const size_t mirror : {0U, 1U}) {
    EXPECT_EQ(all.held_by(mirror), (Texts{"both", "lost"}));
    EXPECT_EQ(all->status(mirror).state, "stopped");
    EXPECT_THAT(all->status(mirror).fault, HasSubstr("set back"));
  }
}

TEST(Feed_R57, AMirrorPassesOverASourceOfTheOldHistory) {
  Simulated all({.members = 2});
  all.commit(1, "both");
  all.append(0, 9, "new");
  for (const char* text : {"old", "older"}) all.append(1, 1, text);
  for (const size_t member : {0U, 1U}) all->member(member).commit();
  all->run_for(1000 * kMs);
  all->set_life(all->host_of_member(0), Life::refuses);
  all->run_for(3000 * kMs);
  EXPECT_EQ(all->status(0).state, "searching");
  EXPECT_THAT(all->status(0).sources[1].problem, HasSubstr("another history"));
  all->set_life(all->host_of_member(0), Life::runs);
  all->run_for(3000 * kMs);
  EXPECT_EQ(all->status(0).state, "following");
  EXPECT_EQ(all.held_by(0), (Texts{"both", "new"}));
}

// The old voters have elected a leader of their own, and are the better sources by the list.
TEST(Feed_R57, AMirrorOfTheNewHistoryNeverReturnsToTheOldVoters) {
  Simulated all({.members = 2, .member_ring_bytes = 1 << 20});
  all.commit(1, "both");
  all->set_life(all->host_of_member(0), Life::refuses);
  all.append(1, 9, "new");
  all->member(1).commit();
  all->run_for(1000 * kMs);
  all->set_life(all->host_of_member(0), Life::runs);
  all->run_for(15'000 * kMs);
  EXPECT_EQ(all.source_of(0), "host-2");
  // They go on until they have trimmed the place of the mirror.
  all->set_life(all->host_of_member(0), Life::refuses);
  all->set_life(all->host_of_member(1), Life::refuses);
  for (int i = 0; i < 40; ++i) {
    all.append(0, 2, std::string(50'000, 'x'));
    all->member(0).commit();
  }
  all->set_life(all->host_of_member(0), Life::runs);
  all->run_for(5000 * kMs);
  EXPECT_THAT(all->status(0).sources[0].problem, HasSubstr("only to term 2"));
  EXPECT_EQ(all.held_by(0), (Texts{"both", "new"}));
}

TEST(Feed_R57, AnOldVoterThatHearsOfNoLeaderIsTheLastResort) {
  Simulated all({.members = 2});
  all.commit(1, "both");
  all.append(0, 1, "given up");
  all.append(1, 9, "new");
  for (const size_t member : {0U, 1U}) all->member(member).commit();
  all->member(0).tell(false, false);
  all->run_for(5000 * kMs);
  EXPECT_EQ(all.held_by(0), (Texts{"both", "new"}));
}

TEST(Feed_R57, WithoutAnyLeaderAMirrorStillGetsTheCommittedEntries) {
  Simulated all({.members = 3, .mirrors = 3});
  all.commit(1, "committed");
  for (const size_t member : {0U, 1U}) all->member(member).tell(false, false);
  all->set_life(all->host_of_member(2), Life::silent);
  all->run_for(15'000 * kMs);
  EXPECT_EQ(all.held_by(2), all.committed);
}

// A one-sided read asks no source whether the histories agree.
TEST(Feed_R57, AStoreTakesNoEntryOfAnotherHistory) {
  Simulated all({.members = 2});
  all.append(0, 1, "one");
  all.append(1, 1, "two");
  const log::Cursor fork = all->member(1).state().tail();
  all.append(1, 1, "after two");
  feed::MirrorRing& store = all->store(0);
  ASSERT_EQ(store.take(bytes_after(all->member(0).state(), store.tail())), Code::ok);
  ASSERT_EQ(store.tail().end, fork.end);
  EXPECT_EQ(store.take(bytes_after(all->member(1).state(), fork)), Code::damaged);
  EXPECT_EQ(store.state().committed(), Position{1});
}

TEST(Feed_R57, ReadersGetWholeBatches) {
  Simulated all({});
  all.append(0, 1, "first", false);
  feed::MirrorRing& store = all->store(0);
  ASSERT_EQ(store.take(bytes_after(all->member(0).state(), store.tail())), Code::ok);
  EXPECT_EQ(all.held_by(0), Texts{});
  all.append(0, 1, "last");
  ASSERT_EQ(store.take(bytes_after(all->member(0).state(), store.tail())), Code::ok);
  EXPECT_EQ(all.held_by(0), (Texts{"first", "last"}));
}

TEST(Feed_R57, ABatchBeyondTheRingStopsTheMirror) {
  Simulated all({.ring_bytes = 1 << 20});
  for (int i = 1; i <= 40; ++i) all.append(0, 1, std::string(50'000, 'x'), i == 40);
  all->member(0).commit();
  all->run_for(1000 * kMs);
  EXPECT_THAT(all->status(0).fault, HasSubstr("raise ring_bytes"));
  EXPECT_EQ(all.held_by(0), Texts{});
}

TEST(Feed_R57, ASourcePassesOnNoCorruptEntry) {
  Simulated all({.members = 2});
  for (const char* text : {"sound", "rots", "later"}) all.commit(1, text);
  log::EntryView entry;
  ASSERT_EQ(all->member(0).state().read(Position{2}, entry), Code::ok);
  const_cast<std::byte&>(entry.payload[0]) ^= std::byte{1};
  all->run_for(200 * kMs);
  EXPECT_EQ(all.held_by(0), all.committed);
  EXPECT_THAT(all->status(0).sources[0].problem, HasSubstr("entry 2 is corrupt"));
}

TEST(Feed_R57, AReaderHoldsItsMirrorBackAndNoSource) {
  Simulated all({.ring_bytes = 1 << 20, .member_ring_bytes = 4 << 20});
  all->store(0).set_hold(Position{});
  all.load_for(1500, 2000);
  EXPECT_EQ(all->status(0).state, "held");
  EXPECT_EQ(all.held_by(0).front(), all.committed.front());
  all->store(0).set_hold(Position{UINT64_MAX});
  all->run_for(1000 * kMs);
  EXPECT_EQ(all.held_by(0).back(), all.committed.back());
  EXPECT_EQ(all->status(0).skipped_entries, 0U);
}

TEST(Feed_R57, AMirrorThatWasOvertakenSaysWhatItHasSkipped) {
  Simulated all({.member_ring_bytes = 1 << 20});
  all.load_for(100);
  all->set_life(0, Life::silent);
  all.load_for(1000, 2000);
  all->set_life(0, Life::runs);
  all->run_for(3000 * kMs);
  const Position gone = all->member(0).state().trimmed();
  EXPECT_EQ(all->status(0).skipped_entries, gone.value - 100);
  EXPECT_EQ(all.held_by(0),
            Texts(all.committed.begin() + static_cast<long>(gone.value), all.committed.end()));
}

}  // namespace
}  // namespace caisson::feed_test
