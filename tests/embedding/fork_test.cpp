// SPDX-License-Identifier: BSD-3-Clause
// A child of fork() cannot use the handles of its parent, and does not disturb them.
#include <sys/wait.h>

#include <future>

#include "caisson/caisson.h"
#include "caisson/checkpointed_state.hpp"
#include "caisson/recipes/map.hpp"
#include "tests/client/served_cluster.hpp"
#include "transport/openssl_use.hpp"

namespace caisson::engine_test {
namespace {

// Runs `work` in a child, whose failures count for the test. A child that hangs is ended.
void in_child(const std::function<void()>& work) {
  fflush(nullptr);
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    alarm(20);
    EXPECT_NO_THROW(work());
    fflush(nullptr);
    _exit(testing::Test::HasFailure() ? 1 : 0);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

template <class T>
void expect_inherited(const Result<T>& result) {
  expect_error(result, Code::closed, "fork");
}

// One of each handle that a log gives out, all of them in use.
struct Handles {
  explicit Handles(Log& of, const AppenderOptions& options = {})
      : log(of),
        appender(must(log.appender(options))),
        entries(must(log.subscribe(log.tail() + 1))),
        events(must(log.events())) {
    EXPECT_EQ(appender->append_async(bytes_of("before"), 1), Code::ok);
    EXPECT_EQ(await_completions(*appender, 1)[0].code, Code::ok);
  }

  void expect_refusals_of_appender() {
    const std::array batch{bytes_of("child")};
    std::array<Completion, 1> done;
    EXPECT_EQ(appender->append(batch[0]).code, Code::closed);
    EXPECT_EQ(appender->completions(done) + appender->completions_wait(done, kNoDeadline), 0U);
    for (const Code code :
         {appender->append_async(batch[0], 2), appender->append_batch_async(batch, 3),
          appender->flush(), appender->make_durable(), barrier(std::array{appender.get()}),
          appender->take_apologies(Position{1})})
      EXPECT_EQ(code, Code::closed);
    expect_inherited(appender->claim(1));
    EXPECT_EQ(appender->last_identity(), EntryIdentity{});
    EXPECT_EQ(appender->acknowledged(), EntryIdentity{});
    EXPECT_THAT(appender->explain(Code::closed), HasSubstr("fork"));
  }
  void expect_refusals_of_log() {
    std::vector<std::byte> bytes;
    TrimHolder holder;
    for (const Code code :
         {log.read(Position{1}, bytes), log.read(Position{1}, ReadOptions{}, bytes),
          log.wait_for(Position{99}, kNoDeadline), log.trim(Position{1}),
          log.trim_at_leader(Position{1}, holder),
          log.change_members({.remove = just(replica(3))}, kNoDeadline),
          log.hand_over(replica(2), kNoDeadline), log.mark_applied(Position{1}),
          log.discard_orphans(1)})
      EXPECT_EQ(code, Code::closed);
    expect_inherited(log.appender());
    expect_inherited(log.subscribe(Position{0}));
    expect_inherited(log.events());
    expect_inherited(log.hold(Position{0}));
    expect_inherited(log.orphans());
    expect_inherited(log.read_point(ReadPath::log, kNoDeadline));
    EXPECT_EQ(log.token(), Token{});
    EXPECT_EQ(log.marks(), Marks{});
    EXPECT_EQ(log.trimmable(), Position{});
    EXPECT_TRUE(log.members().voters.empty() && log.standbys().empty());
    EXPECT_EQ(log.status_json(), "{}");
  }
  void expect_refusals_and_free() {
    expect_refusals_of_appender();
    expect_refusals_of_log();
    Entry entry;
    LogEvent event;
    for (const Code code :
         {entries->next(entry), entries->next_wait(entry, kNoDeadline), entries->flush(kNoDeadline),
          events->next(event), events->next_wait(event, kNoDeadline)})
      EXPECT_EQ(code, Code::closed);
    EXPECT_EQ(entries->seen(), Token{});
    appender.reset();
    entries.reset();
    events.reset();
  }
  void expect_intact() {
    EXPECT_EQ(appender->append(bytes_of("after")).code, Code::ok);
    EXPECT_EQ(appender->last_identity().sequence, 2U);
    for (const char* const text : {"before", "after"}) {
      Entry entry;
      ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
      EXPECT_EQ(text_of(entry.payload), text);
    }
  }

  Log& log;
  std::unique_ptr<Appender> appender;
  std::unique_ptr<Subscription> entries;
  std::unique_ptr<Events> events;
};

TEST(Fork, InheritedClientRefusesEveryCallAndTheParentGoesOn) {
  ServedCluster cluster;
  auto client = must(Client::connect(cluster.client_options()));
  Handles handles(*must(client->open_log("main")));
  in_child([&] {
    handles.expect_refusals_and_free();
    expect_inherited(client->open_log("main"));
    EXPECT_EQ(client->close_within(kNoDeadline), Code::closed);
    client.reset();
  });
  handles.expect_intact();
}

TEST(Fork, InheritedEngineRefusesEveryCallAndTheParentGoesOn) {
  ServedCluster cluster;
  const int leads = cluster.leader();
  Engine& engine = cluster.engine(leads);
  Handles handles(cluster.log(leads));
  auto hold = must(handles.log.hold(Position{0}));
  auto state =
      must(CheckpointedState::open(cluster.directory() + "/state", 8, PersistenceMode::emulated));
  ASSERT_EQ(state->commit(Position{1}, bytes_of("parent")), Code::ok);
  std::optional claim = must(handles.appender->claim(8));
  in_child([&] {
    EXPECT_TRUE(claim->payload().empty());
    EXPECT_EQ(handles.appender->submit(std::move(*claim), 1, 0), Code::closed);
    handles.expect_refusals_and_free();
    for (const Code code :
         {hold->renew(), hold->advance(Position{2}), state->commit(Position{2}, bytes_of("child")),
          engine.wait_ready(kNoDeadline), engine.close_within(kNoDeadline)})
      EXPECT_EQ(code, Code::closed);
    EXPECT_TRUE(state->load().bytes.empty());
    expect_inherited(engine.open_log("main"));
    EXPECT_EQ(engine.status_json(), "{}");
    hold.reset();
    state.reset();
    cluster.close(leads);
  });
  claim.reset();
  handles.expect_intact();
  EXPECT_EQ(text_of(state->load().bytes), "parent");
}

TEST(Fork, InheritedRecipeRefusesCommands) {
  ServedCluster cluster;
  Log& log = cluster.connect();
  std::optional map = must(recipes::Map::open(log));
  must(map->put("key", "parent"));
  in_child([&] {
    expect_inherited(map->put_async("key", "child"));
    expect_inherited(map->put("key", "child"));
    expect_inherited(map->get("key"));
    expect_inherited(recipes::Map::open(log));
    map.reset();
  });
  EXPECT_EQ(must(map->get("key"))->bytes, "parent");
}

TEST(Fork, InheritedHandlesOfCAreRefusedAlsoWhereCppHasNoCode) {
  ServedCluster cluster;
  const ClientOptions options = cluster.client_options();
  const char* const address = options.addresses[0].c_str();
  caisson_client* client = nullptr;
  caisson_log* log = nullptr;
  caisson_appender* appender = nullptr;
  ASSERT_EQ(caisson_client_connect_to(&address, 1, options.tls.ca_file.c_str(),
                                      options.tls.certificate_file.c_str(),
                                      options.tls.key_file.c_str(), &client),
            CAISSON_OK);
  ASSERT_EQ(caisson_client_open_log(client, "main", &log), CAISSON_OK);
  ASSERT_EQ(caisson_log_appender(log, nullptr, &appender), CAISSON_OK);
  ASSERT_EQ(caisson_append_async(appender, "x", 1, 0, nullptr), CAISSON_OK);
  in_child([&] {
    caisson_marks marks;
    caisson_completion done;
    size_t count = 0;
    EXPECT_EQ(caisson_log_marks(log, &marks), CAISSON_CLOSED);
    EXPECT_EQ(caisson_appender_completions(appender, &done, 1, 0, &count), CAISSON_CLOSED);
    EXPECT_EQ(caisson_client_close(client), CAISSON_CLOSED);
    EXPECT_THAT(caisson_message(), HasSubstr("fork"));
    caisson_appender_free(appender);
    caisson_client_free(client);
  });
  EXPECT_EQ(caisson_client_close(client), CAISSON_OK);
  caisson_appender_free(appender);
  caisson_client_free(client);
  EXPECT_THAT(cluster.payloads(), ElementsAre("x"));
}

TEST(Fork, CallOfOpenSslEndsBeforeTheChildIsMade) {
  std::promise<void> inside;
  std::atomic<bool> finished{false};
  const std::jthread caller([&] {
    const transport::OpenSslUse use;
    inside.set_value();
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
    finished = true;
  });
  inside.get_future().wait();
  in_child([&] { EXPECT_TRUE(finished); });
}

TEST(Fork, ChildConnectsWhileThreadsOfTheParentShakeHands) {
#if defined(__has_feature)
#if __has_feature(address_sanitizer)
  GTEST_SKIP() << "a child may inherit a lock of this sanitizer's allocator";
#endif
#endif
  ServedCluster cluster;
  const ClientOptions options = cluster.client_options();
  const std::jthread connecting([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) EXPECT_TRUE(Client::connect(options));
  });
  for (int child = 0; child < 10 && !HasFailure(); ++child) {
    in_child([&] {
      const auto client = must(Client::connect(options));
      EXPECT_EQ(must(must(client->open_log("main"))->appender())->append(bytes_of("child")).code,
                Code::ok);
    });
  }
  EXPECT_EQ(cluster.payloads().size(), 10U);
}

}  // namespace
}  // namespace caisson::engine_test
