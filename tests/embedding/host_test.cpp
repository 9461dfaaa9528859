// SPDX-License-Identifier: BSD-3-Clause
// An embedded engine takes no signal of its process, and programs that the process starts inherit
// no descriptor of the engine. This binary allocates as counted_memory.cpp says, so every test here
// also checks that the engine frees only what it was given.
#include <fcntl.h>
#include <signal.h>

#include <charconv>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <string>

#include "core/threads/one_caller.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

std::set<int> open_descriptors() {
  std::set<int> open;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(entry.path().filename().string());
    if (fcntl(fd, F_GETFD) >= 0) open.insert(fd);
  }
  return open;
}

// By the names of the engine's threads: the signals that each of them blocks, a bit each.
std::map<std::string, uint64_t> blocked_signals() {
  std::map<std::string, uint64_t> blocked;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream status(task.path() / "status");
    std::string name;
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with("Name:\t")) name = line.substr(6);
      if (!line.starts_with("SigBlk:\t") || !name.starts_with("caisson-")) continue;
      std::from_chars(line.data() + 8, line.data() + line.size(), blocked[name], 16);
    }
  }
  return blocked;
}

bool has(uint64_t signals, int signal) { return (signals >> (signal - 1) & 1) != 0; }

TEST(Host, SignalsOfTheProcessAreNotTakenByThreadsOfTheEngine) {
  Cluster cluster;
  cluster.start();
  ASSERT_NE(cluster.leader(), 0);
  const auto threads = blocked_signals();
  EXPECT_TRUE(threads.contains("caisson-links"));
  EXPECT_TRUE(threads.contains("caisson-house"));
  EXPECT_TRUE(threads.contains("caisson-poll-0"));
  for (const auto& [name, signals] : threads) {
    for (const int sent : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGCHLD, SIGALRM, SIGPIPE}) {
      EXPECT_TRUE(has(signals, sent)) << name << " takes signal " << sent;
    }
    for (const int fault : {SIGBUS, SIGSEGV, SIGFPE}) {
      EXPECT_FALSE(has(signals, fault)) << name << " blocks signal " << fault;
    }
  }
}

TEST(Host, ProgramsThatTheHostStartsInheritNoDescriptorOfTheEngine) {
  const std::set<int> before = open_descriptors();
  Cluster cluster;
  cluster.start();
  const int leads = cluster.leader();
  ASSERT_NE(leads, 0);
  const auto appender = cluster.appender(leads);
  ASSERT_NE(appender, nullptr);
  ASSERT_EQ(appender->append(bytes_of("one")).code, Code::ok);
  size_t sockets = 0;
  for (const int fd : open_descriptors()) {
    if (before.contains(fd)) continue;
    const std::string link = "/proc/self/fd/" + std::to_string(fd);
    std::error_code error;
    const std::string what = std::filesystem::read_symlink(link, error).string();
    const int flags = fcntl(fd, F_GETFD);
    if (flags < 0) continue;  // closed meanwhile
    EXPECT_NE(flags & FD_CLOEXEC, 0) << what;
    sockets += what.starts_with("socket:") ? 1 : 0;
  }
  // Three that listen, and both ends of the links between them.
  EXPECT_GE(sockets, 9U);
}

TEST(Host, ObjectOfOneThreadRefusesASecondCallUntilTheFirstHasEnded) {
  using threads::OneCaller;
  for (const auto check : {OneCaller::Check::fast, OneCaller::Check::exact}) {
    OneCaller object(check);
    EXPECT_TRUE(OneCaller::Call(object));
    const OneCaller::Call first(object);
    EXPECT_TRUE(first);
    EXPECT_FALSE(OneCaller::Call(object));
    EXPECT_FALSE(OneCaller::Call(object)) << "a refused call must not end the first one";
  }
}

}  // namespace
}  // namespace caisson::engine_test
