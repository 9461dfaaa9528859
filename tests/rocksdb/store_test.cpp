// SPDX-License-Identifier: BSD-3-Clause
#include <sys/ptrace.h>
#include <sys/wait.h>

#include "recipes/checkpoint/checkpoint_copy.hpp"
#include "recipes/checkpoint/transfer.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "recipes/rocksdb/checkpoint_store.hpp"
#include "tests/rocksdb/support.hpp"

namespace caisson::rocks_test {
namespace {

using recipes::Transfer;
using recipes::rocks::CheckpointStore;

// Runs `work` in a child, and kills it before its system call with this number. False: the work was
// done earlier.
bool killed_at(int call, const std::function<void()>& work) {
  const pid_t child = fork();
  if (child == 0) {
    if (ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0 || raise(SIGSTOP) != 0) _exit(1);
    work();
    _exit(0);
  }
  int status = 0;
  // The child stops before and after each call.
  for (int stops = 0; waitpid(child, &status, 0) == child && WIFSTOPPED(status); ++stops) {
    stops <= 2 * call ? ptrace(PTRACE_SYSCALL, child, nullptr, nullptr) : kill(child, SIGKILL);
  }
  EXPECT_TRUE(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)) << status;
  return WIFSIGNALED(status);
}

// Begins with a checkpoint at position 15: 1.sst is "table", 2.log is "abc", and 3.log is empty.
struct RocksStore : testing::Test {
  void SetUp() override {
    store = open("a").value();
    store->set_confirmed(true);
    log.last = Position{10};
    ASSERT_OK(store->apply(log.create("1.sst")));
    ASSERT_OK(store->apply(log.create("2.log")));
    ASSERT_OK(store->apply(log.create("3.log")));
    ASSERT_OK(store->apply(log.append(11, 0, "table")));
    ASSERT_OK(store->apply(log.append(12, 0, "abc")));
    ASSERT_OK(store->save({log.term, log.last}));
  }
  Result<std::shared_ptr<CheckpointStore>> open(const std::string& name, uint64_t log_id = 1) {
    return CheckpointStore::open(scratch / name, {{}, log_id});
  }
  // "name=content " for each file that RocksDB would find.
  static std::string checked_out(CheckpointStore& from) {
    if (const auto done = from.check_out(); !done) return done.error().message;
    std::map<std::string, std::string> files;
    for (const auto& file : std::filesystem::directory_iterator(from.database_directory())) {
      files[file.path().filename()] = read_file(file.path());
    }
    std::string text;
    for (const auto& [name, content] : files) text.append(name).append("=").append(content) += ' ';
    return text;
  }
  static constexpr const char* kSaved = "1.sst=table 2.log=abc 3.log= ";

