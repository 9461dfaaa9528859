// SPDX-License-Identifier: BSD-3-Clause
// Three replicas of a RocksDB in one process.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include "tests/rocksdb/support.hpp"
#include "tests/rocksdb/wanted_cluster.hpp"

namespace caisson::rocks_test {

using recipes::RocksDatabase;
using recipes::RocksOpenOptions;
using recipes::RocksReplica;

#define ASSERT_DONE(status) ASSERT_EQ((status).ToString(), "OK")

// Begins with the database open at the leader. RocksDB has its defaults, so a memtable is 64 times
// as large as the ring.
struct RocksCluster : testing::Test {
  void SetUp() override {
    options.rocksdb.create_if_missing = true;
    options.lead_timeout_ns = kPatienceNs;
    ASSERT_OK(cluster.choose_ports());
    for (int id = 1; id <= 3; ++id) ASSERT_OK(Engine::create(cluster.options(id)));
    for (int id = 1; id <= 3; ++id) replicas[id] = cluster.open(id).value();
    ASSERT_TRUE(becomes_calm());
    // The first leader of a new cluster may lose the lead while the last replica starts.
    ASSERT_TRUE(eventually([&] {
      for (leader = 1; leader <= 3; ++leader) {
        if (log(leader).leadership().is_self && open()) return true;
      }
      return false;
    }));
  }

  Log& log(int id) { return replicas.at(id)->log(); }
  rocksdb::DB& db() { return database->db(); }
  int follower() const { return leader % 3 + 1; }
  static ReplicaId id_of(int id) { return ReplicaId{static_cast<uint8_t>(id)}; }

  Result<void> open() {
    database.reset();
    auto opened = replicas.at(leader)->open_database(options);
    if (!opened) return tl::unexpected(opened.error());
    database = std::move(*opened);
    return {};
  }
  // A replica that has just started may be suspected until all links to it are up.
  bool becomes_calm() const {
    const auto is_up = [](const auto& link) { return link.second == "up"; };
    const auto is_calm = [&](const auto& replica) {
      const Engine& engine = replica.second->engine();
      return std::ranges::all_of(engine.status().value().links, is_up) &&
             engine.suspected().empty();
    };
    return eventually([&] { return std::ranges::all_of(replicas, is_calm); });
  }
  bool move_lead(int to) {
    const bool moved = eventually([&] {
      // An election may have moved the lead to a third replica.
      for (const auto& [id, replica] : replicas) {
        if (id != to && replica != nullptr && log(id).leadership().is_self)
          (void)log(id).hand_over(id_of(to), kPatienceNs);
      }
      return log(to).leadership().is_self;
    });
    leader = to;
    return moved;
  }
  std::string get(const std::string& key) {
    std::string value;
    const auto status = db().Get({}, key, &value);
    return status.ok() ? value : status.ToString();
  }

  static std::string value_of(int number) {
    return std::to_string(number) + std::string(2000, 'v');
  }
  // Puts numbered values until a put fails, or until they are `rings` times as large as the ring.
  rocksdb::Status fill(int rings) {
    for (const int end = filled + rings * 520; filled < end; ++filled) {
      auto status = db().Put({}, std::to_string(filled), value_of(filled));
      if (!status.ok()) return status;
    }
    return {};
  }
  int missing() {
    int count = 0;
    for (int i = 0; i < filled; ++i) count += get(std::to_string(i)) != value_of(i) ? 1 : 0;
    return count;
  }
  // Returns the path that makes every checkpoint of that replica fail until it is removed.
  std::string break_checkpoints(int id) const {
    const std::string obstacle = cluster.files_directory(id) + "/checkpoint.new";
    std::error_code ignored;
    EXPECT_TRUE(eventually([&] { return std::filesystem::create_directory(obstacle, ignored); }));
    return obstacle;
  }
  // Puts values until the ring is full. Only this database gives up early.
  std::string fill_until_refused() {
    options.write_timeout_ns = 500'000'000;
    const auto opened = open();
    options.write_timeout_ns = kPatienceNs;
    return opened ? fill(3).ToString() : opened.error().message;
  }

  test::Scratch scratch{disks_wanted()};
  WantedCluster cluster{scratch.path(), 1 << 20};
  std::map<int, std::unique_ptr<RocksReplica>> replicas;
  RocksOpenOptions options;
  int leader = 0;
  int filled = 0;
  std::unique_ptr<RocksDatabase> database;
};

// In no setup does an archive or a demotion free the ring while a voter is absent.
template <class Fixture>
struct WithBoundedRing : Fixture {
  WithBoundedRing() { this->cluster.setup.archives = this->cluster.setup.demotions = false; }
};

}  // namespace caisson::rocks_test
