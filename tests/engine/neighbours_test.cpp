// SPDX-License-Identifier: BSD-3-Clause
// A node reports problems with peers on its machine that last until an operator acts.
#include "core/engine/fabrics/neighbours.hpp"

#include <gmock/gmock.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "core/engine/files/engine_directory.hpp"
#include "tests/support/scratch.hpp"

namespace caisson::engine {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class NeighboursTest : public ::testing::Test {
 protected:
  void SetUp() override {
    options_.replica = ReplicaId{1};
    options_.peers = {{ReplicaId{1}, "", 0, directory_ + "/1", false},
                      {ReplicaId{2}, "", 0, directory_ + "/2", false}};
    std::filesystem::create_directories(directory_ + "/2/logs/main");
    for (const std::string& path : {heartbeat_path(directory_ + "/2"), post_path(directory_ + "/2"),
                                    region_path(directory_ + "/2", "main")}) {
      std::ofstream(path) << "there";
    }
    beat_ = {1, false, true};
  }

  void look(int times) {
    if (neighbours_ == nullptr) {
      neighbours_ = std::make_unique<Neighbours>(
          options_, Neighbours::Told{[this](ReplicaId) { return link_up_; },
                                     [this](ReplicaId) { return beat_; },
                                     [this](const Error& error) { said_.push_back(error.message); },
                                     [] { return std::vector<std::string>{"main"}; }});
    }
    for (int i = 0; i < times; ++i) neighbours_->look(now_ += std::chrono::seconds(1));
  }

  const test::Scratch scratch_;
  const std::string directory_ = scratch_.path();
  EngineOptions options_;
  std::unique_ptr<Neighbours> neighbours_;
  Neighbours::Clock::time_point now_ = Neighbours::Clock::now();
  bool link_up_ = true;
  transport::Beat beat_;
  std::vector<std::string> said_;
};

TEST_F(NeighboursTest, APeerThatAnswersFromAnotherDirectoryIsNamedOnce) {
  look(10);
  EXPECT_THAT(said_, IsEmpty());
  beat_.dead = true;  // the process of the configured directory has ended, and yet the peer answers
  look(2);
  EXPECT_THAT(said_, IsEmpty()) << "it may be ending, or starting";
  look(10);
  EXPECT_THAT(said_, ElementsAre(HasSubstr("replica 2 answers from another directory than " +
                                           directory_ + "/2")));
  EXPECT_THAT(neighbours_->problems(), ElementsAre(said_[0]));
  beat_ = {2, false, true};
  look(1);
  EXPECT_THAT(neighbours_->problems(), IsEmpty());
  beat_.dead = true;
  look(10);
  EXPECT_EQ(said_.size(), 2u) << "it has come back";
}

TEST_F(NeighboursTest, APeerThatDoesNotAnswerOrIsStoppedIsNoCopy) {
  look(10);  // its counter stands still: it is stopped
  link_up_ = false;
  beat_.dead = true;
  look(10);
  EXPECT_THAT(said_, IsEmpty());
}

TEST_F(NeighboursTest, AMissingRightIsNamedWithItsFile) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root, to become another user";
  const std::string region = region_path(directory_ + "/2", "main");
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory_)) {
    chmod(entry.path().c_str(), entry.is_directory() ? 0755 : 0666);
  }
  chmod(directory_.c_str(), 0755);
  chmod(region.c_str(), 0640);
  ASSERT_EQ(seteuid(65534), 0);
  look(5);
  ASSERT_EQ(seteuid(0), 0);
  EXPECT_THAT(said_, ElementsAre(HasSubstr("replica 2 cannot be reached: " + region +
                                           ": Permission denied")));
}

}  // namespace
}  // namespace caisson::engine