  test::Scratch scratch{disks_wanted()};
  Entries log;
  std::shared_ptr<CheckpointStore> store;
};

TEST_F(RocksStore, CrashBeforeTheNextCheckpointLeavesTheLastOneWhole) {
  ASSERT_OK(store->apply(log.remove("1.sst")));
  ASSERT_OK(store->apply(log.append(12, 3, std::string(100'000, 'x'))));
  ASSERT_OK(store->apply(log.create("4.sst")));
  // The next checkpoint fails at its last step.
  std::filesystem::create_directory(scratch / "a/checkpoint.new");
  EXPECT_TRUE(is(error_of(store->save({log.term, log.last})), Code::io, "checkpoint.new"));
  store.reset();
  const auto again = open("a");
  ASSERT_OK(again);
  EXPECT_EQ((*again)->rewind().position.value, 15U);
  EXPECT_EQ(checked_out(**again), kSaved);
  EXPECT_FALSE(std::filesystem::exists((*again)->path_of(log.last)));
}

TEST_F(RocksStore, FilesOfAnEarlierOpeningDoNotComeBack) {
  ASSERT_EQ(checked_out(*store), kSaved);
  write_file(store->database_directory() + "/2.log", "abc, and a write that was never committed");
  write_file(store->database_directory() + "/9.log", "never committed");
  EXPECT_EQ(checked_out(*store), kSaved);
}

TEST_F(RocksStore, TransferDeliversItsCheckpointWhileTheSourceGoesOn) {
  Transfer source(store);
  EXPECT_TRUE(is(error_of(source.begin_reading(Position{16}, 0)), Code::not_yet));
  const StateSnapshot snapshot = source.begin_reading(Position{15}, 0).value();
  ASSERT_OK(store->apply(log.remove("1.sst")));
  ASSERT_OK(store->apply(log.append(12, 3, "def")));
  ASSERT_OK(store->save({log.term, log.last}));
  for (const size_t piece_bytes : {1U, 7U, 4096U}) {
    const auto empty = open(std::to_string(piece_bytes)).value();
    Transfer target(empty);
    ASSERT_OK(target.begin_writing(snapshot));
    std::vector<std::byte> piece(piece_bytes);
    for (uint64_t offset = 0; offset < snapshot.bytes; offset += piece_bytes) {
      ASSERT_TRUE(is(error_of(target.finish()), Code::damaged));
      ASSERT_OK(target.write(offset, {piece.data(), source.read(offset, piece).value()}));
    }
    ASSERT_OK(target.finish());
    EXPECT_EQ(target.installed().value, 15U);
    EXPECT_EQ(checked_out(*empty), kSaved);
  }
  source.end_reading();
  ASSERT_OK(store->save({log.term, log.last}));
  EXPECT_FALSE(std::filesystem::exists(store->path_of(Position{11})));
  EXPECT_TRUE(is(error_of(source.begin_reading({}, snapshot.identity)), Code::not_found));
}

// A replica of 0.2.0 sends its listing in version 1.
TEST_F(RocksStore, TransferCarriesChecksumsAndAlsoTakesAListingWithoutThem) {
  const recipes::Listing saved = *store->checkpoint();
  Transfer source(store);
  StateSnapshot snapshot = source.begin_reading({}, 0).value();
  std::string sent(snapshot.bytes, '\0');
  ASSERT_EQ(source.read(0, std::as_writable_bytes(std::span(sent))).value(), sent.size());
  const auto receive = [&](const std::string& name, const std::string& bytes) {
    Transfer target(open(name).value());
    snapshot.bytes = bytes.size();
    return target.begin_writing(snapshot)
        .and_then([&] { return target.write(0, std::as_bytes(std::span(bytes))); })
        .and_then([&] { return target.finish(); });
  };

  std::string changed = sent;
  ++changed.back();
  EXPECT_TRUE(is(error_of(receive("changed", changed)), Code::damaged, "checksum"));

  const std::string bare = encode_listing(without_checksums(saved));
  const uint64_t bare_bytes = bare.size();
  const std::string length(reinterpret_cast<const char*>(&bare_bytes), sizeof bare_bytes);
  ASSERT_OK(receive("bare", length + bare + sent.substr(sent.size() - saved.bytes())));
  EXPECT_EQ(recipes::read_listing(scratch / "bare").value().files, saved.files);
}

TEST_F(RocksStore, DamagedFileIsNeitherOpenedNorSentNorCopied) {
  for (const char* const id : {"11", "12"}) {
    const std::string path = scratch / "a/files/" + id;
    store.reset();
    flip_bit(path);
    store = open("a").value();
    store->set_confirmed(true);
    {
      Transfer source(std::move(store));
      std::vector<std::byte> all(source.begin_reading({}, 0).value().bytes);
      EXPECT_TRUE(is(error_of(source.read(0, all)), Code::damaged, path));
      EXPECT_TRUE(is(error_of(source.begin_reading({}, 0)), Code::damaged, path));
    }
    EXPECT_TRUE(is(error_of(open("a").value()->check_out()), Code::damaged, path));
    recipes::CheckpointCopy copy(scratch / "a", scratch / "copy");
    EXPECT_TRUE(is(error_of(copy.catch_up()), Code::damaged, path));
    flip_bit(path);
  }
  EXPECT_EQ(checked_out(*open("a").value()), kSaved);
}

TEST_F(RocksStore, CheckpointThatIsNotKnownToBelongToTheLogIsNotSent) {
  store->set_confirmed(false);
  EXPECT_TRUE(is(error_of(Transfer(store).begin_reading({}, 0)), Code::not_yet, "not known"));
}

TEST_F(RocksStore, ListingOfVersionOneIsMigratedWithACrashAtEveryStep) {
  const recipes::Listing saved = *std::exchange(store, nullptr)->checkpoint();
  const std::string old = encode_listing(without_checksums(saved));
  ASSERT_EQ(old[8], 1);
  int call = 0;
  for (bool killed = true; killed; ++call) {
    write_file(scratch / "a/checkpoint", old);
    killed = killed_at(call, [&] { (void)open("a"); });
    const auto again = open("a");
    ASSERT_OK(again) << call;
    ASSERT_EQ(checked_out(**again), kSaved) << call;
    ASSERT_EQ(recipes::read_listing(scratch / "a").value().files, saved.files);
  }
  EXPECT_GT(call, 20);
}

TEST_F(RocksStore, RestoredCheckpointMovesIntoTheDirectoryWithACrashAtEveryStep) {
  store.reset();
  EngineOptions node;
  node.directory = scratch / "node";
  const std::string restored =
      recipes::restored_directory(recipes::CheckpointKind::rocksdb, node, "main");
  const auto take = [&] {
    return recipes::take_restored(recipes::CheckpointKind::rocksdb, node, "main", scratch / "b");
  };
  int call = 0;
  for (bool killed = true; killed; ++call) {
    std::filesystem::remove_all(scratch / "b");
    std::filesystem::create_directories(restored);
    std::filesystem::copy(scratch / "a", restored, std::filesystem::copy_options::recursive);
    killed = killed_at(call, [&] { (void)take(); });
    ASSERT_OK(take()) << call;
    ASSERT_EQ(checked_out(*open("b").value()), kSaved) << call;
    ASSERT_FALSE(std::filesystem::exists(restored)) << call;
  }
  EXPECT_GT(call, 20);
}

TEST_F(RocksStore, UnusableDirectoryIsRefusedWithItsReason) {
  EXPECT_TRUE(is(error_of(open("a")), Code::busy, "a directory of its own"));
  store.reset();
  EXPECT_TRUE(is(error_of(open("a", 2)), Code::wrong_cluster, "another cluster or log"));
  EXPECT_TRUE(is(error_of(open("a/files")), Code::exists, "Name an empty directory"));
  write_file(scratch / "a/files/12", "ab");
  EXPECT_TRUE(is(error_of(open("a")), Code::damaged, "lacks 2.log"));
  write_file(scratch / "a/checkpoint", "");
  EXPECT_TRUE(is(error_of(open("a")), Code::damaged, "a/checkpoint is no checkpoint"));
}

}  // namespace
}  // namespace caisson::rocks_test
