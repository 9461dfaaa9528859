// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/machine.hpp"

#include <sched.h>

#include <fstream>

namespace caisson::bench {

std::string processor_name() {
  std::ifstream info("/proc/cpuinfo");
  for (std::string line; std::getline(info, line);) {
    if (line.starts_with("model name")) return line.substr(line.find(':') + 2);
  }
  return "unknown";
}

std::vector<int> usable_cores() {
  cpu_set_t allowed;
  std::vector<int> cores;
  if (sched_getaffinity(0, sizeof allowed, &allowed) != 0) return cores;
  for (int core = 0; core < CPU_SETSIZE; ++core) {
    if (CPU_ISSET(static_cast<size_t>(core), &allowed)) cores.push_back(core);
  }
  return cores;
}

bool pin_this_thread(const std::vector<int>& cores) {
  cpu_set_t wanted;
  CPU_ZERO(&wanted);
  for (const int core : cores) CPU_SET(static_cast<size_t>(core), &wanted);
  return !cores.empty() && sched_setaffinity(0, sizeof wanted, &wanted) == 0;
}

}  // namespace caisson::bench
