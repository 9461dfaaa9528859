// SPDX-License-Identifier: BSD-3-Clause
// A counter in a RocksDB that survives its machine. Every replica runs this program. The leader
// counts, and prints each acknowledged number. If it is killed, the next leader counts on.
//   counter NODE.TOML DIRECTORY
#include <caisson/recipes/rocksdb.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>

namespace {

// Counts until a read or a write fails.
rocksdb::Status count(rocksdb::DB& db) {
  std::string value = "0";
  rocksdb::Status status = db.Get({}, "counter", &value);
  if (!status.ok() && !status.IsNotFound()) return status;
  for (uint64_t next = std::strtoull(value.c_str(), nullptr, 10) + 1;; ++next) {
    status = db.Put({}, "counter", std::to_string(next));  // ok: persisted on a quorum
    if (!status.ok()) return status;
    std::printf("%llu\n", static_cast<unsigned long long>(next));
    std::fflush(stdout);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

int complain(const std::string& why) {
  std::fprintf(stderr, "counter: %s\n", why.c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace caisson;
  if (argc != 3) return complain("two arguments are needed: NODE.TOML DIRECTORY");
  const auto engine = read_configuration(argv[1]);
  if (!engine) return complain(engine.error().message);
  const auto replica = recipes::RocksReplica::open(*engine, {.directory = argv[2]});
  if (!replica) return complain(replica.error().message);

  recipes::RocksOpenOptions options;
  options.rocksdb.create_if_missing = true;
  for (;;) {
    const auto database = (*replica)->open_database(options);  // waits for the lead
    if (database) {
      complain(count((*database)->db()).ToString());
      continue;  // closes the database, which takes no more writes
    }
    const Code code = database.error().code;
    if (code == Code::not_leader || code == Code::fenced) continue;
    complain(database.error().message);
    if (code != Code::held && code != Code::timed_out) return 1;
  }
}
