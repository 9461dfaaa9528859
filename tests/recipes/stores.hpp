// SPDX-License-Identifier: BSD-3-Clause
// Three stores and a spare in this process, with a machine that a test can make fail.
#pragma once

#include <gmock/gmock.h>

#include <fstream>
#include <map>

#include "caisson/recipes/store.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/support/forbid_call.hpp"
#include "tests/support/must.hpp"

namespace caisson::store_test {

using engine_test::kPatienceNs;
using engine_test::kSecondNs;
using recipes::Store;
using test::must;
using testing::HasSubstr;

// Counts its commands, and answers each with its number.
struct Tally final : recipes::StoreMachine {
  static constexpr size_t kBallastBytes = 600'000;  // several pieces of a transfer

  Result<std::string> apply(std::string_view command, Token /*token*/) override {
    if (command == "bad") return fail(Code::invalid, "no such command");
    if (command == "slow") std::this_thread::sleep_for(pause.load());
    ++count;
    if (apply_throws && command == "poison") throw std::runtime_error("it is poison");
    digest = digest * 31 + std::hash<std::string_view>{}(command);
    return std::to_string(count);
  }
  Rest save(const std::filesystem::path& directory) override {
    return [this, directory, pinned = state()] {
      ++saves;
      save_waits.wait(true);
      if (save_throws) throw std::system_error(ENOSPC, std::generic_category());
      create_directories(directory / "deep/folder");
      std::ofstream(directory / "deep/ballast") << std::string(kBallastBytes, 'b');
      std::ofstream(directory / "tally") << pinned;
      std::ofstream(directory / "empty").close();
      if (flush_fails.exchange(false) && !test::forbid_call(SYS_fsync)) ADD_FAILURE();
    };
  }
  void load(const std::filesystem::path& directory) override {
    if (load_throws) throw std::runtime_error("it is too new");
    count = digest = 0;
    if (is_empty(directory)) return;
    ++loads;
    std::string ballast;
    std::ifstream(directory / "deep/ballast") >> ballast;
    EXPECT_TRUE(ballast == std::string(kBallastBytes, 'b'));
    EXPECT_TRUE(exists(directory / "empty"));
    EXPECT_TRUE(exists(directory / "deep/folder") && is_empty(directory / "deep/folder"));
    std::ifstream(directory / "tally") >> count >> digest;
  }
  std::string state() const { return std::to_string(count) + " " + std::to_string(digest); }
  void go_on() {
    save_waits = false;
    save_waits.notify_all();
  }

  uint64_t count = 0;
  uint64_t digest = 0;
  std::atomic<std::chrono::milliseconds> pause{};  // of the command "slow"
  std::atomic<int> saves{0}, loads{0};
  std::atomic<bool> save_waits{false};
  std::atomic<bool> apply_throws{false}, save_throws{false}, load_throws{false};
  std::atomic<bool> flush_fails{false};  // on the thread of the next save, for good
};

// The parameter says whether the log has archives.
class Stores : public testing::TestWithParam<bool> {
 protected:
  static constexpr uint64_t kRingBytes = 1 << 20;
  static constexpr int kSpare = 4;

  static engine_test::Shape shape() {
    engine_test::Shape shape{.replicas = kSpare,
                             .ring_bytes = kRingBytes,
                             .with_archives = GetParam(),
                             .with_demotions = true};
    shape.adjust = [](EngineOptions& node) { node.peers.back().spare = true; };
    return shape;
  }
  static ReplicaId replica(int id) { return ReplicaId{static_cast<uint8_t>(id)}; }

  void SetUp() override { cluster.create_all(); }
  void TearDown() override {
    for (Tally& each : machines) each.go_on();
  }

  Tally& machine(int id) { return machines.at(static_cast<size_t>(id)); }
  Store& store(int id) { return *stores.at(id); }
  std::string snapshots(int id) const { return cluster.home(id) + "/snapshot/main"; }
  void open(int id) { stores[id] = must(Store::open(cluster.options(id), machine(id), options)); }
  void start() {
    for (const int id : {1, 2, 3}) open(id);
    await_green();
  }

  // A failure ends the test.
  void await(const std::string& what, const std::function<bool()>& done) {
    if (cluster.until(
            [&] { return std::this_thread::sleep_for(std::chrono::milliseconds(2)), done(); }))
      return;
    std::string text = "no " + what;
    for (const auto& [id, each] : stores) text += "\n" + troubles(id) + each->log().status_json();
    throw std::runtime_error(text);
  }
  int leader() {
    int found = 0;
    await("leader", [&] {
      for (const auto& [id, each] : stores) found = each->log().leadership().is_self ? id : found;
      return found != 0;
    });
    return found;
  }
  int follower() { return leader() % 3 + 1; }

  // The level of the log, and a line for each trouble.
  std::string troubles(int id) {
    const auto health = must(store(id).engine().status()).health.value_or(monitoring::Health{});
    std::string text = health.logs.empty() ? "" : health.logs.front().level;
    for (const auto& each : health.troubles)
      text += "\n" + each.cause + ":" + std::to_string(each.replica.value) + " " + each.what +
              ". " + each.cure;
    return text;
  }
  void await_green() {
    await("green", [&] { return troubles(leader()).starts_with("green"); });
  }
  std::string await_trouble(const std::string& cause, int id) {
    std::string text;
    await(cause, [&] {
      text = troubles(leader());
      return text.find(cause + ":" + std::to_string(id)) != std::string::npos;
    });
    return text;
  }

  Position submit(int id, std::string_view command = "one") {
    const recipes::Answer answer = must(store(id).submit(command));
    EXPECT_EQ(answer.bytes, std::to_string(++submitted));
    return answer.token.position;
  }
  void fill(int id, uint64_t bytes) {
    const std::string command(32 << 10, 'f');
    for (uint64_t done = 0; done < bytes; done += command.size()) submit(id, command);
  }
  // Every replica needs a snapshot from now on.
  void trim_all() {
    const Position last = submit(leader());
    for (const auto& [id, each] : stores) {
      must(each->read([] {}));
      must(each->snapshot());
    }
    for (const auto& each : stores)
      await("trim", [&] { return each.second->log().marks().trimmed >= last; });
  }
  std::string state(int id) {
    std::string text;
    must(store(id).read([&] { text = machine(id).state(); }));
    return text;
  }
  void expect_whole() {
    await_green();
    const std::string wanted = state(leader());
    EXPECT_EQ(std::stoull(wanted), submitted);
    for (const auto& [id, each] : stores) EXPECT_EQ(state(id), wanted) << "replica " << id;
  }

  engine_test::Cluster cluster{shape()};
  recipes::StoreOptions options{.timeout_ns = kPatienceNs};
  std::array<Tally, kSpare + 1> machines;
  std::map<int, std::unique_ptr<Store>> stores;
  uint64_t submitted = 0;
};

inline std::string archive_kind(const testing::TestParamInfo<bool>& with) {
  return with.param ? "Archives" : "Rings";
}

}  // namespace caisson::store_test
