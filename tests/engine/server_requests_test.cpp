// SPDX-License-Identifier: BSD-3-Clause
// The requests of clients besides appends and reads: members, the lead, apologies and orphans. Also
// the limit on requests at a time.
#include <gmock/gmock.h>

#include <algorithm>

#include "core/engine/files/log_backend.hpp"
#include "core/replication/salvage.hpp"
#include "tests/engine/server_fixture.hpp"

namespace caisson::engine_test {
namespace {

using ::testing::HasSubstr;

ReplicaId id_of(int id) { return ReplicaId{static_cast<uint8_t>(id)}; }

class ServerRequests : public ServerFixture {
 protected:
  int follower() const { return leader == 1 ? 2 : 1; }
  // Everybody knows who leads: a refusal can name it.
  void settle() {
    ASSERT_TRUE(cluster->until(
        [&] { return cluster->log(follower()).leadership().leader == id_of(leader); }));
  }
  void expect_names_the_leader(const protocol::Failed& refused, const char* what) {
    EXPECT_EQ(refused.code, Code::not_leader) << what;
    EXPECT_EQ(refused.hint.leader, id_of(leader)) << what;
    EXPECT_EQ(refused.hint.port, cluster->options(leader).listen_port) << what;
  }
  // Has the stopped replica `id` hold all of its own entries as displaced ones.
  uint64_t displace(int id) {
    const EngineOptions options = engine::completed(cluster->options(id));
    const auto backend = engine::open_log_backend(options, options.logs[0]);
    EXPECT_TRUE(backend);
    if (!backend) return 0;
    pmem::Region& region = *backend->region;
    const auto superblock = log::decode_superblock(*region.read_superblock());
    EXPECT_TRUE(superblock);
    replication::SalvageArea area(region);
    const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
    EXPECT_TRUE(area.keep(ring, superblock->trim, superblock->validated.end, Term{999}));
    return area.records().empty() ? 0 : area.records().front().slot.id;
  }
};

TEST_F(ServerRequests, OnlyTheLeaderChangesMembersHandsOverTrimsOrTakesApologies) {
  settle();
  Connection connection(*cluster, follower());
  protocol::ChangeMembers change;
  change.log = 1;
  change.remove = just(id_of(3));
  expect_names_the_leader(connection.ask<protocol::Failed>(change), "members");
  expect_names_the_leader(
      connection.ask<protocol::Failed>(protocol::HandOver{1, id_of(follower())}), "hand over");
  expect_names_the_leader(connection.ask<protocol::Failed>(protocol::Trim{1, Position{1}}), "trim");
  expect_names_the_leader(
      connection.ask<protocol::Failed>(protocol::TakeApologies{1, 77, Position{1}}), "apologies");
  EXPECT_EQ(cluster->log(leader).members().voters.count(), 3);
  EXPECT_TRUE(cluster->log(leader).leadership().is_self);
}

TEST_F(ServerRequests, NameALogThatIsThere) {
  Connection connection(*cluster, leader);
  protocol::Read read;
  read.log = 99;
  read.from = Position{1};
  protocol::ChangeMembers change;
  change.log = 99;
  change.remove = just(id_of(3));
  protocol::OrphansOf orphans;
  orphans.log = 99;
  const std::vector<protocol::RequestBody> requests{protocol::OpenStream{99, 77, false},
                                                    protocol::TakeApologies{99, 77, Position{1}},
                                                    append(1, 1, {"x"}),
                                                    read,
                                                    protocol::Trim{99, Position{1}},
                                                    protocol::WaitFor{99, Position{1}, 0},
                                                    change,
                                                    protocol::HandOver{99, id_of(1)},
                                                    orphans,
                                                    protocol::DiscardOrphans{99, 1}};
  for (protocol::RequestBody body : requests) {
    if (auto* const appended = std::get_if<protocol::Append>(&body)) appended->log = 99;
    const auto refused = connection.ask<protocol::Failed>(body);
    EXPECT_EQ(refused.code, Code::not_found) << body.index();
    EXPECT_THAT(refused.message, HasSubstr("99")) << body.index();
  }
}

TEST_F(ServerRequests, AChangeOfMembersIsDoneOrSaysWhyNot) {
  Connection connection(*cluster, leader);
  const int leaves = leader == 3 ? 2 : 3;
  protocol::ChangeMembers change;
  change.log = 1;
  change.remove = just(id_of(leaves));
  change.fewer_voters = true;
  change.view = View{12345};
  EXPECT_EQ(connection.ask<protocol::Done>(change).code, Code::wrong_view);
  change.view = {};
  ASSERT_TRUE(cluster->until(
      [&] { return connection.ask<protocol::Done>(change).code == Code::ok || HasFailure(); }));
  ASSERT_TRUE(cluster->until([&] {
    const Members now = cluster->log(leader).members();
    return now.settled() && now.voters.count() == 2;
  }));
  EXPECT_FALSE(cluster->log(leader).members().voters.has(id_of(leaves)));
  protocol::ChangeMembers unseen;
  unseen.log = 1;
  unseen.add = just(ReplicaId{9});
  EXPECT_EQ(connection.ask<protocol::Done>(unseen).code, Code::not_found) << "it never said hello";
}

TEST_F(ServerRequests, TheLeadIsHandedToAVoter) {
  Connection connection(*cluster, leader);
  EXPECT_EQ(connection.ask<protocol::Done>(protocol::HandOver{1, ReplicaId{9}}).code,
            Code::not_found);
  const int successor = follower();
  ASSERT_TRUE(cluster->until([&] {
    connection.send(protocol::HandOver{1, id_of(successor)});
    const auto reply = connection.receive();
    const auto* const done = reply ? std::get_if<protocol::Done>(&reply->body) : nullptr;
    return done == nullptr || done->code == Code::ok;
  }));
  EXPECT_TRUE(cluster->until([&] { return cluster->log(successor).leadership().is_self; }));
}

TEST_F(ServerRequests, ApologiesAreTakenForAStream) {
  Connection connection(*cluster, leader);
  const auto stream = connection.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, false});
  connection.send(append(stream.incarnation, 1, {"a", "b"}));
  ASSERT_EQ(outcomes(connection, 2).at(2).code, Code::ok);
  // Its client was told of 9 appends; the log holds 2.
  protocol::OpenStream back{1, 77, true};
  back.told_incarnation = stream.incarnation;
  back.told_sequence = 9;
  const auto resumed = connection.ask<protocol::StreamOpened>(back);
  ASSERT_EQ(resumed.apologies.size(), 1u);
  EXPECT_EQ(resumed.apologies[0].first_sequence, 3u);
  EXPECT_EQ(resumed.apologies[0].last_sequence, 9u);
  const auto taken =
      connection.ask<protocol::Done>(protocol::TakeApologies{1, 77, resumed.apologies[0].noted});
  EXPECT_EQ(taken.code, Code::ok);
  EXPECT_TRUE(
      connection.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, true}).apologies.empty());
}

