// SPDX-License-Identifier: BSD-3-Clause
// Sessions, locks, elections, claims and the registry.
#include "caisson/recipes/coordination.hpp"

#include "base/clock.hpp"
#include "tests/recipes/site.hpp"

namespace caisson::recipes {
namespace {

TEST(Locks, WaitersGetTheLockInTheirOrderWithGrowingTokens) {
  Site site;
  Coordinator first = must(Coordinator::open(site.at_leader(), kPatient));
  const Session holder = must(first.open_session(kLongNs));
  const Token held = must(first.lock(holder, "disk", 0));
  EXPECT_EQ(must(first.lock(holder, "disk", 0)), held);
  expect_error(first.lock(must(first.open_session(kLongNs)), "disk", kMsNs), Code::busy,
               "'disk' is held");

  std::array<Token, 2> tokens;
  std::vector<std::jthread> waiters;
  for (Token& token : tokens) {
    Coordinator next = must(Coordinator::open(site.of_client(), kPatient));
    const Session session = must(next.open_session(kLongNs));
    const Position before = next.applied();
    waiters.emplace_back([&token, session, next = std::move(next)]() mutable {
      token = must(next.lock(session, "disk", kPatienceNs));
      must(next.close_session(session));
    });
    ASSERT_EQ(site.at_leader().wait_for(before + 1, kPatienceNs), Code::ok);
  }
  must(first.unlock(holder, "disk"));
  waiters.clear();
  EXPECT_LT(held, tokens[0]);
  EXPECT_LT(tokens[0], tokens[1]);
}

TEST(Sessions, SilentSessionLosesItsLeadItsEntriesAndItsService) {
  Site site;
  Coordinator server = must(Coordinator::open(site.of_client(), kPatient));
  Coordinator observer =
      must(Coordinator::open(site.at_leader(), {.timeout_ns = kPatienceNs, .read_only = true}));
  const Session lasting = must(server.open_session(kLongNs));
  const Session brief = must(server.open_session(kSecondNs));
  const Token led = must(server.campaign(brief, "web", "host-1", 0));
  must(server.set_ephemeral(brief, "jobs/1", "runs"));
  must(server.announce(brief, "web", "one", "10.0.0.1:80"));
  must(server.announce(lasting, "web", "two", "10.0.0.2:80"));
  must(server.announce(lasting, "we", "bthree", "another service"));
  expect_error(server.set_ephemeral(lasting, "jobs/1", "mine"), Code::exists, "'runs'");
  EXPECT_EQ(must(observer.leader("web")), (Holder{"host-1", led, brief}));
  EXPECT_EQ(must(observer.ephemerals("jobs/")).at("jobs/1").value, "runs");
  const Holders both = must(observer.instances("web"));
  EXPECT_EQ(both.size(), 2u);

  EXPECT_GT(must(server.campaign(lasting, "web", "host-2", kPatienceNs)), led);
  EXPECT_EQ(must(observer.await_leader("web", led, kPatienceNs)).value, "host-2");
  EXPECT_EQ(must(observer.await_instances("web", both, kPatienceNs)),
            (Holders{{"two", both.at("two")}}));
  EXPECT_TRUE(must(observer.ephemerals("")).empty());
  must(server.set_ephemeral(lasting, "jobs/1", "mine"));
  must(server.erase_ephemeral(lasting, "jobs/1"));
  EXPECT_TRUE(must(observer.ephemerals("")).empty());
  expect_error(server.renew(brief), Code::fenced, "open a new one");
  must(server.resign(lasting, "web"));
  must(server.withdraw(lasting, "web", "two"));
  EXPECT_FALSE(must(observer.leader("web")));
  EXPECT_TRUE(must(observer.instances("web")).empty());
}

TEST(Sessions, HolderKeepsItsLockWhileAnAbsentVoterStopsRenewals) {
  constexpr uint64_t kTtlNs = 500 * kMsNs;
  Site site(waiting_shape());
  const Options brief{.timeout_ns = 100 * kMsNs};
  Coordinator holder = must(Coordinator::open(site.at_leader(), brief));
  Coordinator rival = must(Coordinator::open(site.at_leader(), brief));
  const Session own = must(rival.open_session(kLongNs));
  const int absent = site.leader() % 3 + 1;
  site.close(absent);
  const Session session = must(holder.open_session(kTtlNs));
  const Token held = must(holder.lock(session, "job", 0));
  // A slow disk lets a call time out before the ring is full.
  const auto is_full = [](const auto& done) { return !done && done.error().code == Code::again; };
  ASSERT_TRUE(site.until([&] {
    return is_full(rival.set_ephemeral(own, "load", std::string(4000, 'x'))) ||
           is_full(holder.renew(session));
  }));
  const auto renew_and_poll = [&] {
    (void)rival.poll(10 * kMsNs);
    return holder.renew(session).has_value();
  };
  // A lease that was due all this time would have ended.
  (void)site.until([&] { return renew_and_poll() && false; }, 3 * kTtlNs);
  expect_error(holder.renew(session), Code::again, "replica " + std::to_string(absent));
  site.open(absent);
  ASSERT_TRUE(site.until(renew_and_poll, 20 * kSecondNs));
  EXPECT_EQ(must(holder.lock(session, "job", 0)), held);

  Coordinator heir = must(Coordinator::open(site.at_leader(), kPatient));
  EXPECT_GT(must(heir.lock(own, "job", kPatienceNs)), held) << "nobody renews the session any more";
}

TEST(Sessions, LeaseEndsThroughAHandleThatLoadsASnapshotInEveryPoll) {
  Site site;
  Coordinator reaper = must(Coordinator::open(site.at_leader(), kPatient));
  const Session dead = must(reaper.open_session(kSecondNs));
  must(reaper.set_ephemeral(dead, "dead", ""));
  Coordinator observer =
      must(Coordinator::open(site.at_leader(), {.timeout_ns = kPatienceNs, .read_only = true}));
  // The lease may be spared, and each handle waits a part of it longer.
  const uint64_t until_ns = monotonic_ns() + 15 * kSecondNs;
  while (monotonic_ns() < until_ns && !must(observer.ephemerals("dead")).empty()) {
    // Each job ends before it could propose the end of the lease itself.
    while (site.at_leader().marks().trimmed <= reaper.applied()) {
      Coordinator job = must(Coordinator::open(site.at_leader(), kPatient));
      const Session own = must(job.open_session(kLongNs));
      for (int i = 0; i < 20; ++i) must(job.set_ephemeral(own, "job", std::string(4000, 'x')));
      must(job.close_session(own));
    }
    must(reaper.poll());
  }
  EXPECT_TRUE(must(observer.ephemerals("dead")).empty());
}

TEST(Claims, NameKeepsItsOwnerUntilTheOwnerReleasesIt) {
  Site site;
  Coordinator names = must(Coordinator::open(site.at_leader(), kPatient));
  const Token token = must(names.claim("ada", "user 1"));
  expect_error(names.claim("ada", "user 2"), Code::exists, "'user 1'");
  must(names.release("ada", "user 2"));
  EXPECT_EQ(must(names.claim("ada", "user 1")), token);
  must(names.release("ada", "user 1"));
  EXPECT_GT(must(names.claim("ada", "user 2")), token);
  EXPECT_EQ(must(names.claimant("ada")).value().value, "user 2");
}

TEST(Locks, ShortWaitOutlastsADeadHolderUnlessItsLeaseIsLonger) {
  Site site;
  Coordinator locks = must(Coordinator::open(site.at_leader(), kPatient));
  must(locks.lock(must(locks.open_session(kLongNs)), "long", 0));
  const Token dead = must(locks.lock(must(locks.open_session(300 * kMsNs)), "short", 0));
  const Session session = must(locks.open_session(kLongNs / 2));
  expect_error(locks.lock_or_outlast(session, "long", 0), Code::busy, "is held");
  EXPECT_GT(must(locks.lock_or_outlast(session, "short", 0)), dead);
}

TEST(Locks, OneHandleWaitsInSeveralQueuesAlsoIfTheStateIsFull) {
  Site site;
  Coordinator locks = must(Coordinator::open(site.at_leader(), kPatient));
  const Session holder = must(locks.open_session(kLongNs));
  const Session waiter = must(locks.open_session(kLongNs));
  for (const char* const door : {"a", "b"}) {
    EXPECT_EQ(must(locks.enqueue(holder, Contest::lock, door)).holder.session, holder);
    EXPECT_EQ(must(locks.enqueue(waiter, Contest::lock, door)).holder.session, holder);
  }
  must(locks.lock(holder, "\xc2\x9bä", 0));
  expect_error(locks.lock(waiter, "\xc2\x9bä", 0), Code::busy, "'?ä' is held");
  for (int i = 0; locks.claim(std::to_string(i), std::string(3500, 'x')); ++i) ASSERT_LT(i, 100);
  expect_error(locks.enqueue(waiter, Contest::election, "a"), Code::no_space, "an eighth");
  must(locks.enqueue(waiter, Contest::lock, "a"));
  must(locks.unlock(holder, "b"));
  EXPECT_EQ(locks.standing(waiter, Contest::lock, "a").holder.session, holder);
  EXPECT_EQ(locks.standing(waiter, Contest::lock, "b").holder.session, waiter);
  must(locks.close_session(waiter));
  EXPECT_FALSE(locks.standing(waiter, Contest::lock, "a").session_lasts);
}

}  // namespace
}  // namespace caisson::recipes
