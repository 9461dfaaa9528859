// SPDX-License-Identifier: BSD-3-Clause
// A resubmitted orphan keeps its name, its batch and its meaning (R15).
#include "core/client/resubmission.hpp"

#include "base/recipe_record_format.hpp"
#include "core/api/handle_access.hpp"
#include "tests/client/served_cluster.hpp"
#include "tests/core/log_fixture.hpp"

namespace caisson::engine_test {
namespace {

// A replica with one record, whose entries the test writes. Their fates are those in `log`.
class OrphansByHand final : public client::OrphanSource {
 public:
  static constexpr uint64_t kTerm = 257;
  static constexpr uint64_t kNameEntries = 10;

  void add(const std::string& payload, bool batch_end = true, uint64_t client = kClient) {
    end_ = ring_.append(end_, {.term = kTerm,
                               .identity = {client, 1, ++sequence_},
                               .payload = payload,
                               .batch_end = batch_end});
  }
  void add_named(const std::string& name, const std::string& payload) {
    end_ = ring_.append(end_, name_entry(end_, name, payload));
    add(payload);
  }
  // The log that went on without the orphans gets a request of another client.
  void go_on(const std::string& name, const std::string& payload) {
    const log::Cursor named = went_on_.append(log_.tail(), name_entry(log_.tail(), name, payload));
    const log::Cursor end = went_on_.append(named, {.term = kTerm, .payload = payload});
    log_.take_on();
    log_.commit(end.position, end.end);
  }

  ReplicaId replica() const override { return ReplicaId{1}; }
  uint64_t log_id() const override { return 1; }
  Result<Orphans> records() override { return Orphans{}; }
  Result<void> discard(uint64_t) override {
    discarded = true;
    return {};
  }
  bool discarded = false;

 private:
  static log::EntrySpec name_entry(const log::Cursor& after, const std::string& name,
                                   const std::string& payload) {
    const uint64_t position = after.position.value + 2;
    std::vector<std::byte> record;
    log::put_name({{position, kTerm, position + kNameEntries, log::crc64_of(bytes_of(payload)),
                    static_cast<uint32_t>(payload.size()), static_cast<uint32_t>(name.size())},
                   name},
                  record);
    return {.term = kTerm, .kind = log::Kind::name, .payload = text_of(record), .batch_end = false};
  }
  Result<replication::OrphanPage> page(uint64_t, const log::Cursor& from,
                                       OrphanPayloads payloads) override {
    replication::SalvageRecord record;
    record.slot.before_chain = begin_.chain;
    record.slot.offset = begin_.end.value;
    record.slot.bytes = end_.end - begin_.end;
    record.bytes = {ring_.ring().at(begin_.end), record.slot.bytes};
    return replication::read_orphans(record, from == log::Cursor{} ? record.before() : from,
                                     {.entries_max = 2, .payloads = payloads}, log_,
                                     log_.committed());
  }

  log::MirroredRing ring_{1 << 16};
  const log::Cursor begin_ = log::origin(log::test_identity());
  log::Cursor end_ = begin_;
  uint64_t sequence_ = 0;
  log::MirroredRing went_on_{1 << 16};
  log::LogState log_{log::test_identity(), went_on_.ring(), 16, 16};
};

class Resubmission_R15 : public testing::Test {
 protected:
  Result<Resubmitted> resubmit(OrphansByHand& orphans, bool again = false) {
    return client::resubmit(orphans, 1, engine::HandleAccess::remote(log_),
                            {again, kPatienceNs, ""});
  }

  ServedCluster cluster_{{.replicas = 1}};
  Log& log_ = cluster_.connect();
};

TEST_F(Resubmission_R15, EntryKeepsItsName) {
  OrphansByHand orphans;
  orphans.add_named("order 17", "pay 100");
  orphans.add("plain");
  const Resubmitted done = must(resubmit(orphans));
  EXPECT_EQ(done.appended, 2U);
  EXPECT_EQ(must(log_.appender())->append(bytes_of("pay 100"), {.name = "order 17"}).position,
            done.first);
  EXPECT_EQ(must(resubmit(orphans)).appended, 0U);
  EXPECT_THAT(cluster_.payloads(), ElementsAre("pay 100", "plain"));
}

TEST_F(Resubmission_R15, BatchIsAppendedWholeOrNotAtAll) {
  OrphansByHand shorter;
  OrphansByHand longer;
  for (OrphansByHand* const orphans : {&shorter, &longer}) {
    orphans->add("a");
    orphans->add("b", false);
    orphans->add("c", false);
  }
  longer.add("d");
  expect_error(resubmit(shorter), Code::damaged, "last 2 entries are only a part of a batch");
  EXPECT_FALSE(shorter.discarded);
  EXPECT_THAT(cluster_.payloads(), ElementsAre("a"));
  const Resubmitted done = must(resubmit(longer));
  EXPECT_EQ(done.appended, 3U);
  EXPECT_EQ(done.first + 2, done.last);
  EXPECT_EQ(must(resubmit(shorter)).appended, 0U);
  EXPECT_TRUE(shorter.discarded && longer.discarded);
  EXPECT_THAT(cluster_.payloads(), ElementsAre("a", "b", "c", "d"));
}

TEST_F(Resubmission_R15, EntriesOfARecipeOrOfRocksDbAreRefused) {
  std::string command;
  recipes::write_record({.kind = recipes::Record::Kind::snapshot_part, .number = 1}, command);
  OrphansByHand of_recipe;
  of_recipe.add("stray");
  of_recipe.add(command);
  OrphansByHand of_rocksdb;
  of_rocksdb.add("file", true, 0x726f636b'73646202);
  for (OrphansByHand* const orphans : {&of_recipe, &of_rocksdb}) {
    expect_error(resubmit(*orphans, true), Code::unsupported, "through the application");
    EXPECT_FALSE(orphans->discarded);
  }
  EXPECT_THAT(cluster_.payloads(), ElementsAre());
}

TEST_F(Resubmission_R15, NameThatIsTakenOrMayHaveExpiredIsRefused) {
  OrphansByHand orphans;
  orphans.add("plain");
  orphans.add_named("order 17", "pay 100");
  orphans.go_on("order 17", "pay 200");
  expect_error(resubmit(orphans, true), Code::identity_reused, "other bytes at 2");
  for (uint64_t i = 0; i < OrphansByHand::kNameEntries; ++i) orphans.go_on(std::to_string(i), "x");
  expect_error(resubmit(orphans), Code::exists, "1 of the 2 entries");
  EXPECT_FALSE(orphans.discarded);
  EXPECT_THAT(cluster_.payloads(), ElementsAre());
}

}  // namespace
}  // namespace caisson::engine_test