TEST_F(ServerRequests, OrphansAreListedReadAndDiscarded) {
  {
    Connection connection(*cluster, leader);
    const auto stream = connection.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, false});
    connection.send(append(stream.incarnation, 1, {"one", "two"}));
    ASSERT_EQ(outcomes(connection, 2).at(2).code, Code::ok);
  }
  const int held = follower();
  ASSERT_TRUE(cluster->until([&] { return cluster->contents(held).size() == 2; }));
  servers[static_cast<size_t>(held - 1)].reset();
  cluster->close(held);
  const uint64_t record = displace(held);
  ASSERT_NE(record, 0u);
  cluster->open(held);
  serve(held);
  ASSERT_FALSE(HasFatalFailure());

  Connection connection(*cluster, held);
  protocol::OrphansOf all;
  all.log = 1;
  const auto listed = connection.ask<protocol::OrphanRecords>(all).all;
  ASSERT_EQ(listed.records.size(), 1u);
  EXPECT_EQ(listed.records[0].id, record);
  EXPECT_EQ(listed.records[0].sealed_by, Term{999});
  EXPECT_TRUE(listed.records[0].entries.empty()) << "read one by one";
  for (const bool payloads : {false, true}) {
    protocol::OrphansOf one = all;
    one.record = record;
    one.payloads = payloads;
    std::vector<std::string> found;
    for (bool last = false; !last && !HasFailure();) {
      const auto page = connection.ask<protocol::OrphanEntries>(one);
      EXPECT_FALSE(page.damaged);
      for (const OrphanEntry& entry : page.entries) {
        if (entry.data) found.push_back(text_of(entry.payload));
      }
      one.from = page.next;
      last = page.last;
    }
    EXPECT_EQ(found, payloads ? (std::vector<std::string>{"one", "two"})
                              : (std::vector<std::string>{"", ""}));
  }
  protocol::OrphansOf unknown = all;
  unknown.record = record + 1;
  const auto refused = connection.ask<protocol::Failed>(unknown);
  EXPECT_EQ(refused.code, Code::not_found);
  EXPECT_THAT(refused.message, HasSubstr("record " + std::to_string(record + 1)));
  EXPECT_EQ(connection.ask<protocol::Done>(protocol::DiscardOrphans{1, record + 1}).code,
            Code::not_found);
  EXPECT_EQ(connection.ask<protocol::Done>(protocol::DiscardOrphans{1, record}).code, Code::ok);
  EXPECT_TRUE(connection.ask<protocol::OrphanRecords>(all).all.records.empty());
}

