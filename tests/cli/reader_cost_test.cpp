// SPDX-License-Identifier: BSD-3-Clause
// Readers need the same memory for a log of any length. Commands that wait need no processor.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <sstream>

#include "tests/support/program.hpp"
#include "tools/shared/process.hpp"

namespace caisson::test {
namespace {

constexpr uint64_t kLineBytes = 1'000;

// The most memory that a process has had so far; 0 if it is gone.
uint64_t peak_bytes(pid_t pid) {
  std::istringstream status(read_file("/proc/" + std::to_string(pid) + "/status"));
  for (std::string word; status >> word;) {
    uint64_t kib = 0;
    if (word == "VmHWM:" && status >> kib) return kib << 10;
  }
  return 0;
}

struct Cost {
  uint64_t output_bytes = 0;
  uint64_t peak_bytes = 0;
};

// Of a `read` through a pipe that takes nothing for the first `stall_ms`.
Cost cost_of_reading(const Replicas& replicas, const Arguments& more, uint64_t stall_ms) {
  const std::string pipe = replicas.scratch() / "pipe";
  unlink(pipe.c_str());
  EXPECT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  const int fd = open(pipe.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  Arguments arguments{"read", "--dir", replicas.directory()};
  arguments.insert(arguments.end(), more.begin(), more.end());
  Background reader(arguments, "", pipe);
  fcntl(fd, F_SETFL, 0);
  pause_ms(stall_ms);
  Cost cost;
  std::array<char, 65'536> chunk;
  for (;;) {
    cost.peak_bytes = std::max(cost.peak_bytes, peak_bytes(reader.pid()));
    const ssize_t n = read(fd, chunk.data(), chunk.size());
    if (n <= 0) break;
    cost.output_bytes += static_cast<uint64_t>(n);
  }
  close(fd);
  EXPECT_EQ(reader.wait(), 0);
  return cost;
}

TEST(ReaderCost, MemoryIsTheSameForAnyLengthOfLog) {
  constexpr uint64_t kLines = 40'000;
  const Replicas replicas({"--ring-bytes", "64MiB"});
  std::string lines;
  for (uint64_t i = 0; i < kLines; ++i) lines += std::string(kLineBytes - 1, 'x') + "\n";
  ASSERT_EQ(replicas.append(lines).exit, 0);
  const Cost few = cost_of_reading(replicas, {"--to", "4000"}, 0);
  EXPECT_GT(few.output_bytes, 3'000 * kLineBytes);
  for (const uint64_t stall_ms : {0U, 2'000U}) {
    const Cost all = cost_of_reading(replicas, {}, stall_ms);
    EXPECT_EQ(all.output_bytes, kLines * kLineBytes);
    EXPECT_LT(all.peak_bytes, few.peak_bytes + (8 << 20)) << "stalled for " << stall_ms << " ms";
  }
}

// Processor time is counted, so that a busy machine makes no difference.
TEST(ReaderCost, CommandsThatWaitSleep) {
  const Replicas replicas;
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const auto expect_sleep = [&](Arguments arguments) {
    const std::string what = arguments[0] + " " + arguments[1];
    arguments.insert(arguments.end(), {"--dir", replicas.directory()});
    Background waits(arguments, "", replicas.scratch() / "out");
    pause_ms(1'500);
    const auto process = tools::identify(waits.pid());
    ASSERT_TRUE(process && waits.runs()) << what;
    const double before = tools::cpu_seconds(*process);
    pause_ms(3'000);
    EXPECT_TRUE(waits.runs()) << what;
    EXPECT_LT(tools::cpu_seconds(*process) - before, 0.6) << what;
  };
  expect_sleep({"read", "--follow"});
  expect_sleep({"read", "--wait-for", "1000000"});
  // Two of three are gone: no leader comes, and no change of members is complete.
  const int leader = replicas.await_leader();
  for (const int id : {leader % 3 + 1, leader}) {
    ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(id)}).exit, 0);
  }
  const std::string left = std::to_string(6 - leader - (leader % 3 + 1));
  expect_sleep({"member", "remove", "--replica", "1"});
  expect_sleep({"cluster", "start", "--replica", left});
}

}  // namespace
}  // namespace caisson::test
