// SPDX-License-Identifier: BSD-3-Clause
// R56, S18: the standby is 50 ms away, behind a link that loses 1 % of its packets. The site of the
// voters is lost under load, and returns. The commands are those of docs/operate/sites.md.
#include <gmock/gmock.h>

#include "base/text.hpp"
#include "bench/mirrors/made_network.hpp"
#include "caisson/caisson.hpp"
#include "core/config/config.hpp"
#include "tests/support/must.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {
namespace {

using bench::MadeNetwork;

// The parameter is the fabric of the voters.
class FarSite_S18 : public testing::TestWithParam<std::string> {
 protected:
  static constexpr int kFar = 4;
  static constexpr uint64_t kLagEntries = 3000;
  static constexpr uint64_t kWithinMs = 60'000;

  void SetUp() override {
    auto entered = MadeNetwork::enter(scratch.path());
    if (!entered) GTEST_SKIP() << entered.error().message;
    network = std::move(*entered);
    const auto added = network->add_far_host({});
    if (!added) GTEST_SKIP() << added.error().message;
    far_host = *added;
    const std::string here = MadeNetwork::address(MadeNetwork::kRouter);
    ASSERT_EQ(run({"cluster", "init", "--dir", directory, here + ":7001", here + ":7002",
                   here + ":7003", "--standby", MadeNetwork::address(far_host), "--ring-bytes",
                   "16MiB", "--persistence", "emulated"})
                  .exit,
              0);
    for (int id = 1; id <= kFar; ++id) configure(id);
    for (int id = 1; id <= kFar; ++id) start(id, {"--create"});
    const auto waits = [&] {
      return ask({"status"}).output.find("4 is no standby yet") != std::string::npos;
    };
    ASSERT_TRUE(eventually(waits, kWithinMs));
    ASSERT_NO_FATAL_FAILURE(soon({"member", "add", "--replica", "4", "--standby"}));
    EXPECT_FALSE(waits());
  }
  std::string file(int id) const { return directory / formatted("node-{}/node.toml", id); }
  void configure(int id) const {
    EngineOptions node = must(config::load_config(file(id)));
    node.logs[0].standby_lag.entries = kLagEntries;
    if (id != kFar && GetParam() == "shm") {
      const auto data = [&](ReplicaId of) { return memory.path() / std::to_string(of.value); };
      node.choose_fabric(FabricKind::shm);
      node.directory = data(node.replica);
      for (PeerOptions& peer : std::span(node.peers).first(kFar - 1))
        peer.directory = data(peer.id);
    }
    write_file(file(id), config::to_toml(node));
  }
  void start(int id, Arguments more = {}) {
    const MadeNetwork::At there(*network, id == kFar ? far_host : MadeNetwork::kRouter);
    more.insert(more.begin(), {"node", "--config", file(id)});
    nodes[id] = std::make_unique<Background>(more, "", directory / formatted("output-{}", id));
  }
  Outcome ask(Arguments words, const std::string& input = "") const {
    words.insert(words.end(), {"--config", client_file});
    return run(words, input);
  }
  void soon(const Arguments& words) const {
    ASSERT_TRUE(eventually([&] { return ask(words).exit == 0; }, kWithinMs))
        << ask(words).errors << ask({"status"}).output;
  }

  // Appends the numbers from 0 on, as fast as the standby allows. Its link is cut meanwhile.
  void load_and_cut() {
    const auto client = must(Client::connect(client_file));
    const auto appender = must(must(client->open_log("main"))->appender());
    std::array<Completion, 256> done;
    uint64_t end_ms = UINT64_MAX;
    for (uint64_t sent = 0; now_ms() < end_ms;) {
      for (; sent < acknowledged.size() + done.size(); ++sent) {
        const std::string text = line(sent);
        ASSERT_EQ(
            appender->append_async(std::as_bytes(std::span(text).first(text.size() - 1)), sent),
            Code::ok);
      }
      for (const Completion& one :
           std::span(done).first(appender->completions_wait(done, 10'000'000))) {
        ASSERT_EQ(one.code, Code::ok);
        acknowledged.push_back(one.position);
      }
      if (end_ms != UINT64_MAX || acknowledged.size() < 2 * kLagEntries ||
          network->far_link().lost() == 0)
        continue;
      network->far_link().cut(true);
      end_ms = now_ms() + 300;
    }
    for (int id = 1; id < kFar; ++id) nodes.erase(id);
    (void)client->close_within(0);
  }
  static std::string line(uint64_t number) { return formatted("{:0>20}\n", number); }
  static std::string lines(uint64_t from, uint64_t to) {
    std::string text;
    for (uint64_t number = from; number < to; ++number) text += line(number);
    return text;
  }

