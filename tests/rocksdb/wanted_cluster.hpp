// SPDX-License-Identifier: BSD-3-Clause
// Three replicas of a RocksDB, with the setup that tests/support/setup.hpp names.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "bench/rocksdb/local_cluster.hpp"
#include "tests/support/setup.hpp"

namespace caisson::rocks_test {

struct WantedCluster : bench::LocalCluster {
  WantedCluster(std::string below, uint64_t bytes_of_ring,
                std::array<uint16_t, kReplicas> chosen_ports = {}) {
    directory = std::move(below);
    ring_bytes = bytes_of_ring;
    ports = chosen_ports;
    on_disks = setup.disks;
  }

  EngineOptions options(int id) const {
    EngineOptions node = LocalCluster::options(id);
    if (setup.tcp) node.choose_fabric(FabricKind::tcp);
    if (const char* const level = std::getenv("CAISSON_TEST_LOG")) node.log_level = level;
    test::add_features(setup, directory + "/keys", node);
    return node;
  }

  Result<std::unique_ptr<recipes::RocksReplica>> open(int id) const {
    return recipes::RocksReplica::open(options(id), {.directory = files_directory(id)});
  }

  test::Setup setup = test::wanted_setup();
};

}  // namespace caisson::rocks_test
