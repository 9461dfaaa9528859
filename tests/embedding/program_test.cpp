// SPDX-License-Identifier: BSD-3-Clause
// A program with an embedded engine reads its configuration file, compares versions, waits for
// completions, and trims.
#include <chrono>
#include <fstream>

#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

// The configuration file of a cluster with one replica, which serves without any peer.
std::string configuration(const Cluster& cluster) {
  const EngineOptions options = cluster.options(1);
  const std::string file = cluster.directory() + "/node.toml";
  std::ofstream(file) << "[cluster]\nuuid = \"6f1c0a52-93d7-4b1e-8c44-2a70e5d9b310\"\n"
                      << "[node]\nreplica = 1\ndirectory = \"data\"\nlisten_port = "
                      << options.listen_port << "\npersistence = \"emulated\"\n"
                      << "[[peer]]\nid = 1\nhost = \"127.0.0.1\"\nport = " << options.listen_port
                      << "\ndirectory = \"data\"\n[tls]\nenabled = false\n"
                      << "[[log]]\nname = \"main\"\nid = 1\nring_bytes = \"1 MiB\"\n";
  return file;
}

TEST(Program, AddsToAConfigurationFileWhatOnlyAProgramCanSay) {
  const Cluster cluster(Shape{.replicas = 1});
  const std::string file = configuration(cluster);
  const auto created = Engine::create(file);
  ASSERT_TRUE(created) << created.error().message;
  EXPECT_EQ(Engine::create(file).error().code, Code::exists);
  auto options = read_configuration(file);
  ASSERT_TRUE(options) << options.error().message;
  EXPECT_EQ(options->directory, cluster.directory() + "/data");
  options->inline_poller = true;
  const auto engine = Engine::open(*options);
  ASSERT_TRUE(engine) << engine.error().message;
  Log* const log = *(*engine)->open_log("main");
  const auto appender = log->appender({.await_leadership = true});
  ASSERT_TRUE(appender) << appender.error().message;
  EXPECT_EQ((*appender)->append(bytes_of("one")).code, Code::ok);
}

TEST(Program, IsToldWhatIsWrongWithItsConfigurationFile) {
  EXPECT_EQ(read_configuration("/nowhere/node.toml").error().code, Code::not_found);
  EXPECT_EQ(Engine::create("/nowhere/node.toml").error().code, Code::not_found);
  const Cluster cluster(Shape{.replicas = 1});
  const std::string file = configuration(cluster);
  std::ofstream(file, std::ios::app) << "ring_size = 3\n";
  const auto options = read_configuration(file);
  ASSERT_FALSE(options);
  EXPECT_EQ(options.error().code, Code::invalid);
  EXPECT_NE(options.error().message.find("ring_size"), std::string::npos);
}

TEST(Program, HeadersAndLibraryAreOfOneVersion) {
  EXPECT_EQ(version(), CAISSON_VERSION);
  int major = 0, minor = 0, patch = 0;
  ASSERT_EQ(sscanf(CAISSON_VERSION, "%d.%d.%d", &major, &minor, &patch), 3);
  EXPECT_EQ(CAISSON_VERSION_NUMBER, major * 10000 + minor * 100 + patch);
}

class Appending : public testing::TestWithParam<bool> {
 protected:
  void start(Shape shape) {
    shape.runs_inline = GetParam();
    cluster = std::make_unique<Cluster>(shape);
    ASSERT_NO_FATAL_FAILURE(cluster->start());
    appender = cluster->appender_at_leader(leader);
    ASSERT_NE(appender, nullptr);
  }
  std::unique_ptr<Cluster> cluster;
  int leader = 0;
  std::unique_ptr<Appender> appender;
};

// Inline, the followers of this process are turned by nobody while a call waits.
TEST_P(Appending, WaitsForCompletions) {
  ASSERT_NO_FATAL_FAILURE(start(Shape{.replicas = 1}));
  std::array<Completion, 4> done;
  const auto before = std::chrono::steady_clock::now();
  EXPECT_EQ(appender->completions_wait(done, 20'000'000), 0U);
  EXPECT_GE(std::chrono::steady_clock::now() - before, std::chrono::milliseconds(20));
  EXPECT_EQ(appender->completions_wait({}, kPatienceNs), 0U) << "there is no room for any";
  for (uint64_t tag = 1; tag <= 3; ++tag) {
    ASSERT_EQ(appender->append_async(bytes_of("x"), tag), Code::ok);
  }
  for (uint64_t tag = 1; tag <= 3;) {
    const size_t count = appender->completions_wait(done, kPatienceNs);
    ASSERT_GT(count, 0U);
    for (size_t i = 0; i < count; ++i) EXPECT_EQ(done[i].tag, tag++);
  }
}

// After a snapshot: what everybody has applied goes, the rest stays.
TEST_P(Appending, UnneededEntriesAreTrimmed) {
  ASSERT_NO_FATAL_FAILURE(start(Shape{.auto_apply = false}));
  Position last;
  for (int i = 0; i < 10; ++i) {
    ASSERT_EQ(appender->append_async(bytes_of("x"), 1), Code::ok);
    std::array<Completion, 1> done;
    ASSERT_TRUE(cluster->until([&] { return appender->completions(done) == 1; }));
    last = done[0].position;
  }
  const auto apply = [&](int id, Position through) {
    return cluster->until([&] { return cluster->log(id).mark_applied(through) == Code::ok; });
  };
  for (int id = 1; id <= 3; ++id) {
    ASSERT_TRUE(apply(id, id == leader % 3 + 1 ? Position{last.value - 4} : last));
  }
  Log& log = cluster->log(leader);
  ASSERT_TRUE(cluster->until([&] { return log.trimmable() == Position{last.value - 4}; }))
      << log.trimmable().value << " of " << last.value;
  EXPECT_TRUE(cluster->until([&] { return log.trim(log.trimmable()) == Code::ok; }));
  EXPECT_EQ(log.marks().trimmed, Position{last.value - 4});
  EXPECT_EQ(cluster->log(leader % 3 + 1).trimmable(), Position{0}) << "it does not lead";
}

INSTANTIATE_TEST_SUITE_P(Pollers, Appending, testing::Bool(), poller_kind);

}  // namespace
}  // namespace caisson::engine_test
