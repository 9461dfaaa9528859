// SPDX-License-Identifier: BSD-3-Clause
// A client changes the logs and the rights of engines that run.
#include <gmock/gmock.h>

#include "core/client/catalogue_calls.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/catalogue/log_files.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "tests/changes/changing_cluster.hpp"
#include "tests/engine/stored_level.hpp"

namespace caisson::engine_test {
namespace {

using Texts = std::vector<std::string>;
using Asked = catalogue::Request;
constexpr LogSettings kSmall{1 << 20};

Shape served_shape(bool tcp_and_disks) {
  Shape shape = shape_on(tcp_and_disks);
  shape.with_tls = true;
  shape.with_archives = tcp_and_disks;
  shape.adjust = [](EngineOptions& options) { options.server.enabled = true; };
  return shape;
}

ClientOptions client_of(const Cluster& cluster, const std::string& name,
                        const std::vector<int>& nodes = {1, 2, 3}) {
  ClientOptions options{
      .addresses = {}, .tls = cluster.tls_of_client(name), .timeout_ns = kPatienceNs / 2};
  for (const int id : nodes)
    options.addresses.push_back("127.0.0.1:" + std::to_string(cluster.options(id).listen_port));
  return options;
}

Code append_to(Client& client, const std::string& log, const std::string& text,
               std::string_view name = {}) {
  const auto stream = client.open_log(log).and_then([](Log* opened) { return opened->appender(); });
  return stream
             ? (*stream)->append(bytes_of(text), {.timeout_ns = kPatienceNs / 2, .name = name}).code
             : stream.error().code;
}

class Catalogue_R52 : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster_.start());
    client_ = must(Client::connect(client_of(cluster_, "cli")));
    ASSERT_EQ(append("main", "first"), Code::ok);
  }
  Code append(const std::string& log, const std::string& text) {
    return append_to(*client_, log, text);
  }
  // A node that returns first opens the logs of its old catalogue.
  bool holds(int id, const std::string& log, const Texts& texts) {
    return cluster_.until([&] {
      const auto reader = cluster_.engine(id).open_log(log).and_then(
          [](Log* opened) { return opened->subscribe({}); });
      Texts found;
      for (Entry entry; reader && (*reader)->next(entry) == Code::ok;)
        found.push_back(text_of(entry.payload));
      return reader && found == texts;
    });
  }
  Changed change(const Asked& request) {
    client::ClientContext context(client_of(cluster_, "cli"));
    engine::RemoteLog nodes(context, "");
    return must(client::change_catalogue(nodes, request, nodes.usual_deadline_ns()));
  }
  bool has_file(int id, const std::string& path) const {
    return std::filesystem::exists(cluster_.home(id) + "/" + path);
  }

  // No record can take the place of a directory. The logs of the node stay sound.
  std::string block_record(int id) const {
    const std::string path = engine::record_path(cluster_.home(id));
    std::filesystem::remove(path);
    std::filesystem::create_directory(path);
    return path;
  }

  ChangingCluster cluster_{served_shape(GetParam())};
  std::unique_ptr<Client> client_;
};

TEST_P(Catalogue_R52, LogIsCreatedWithoutAMinorityWhichVotesOnceItIsBack) {
  cluster_.close(3);
  const Changed changed = must(client_->create_log("new", kSmall));
  EXPECT_TRUE(changed.adopted);
  EXPECT_EQ(changed.unconfirmed, just(ReplicaId{3}));
  EXPECT_EQ(append_to(*client_, "new", "a", "name"), Code::ok);
  cluster_.open(3);
  ASSERT_TRUE(cluster_.until([&] {
    const Members members = must(client_->open_log("new"))->members();
    return members.settled() && members.voters.count() == 3;
  }));
  cluster_.close(1);
  EXPECT_EQ(append("new", "b"), Code::ok);
  EXPECT_TRUE(holds(3, "new", {"a", "b"}));
}

