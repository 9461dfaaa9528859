// SPDX-License-Identifier: BSD-3-Clause
// The same program, with each way to open a log (R48, R49).
#include <nlohmann/json.hpp>

#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

class SameApi : public testing::TestWithParam<std::string> {
 protected:
  std::unique_ptr<Appender> open(AppenderOptions options = {}) {
    options.forward = GetParam().starts_with("Forward");
    return must(log.appender(options));
  }

  // Only one inline engine can run while a call waits, so it is the only replica.
  const bool alone = GetParam().ends_with("Inline");
  ServedCluster cluster{{.replicas = static_cast<uint8_t>(alone ? 1 : 3), .runs_inline = alone}};
  Log& log = GetParam() == "Client" ? cluster.connect()
                                    : cluster.log(GetParam() == "Forward" ? cluster.leader() % 3 + 1
                                                                          : cluster.leader());
};

INSTANTIATE_TEST_SUITE_P(Of, SameApi,
                         testing::Values("Embedded", "Inline", "Client", "Forward",
                                         "ForwardInline"),
                         [](const auto& with) { return with.param; });

TEST_P(SameApi, AppendsAtEveryLevelAreReadBack) {
  const auto appender = open();
  for (const Durability level : {Durability::volatile_, Durability::local, Durability::replicated,
                                 Durability::all, Durability::persisted}) {
    const Completion done = appender->append(bytes_of(name(level)), {.durability = level});
    ASSERT_EQ(done.code, Code::ok);
    ASSERT_EQ(appender->make_durable(kPatienceNs), Code::ok);
    std::vector<std::byte> payload;
    Token token;
    ASSERT_EQ(log.read(done.position, {done.position, kPatienceNs}, payload, &token), Code::ok);
    EXPECT_EQ(text_of(payload), name(level));
    EXPECT_EQ(token, done.token());
    EXPECT_EQ(log.read(Position{1}, payload), Code::not_found);
    // With an archive, one time mark may follow the entry.
    const Position last = done.position + (cluster.shape().with_archives ? 1 : 0);
    EXPECT_GE(log.token(), done.token());
    EXPECT_LE(log.token(), (Token{done.term, last}));
    EXPECT_GE(log.marks().committed, done.position);
    EXPECT_LE(log.marks().committed, last);
    EXPECT_EQ(log.read(last + 1, payload), Code::not_yet);
    EXPECT_EQ(log.wait_for(last + 1, 1'000'000), Code::timed_out);
  }
  EXPECT_EQ(appender->acknowledged().sequence, 5U);
  EXPECT_EQ(log.members().voters.count(), cluster.shape().replicas);
  EXPECT_EQ(nlohmann::json::parse(log.status_json()).at("name"), log.name());
}

TEST_P(SameApi, BatchesAndSingleAppendsKeepTheirOrder) {
  const auto appender = open({.client = kClient});
  const std::string large(256 << 10, 'x');
  const std::array batch{bytes_of("b"), bytes_of(""), bytes_of("c")};
  ASSERT_EQ(appender->append_async(bytes_of("a"), 1), Code::ok);
  ASSERT_EQ(appender->append_batch_async(batch, 2), Code::ok);
  ASSERT_EQ(appender->append_async(bytes_of(large), 3), Code::ok);
  EXPECT_EQ(appender->append(bytes_of(large + "x")).code, Code::too_large);
  EXPECT_THAT(appender->explain(Code::too_large), HasSubstr("at most 262144 bytes"));
  ASSERT_EQ(appender->flush(kPatienceNs), Code::ok);
  const auto done = await_completions(*appender, 3);
  EXPECT_EQ(done[1].position, done[0].position + 3);
  EXPECT_TRUE(cluster.payloads() == (std::vector<std::string>{"a", "b", "", "c", large}));
  EXPECT_EQ(open({.client = kClient, .resume = true})->last_identity().sequence, 5U);
  EXPECT_EQ(appender->append(bytes_of("late")).code, Code::stale_stream);
}

TEST_P(SameApi, SubscriptionReachesEveryKindOfReadPoint) {
  const auto entries = must(log.subscribe(Position{0}, {.views = true}));
  Entry entry;
  ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
  ASSERT_NE(entry.members, nullptr);
  EXPECT_EQ(entry.members->voters, log.members().voters);
  const auto appender = open();
  for (const ReadPath path : {ReadPath::log, ReadPath::leader, ReadPath::proof}) {
    ASSERT_EQ(appender->append(bytes_of(name(path))).code, Code::ok);
    const Position point = must(log.read_point(path, kPatienceNs));
    std::string last;
    ASSERT_TRUE(cluster.until([&] {
      if (entries->next(entry) == Code::ok) last = text_of(entry.payload);
      return entries->passed() >= point;
    }));
    EXPECT_EQ(last, name(path));
    EXPECT_EQ(entry.identity, appender->last_identity());
  }
}

TEST_P(SameApi, RefusedAppendLeavesNoGap) {
  const auto appender = open();
  EXPECT_EQ(appender->append(bytes_of("no"), {.view = View{99}}).code, Code::wrong_view);
  EXPECT_EQ(appender->append(bytes_of("yes"), {.view = log.members().view}).code, Code::ok);
  EXPECT_EQ(appender->last_identity().sequence, 1U);
  EXPECT_THAT(cluster.payloads(), ElementsAre("yes"));
}

TEST_P(SameApi, NamedRequestIsAppendedOnce) {
  const std::string order = std::string(63, '\0') + "\xff";
  const Completion first = open()->append(bytes_of("once"), {.name = order});
  ASSERT_EQ(first.code, Code::ok);
  const auto other = open({.client = kClient});
  ASSERT_EQ(other->append_async(bytes_of("once"), 1, {.name = order}), Code::ok);
  ASSERT_EQ(other->append_async(bytes_of("next"), 2), Code::ok);
  const auto done = await_completions(*other, 2);
  EXPECT_EQ(done[0].token(), first.token());
  EXPECT_EQ(done[1].code, Code::ok);
  EXPECT_EQ(other->append(bytes_of("twice"), {.name = order}).code, Code::identity_reused);
  EXPECT_EQ(other->append(bytes_of("long"), {.name = order + "x"}).code, Code::too_large);
  EXPECT_EQ(other->append_batch_async(std::array{bytes_of("a")}, 0, {.name = "batch"}),
            Code::unsupported);
  EXPECT_EQ(other->append(bytes_of("once"), {.durability = Durability::all, .name = order}).token(),
            first.token());
  EXPECT_EQ(open({.client = kClient, .resume = true})->last_identity().sequence, 3U);
  EXPECT_THAT(cluster.payloads(), ElementsAre("once", "next"));
}

}  // namespace
}  // namespace caisson::engine_test
