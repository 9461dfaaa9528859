// SPDX-License-Identifier: BSD-3-Clause
// The mark beside a data directory, which stays when the directory is put back from a copy (P27).
#include "core/engine/files/memory_mark.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/scratch.hpp"

namespace caisson::engine {
namespace {

namespace fs = std::filesystem;

class MemoryMarks : public ::testing::Test {
 protected:
  std::string path() const { return mark_path(directory_ + "/data", "main"); }
  MemoryMark mark(uint8_t region_file = 1, Persistence persistence = Persistence::adr) const {
    return {path(), kLog, {region_file}, persistence};
  }

  static constexpr LogIdentity kLog{{0xca}, 1};
  static constexpr log::Remembered kMemory{7, Incarnation{3}, Term{257}, Position{40}};
  const test::Scratch scratch_{true};
  const std::string directory_ = scratch_.path();
};

TEST_F(MemoryMarks, LieBesideTheDataDirectory) {
  EXPECT_EQ(mark_path("/srv/node/data", "main"), "/srv/node/data.marks/main");
  EXPECT_EQ(mark_path("/srv/node/data/", "main"), "/srv/node/data.marks/main");
  EXPECT_EQ(mark_path(".", "main"), fs::current_path().string() + ".marks/main");
}

TEST_F(MemoryMarks, SayWhatTheirVeryRegionHeld) {
  EXPECT_EQ(mark().recall(), log::Remembered{});
  ASSERT_TRUE(mark().keep(kMemory));
  EXPECT_EQ(mark().recall(), kMemory);
  EXPECT_EQ(mark(2).recall(), log::Remembered{}) << "another region lies there now";
  log::Remembered later = kMemory;
  ++later.incarnation.value;
  MemoryMark next = mark();
  EXPECT_EQ(next.recall(), kMemory);
  ASSERT_TRUE(next.keep(later));
  EXPECT_EQ(mark().recall(), later);
  EXPECT_EQ(fs::file_size(path()), kMarkSlotBytes + kMarkBytes) << "they are written in place";
}

TEST_F(MemoryMarks, AreUnknownWhereTheyAreSpoilt) {
  MemoryMark writer = mark();
  log::Remembered later = kMemory;
  later.promised = Term{513};
  ASSERT_TRUE(writer.keep(kMemory));
  ASSERT_TRUE(writer.keep(later));
  const auto spoil = [&](std::streamoff at) {
    std::fstream file(path(), std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(at);
    file.put('\x5a');
  };
  spoil(80);  // generation 2 lies in the first slot
  EXPECT_EQ(mark().recall(), kMemory) << "the one before is still there";
  spoil(kMarkSlotBytes + 80);
  EXPECT_EQ(mark().recall(), log::Remembered{});
}

// An emulated region may have lost its latest state with the power, and the mark kept its own.
TEST_F(MemoryMarks, OfAnEmulatedRegionOutliveThePowerOnlyAfterAnOrderlyEnd) {
  Mark written;
  written.generation = 1;
  written.log = kLog;
  written.region_file = {1};
  written.boot = {0xbb};
  written.memory = kMemory;
  const auto store = [&] {
    fs::create_directories(fs::path(path()).parent_path());
    const MarkBytes bytes = encode(written);
    std::ofstream(path(), std::ios::binary)
        .write(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  };
  store();
  EXPECT_EQ(mark(1, Persistence::emulated).recall(), log::Remembered{});
  EXPECT_EQ(mark(1, Persistence::adr).recall(), kMemory);
  written.ended = true;
  store();
  EXPECT_EQ(mark(1, Persistence::emulated).recall(), kMemory);
}

TEST_F(MemoryMarks, ThatCannotBeWrittenSayWhyAndAreTriedAgain) {
  std::ofstream(directory_ + "/data.marks") << "a file in the way";
  MemoryMark writer = mark();
  const auto refused = writer.keep(kMemory);
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find(path()), std::string::npos) << refused.error().message;
  fs::remove(directory_ + "/data.marks");
  EXPECT_TRUE(writer.keep(kMemory));
  EXPECT_EQ(mark().recall(), kMemory);
}

TEST_F(MemoryMarks, DeletedMarkIsRecreatedButNotAtOnce) {
  MemoryMark writer = mark();
  ASSERT_TRUE(writer.keep(kMemory));
  fs::remove_all(directory_ + "/data.marks");
  log::Remembered later = kMemory;
  later.promised = Term{513};
  ASSERT_TRUE(writer.keep(later));
  EXPECT_TRUE(fs::is_empty(directory_)) << "a program may be deleting this directory";
  for (int looks = 0; looks < 1000 && !fs::exists(path()); ++looks, usleep(10'000)) {
    ASSERT_TRUE(writer.keep(later));
  }
  EXPECT_EQ(mark().recall(), later);
}

TEST_F(MemoryMarks, DeletedTreeIsNotBroughtBack) {
  MemoryMark writer = mark();
  ASSERT_TRUE(writer.keep(kMemory));
  fs::remove_all(directory_);
  EXPECT_FALSE(writer.keep(kMemory, true));
  EXPECT_FALSE(fs::exists(directory_));
}

// A new position alone is written only now and then, because every append changes it. Other
// changes, and the last state of an orderly end, are written at once.
TEST_F(MemoryMarks, WriteAPositionNowAndThen) {
  MemoryMark writer = mark();
  ASSERT_TRUE(writer.keep(kMemory));
  log::Remembered later = kMemory;
  later.committed = Position{41};
  ASSERT_TRUE(writer.keep(later));
  EXPECT_EQ(mark().recall(), kMemory);
  ASSERT_TRUE(writer.keep(later, true));
  EXPECT_EQ(mark().recall(), later);
}

}  // namespace
}  // namespace caisson::engine
