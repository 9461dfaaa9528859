// SPDX-License-Identifier: BSD-3-Clause
// A cluster of engines in this process, on loopback. Its fabric is shared memory under /dev/shm,
// unless tests/support/setup.hpp says otherwise. With poller threads, or inline: then every wait
// turns all engines that are awake, from this thread. An engine that is not turned is, to the
// others, one whose process is stopped.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "caisson/caisson.hpp"
#include "tests/support/dpdk_ports.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/setup.hpp"

namespace caisson::engine_test {

inline constexpr uint64_t kSecondNs = 1'000'000'000;
inline const uint64_t kPatienceNs = test::patient(60 * kSecondNs);
inline constexpr uint64_t kClient = 7;

inline std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text.data(), text.size()));
}
inline std::string text_of(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// Distinct ports that were free just now.
std::vector<uint16_t> free_ports(size_t count);

// Names the instances of tests that run once with poller threads, and once inline.
inline std::string poller_kind(const testing::TestParamInfo<bool>& with) {
  return with.param ? "Inline" : "Threads";
}

inline bool disks_wanted() { return test::wanted_setup().disks; }
inline bool tcp_wanted() { return test::wanted_setup().tcp; }
// The address or the name of an RDMA adapter; null: none is wanted.
inline const char* adapter_wanted() { return getenv("CAISSON_TEST_VERBS"); }

// On an adapter nodes know nothing of each other's files, as if they were on machines of their own.
inline const char* why_not_one_machine() {
  const bool apart =
      tcp_wanted() || adapter_wanted() != nullptr || getenv("CAISSON_TEST_DPDK") != nullptr;
  return apart ? "these nodes do not see each other's files" : nullptr;
}

struct Shape {
  uint8_t replicas = 3;
  bool runs_inline = false;
  std::vector<std::string> logs{"main"};
  uint64_t ring_bytes = 4 << 20;
  uint32_t outstanding_max = 1u << 12;
  bool auto_apply = true;
  uint64_t suspect_after_us = 500'000;
  std::function<void(EngineOptions&)> adjust = [](EngineOptions&) {};
  bool on_dpdk = getenv("CAISSON_TEST_DPDK") != nullptr;
  bool on_tcp = tcp_wanted();
  bool on_disks = disks_wanted();
  config::ClusterUuid uuid{0xca, 0x15, 0x50, 0x17};
  bool with_tls = test::wanted_setup().tls;
  bool with_archives = test::wanted_setup().archives;
  bool with_demotions = test::wanted_setup().demotions;
};

// No threads: the test turns each node, and stops one by not turning it.
inline Shape inline_shape() {
  Shape shape;
  shape.runs_inline = true;
  // Over TCP a suspicion ends the connections, and only a turn of both nodes replaces them.
  if (!shape.on_tcp) shape.suspect_after_us = 50'000;
  return shape;
}

class ServedPeers;

class Cluster {
 public:
  explicit Cluster(Shape shape = {});
  ~Cluster();

  // Removes the directories of `process`, which ended without closing its clusters.
  static void clean_up_after(pid_t process);

  const std::string& directory() const { return directory_; }
  std::string keys() const { return directory_ + "/keys"; }
  std::string home(int id) const { return directory_ + "/replica-" + std::to_string(id); }

  EngineOptions options(int id) const;
  // The certificates of a client and of a mirror; disabled if the nodes have none.
  TlsOptions tls_of_client(const std::string& name = "client",
                           const links::Validity& validity = {}) const;
  TlsOptions tls_of_mirror(const std::string& name) const;

  void create_all();
  void open(int id);
  void start();
  void close(int id);  // without a wait for outstanding appends

  bool is_open(int id) const { return engines_[static_cast<size_t>(id - 1)] != nullptr; }
  Engine& engine(int id) { return *engines_[static_cast<size_t>(id - 1)]; }
  Log& log(int id, std::string_view name = {}) {
    const auto log = engine(id).open_log(name.empty() ? shape_.logs.front() : std::string(name));
    EXPECT_TRUE(log);
    return **log;
  }
  const Shape& shape() const { return shape_; }

  // Inline only: an engine that sleeps is not turned, as if its process were stopped.
  void sleep(int id) { awake_[static_cast<size_t>(id - 1)] = false; }
  void wake(int id) { awake_[static_cast<size_t>(id - 1)] = true; }
  bool runs(int id) const { return is_open(id) && awake_[static_cast<size_t>(id - 1)]; }

  void turn() {
    if (!shape_.runs_inline) return std::this_thread::sleep_for(std::chrono::microseconds(200));
    for (int id = 1; id <= shape_.replicas; ++id) {
      if (runs(id)) engine(id).poll();
    }
  }

  // Turns until `done()`. False: the patience, which test::patient() scales, ran out.
  template <class Done>
  bool until(Done&& done, uint64_t patience_ns = 60 * kSecondNs) {
    const auto end =
        std::chrono::steady_clock::now() + test::patient(std::chrono::nanoseconds(patience_ns));
    while (!done()) {
      if (std::chrono::steady_clock::now() >= end) return false;
      turn();
    }
    return true;
  }

  // The replica that leads `name` and serves; 0 if patience runs out. Not one of `besides`. Where
  // it can be had, everybody who runs follows it: one who does not may be about to ask for another
  // term.
  int leader(std::string_view name = {}, const std::set<int>& besides = {});

  // An appender at `id`; null, and a failure, if there is none to be had.
  std::unique_ptr<Appender> appender(int id, const AppenderOptions& options = {},
                                     std::string_view name = {});

  // An appender at whoever leads by the time it is open: one that is found leading may be about to
  // learn that it no longer does.
  std::unique_ptr<Appender> appender_at_leader(int& leads, AppenderOptions options = {});

  // Everything that `id` holds as committed data, in order.
  std::vector<std::string> contents(int id, std::string_view name = {});

 private:
  const Shape shape_;
  int number_ = 0;  // among the clusters of this process
  std::string directory_;
  std::vector<uint16_t> ports_;
  std::vector<std::unique_ptr<Engine>> engines_;
  std::vector<bool> awake_;
  const std::unique_ptr<ServedPeers> served_;
};

// A cluster that runs, with an appender at its leader. The appender is null if no replica leads in
// time.
struct Led {
  explicit Led(Shape shape = {}, const AppenderOptions& options = {}) : cluster(std::move(shape)) {
    cluster.start();
    if (!testing::Test::HasFatalFailure()) appender = cluster.appender_at_leader(leader, options);
  }
  Log& log() { return cluster.log(leader); }

  Cluster cluster;
  int leader = 0;
  std::unique_ptr<Appender> appender;
};

}  // namespace caisson::engine_test