  const Scratch scratch{true};
  const Scratch memory;
  const std::filesystem::path directory = scratch.path() / "D";
  const std::string client_file = directory / "client/client.toml";
  std::unique_ptr<MadeNetwork> network;
  size_t far_host = 0;
  std::map<int, std::unique_ptr<Background>> nodes;
  std::vector<Position> acknowledged;
};

TEST_P(FarSite_S18, TheLossWindowContainsTheLossAndTheOldSiteComesBack) {
  ASSERT_NO_FATAL_FAILURE(load_and_cut());
  nodes.erase(kFar);
  const Outcome promoted = [&] {
    const MadeNetwork::At there(*network, far_host);
    return run({"standby", "promote", "--config", file(kFar), "--i-accept-loss", "--json"});
  }();
  ASSERT_EQ(promoted.exit, 0) << promoted.errors;
  const Json loss = promoted.json()["logs"][0]["loss"];
  network->far_link().cut(false);
  start(kFar);
  ASSERT_NO_FATAL_FAILURE(soon({"tail"}));
  const std::string kept = ask({"read"}).output;
  const uint64_t count = kept.size() / line(0).size();
  ASSERT_EQ(kept, lines(0, count)) << "an exact prefix";
  ASSERT_LT(count, acknowledged.size()) << "the link was slower than the load";
  EXPECT_LE(acknowledged.size() - count, kLagEntries);
  EXPECT_GE(acknowledged[count].value, loss["from"]);
  EXPECT_LE(acknowledged.back().value, loss["through"]);
  ASSERT_EQ(ask({"append"}, "after\n").exit, 0);

  // A voter that starts by itself learns from the other site that it is out.
  start(1);
  EXPECT_TRUE(eventually(
      [&] { return ask({"status"}).output.find("given up") != std::string::npos; }, kWithinMs))
      << ask({"status"}).output;
  nodes.erase(1);
  for (int id = 1; id < kFar; ++id) {
    const Outcome back = run({"member", "readmit", "--config", file(id)});
    ASSERT_EQ(back.exit, 0) << back.errors;
  }
  for (int id = 1; id < kFar; ++id) {
    start(id);
    ASSERT_NO_FATAL_FAILURE(soon({"member", "add", "--replica", std::to_string(id)}));
  }
  ASSERT_NO_FATAL_FAILURE(soon({"leader", "transfer", "--to", "1"}));
  ASSERT_NO_FATAL_FAILURE(soon({"member", "remove", "--replica", "4"}));
  ASSERT_NO_FATAL_FAILURE(soon({"member", "add", "--replica", "4", "--standby"}));
  std::multimap<uint64_t, Arguments, std::greater<>> longest_first;
  for (const char* id : {"1", "2", "3"}) {
    const Json listed = ask({"salvage", "list", "--replica", id, "--json"}).json();
    for (const Json& record : listed["logs"][0]["replicas"][0]["records"]) {
      longest_first.emplace(
          record["data_entries"].get<uint64_t>(),
          Arguments{"salvage", "resubmit", "--replica", id, "--record", record["record"].dump()});
    }
  }
  for (const auto& [entries, resubmit] : longest_first) ASSERT_NO_FATAL_FAILURE(soon(resubmit));
  const std::string all = ask({"read"}).output;
  const uint64_t total = (all.size() - 6) / line(0).size();
  EXPECT_GE(total, acknowledged.size());
  EXPECT_TRUE(all == kept + "after\n" + lines(count, total)) << "each entry is there once";
}

INSTANTIATE_TEST_SUITE_P(VotersOn, FarSite_S18, testing::Values("shm", "tcp"),
                         [](const auto& fabric) { return fabric.param; });

}  // namespace
}  // namespace caisson::test