TEST_F(ServerRequests, MoreThanAThousandAtATimeAreRefusedAndOneThatEndsMakesRoom) {
  Connection connection(*cluster, leader);
  constexpr int kMost = 1024;
  uint64_t last = 0;
  for (int i = 0; i < kMost; ++i) {
    last = connection.send(protocol::WaitFor{1, Position{1'000'000}, protocol::kForever});
  }
  protocol::Read read;
  read.log = 1;
  read.from = Position{1};
  const std::vector<protocol::RequestBody> more{
      protocol::WaitFor{1, Position{1}, 0}, read, protocol::OpenStream{1, 77, false},
      protocol::TakeApologies{1, 77, Position{1}},
      protocol::Tail{1, static_cast<uint32_t>(ReadPath::log), protocol::kForever}};
  for (const protocol::RequestBody& body : more) {
    const auto refused = connection.ask<protocol::Failed>(body);
    EXPECT_EQ(refused.code, Code::again) << body.index();
    EXPECT_THAT(refused.message, HasSubstr(std::to_string(kMost))) << body.index();
  }
  connection.send_as(last, protocol::Cancel{});
  EXPECT_EQ(
      connection.ask<protocol::Waited>(protocol::WaitFor{1, Position{1}, protocol::kForever}).code,
      Code::ok);
  Connection other(*cluster, leader);
  EXPECT_EQ(other.ask<protocol::Waited>(protocol::WaitFor{1, Position{1}, protocol::kForever}).code,
            Code::ok)
      << "another client has room of its own";
}

// A ring of 4 MiB takes no more until it is trimmed; what came meanwhile waits where it is.
TEST_F(ServerRequests, AppendsToAFullLogWaitAndAreMadeOnceInOrder) {
  Connection connection(*cluster, leader);
  const auto stream = connection.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, false});
  constexpr uint64_t kRequests = 400;
  constexpr uint64_t kEach = 50;
  const std::string payload(1000, 'p');
  for (uint64_t i = 0; i < kRequests; ++i) {
    connection.send(
        append(stream.incarnation, i * kEach + 1, std::vector<std::string>(kEach, payload)));
  }
  std::map<uint64_t, Position> done;
  Position last;
  while (done.size() < kRequests * kEach && !HasFailure()) {
    for (const auto& outcome : connection.expect<protocol::AppendResult>().outcomes) {
      EXPECT_EQ(outcome.code, Code::ok) << name(outcome.code);
      EXPECT_TRUE(done.emplace(outcome.sequence, outcome.position).second) << outcome.sequence;
      last = std::max(last, outcome.position);
    }
    (void)cluster->log(leader).trim(last);
  }
  EXPECT_TRUE(std::ranges::is_sorted(done, {}, [](const auto& each) { return each.second; }));
}