TEST_P(Catalogue_R52, NodeThatMissesARemovalAndANamesakeKeepsBothApart) {
  must(client_->create_log("twice", kSmall));
  const auto bystander = must(Client::connect(client_of(cluster_, "other")));
  Log* const stale = must(bystander->open_log("twice"));
  ASSERT_EQ(append("twice", "old"), Code::ok);
  ASSERT_TRUE(holds(3, "twice", {"old"}));
  Log& embedded = cluster_.log(1, "twice");
  cluster_.close(3);
  must(client_->remove_log("twice"));
  EXPECT_EQ(embedded.wait_for(Position{100}, kPatienceNs), Code::closed);
  must(client_->create_log("twice", {2 << 20}));
  EXPECT_FALSE(stale->appender());
  EXPECT_EQ(append_to(*bystander, "twice", "new"), Code::ok);
  cluster_.open(3);
  EXPECT_TRUE(holds(3, "twice", {"new"}));
  must(client_->remove_log("twice", true));
  must(client_->restore_log("twice"));
  EXPECT_EQ(append("twice", "back"), Code::ok);
  EXPECT_TRUE(holds(3, "twice", {"old", "back"}));
  EXPECT_TRUE(std::filesystem::is_empty(cluster_.home(3) + "/removed"));
}

TEST_P(Catalogue_R52, LogOnOneNodeIsFoundThroughAnotherAndStartsWithoutAMajority) {
  must(client_->create_log("lone", {.ring_bytes = 1 << 20, .nodes = just(ReplicaId{2})}));
  EXPECT_EQ(append_to(*must(Client::connect(client_of(cluster_, "cli", {1}))), "lone", "a"),
            Code::ok);
  EXPECT_FALSE(has_file(1, "logs/lone"));
  must(client_->remove_log("main"));
  for (const int id : {1, 2, 3}) cluster_.close(id);
  cluster_.open(2);
  EXPECT_EQ(append("lone", "b"), Code::ok);
  EXPECT_EQ(must(client_->list_logs()).size(), 2U);
  EXPECT_EQ(client_->restore_log("main").error().code, Code::no_quorum);
  cluster_.open(1);  // it has no log
  must(client_->restore_log("main"));
  EXPECT_TRUE(holds(1, "main", {"first"}));
}

TEST_P(Catalogue_R52, RingGrowsUnderAStreamAndAReaderAlsoAtANodeThatWasAway) {
  Log* const log = must(client_->open_log("main"));
  const auto stream = must(log->appender());
  const auto reader = must(log->subscribe({}));
  (void)cluster_.log(1);
  cluster_.close(3);
  EXPECT_EQ(client_->resize_log("main", 4 << 20).error().code, Code::busy);
  auto grown =
      std::async(std::launch::async, [&] { return client_->resize_log("main", 4 << 20, true); });
  Texts all{"first"};
  for (bool last = false; !last;) {
    last = grown.wait_for(std::chrono::milliseconds(5)) == std::future_status::ready;
    ASSERT_EQ(stream->append(bytes_of(all.emplace_back(std::to_string(all.size())))).code,
              Code::ok);
  }
  must(grown.get());
  for (const std::string& text : all) {
    Entry entry;
    ASSERT_EQ(reader->next_wait(entry, kPatienceNs), Code::ok);
    ASSERT_EQ(text_of(entry.payload), text);
  }
  cluster_.open(3);
  ASSERT_TRUE(holds(3, "main", all));
  EXPECT_EQ(cluster_.log(3).status()->ring_bytes, 4U << 20);
}

TEST_P(Catalogue_R52, NodeThatCannotSaveHoldsUpNoNewLog) {
  // With a record from before, the node fails only once it is chosen as a founder.
  must(client_->create_log("old", kSmall));
  const std::string blocked = block_record(3);
  EXPECT_EQ(must(client_->create_log("new", kSmall)).unconfirmed, just(ReplicaId{3}));
  EXPECT_EQ(append("new", "a"), Code::ok);
  std::filesystem::remove(blocked);
  EXPECT_TRUE(holds(3, "new", {"a"}));
}

TEST_P(Catalogue_R52, RingGrowsWithoutALeaderThatCannotSave) {
  const int leader = cluster_.leader();
  const std::string blocked = block_record(leader);
  must(client_->resize_log("main", 4 << 20, true));
  ASSERT_TRUE(
      cluster_.until([&] { return !cluster_.engine(leader).open_log("main"); }, 10 * kSecondNs))
      << "with its old ring it would win elections, and reach no follower";
  EXPECT_EQ(append("main", "second"), Code::ok);
  std::filesystem::remove(blocked);
  EXPECT_TRUE(holds(leader, "main", {"first", "second"}));
  EXPECT_EQ(cluster_.log(leader).status()->ring_bytes, 4U << 20);
}

