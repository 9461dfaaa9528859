// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/append_queue.hpp"

#include <gtest/gtest.h>

#include <array>
#include <vector>

namespace caisson::replication {
namespace {

constexpr Term kTerm{257};
constexpr uint64_t kEntryBytes = 128;

class AppendQueueTest : public testing::Test {
 protected:
  void push(uint64_t tag, uint64_t position, Durability level = Durability::persisted) {
    queue_.push(level, tag, Position{position}, Offset{position * kEntryBytes});
  }
  std::vector<Resolution> take(size_t room = 16) {
    std::vector<Resolution> out(room);
    out.resize(queue_.take(out, marks_, kTerm));
    return out;
  }
  static void expect(const Resolution& is, uint64_t tag, Code code, uint64_t position) {
    EXPECT_EQ(is.tag, tag);
    EXPECT_EQ(is.code, code);
    EXPECT_EQ(is.position, Position{position});
  }

  AppendQueue queue_{64};
  LevelMarks marks_;
};

TEST_F(AppendQueueTest, RepeatedRequestInARunGetsTheAnswerOfTheFirstOne) {
  for (uint64_t i = 0; i < 10; ++i) push(100 + i, 7 + i);
  queue_.answer_with(101, {Term{1}, Position{3}});
  marks_.committed = Position{10};
  const auto resolved = take();
  ASSERT_EQ(resolved.size(), 4u);
  expect(resolved[0], 100, Code::ok, 7);
  expect(resolved[1], 101, Code::ok, 3);
  EXPECT_EQ(resolved[1].term, Term{1});
  expect(resolved[2], 102, Code::ok, 9);
  marks_.committed = Position{16};
  const auto rest = take();
  ASSERT_EQ(rest.size(), 1u);
  expect(rest[0], 104, Code::ok, 11);
  EXPECT_EQ(rest[0].count, 6u);
}

TEST_F(AppendQueueTest, RunIsTakenAtOnceAsFarAsItIsCommitted) {
  push(100, 7);
  queue_.push_run(101, Position{8}, 9);
  EXPECT_EQ(queue_.waiting(), 10u);
  marks_.committed = Position{6};
  EXPECT_TRUE(take().empty());
  marks_.committed = Position{10};
  const auto part = take();
  ASSERT_EQ(part.size(), 1u);
  expect(part[0], 100, Code::ok, 7);
  EXPECT_EQ(part[0].term, kTerm);
  EXPECT_EQ(part[0].count, 4u);
  EXPECT_TRUE(take().empty());
  marks_.committed = Position{99};
  const auto rest = take();
  ASSERT_EQ(rest.size(), 1u);
  expect(rest[0], 104, Code::ok, 11);
  EXPECT_EQ(rest[0].count, 6u);
  EXPECT_EQ(queue_.waiting(), 0u);
}

TEST_F(AppendQueueTest, RunDoesNotOvertakeAnEarlierResult) {
  queue_.push_ready({5, Code::indefinite, {}, kTerm});
  queue_.push_run(100, Position{7}, 3);
  marks_.committed = Position{9};
  const auto resolved = take();
  ASSERT_EQ(resolved.size(), 2u);
  expect(resolved[0], 5, Code::indefinite, 0);
  EXPECT_EQ(resolved[1].count, 3u);
}

TEST_F(AppendQueueTest, ResultsBeyondTheCallersRoomWait) {
  for (uint64_t i = 0; i < 5; ++i) push(2 * i, 1 + i);
  marks_.committed = Position{5};
  EXPECT_EQ(take(2).size(), 2u);
  const auto next = take(2);
  ASSERT_EQ(next.size(), 2u);
  expect(next[0], 4, Code::ok, 3);
  EXPECT_EQ(take(2).size(), 1u);
}

TEST_F(AppendQueueTest, GapInTagsOrPositionsEndsARun) {
  push(1, 1);
  push(2, 3);  // position 2 is an entry of the engine's own
  push(9, 4);  // of another lane
  marks_.committed = Position{4};
  const auto resolved = take();
  ASSERT_EQ(resolved.size(), 3u);
  expect(resolved[1], 2, Code::ok, 3);
  expect(resolved[2], 9, Code::ok, 4);
}

TEST_F(AppendQueueTest, EveryAppendOfARunIsIndefiniteAfterTheTerm) {
  for (uint64_t i = 0; i < 3; ++i) push(i, 1 + i);
  marks_.committed = Position{1};
  queue_.step_down(kTerm, marks_);
  const auto resolved = take();
  ASSERT_EQ(resolved.size(), 3u);
  expect(resolved[0], 0, Code::ok, 1);
  expect(resolved[1], 1, Code::indefinite, 0);
  expect(resolved[2], 2, Code::indefinite, 0);
  EXPECT_TRUE(queue_.undecided());
}

TEST_F(AppendQueueTest, OnlyAppendIsTakenByItsOwnTagAtItsOwnLevel) {
  push(5, 1);
  marks_.committed = Position{1};
  EXPECT_EQ(queue_.take_only(Durability::persisted, 6, marks_), Position{});
  EXPECT_EQ(queue_.take_only(Durability::all, 5, marks_), Position{});
  EXPECT_EQ(queue_.take_only(Durability::persisted, 5, marks_), Position{1});
  EXPECT_EQ(queue_.waiting(), 0u);
  push(6, 2, Durability::all);
  marks_.committed = Position{2};
  EXPECT_EQ(queue_.take_only(Durability::all, 6, marks_), Position{}) << "not persisted everywhere";
  push(7, 3);
  marks_ = {Offset{}, Position{3}, Offset{3 * kEntryBytes}, Offset{}};
  EXPECT_EQ(queue_.take_only(Durability::persisted, 7, marks_), Position{}) << "another one waits";
}

}  // namespace
}  // namespace caisson::replication
