// SPDX-License-Identifier: BSD-3-Clause
// A full ring and a full disk.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "recipes/rocksdb/info_log.hpp"
#include "recipes/rocksdb/stall.hpp"
#include "tests/rocksdb/database_fixture.hpp"

namespace caisson::rocks_test {
namespace {

struct RocksNoRoom : WithBoundedRing<RocksDatabaseTest> {
  // Lets every write to the files that the leader has open in `folder` fail with ENOSPC.
  void fill_the_disk(const std::string& folder, const std::string& suffix) const {
    const int full = ::open("/dev/full", O_WRONLY | O_CLOEXEC);
    int replaced = 0;
    for (const auto& link : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code gone;
      const std::string path = std::filesystem::read_symlink(link, gone);
      if (path.starts_with(cluster.files_directory(leader) + folder) && path.ends_with(suffix)) {
        replaced += dup2(full, std::stoi(link.path().filename())) >= 0 ? 1 : 0;
      }
    }
    close(full);
    EXPECT_GT(replaced, 0);
  }

  Error stall() { return recipes::rocks::explain_stall(log(leader)); }
};

TEST_F(RocksNoRoom, ReadsGoOnWhileTheRingIsFull) {
  const int absent = follower();
  replicas.erase(absent);
  const std::string refusal = fill_until_refused();
  for (const char* words : {"does not answer", "server.enabled", "read_only"}) {
    EXPECT_NE(refusal.find(words), std::string::npos) << refusal;
  }
  ASSERT_NE(database, nullptr);
  ASSERT_OK(database->confirm_lead(kPatienceNs));
  EXPECT_EQ(missing(), 0);

  const auto deposed = std::move(database);
  ASSERT_TRUE(move_lead(absent % 3 + 1));
  EXPECT_TRUE(is(error_of(deposed->confirm_lead(kPatienceNs)), Code::fenced));
  options.read_only = true;
  options.families["missing"] = {};
  ASSERT_OK(open());
  ASSERT_OK(database->confirm_lead(kPatienceNs));
  EXPECT_EQ(missing(), 0);
  EXPECT_TRUE(db().Put({}, "key", "value").IsNotSupported());
  EXPECT_EQ(database->family("missing"), nullptr);
  ASSERT_DONE(db().Close());
}

TEST_F(RocksNoRoom, OpeningForReadsNeedsTheLeadAndHasTheLastWrite) {
  ASSERT_DONE(db().Put({}, "key", "last"));
  options.read_only = true;
  options.lead_timeout_ns = 1'000'000;
  EXPECT_TRUE(is(error_of(replicas[follower()]->open_database(options)), Code::not_leader));
  fail_over();
  EXPECT_EQ(get("key"), "last");
  database.reset();
  replicas[leader]->engine().close();
  EXPECT_TRUE(is(error_of(open()), Code::closed));
}

TEST_F(RocksNoRoom, AdviceNeverRemovesAVoterThatRuns) {
  // The source of a transfer has such a hold.
  const auto hold_on = [&](int id) {
    auto hold = log(id).hold({}, {.name = "state transfer", .ttl_ns = kPatienceNs}).value();
    EXPECT_TRUE(db().Put({}, "key", "value").ok());
    return hold;
  };
  const auto advises = [&](const std::string& words) {
    return eventually([&] { return static_cast<bool>(is(stall(), Code::held, words)); }) &&
           !is(stall(), Code::held, "remove");
  };
  ASSERT_TRUE(becomes_calm());
  auto hold = hold_on(leader);
  EXPECT_TRUE(advises("the reader 'state transfer'"));
  hold.reset();
  hold = hold_on(follower());
  EXPECT_TRUE(advises("replica " + std::to_string(follower())));
  hold.reset();

  std::erase_if(replicas, [&](const auto& replica) { return replica.first != leader; });
  EXPECT_TRUE(
      eventually([&] { return static_cast<bool>(is(stall(), Code::timed_out, "quorum")); }));
}

TEST_F(RocksNoRoom, FullDiskIsNoSpaceAndCostsTheLead) {
  ASSERT_DONE(db().Put({}, "key", "acknowledged"));
  fill_the_disk("/db/", ".log");
  EXPECT_TRUE(db().Put({}, "failed", "1").IsNoSpace());
  EXPECT_TRUE(db().Put({}, "failed", "2").IsNoSpace());
  EXPECT_TRUE(db().Resume().IsNoSpace());
  EXPECT_TRUE(db().Close().IsNoSpace());
  EXPECT_EQ(get("key"), "acknowledged");
  database.reset();
  ASSERT_FALSE(log(leader).leadership().is_self);
  ASSERT_TRUE(eventually([&] {
    leader = follower();
    return log(leader).leadership().is_self && open();
  }));
  EXPECT_EQ(get("key"), "acknowledged");
}

TEST_F(RocksNoRoom, FullDiskUnderTheDiagnosticLogStopsNothing) {
  fill_the_disk("/info/", "LOG");
  for (const char* value : {"1", "2"}) {
    ASSERT_DONE(db().Put({}, "key", value));
    ASSERT_DONE(db().Flush({}));
  }
  ASSERT_OK(open());
}

// A file that cannot grow stands for the disk.
[[noreturn]] void log_to_a_full_disk() {
  std::shared_ptr<rocksdb::Logger> logger;
  const int file = memfd_create("LOG", MFD_ALLOW_SEALING);
  if (fcntl(file, F_ADD_SEALS, F_SEAL_GROW) != 0 ||
      !recipes::rocks::new_info_log("/proc/self/fd/" + std::to_string(file), &logger).ok()) {
    _exit(1);
  }
  for (int line = 0; line < 2; ++line) {
    rocksdb::Error(logger, "a line");
    logger->Flush();
  }
  _exit(0);
}

TEST(RocksInfoLog, FullDiskDoesNotAbortTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(log_to_a_full_disk(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace caisson::rocks_test
