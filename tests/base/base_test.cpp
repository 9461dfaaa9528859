// SPDX-License-Identifier: BSD-3-Clause
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "base/chance.hpp"
#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "tests/support/scratch.hpp"

namespace caisson {
namespace {

class Files : public testing::Test {
 protected:
  const test::Scratch scratch_{true};
  const std::string directory_ = scratch_.path();
  const std::string path_ = directory_ + "/file";
};

TEST_F(Files, ReplacedContentIsReadBackWhole) {
  const std::string large(100'000, 'x');
  ASSERT_EQ(replace_content(path_, large), 0);
  std::string content;
  ASSERT_EQ(read_file(path_, content), 0);
  EXPECT_EQ(content, large);
  ASSERT_EQ(replace_content(path_, "short"), 0);
  ASSERT_EQ(read_file(path_, content), 0);
  EXPECT_EQ(content, "short");
  EXPECT_EQ(sync_names(directory_), 0);
}

TEST_F(Files, FailedReplacementKeepsWhatWasThereAndLeavesNothing) {
  std::filesystem::create_directory(path_);
  EXPECT_EQ(replace_content(path_, "text"), EISDIR);
  EXPECT_TRUE(std::filesystem::is_directory(path_));
  EXPECT_FALSE(std::filesystem::exists(path_ + ".new"));
}

TEST_F(Files, AssignedDescriptorClosesWhatItHeld) {
  Descriptor kept(path_, O_RDWR | O_CREAT);
  const int first = kept.fd();
  int second = -1;
  {
    Descriptor given(path_, O_RDONLY);
    second = given.fd();
    kept = std::move(given);
  }
  EXPECT_EQ(kept.fd(), second);
  EXPECT_EQ(::fcntl(first, F_GETFD), -1);
  EXPECT_EQ(::fcntl(second, F_GETFD), FD_CLOEXEC);
}

TEST_F(Files, FileWithoutASizeIsRead) {
  std::string content;
  ASSERT_EQ(read_file("/proc/self/stat", content), 0);
  EXPECT_TRUE(content.starts_with(formatted("{} (", ::getpid())));
}

TEST_F(Files, ErrorsOfTheSystemHaveTheirCodes) {
  std::string content;
  EXPECT_EQ(code_of_errno(read_file(path_, content)), Code::not_found);
  EXPECT_EQ(code_of_errno(read_file(directory_, content)), Code::io);
  EXPECT_EQ(code_of_errno(Descriptor("/dev/full", O_WRONLY).write_at(0, "x")), Code::no_space);
}

TEST(Chance, WordsDiffer) {
  const Result<uint64_t> id = random_id();
  ASSERT_TRUE(id);
  EXPECT_NE(*id, random_word());
}

TEST(Text, NumbersOfTheLogAreShownAsNumbers) {
  EXPECT_EQ(formatted("replica {} at {}", ReplicaId{65}, Position{7}), "replica 65 at 7");
}

TEST(Text, BracesInAnArgumentStayText) {
  EXPECT_EQ(formatted("log '{}'", std::string("{}{0}")), "log '{}{0}'");
}

}  // namespace
}  // namespace caisson