TEST_P(Catalogue_R52, NewRetentionTrimsAlsoIfAVoterHasMissedIt) {
  must(client_->create_log("short", kSmall));
  cluster_.close(3);
  EXPECT_EQ(client_->set_retention("short", {.bytes = 1, .accept_loss = true}).error().code,
            Code::invalid);
  must(client_->set_retention("short", {.bytes = 256 << 10, .accept_loss = true}));
  cluster_.open(3);
  Log* const log = must(client_->open_log("short"));
  const auto stream = must(log->appender());
  for (int i = 0; i < 70; ++i)
    ASSERT_EQ(stream->append(bytes_of(std::string(10'000, 'x'))).code, Code::ok);
  EXPECT_TRUE(cluster_.until([&] { return log->marks().trimmed > Position{10}; }));
}

TEST_P(Catalogue_R52, RingThatDoesNotFitChangesNothing) {
  EXPECT_EQ(client_->create_log("huge", {uint64_t{1} << 40}).error().code, Code::no_space);
  EXPECT_EQ(client_->resize_log("main", uint64_t{1} << 40, true).error().code, Code::no_space);
  EXPECT_FALSE(cluster_.engine(1).status()->catalogue);
}

TEST_P(Catalogue_R52, EndOfARightOrOfACertificateReachesOpenConnections) {
  for (const auto right : {Asked::Right::read, Asked::Right::append})
    change({.kind = Asked::Kind::grant, .who = "alice", .right = right});
  change({.kind = Asked::Kind::withdraw, .who = "*"});
  const auto alice = must(Client::connect(client_of(cluster_, "alice")));
  EXPECT_EQ(alice->create_log("hers").error().code, Code::denied);
  const auto stream = must(must(alice->open_log("main"))->appender());
  const auto reader = must(must(alice->open_log("main"))->subscribe({}));
  Entry entry;
  ASSERT_EQ(reader->next_wait(entry, kPatienceNs), Code::ok);
  change({.kind = Asked::Kind::withdraw, .who = "alice", .right = Asked::Right::read});
  EXPECT_EQ(stream->append(bytes_of("second")).code, Code::ok);
  EXPECT_EQ(reader->next_wait(entry, kPatienceNs), Code::denied);
  change({.kind = Asked::Kind::refuse, .who = "client:alice"});
  EXPECT_NE(stream->append(bytes_of("third")).code, Code::ok);
  cluster_.close(1);
  cluster_.open(1);
  EXPECT_FALSE(Client::connect(client_of(cluster_, "alice", {1})));
  EXPECT_TRUE(holds(1, "main", {"first", "second"}));
}

TEST_P(Catalogue_R52, EndOfARightReachesAMirrorThatIsHeld) {
  must(client_->create_log("busy", {4 << 20}));
  MirrorOptions options{cluster_.options(1).cluster,
                        "held",
                        client_of(cluster_, "cli").addresses,
                        {{"busy", must(client_->list_logs()).back().id, 1 << 20}}};
  options.tls = cluster_.tls_of_mirror(options.name);
  options.listen_port = free_ports(1).front();
  options.log_level = "error";
  const auto mirror = must(Mirror::open(options));
  ASSERT_EQ(mirror->wait_ready(kPatienceNs), Code::ok);
  const auto holding = must(mirror->subscribe("busy", Position{0}));
  for (int i = 0; i < 20; ++i) ASSERT_EQ(append("busy", std::string(100'000, 'x')), Code::ok);
  ASSERT_TRUE(cluster_.until([&] { return must(mirror->status()).logs.at(0).state == "held"; }));
  ClientOptions alice = client_of(cluster_, "alice");
  alice.addresses = {"127.0.0.1:" + std::to_string(options.listen_port)};
  alice.mirrors = true;
  const auto opening = [&] {
    const auto client = must(Client::connect(alice));
    const auto log = client->open_log("busy");
    return log ? Code::ok : log.error().code;
  };
  EXPECT_EQ(opening(), Code::ok);
  change({.kind = Asked::Kind::withdraw, .who = "*"});
  EXPECT_TRUE(cluster_.until([&] { return opening() == Code::denied; }));
  EXPECT_EQ(must(mirror->status()).logs.at(0).state, "held");
}

TEST_P(Catalogue_R52, WipedFounderJoinsWithoutAVote) {
  must(client_->create_log("new", kSmall));
  cluster_.close(3);
  std::filesystem::remove_all(cluster_.home(3) + "/logs/new");
  EXPECT_EQ(Engine::open(cluster_.options(3)).error().code, Code::amnesia);
  std::filesystem::remove_all(cluster_.home(3));
  ASSERT_TRUE(Engine::create(cluster_.options(3), Engine::Creation::joining));
  cluster_.open(3);
  ASSERT_TRUE(holds(3, "new", {}));
  EXPECT_TRUE(cluster_.log(3, "new").members().voters.empty());
}

TEST_P(Catalogue_R52, RemovedLogLeavesTheMemory) {
  must(client_->create_log("brief", kSmall));
  const auto idle = must(must(client_->open_log("brief"))->appender());
  ASSERT_EQ(idle->append(bytes_of("a")).code, Code::ok);
  std::vector<std::weak_ptr<engine::HostedLog>> logs;
  for (const int id : {1, 2, 3}) logs.push_back(cluster_.node(id).logs().find("brief"));
  must(client_->remove_log("brief"));
  for (const auto& log : logs) EXPECT_TRUE(cluster_.until([&] { return log.expired(); }));
}

INSTANTIATE_TEST_SUITE_P(Media, Catalogue_R52, testing::Bool(), medium_name);

TEST(InlineCatalogue_R52, LogsComeAndGoWhileTheApplicationTurnsThePollers) {
  Shape shape = served_shape(false);
  shape.runs_inline = true;
  ChangingCluster cluster(shape);
  cluster.start();
  ASSERT_TRUE(cluster.spreads("first"));
  cluster.outside([&] {
    const auto client = must(Client::connect(client_of(cluster, "cli")));
    must(client->create_log("new", kSmall));
    must(client->resize_log("new", 2 << 20));
    EXPECT_EQ(append_to(*client, "new", "a"), Code::ok);
    must(client->remove_log("main"));
  });
  EXPECT_TRUE(cluster.until([&] { return cluster.contents(2, "new") == Texts{"a"}; }));
}

TEST(CatalogueLevel_P28, LogOnOneNodeWaitsForTheVotersOfTheCatalogue) {
  ChangingCluster cluster(served_shape(false));
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  {
    const auto client = must(Client::connect(client_of(cluster, "cli")));
    ASSERT_EQ(append_to(*client, "main", "first"), Code::ok);
    must(client->create_log("lone", {.ring_bytes = 1 << 20, .nodes = just(ReplicaId{2})}));
    must(client->remove_log("main"));
  }
  for (const int id : {1, 2, 3}) cluster.close(id);
  write_level(engine::region_path(cluster.home(2), "lone"), kLevelOf020);
  const auto status = [&] { return must(cluster.log(2, "lone").status()); };
  for (const int id : {2, 1}) ASSERT_NO_FATAL_FAILURE(cluster.open(id));
  ASSERT_TRUE(cluster.until([&] {
    const monitoring::LogStatus now = status();
    return now.format_level == kOwnLevel || now.format_waits_for == std::vector{ReplicaId{3}};
  }));
  EXPECT_EQ(status().format_level, kLevelOf020);
  ASSERT_NO_FATAL_FAILURE(cluster.open(3));
  EXPECT_TRUE(cluster.until([&] { return status().format_level == kOwnLevel; }));
}

TEST(LogFiles_R52, LogThatTheListLacksIsNeverDeleted) {
  ChangingCluster cluster(shape_on(false));
  cluster.create_all();
  const EngineOptions file = cluster.options(1);
  catalogue::Catalogue known = catalogue::draft_of(file);
  known.logs[0] = {7, "other"};
  ASSERT_TRUE(engine::LogFiles(file, known, 0).sweep({}));
  EXPECT_TRUE(engine::superblock_at(engine::region_path(file.directory, "main")));
  known.logs[0].name = "main";
  ASSERT_TRUE(engine::LogFiles(file, known, 0).sweep({}));
  EXPECT_TRUE(engine::superblock_at(file.directory + "/removed/main.1/region"));
}

TEST(LogFiles_R52, NodeOnDevicesWithoutAFreeOneSaysSo) {
  EngineOptions file;
  file.logs.emplace_back().device = "/dev/dax0.0";
  EXPECT_THAT(engine::LogFiles(file, {}, 0).free_device("new").error().message,
              testing::HasSubstr("node.devices"));
}

}  // namespace
}  // namespace caisson::engine_test
