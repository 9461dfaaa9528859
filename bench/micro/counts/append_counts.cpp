// SPDX-License-Identifier: BSD-3-Clause
// append_counts BYTES OUTSTANDING ROUNDS: counts what a leader asks of its RDMA adapter for each
// append, and prints that as JSON. Three inline engines run on this thread, over the mock adapter.
// The program uses only the released interface, so that it can be built against the last release.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "bench/micro/counts/mock_nodes.hpp"
#include "bench/micro/counts/stepped_clock.hpp"
#include "bench/verbs/mock/counts.hpp"
#include "caisson/caisson.hpp"

namespace caisson::bench {
namespace {

constexpr uint64_t kElectionTurnNs = 200'000;
constexpr int kElectionTurnsMax = 50'000;
constexpr int kSettlingTurns = 1'000;  // heartbeats may connect after the election
// After such a step every timer of a poller is due, however long the election took.
constexpr uint64_t kAligningTurnNs = 2'000'000;
constexpr uint64_t kWarmUpRounds = 8;
// A round takes a round trip, and the time that its entries need on a link of 100 Gbit/s.
constexpr uint64_t kRoundTripNs = 2'000;
constexpr uint64_t kLinkBitsPerNs = 100;
constexpr uint64_t kHeaderBytes = 64;

class Cluster {
 public:
  Cluster() = default;
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  ~Cluster() {
    release_clock();
    engines_.clear();
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  // Returns an appender at the leader, whose followers both take entries.
  std::unique_ptr<Appender> start() {
    for (uint8_t id = 1; id <= kReplicas; ++id) must(Engine::create(options(id)));
    for (uint8_t id = 1; id <= kReplicas; ++id) engines_.push_back(must(Engine::open(options(id))));
    for (int turns = 0; !all_follow(); ++turns) {
      if (turns == kElectionTurnsMax) throw std::runtime_error("no leader was elected");
      turn_all();
    }
    for (int turns = 0; turns < kSettlingTurns; ++turns) turn_all();
    auto appender = must(log(leader_).appender());
    turn_all(kAligningTurnNs);
    return appender;
  }

  void turn_followers() {
    for (size_t i = 0; i < engines_.size(); ++i) {
      while (i != leader_ && engines_[i]->poll() != 0) {
      }
    }
  }

 private:
  Log& log(size_t i) { return *must(engines_[i]->open_log("main")); }

  // The threads of the control links get more time than passes for the pollers.
  void turn_all(uint64_t step_ns = kElectionTurnNs) {
    step_clock(step_ns);
    std::this_thread::sleep_for(std::chrono::nanoseconds(2 * kElectionTurnNs));
    for (const auto& engine : engines_) engine->poll();
  }

  // A follower knows a committed position only from the leader's writes.
  bool all_follow() {
    for (leader_ = 0; leader_ < engines_.size() && !log(leader_).leadership().is_self;) ++leader_;
    if (leader_ == engines_.size()) return false;
    for (size_t i = 0; i < engines_.size(); ++i) {
      if (log(i).leadership().term != log(leader_).leadership().term ||
          log(i).marks().committed != log(leader_).marks().committed) {
        return false;
      }
    }
    return true;
  }

  EngineOptions options(uint8_t id) const { return mock_node(id, directory_, ports_); }

  const std::filesystem::path directory_ = "/dev/shm/caisson-counts-" + std::to_string(::getpid());
  const Ports ports_ = free_ports();
  std::vector<std::unique_ptr<Engine>> engines_;
  size_t leader_ = 0;
};

void append_round(Appender& appender, std::span<const std::byte> payload,
                  std::span<Completion> done) {
  if (done.size() == 1) return must(appender.append(payload).code);
  for (size_t i = 0; i < done.size(); ++i) must(appender.append_async(payload, i));
  for (size_t taken = 0; taken < done.size();) taken += appender.completions(done.subspan(taken));
  must(done.back().code);
}

// callgrind forgets all calls before this one.
[[gnu::noipa]] void begin_counting() {}

// callgrind counts the instructions of this function.
[[gnu::noipa]] void counted_round(Appender& appender, std::span<const std::byte> payload,
                                  std::span<Completion> done) {
  append_round(appender, payload, done);
}

void measure(uint64_t bytes, uint64_t outstanding, uint64_t rounds) {
  const uint64_t round_bytes = (bytes + kHeaderBytes) * outstanding;
  if (outstanding == 0 || rounds == 0 ||
      round_bytes * (rounds + kWarmUpRounds) > kRingBytes * 3 / 4)
    throw std::runtime_error("the entries must be at least one, and take 48 MiB at most");
  if (!take_over_clock()) throw std::runtime_error("the engine keeps its own clock");
  Cluster cluster;
  const auto appender = cluster.start();
  const std::vector<std::byte> payload(bytes, std::byte{'x'});
  std::vector<Completion> done(outstanding);
  mock::Counts counts;
  for (uint64_t round = 0; round < kWarmUpRounds + rounds; ++round) {
    step_clock(kRoundTripNs + round_bytes * 8 * (kReplicas - 1) / kLinkBitsPerNs);
    if (round == kWarmUpRounds) begin_counting();
    const bool counted = round >= kWarmUpRounds;
    mock::count_into(counted ? &counts : nullptr);
    (counted ? counted_round : append_round)(*appender, payload, done);
    mock::count_into(nullptr);
    cluster.turn_followers();
  }
  release_clock();
  const auto each = [&](uint64_t sum) {
    return static_cast<double>(sum) / static_cast<double>(rounds * outstanding);
  };
  std::printf(R"({"appends":%lu,"doorbells":%.3f,"requests":%.3f,"inline_requests":%.3f,)"
              R"("completions":%.3f,"polls":%.3f,"bytes_out":%.1f,"bytes_back":%.1f})"
              "\n",
              rounds * outstanding, each(counts.doorbells), each(counts.requests),
              each(counts.inline_requests), each(counts.completions), each(counts.polls),
              each(counts.bytes_out), each(counts.bytes_back));
}

}  // namespace
}  // namespace caisson::bench

int main(int count, char** words) try {
  if (count != 4) throw std::runtime_error("usage: append_counts BYTES OUTSTANDING ROUNDS");
  caisson::bench::measure(std::stoul(words[1]), std::stoul(words[2]), std::stoul(words[3]));
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "append_counts: %s\n", error.what());
  return 1;
}
