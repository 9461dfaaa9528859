// SPDX-License-Identifier: BSD-3-Clause
// A process that forks or exits while its database is open.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

#include "tests/rocksdb/database_fixture.hpp"

namespace caisson::rocks_test {
namespace {

const auto kPatienceS = static_cast<unsigned>(kPatienceNs / 1'000'000'000);

struct RocksFork : RocksDatabaseTest {};

// Returns the number of the first call that is not refused, or 0.
int first_call_not_refused(RocksDatabase& database, rocksdb::Transaction& transaction) {
  rocksdb::DB& db = database.db();
  const auto refused = [](const rocksdb::Status& status) { return says(status, "forked child"); };
  std::string value;
  std::vector<std::string> values;
  const bool answers[] = {
      refused(db.Put({}, "key", "child")),
      refused(db.Get({}, "key", &value)),
      refused(db.MultiGet({}, {"key"}, &values).at(0)),
      refused(std::unique_ptr<rocksdb::Iterator>(db.NewIterator({}))->status()),
      refused(db.Flush({})),
      refused(db.CompactRange({}, nullptr, nullptr)),
      refused(db.Close()),
      refused(transaction.Commit()),
      !db.GetProperty("rocksdb.stats", &value),
      db.GetSnapshot() == nullptr,
      database.family("default") == nullptr,
      database.transaction_db()->BeginTransaction({}) == nullptr,
      static_cast<bool>(is(error_of(database.confirm_lead(kPatienceNs)), Code::closed, "forked")),
  };
  const bool* const first = std::ranges::find(answers, false);
  return first == std::end(answers) ? 0 : static_cast<int>(first - answers) + 1;
}

TEST_F(RocksFork, ChildIsRefusedAndLeavesTheFilesOfItsParent) {
  options.transactions.emplace();
  ASSERT_OK(open());
  ASSERT_DONE(db().Put({}, "key", "old"));
  ASSERT_DONE(db().Flush({}));
  // This iterator is the last user of a table file.
  std::unique_ptr<rocksdb::Iterator> reader(db().NewIterator({}));
  ASSERT_DONE(db().Put({}, "key", "parent"));
  ASSERT_DONE(rewrite_all(db()));
  const std::unique_ptr<rocksdb::Transaction> transaction(
      database->transaction_db()->BeginTransaction({}));
  ASSERT_DONE(transaction->Put("other", "child"));
  // RocksDB's own objects are not guarded, so no thread of it may hold a mutex at the fork.
  ASSERT_DONE(db().PauseBackgroundWork());
  const Names files = local_files("");

  const pid_t child = fork();
  if (child == 0) {
    alarm(kPatienceS);
    reader.reset();
    const int first = first_call_not_refused(*database, *transaction);
    database.reset();
    _exit(first);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0) << "call " << WEXITSTATUS(status) << ", signal " << WTERMSIG(status);
  EXPECT_EQ(local_files(""), files);
  ASSERT_DONE(db().ContinueBackgroundWork());
  ASSERT_DONE(db().Put({}, "more", "parent"));
  EXPECT_EQ(content_of(db()), "key=parent more=parent ");
}

// A process destroys these after the static objects that RocksDB makes later.
std::vector<std::unique_ptr<RocksReplica>> global_replicas;
std::unique_ptr<RocksDatabase> global_database;

// Opens the global objects, and exits in the middle of flushes and compactions.
[[noreturn]] void exit_while_open(const std::string& directory, bool destroys_the_database) {
  alarm(kPatienceS);
  bench::LocalCluster cluster{.directory = directory, .ring_bytes = 1 << 20};
  if (!cluster.choose_ports()) std::abort();
  for (int id = 1; id <= 3; ++id) {
    if (!Engine::create(cluster.options(id))) std::abort();
  }
  for (int id = 1; id <= 3; ++id) global_replicas.push_back(cluster.open(id).value());
  RocksOpenOptions options{.lead_timeout_ns = 1'000'000};
  options.rocksdb.create_if_missing = true;
  options.rocksdb.write_buffer_size = 64 << 10;
  options.rocksdb.compression = rocksdb::kNoCompression;
  for (size_t i = 0; !global_database; ++i) {
    global_database = global_replicas[i % 3]->open_database(options).value_or(nullptr);
  }
  for (int i = 0; i < 500; ++i) {
    global_database->db()
        .Put(without_wal(), std::to_string(i % 100), std::string(1000, 'v'))
        .PermitUncheckedError();
  }
  if (!destroys_the_database) {
    [[maybe_unused]] static const RocksDatabase* volatile never_destroyed =
        global_database.release();
  }
  std::exit(0);
}

// The death test runs this function again in a new process, which finds the variable set.
void expect_a_clean_exit(bool destroys_the_database) {
  constexpr const char* kVariable = "CAISSON_TEST_EXIT_DIRECTORY";
  std::optional<test::Scratch> scratch;
  const char* const inherited = getenv(kVariable);
  const std::string directory =
      inherited != nullptr ? inherited : scratch.emplace(disks_wanted()).path().string();
  setenv(kVariable, directory.c_str(), 1);
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(exit_while_open(directory, destroys_the_database), testing::ExitedWithCode(0), "");
  unsetenv(kVariable);
}

TEST(RocksExit, ProcessWithAGlobalDatabaseEndsCleanly) { expect_a_clean_exit(true); }
TEST(RocksExit, ProcessThatNeverClosesItsDatabaseEndsCleanly) { expect_a_clean_exit(false); }

}  // namespace
}  // namespace caisson::rocks_test
