// SPDX-License-Identifier: BSD-3-Clause
#include "tests/rocksdb/writing_replica.hpp"

#include <fcntl.h>
#include <rocksdb/write_batch.h>
#include <sys/mman.h>
#include <sys/prctl.h>

#include <csignal>
#include <cstdio>

#include "tests/rocksdb/support.hpp"
#include "tests/rocksdb/wanted_cluster.hpp"

namespace caisson::rocks_test {

namespace {

constexpr uint64_t kKeys = 900;
constexpr const char* kFamilies[] = {"default", "second", "third"};

std::string key_of_write(uint64_t number) { return std::to_string(number % kKeys); }
std::string value_of_write(uint64_t number) {
  return std::to_string(number) + std::string(400, 'v');
}
rocksdb::ColumnFamilyHandle* family_of_write(recipes::RocksDatabase& database, uint64_t number) {
  return database.family(kFamilies[number % kKeys % 3]);
}

// Returns the number of the last write that the database holds.
uint64_t compare(recipes::RocksDatabase& database, Board& board, uint64_t acknowledged) {
  std::string value;
  const uint64_t last = database.db().Get({}, "last", &value).ok() ? std::stoull(value) : 0;
  if (last < acknowledged) board.lost += acknowledged - last;
  for (uint64_t number = last; number > 0 && number + kKeys > last; --number) {
    const auto status =
        database.db().Get({}, family_of_write(database, number), key_of_write(number), &value);
    if (!status.ok() || value != value_of_write(number)) ++board.wrong;
  }
  std::vector<rocksdb::LiveFileMetaData> files;
  database.db().GetLiveFilesMetaData(&files);
  uint64_t deep = 0;
  for (const auto& file : files) deep += file.level > 0 ? 1 : 0;
  if (deep > board.deep_files) board.deep_files = deep;
  return last;
}

void write_until_failure(recipes::RocksDatabase& database, Board& board, uint64_t last) {
  for (uint64_t number = last + 1;; ++number) {
    rocksdb::WriteBatch batch;
    batch.Put(family_of_write(database, number), key_of_write(number), value_of_write(number));
    batch.Put("last", std::to_string(number));
    rocksdb::WriteOptions how;
    how.sync = number % 100 == 0;
    if (!database.db().Write(how, &batch).ok()) return;
    // A deposed leader may come here after its successor has.
    uint64_t known = board.acknowledged;
    while (known < number && !board.acknowledged.compare_exchange_weak(known, number)) {
    }
  }
}

// Has a thread of its own, because the writer waits while the ring is full.
void serve_requests(Log& log, Board& board, const std::stop_token& stop) {
  const auto id_of = [](int id) { return ReplicaId{static_cast<uint8_t>(id)}; };
  for (; !stop.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds(2))) {
    const Leadership lead = log.leadership();
    if (!lead.is_self) continue;
    board.trimmed = log.marks().trimmed.value;
    if (const int id = board.replace; id != 0) {
      const MemberChange change{.add = just(id_of(id)), .remove = just(id_of(id))};
      if (log.change_members(change, kPatienceNs) == Code::ok) board.replace = 0;
    }
    if (const int id = board.successor; id != 0 && id != lead.leader.value) {
      (void)log.hand_over(id_of(id), kPatienceNs);
    }
  }
}

int give_up(const Error& error) {
  std::fprintf(stderr, "a replica ends: %s\n", error.message.c_str());
  return 1;
}

}  // namespace

Board* map_board(const std::string& directory) {
  const int file = open((directory + "/board").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return nullptr;
  void* const at = ftruncate(file, sizeof(Board)) != 0
                       ? MAP_FAILED
                       : mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  return at == MAP_FAILED ? nullptr : static_cast<Board*>(at);
}

int run_writing_replica(const std::string& directory, int id) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  Board* const board = map_board(directory);
  if (board == nullptr) return give_up({Code::io, "the board cannot be mapped"});
  const auto replica = WantedCluster(directory, kWritingRingBytes, board->ports).open(id);
  if (!replica) return give_up(replica.error());
  const std::jthread requests(
      [&](const std::stop_token& stop) { serve_requests((*replica)->log(), *board, stop); });

  // Small sizes, so that most kills meet a flush, a compaction or a new manifest.
  recipes::RocksOpenOptions options;
  options.rocksdb.create_if_missing = true;
  options.rocksdb.compression = rocksdb::kNoCompression;
  options.rocksdb.write_buffer_size = 64 << 10;
  options.rocksdb.max_manifest_file_size = 4 << 10;
  for (const char* const name : kFamilies) options.families[name] = options.rocksdb;
  for (;;) {
    const auto database = (*replica)->open_database(options);
    if (!database) {
      const Code code = database.error().code;
      if (code == Code::not_leader || code == Code::fenced) continue;
      return give_up(database.error());
    }
    // Only a database that still leads has to hold all writes that were acknowledged so far.
    const uint64_t acknowledged = board->acknowledged;
    if (!(*database)->confirm_lead(kPatienceNs)) continue;
    const uint64_t last = compare(**database, *board, acknowledged);
    board->leader = id;
    write_until_failure(**database, *board, last);
  }
}

}  // namespace caisson::rocks_test

int main(int argc, char** argv) {
  if (argc == 4 && std::string_view(argv[1]) == caisson::rocks_test::kReplicaArgument) {
    return caisson::rocks_test::run_writing_replica(argv[2], std::stoi(argv[3]));
  }
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