TEST_F(ServerRequests, RetryIsRecognisedInAnotherViewAndInAFullLog) {
  Connection connection(*cluster, leader);
  const auto stream = connection.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, false});
  const std::string payload(100 << 10, 'p');
  protocol::Append batch = append(stream.incarnation, 1, {payload, payload});
  batch.atomic = true;
  const auto first = connection.ask<protocol::AppendResult>(batch).outcomes;
  ASSERT_EQ(first.at(1).code, Code::ok);
  batch.view = View{99};
  EXPECT_EQ(connection.ask<protocol::AppendResult>(batch).outcomes, first);
  const auto filler = cluster->appender(leader);
  // With an archive the ring never fills, and the batch leaves it instead.
  for (uint64_t filled = 0; filled < 2 * cluster->shape().ring_bytes; filled += payload.size()) {
    if (filler->append(bytes_of(payload), {.timeout_ns = kSecondNs / 2}).code != Code::ok) break;
  }
  EXPECT_EQ(connection.ask<protocol::AppendResult>(batch).outcomes, first);
}

TEST_F(ServerRequests, RetryGetsTheOriginalTokenFromALaterLeaderAndAfterATrim) {
  Connection connection(*cluster, leader);
  const auto stream = connection.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, false});
  protocol::Append request = append(stream.incarnation, 1, {"once"});
  const auto first = connection.ask<protocol::AppendResult>(request).outcomes;
  ASSERT_EQ(first.at(0).code, Code::ok);
  ASSERT_TRUE(cluster->until(
      [&] { return cluster->log(leader).hand_over(id_of(follower()), kPatienceNs) == Code::ok; }));
  const auto appender = cluster->appender_at_leader(leader);
  ASSERT_NE(appender, nullptr);
  const Completion later = appender->append(bytes_of("later"));
  ASSERT_GT(later.term, first.at(0).term);

  Connection again(*cluster, leader);
  const auto expect_original = [&] {
    for (const Durability level : {Durability::persisted, Durability::all}) {
      request.durability = level;
      EXPECT_EQ(again.ask<protocol::AppendResult>(request).outcomes, first) << name(level);
    }
  };
  expect_original();
  ASSERT_TRUE(
      cluster->until([&] { return cluster->log(leader).trim(later.position) == Code::ok; }));
  expect_original();
}

TEST_F(ServerRequests, ClientThatTakesNoAnswersHoldsUpNoOtherClient) {
  Connection writer(*cluster, leader);
  const auto stream = writer.ask<protocol::StreamOpened>(protocol::OpenStream{1, 77, false});
  constexpr uint64_t kEntries = 2'000;
  constexpr uint64_t kEach = 500;
  for (uint64_t first = 1; first <= kEntries; first += kEach) {
    writer.send(
        append(stream.incarnation, first, std::vector<std::string>(kEach, std::string(1000, 'x'))));
    ASSERT_EQ(outcomes(writer, kEach).size(), kEach);
  }
  Connection lazy(*cluster, leader);
  constexpr uint64_t kReads = 20;
  protocol::Read read;
  read.log = 1;
  read.from = Position{1};
  // 40 MB of answers: far more than sockets and the node keep for it.
  for (uint64_t i = 0; i < kReads; ++i) lazy.send(read);
  for (uint64_t i = 0; i < 50; ++i) {
    writer.send(append(stream.incarnation, kEntries + 1 + i, {"meanwhile"}));
    ASSERT_EQ(outcomes(writer, 1)[kEntries + 1 + i].code, Code::ok);
  }
  std::map<uint64_t, size_t> entries;
  std::set<uint64_t> ended;
  while (ended.size() < kReads && !HasFailure()) {
    const auto reply = lazy.receive();
    ASSERT_TRUE(reply);
    const auto* const found = std::get_if<protocol::Entries>(&reply->body);
    ASSERT_NE(found, nullptr);
    entries[reply->id] += found->entries.size();
    if (found->last) ended.insert(reply->id);
  }
  for (const auto& [id, count] : entries) EXPECT_GE(count, kEntries) << id;
}

}  // namespace
}  // namespace caisson::engine_test
