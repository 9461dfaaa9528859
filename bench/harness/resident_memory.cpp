// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/resident_memory.hpp"

#include <sstream>
#include <string>

namespace caisson::bench {

uint64_t resident_beyond_rings(std::string_view smaps) {
  std::istringstream lines{std::string(smaps)};
  uint64_t bytes = 0;
  bool of_ring = false;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string first;
    uint64_t kib = 0;
    words >> first;
    if (!first.ends_with(':')) {  // the heading of a mapping
      of_ring = line.ends_with("/region") || line.ends_with("/memfd:caisson-ring (deleted)");
    } else if (first == "Rss:" && !of_ring && words >> kib) {
      bytes += kib << 10;
    }
  }
  return bytes;
}

}  // namespace caisson::bench
