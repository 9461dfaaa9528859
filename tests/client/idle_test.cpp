// SPDX-License-Identifier: BSD-3-Clause
// R60: clients that wait for entries or events keep no thread of a node awake.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

using namespace std::chrono_literals;

// How often the crews of this process have gone to sleep.
uint64_t sleeps_of_servers() {
  uint64_t sum = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream status(task.path() / "status");
    std::string line;
    if (!std::getline(status, line) || !line.ends_with("caisson-crew")) continue;
    while (std::getline(status, line)) {
      if (line.starts_with("voluntary_ctxt")) sum += std::stoull(line.substr(line.find(':') + 1));
    }
  }
  return sum;
}

// True if the servers sleep through a tenth of a second, in which they would else look 200 times.
bool servers_sleep() {
  const uint64_t before = sleeps_of_servers();
  std::this_thread::sleep_for(100ms);
  return before != 0 &&
         sleeps_of_servers() - before < (tcp_wanted() ? 40 : 10);  // with the heartbeats
}

TEST(IdleClients_R60, ServerSleepsUntilAnEntryWakesIt) {
  ServedCluster cluster;
  Log& remote = cluster.connect();
  const auto entries = must(remote.subscribe(Position{0}));
  const auto events = must(remote.events());
  const auto appender = must(cluster.log(cluster.leader()).appender());
  // A server that is not woken looks again after 250 ms. A busy machine may need many attempts.
  int woken_in_a_row = 0;
  EXPECT_TRUE(cluster.until(
      [&] {
        if (!servers_sleep()) return false;
        EXPECT_EQ(appender->append(bytes_of("news")).code, Code::ok);
        const auto begun = std::chrono::steady_clock::now();
        Entry entry;
        EXPECT_EQ(entries->next_wait(entry, 5 * kSecondNs), Code::ok);
        woken_in_a_row = std::chrono::steady_clock::now() - begun < 30ms ? woken_in_a_row + 1 : 0;
        return woken_in_a_row == 5;
      },
      30 * kSecondNs));
}

}  // namespace
}  // namespace caisson::engine_test
