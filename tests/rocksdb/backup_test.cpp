// SPDX-License-Identifier: BSD-3-Clause
// A way in, a way out and a way back: import, export, backup and restore (R65).
#include <gmock/gmock.h>
#include <sys/wait.h>

#include "caisson/recipes/rocksdb.hpp"
#include "tests/rocksdb/cluster_fixture.hpp"

namespace caisson::rocks_test {
namespace {

using testing::HasSubstr;
namespace fs = std::filesystem;

struct Ran {
  int exit = -1;
  std::string output;  // with the errors
};

// Runs a line of the shell in `directory`. `caisson` is the program under test.
Ran shell(const std::string& directory, const std::string& line) {
  const std::string script = "cd " + directory + " && PATH=${CAISSON_PROGRAM%/*}:$PATH && (" +
                             line + ") >said 2>&1 </dev/null";
  const int status = std::system(script.c_str());
  return {WIFEXITED(status) ? WEXITSTATUS(status) : -1, read_file(directory + "/said")};
}

// The replicas of a cluster that the program has made, with the database open at its leader.
struct Deployment {
  Deployment(const std::string& directory, const RocksOpenOptions& options) {
    for (int id = 1; id <= 3; ++id) {
      const std::string number = std::to_string(id);
      EngineOptions engine =
          read_configuration(fs::path(directory) / ("replica-" + number) / "node.toml").value();
      engine.suspect_after_us = 500'000;
      engine.log_level = "off";
      auto opened = RocksReplica::open(engine, {.directory = fs::path(directory + "-db") / number});
      if (!opened) throw std::runtime_error(opened.error().message);
      replicas.push_back(std::move(*opened));
    }
    EXPECT_TRUE(eventually([&] {
      return std::ranges::any_of(replicas, [&](const auto& replica) {
        const Leadership lead = replica->log().leadership();
        if (!lead.is_self || !all_follow(lead.term)) return false;
        database = replica->open_database(options);
        return database ||
               !std::set{Code::not_leader, Code::fenced}.contains(database.error().code);
      });
    }));
  }
  // A replica that starts last may have promised a higher term, and then causes another election.
  bool all_follow(Term term) const {
    return std::ranges::all_of(replicas, [&](const auto& replica) {
      const Leadership known = replica->log().leadership();
      return known.leader != ReplicaId{} && known.term == term;
    });
  }
  rocksdb::DB& db() const { return database.value()->db(); }
  void put(int from, int to) const {
    for (int i = from; i < to; ++i)
      ASSERT_DONE(db().Put({}, std::to_string(i), RocksCluster::value_of(i)));
  }
  // The number of keys, if they are those of put() from 0 on.
  int keys() const {
    int count = 0;
    for (std::string value; db().Get({}, std::to_string(count), &value).ok(); ++count)
      EXPECT_TRUE(value == RocksCluster::value_of(count)) << count;
    return count;
  }

  std::vector<std::unique_ptr<RocksReplica>> replicas;
  Result<std::unique_ptr<RocksDatabase>> database = fail(Code::not_leader, "nobody leads");
};

struct RocksBackup : testing::Test {
  void SetUp() override {
    options.rocksdb.create_if_missing = true;
    options.rocksdb.write_buffer_size = 256 << 10;
    must("caisson cluster start --dir first --ring-bytes 1MiB && caisson cluster stop --dir first");
  }
  std::string at(const std::string& name) const { return scratch / name; }
  Ran run(const std::string& line) const { return shell(scratch.path(), line); }
  std::string must(const std::string& line) const {
    const Ran ran = run(line);
    EXPECT_EQ(ran.exit, 0) << line << "\n" << ran.output;
    return ran.output;
  }
  int keys_by_ldb(const std::string& database) const {
    return std::stoi(must("ldb --db=" + database + " scan >keys && wc -l <keys"));
  }

  test::Scratch scratch{disks_wanted()};
  RocksOpenOptions options;
};

TEST_F(RocksBackup, CopyUnderLoadRestoresIntoALargerRingWithEveryEarlierWrite) {
  {
    const Deployment first(at("first"), options);
    first.put(0, 1500);
    const std::jthread load([&](const std::stop_token& stop) {
      for (int i = 1500; !stop.stop_requested(); ++i) {
        first.put(i, i + 1);
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
      }
    });
    EXPECT_THAT(must("caisson backup make --dir first --to backup"), HasSubstr("with its RocksDB"));
  }
  must("rm -r first first-db && caisson backup verify --from backup --strict");
  must("caisson restore --from backup --dir second --ring-bytes 4MiB");
  int restored = 0;
  {
    const Deployment second(at("second"), options);
    ASSERT_OK(second.database);
    restored = second.keys();
    EXPECT_GE(restored, 1500);
    second.put(restored, restored + 2500);
  }
  EXPECT_EQ(Deployment(at("second"), options).keys(), restored + 2500);
  must("caisson rocksdb export --from backup --to plain");
  EXPECT_EQ(keys_by_ldb("plain"), restored);

  const std::string largest = must("ls -S backup/main/rocksdb/files/* | head -n 1 | tr -d '\\n'");
  flip_bit(at(largest));
  for (const char* const use :
       {"backup verify", "restore --dir third", "rocksdb export --to damaged"}) {
    const Ran refused = run("caisson " + std::string(use) + " --from backup");
    EXPECT_EQ(refused.exit, 3) << use;
    EXPECT_THAT(refused.output, HasSubstr(largest));
  }
}

TEST_F(RocksBackup, ExportOfAReplicaOpensInLdbAndFoundsAnotherCluster) {
  {
    const Deployment first(at("first"), options);
    first.put(0, 1200);
    must("caisson rocksdb export --dir first --to running");
    EXPECT_EQ(keys_by_ldb("running"), 1200);
    EXPECT_THAT(run("caisson rocksdb export --dir first --to running").output,
                HasSubstr("not empty"));
  }
  // Without the directory, the entries alone would make a backup that cannot be restored.
  must("mv first-db moved");
  EXPECT_THAT(run("caisson backup make --dir first --to backup").output, HasSubstr("--rocksdb"));
  must("rm -r first/replica-*/data/rocksdb");
  EXPECT_THAT(run("caisson backup make --dir first --to backup").output, HasSubstr("--rocksdb"));
  must("caisson backup make --dir first --replica 2 --rocksdb moved/2 --to backup");

  must("rm -r first && caisson rocksdb export --from moved/1 --to plain");
  must("caisson cluster start --dir second --ring-bytes 1MiB && caisson cluster stop --dir second");
  options.import_from = at("plain");
  const Deployment second(at("second"), options);
  ASSERT_OK(second.database);
  EXPECT_EQ(second.keys(), 1200);
}

}  // namespace
}  // namespace caisson::rocks_test
