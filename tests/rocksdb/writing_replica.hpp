// SPDX-License-Identifier: BSD-3-Clause
// A replica in a process of its own. While it leads, it makes the numbered writes 1, 2, 3, …
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>

namespace caisson::rocks_test {

inline constexpr const char* kReplicaArgument = "--writing-replica";  // DIRECTORY ID
inline constexpr uint64_t kWritingRingBytes = 2 << 20;

// The memory that the test and its replicas share. It outlives every kill.
struct Board {
  std::array<uint16_t, 3> ports;
  std::atomic<uint64_t> acknowledged;  // the last write that returned ok
  std::atomic<int> leader;             // has opened the database, and compared it with the writes
  std::atomic<uint64_t> lost;          // acknowledged writes that an opened database lacked
  std::atomic<uint64_t> wrong;         // keys whose value was not that of their last write
  std::atomic<uint64_t> deep_files;    // most table files that an opened database had below level 0
  std::atomic<uint64_t> trimmed;       // the leader's trim point
  std::atomic<int> replace;            // asks the leader to admit this replica anew; 0 once done
  std::atomic<int> successor;          // asks the leader to hand over to this replica
};

Board* map_board(const std::string& directory);  // zeros at first; null on failure
int run_writing_replica(const std::string& directory, int id);

}  // namespace caisson::rocks_test
