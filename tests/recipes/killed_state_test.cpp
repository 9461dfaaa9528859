// SPDX-License-Identifier: BSD-3-Clause
// Recipes with one log under kill -9 of their users and of the leader. Each test checks the
// guarantee of its recipe.
#include <sys/resource.h>

#include <latch>

#include "caisson/recipes/apologies.hpp"
#include "caisson/recipes/coordination.hpp"
#include "caisson/recipes/escrow.hpp"
#include "caisson/recipes/ledger.hpp"
#include "caisson/recipes/map.hpp"
#include "caisson/recipes/process_pair.hpp"
#include "caisson/recipes/reservations.hpp"
#include "tests/recipes/arena.hpp"
#include "tests/recipes/linearizable.hpp"
#include "tests/recipes/toy_log.hpp"

namespace caisson::recipes {
namespace {

using Count = std::atomic<uint64_t>;
constexpr uint64_t kBriefNs = 60 * kMsNs;

// True for success. Any error but the one named fails the test.
template <class T>
bool unless(Code code, const Result<T>& result) {
  if (!result && result.error().code != code) must(result);
  return result.has_value();
}

// Each command carries its number, and the machine counts those that are out of turn.
struct Turns : Machine {
  Result<std::string> apply(std::string_view command, Context& /*context*/) override {
    uint64_t worker = 0, number = 0;
    if (!Decoder(command)(worker, number) || number != ++last[worker]) ++wrong;
    return encode(number);
  }
  std::string save() const override { return encode(last, wrong); }
  bool load(std::string_view saved) override { return decode(saved, last, wrong); }
  std::map<uint64_t, uint64_t> last;
  uint64_t wrong = 0;
};

TEST(Killed, StateMachineAppliesEachCommandOnceOverCrashesAndTrims) {
  const Shared<std::array<Count, 8>> answered;
  const auto work_from = [&](uint64_t first) {
    return [&answered, first](Worker& worker) {
      const uint64_t self = first + worker.number;
      auto handle = must(StateMachine::open(worker.log("main"), "turns", std::make_shared<Turns>(),
                                            {kPatienceNs, "worker " + std::to_string(self)}));
      insist(handle.commands() >= answered->at(self), "an answered command is lost");
      for (;; worker.step()) {
        const uint64_t number = handle.commands() + 1;
        const std::string command = encode(self, number) + std::string(2000, 'x');
        if (worker.below(2) == 0) {
          must(handle.post(command));
        } else {
          insist(must(handle.submit(command)).bytes == encode(number), "the answer is wrong");
          answered->at(self) = number;
        }
      }
    };
  };
  Arena arena(site_shape(), work_from(4));
  arena.storm(work_from(0), 200);
  const auto turns = std::make_shared<Turns>();
  must(StateMachine::open(arena.log(), "turns", turns, kPatient));
  EXPECT_EQ(turns->wrong, 0u);
  EXPECT_GT(arena.log().marks().trimmed.value, 500u);
}

int64_t make_call(Map& map, const Call& call) {
  const std::string key = std::to_string(call.key), value = std::to_string(call.value);
  const auto number = [](const std::optional<Value>& found) {
    return found ? std::stoll(found->bytes) : 0;
  };
  switch (call.kind) {
    case Call::Kind::put: must(map.put(key, value)); return 0;
    case Call::Kind::get: return number(must(map.get(key)));
    case Call::Kind::increment: return must(map.increment(key));
    case Call::Kind::compare_and_set: {
      const std::string expected = std::to_string(call.expected);
      return must(map.compare_and_set(
                 key, call.expected == 0 ? std::nullopt : std::optional<std::string_view>(expected),
                 value))
                 ? 1
                 : 0;
    }
    default:
      return number(must(map.transact(Transaction()
                                          .get(key)
                                          .put(key, value)
                                          .put(std::to_string((call.key + 1) % 3), value)))
                        .values.at(0));
  }
}

TEST(Killed, HistoryOfTheMapIsLinearizable) {
  struct History {
    Count clock, size;
    std::array<Call, 1 << 18> calls;
  };
  const Shared<History> history;
  {
    Arena arena;
    arena.storm(
        [&](Worker& worker) {
          Map map = must(Map::open(worker.log("main"), kPatient));
          for (std::array<int64_t, 3> seen{};; worker.step()) {
            const uint64_t index = history->size++;
            Call& call = history->calls.at(index);
            const size_t key = worker.below(3);
            call = {static_cast<Call::Kind>(worker.below(5)), key,
                    static_cast<int64_t>(index + 1) << 20, seen.at(key)};
            std::atomic_ref(call.begun) = ++history->clock;
            call.result = make_call(map, call);
            std::atomic_ref(call.ended) = ++history->clock;
            seen.at(key) = call.kind == Call::Kind::get || call.kind == Call::Kind::increment
                               ? call.result
                               : call.value;
          }
        },
        100);
  }
  const std::span calls = std::span(history->calls).first(history->size);
  EXPECT_TRUE(LinearizableSearch(calls).succeeds());

  using Kind = Call::Kind;
  const std::vector<Call> stale{
      {Kind::put, 0, 1, 0, 0, 1, 2}, {Kind::put, 0, 2, 0, 0, 3, 4}, {Kind::get, 0, 0, 0, 1, 5, 6}};
  EXPECT_FALSE(LinearizableSearch(stale).succeeds());
  const std::vector<Call> torn{
      {Kind::move, 0, 7, 0, 0, 1, 0}, {Kind::get, 0, 0, 0, 7, 2, 3}, {Kind::get, 1, 0, 0, 0, 4, 5}};
  EXPECT_FALSE(LinearizableSearch(torn).succeeds());
}

// The resource is a counter behind a fence, in one word: the token's position, and the count.
struct FencedCounter {
  Count word;
  bool write(Token token, uint64_t count) {
    for (uint64_t old = word;;) {
      if (!Fence{{{}, Position{old >> 32}}}.admit({{}, token.position})) return false;
      if (word.compare_exchange_strong(old, token.position.value << 32 | count)) return true;
    }
  }
  // A read raises the fence, too, so that no older holder writes after it.
  std::optional<uint64_t> read(Token token) {
    for (uint64_t old = word; old >> 32 <= token.position.value;) {
      if (word.compare_exchange_strong(old, token.position.value << 32 | (old & UINT32_MAX)))
        return old & UINT32_MAX;
    }
    return std::nullopt;
  }
};

TEST(Killed, LockWithAFenceLosesNoUpdate) {
  const Shared<FencedCounter> counter;
  const Shared<Count> written;
  Arena arena;
  arena.storm([&](Worker& worker) {
    Coordinator locks = must(Coordinator::open(worker.log("main"), kPatient));
    for (;;) {
      const Session session = must(locks.open_session(kBriefNs));
      for (Result<Token> token;
           unless(Code::fenced, token = locks.lock(session, "counter", kPatienceNs));
           worker.step()) {
        const auto count = counter->read(*token);
        std::this_thread::yield();
        if (count && counter->write(*token, *count + 1)) {
          const uint64_t updates = ++*written;
          insist(updates <= (counter->word & UINT32_MAX), "an update is lost");
        }
        unless(Code::fenced, locks.unlock(session, "counter"));
      }
    }
  });
  EXPECT_GT(*written, 100u);
}

TEST(Killed, DeadLeadersLoseTheirLeadTheirEntriesAndTheirServices) {
  Arena arena;
  arena.storm([&](Worker& worker) {
    Coordinator web = must(Coordinator::open(worker.log("main"), kPatient));
    must(web.announce(must(web.open_session(kLongNs)), "lasting", std::to_string(getpid()), ""));
    Token led;
    for (int number = 0;; ++number) {
      const Session session = must(web.open_session(kBriefNs));
      const std::string name = std::to_string(getpid()) + "-" + std::to_string(number);
      if (!unless(Code::fenced, web.set_ephemeral(session, name, "runs")) ||
          !unless(Code::fenced, web.announce(session, "web", name, "here"))) {
        continue;
      }
      for (Result<Token> token;
           unless(Code::fenced, token = web.campaign(session, "web", name, kPatienceNs));
           worker.step()) {
        insist(std::exchange(led, *token) < *token, "a later leader has no higher token");
        const auto leader = must(web.leader("web"));
        insist(!leader || (leader->session == session ? leader->token == led : leader->token > led),
               "an earlier leader still leads");
        unless(Code::fenced, web.resign(session, "web"));
      }
    }
  });
  Coordinator web = must(Coordinator::open(arena.log(), kPatient));
  EXPECT_TRUE(arena.cluster.until(
      [&] {
        return !must(web.leader("web")) && must(web.ephemerals("")).empty() &&
               must(web.instances("web")).empty();
      },
      20 * kSecondNs));
  EXPECT_FALSE(must(web.instances("lasting")).empty());
}

TEST(Locks_S21, ResourceRefusesAHolderThatWakesAfterItsLease) {
  const Shared<FencedCounter> resource;
  const Shared<std::array<Token, 2>> tokens;
  Arena arena;
  const auto holder = [&](Worker& worker) {
    Coordinator locks = must(Coordinator::open(worker.log("main"), kPatient));
    const Session session = must(locks.open_session(worker.number == 0 ? 300 * kMsNs : kLongNs));
    const Token token = tokens->at(worker.number) = must(locks.lock(session, "disk", kPatienceNs));
    insist(resource->write(token, worker.number + 1), "the holder is refused");
    if (worker.number != 0) return;
    raise(SIGSTOP);
    insist(!resource->write(token, 99), "the late holder is admitted");
    insist(!unless(Code::fenced, locks.renew(session)), "its session has survived");
  };
  const pid_t paused = arena.start(0, holder);
  ASSERT_EQ(waitpid(paused, nullptr, WUNTRACED), paused);
  arena.end(arena.start(1, holder), 0);
  arena.end(paused, SIGCONT);
  EXPECT_GT(tokens->at(1), tokens->at(0));
  EXPECT_EQ(resource->word & UINT32_MAX, 2u);
}

TEST(Claims_S22, OneOfAThousandClientsWinsWhileTheLeaderIsKilled) {
  constexpr size_t kProcesses = 10, kClientsOfEach = 100;
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  if (files.rlim_max < 8192) GTEST_SKIP() << "1,000 clients need a hard limit of 8,192 open files";
  const Shared<std::array<Count, 3>> counts;  // winners, losers, kills
  engine_test::Shape shape = site_shape();
  shape.ring_bytes = 16 << 20;
  shape.suspect_after_us = 10'000'000;  // a thousand threads keep the pollers from their cores
  Arena arena(shape);
  // With TLS and a costly key exchange, the handshakes alone take two cores for minutes.
  constexpr uint64_t kCrowdNs = 240 * kSecondNs;
  ClientOptions of_crowd = options_of_client(arena.cluster);
  of_crowd.timeout_ns = test::patient(kCrowdNs);
  const auto await_kill = [&] {
    while (counts->at(2) == 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  };
  std::vector<pid_t> processes;
  for (size_t i = 0; i < kProcesses; ++i) {
    processes.push_back(arena.start(i, [&](Worker& worker) {
      // Real clients would not take the cores of the replicas.
      insist(setpriority(PRIO_PROCESS, 0, 19) == 0, "the priority cannot be lowered");
      std::latch ready(kClientsOfEach);
      std::vector<std::jthread> clients;
      for (size_t n = 0; n < kClientsOfEach; ++n) {
        clients.emplace_back([&, owner = std::to_string(worker.number * kClientsOfEach + n)] {
          const auto client = must(Client::connect(of_crowd));
          Coordinator names = must(Coordinator::open(*must(client->open_log("main")),
                                                     {.timeout_ns = of_crowd.timeout_ns}));
          ready.arrive_and_wait();
          if (owner == "0") await_kill();  // so the race is never over before the kill
          const Result<Token> token = names.claim("the name", owner);
          worker.step();
          ++counts->at(unless(Code::exists, token) ? 0 : 1);
          if (!token) return;
          await_kill();
          insist(must(names.claim("the name", owner)) == *token, "the winner's retry fails");
        });
      }
    }));
  }
  arena.await_steps(1, kCrowdNs);
  arena.kill_leader();
  counts->at(2) = 1;
  for (const pid_t process : processes) arena.end(process, 0);
  EXPECT_EQ(counts->at(0), 1u);
  EXPECT_EQ(counts->at(1), 999u);
}

TEST(Killed, EscrowStaysInBoundsAndGetsTheHoldsOfTheDeadBack) {
  Arena arena;
  arena.storm([&](Worker& worker) {
    Escrow stock = must(Escrow::open(worker.log("main"), kPatient));
    unless(Code::exists, stock.create("tea", 10, 0, 20));
    for (;; worker.step()) {
      const auto hold = stock.hold("tea", static_cast<int64_t>(worker.below(17)) - 8, kBriefNs);
      if (unless(Code::held, hold))
        unless(Code::fenced, worker.below(4) == 0 ? stock.cancel(*hold) : stock.confirm(*hold));
      const Counter now = must(stock.read("tea"));
      insist(0 <= now.lowest && now.lowest <= now.value && now.value <= now.highest &&
                 now.highest <= 20,
             "a bound is crossed");
    }
  });
  Escrow stock = must(Escrow::open(arena.log(), kPatient));
  EXPECT_TRUE(arena.cluster.until([&] {
    const Counter now = must(stock.read("tea"));
    return now.lowest == now.highest;
  }));
}

TEST(Killed, NoItemIsSoldTwiceAndNoneStaysReserved) {
  struct Sales {
    Count next;
    std::array<Count, 1 << 16> buyer;
  };
  const Shared<Sales> sales;
  Arena arena;
  arena.storm([&](Worker& worker) {
    Reservations seats = must(Reservations::open(worker.log("main"), kPatient));
    const auto self = static_cast<uint64_t>(getpid());
    for (const std::string buyer = std::to_string(self);; worker.step()) {
      const uint64_t number = sales->next++ / 3;
      const std::string seat = std::to_string(number);
      must(seats.offer(seat));
      if (seats.reserve(seat, buyer, kBriefNs) && unless(Code::fenced, seats.purchase(seat, buyer)))
        insist(sales->buyer.at(number).exchange(self) == 0, "a seat is sold twice");
    }
  });
  Reservations seats = must(Reservations::open(arena.log(), kPatient));
  for (uint64_t number = 0; number < sales->next / 3; ++number) {
    Item seat;
    ASSERT_TRUE(arena.cluster.until([&] {
      seat = seats.read(std::to_string(number)).value_or(Item{});
      return seat.state != Item::State::reserved;
    }));
    if (sales->buyer.at(number) == 0) continue;
    EXPECT_EQ(seat.buyer, std::to_string(sales->buyer.at(number)));
  }
}

TEST(Killed, LedgersAgreeAfterAMergeAndCountEachOperationOnce) {
  const Shared<Count> recorded;
  Arena arena(site_shape({"east", "west"}));
  arena.storm([&](Worker& worker) {
    Ledger ledger =
        must(Ledger::open(worker.log(worker.below(2) == 0 ? "east" : "west"), kPatient));
    for (;; worker.step()) {
      uint64_t number = *recorded;
      must(ledger.record({std::to_string(number), "ada", 1}));
      recorded->compare_exchange_strong(number, number + 1);
    }
  });
  Ledger east = must(Ledger::open(arena.log("east"), kPatient));
  Ledger west = must(Ledger::open(arena.log("west"), kPatient));
  for (int time = 0; time < 2; ++time) must(east.record({std::to_string(*recorded), "ada", 1}));
  must(east.merge(west));
  must(west.merge(east));
  EXPECT_EQ(must(east.balance("ada")), static_cast<int64_t>(*recorded + 1));
  EXPECT_EQ(must(west.operations()), must(east.operations()));
}

TEST(Killed, EachEarlyAppendIsInTheLogOrGetsAnApology) {
  struct Fates {
    Count next;
    std::array<std::atomic<bool>, 1 << 18> promised, apologised;
  };
  const Shared<Fates> fates;
  engine_test::Shape shape = site_shape();
  shape.ring_bytes = 32 << 20;
  Arena arena(shape);
  const auto open = [&](Log& log, size_t number) {
    return must(EarlyAppender::open(
        log,
        {number + 1, arena.cluster.home(1) + "-journal-" + std::to_string(number),
         PersistenceMode::emulated, Durability::volatile_, kPatienceNs,
         [&](const LostAppend& lost) { fates->apologised.at(std::stoul(lost.payload)) = true; }}));
  };
  arena.storm(
      [&](Worker& worker) {
        for (EarlyAppender orders = open(worker.log("main"), worker.number);; worker.step()) {
          const uint64_t number = fates->next++;
          fates->promised.at(number) = orders.append(std::to_string(number)).has_value();
        }
      },
      100);
  for (size_t number = 0; number < 3; ++number) open(arena.log(), number);
  std::set<uint64_t> held;
  const Position end = must(arena.log().read_point(ReadPath::leader, kPatienceNs));
  const auto entries = must(arena.log().subscribe(Position{1}));
  for (Entry entry; entries->passed() < end;) {
    if (entries->next_wait(entry, kMsNs) == Code::ok)
      held.insert(std::stoul(std::string(as_text(entry.payload))));
  }
  for (uint64_t number = 0; number < fates->next; ++number) {
    if (!fates->promised.at(number)) continue;
    EXPECT_NE(held.contains(number), fates->apologised.at(number).load()) << number;
  }
}

// The state is a count. Worker 0 works in the style of 1984, and the others in that of 1986.
TEST(Killed, ProcessPairGoesOnAfterTheLastDurableStep) {
  const Shared<Count> durable;
  Arena arena;
  arena.storm([&](Worker& worker) {
    ProcessPair pair = must(ProcessPair::open(worker.log("main"), kPatient));
    for (;;) {
      const uint64_t known = *durable;
      const Takeover taken = must(pair.take_over(kBriefNs, kNoDeadline));
      uint64_t count = taken.checkpoint.empty() ? 0 : std::stoul(taken.checkpoint);
      for (const std::string& record : taken.records)
        insist(std::stoul(record) == ++count, "a step is out of turn");
      insist(count >= known, "a durable step is lost");
      for (int steps = 0; steps < 20; ++steps, worker.step()) {
        for (int i = 0; i < 3; ++i) pair.note(std::to_string(++count));
        if (!unless(Code::fenced,
                    worker.number == 0 ? pair.checkpoint(std::to_string(count)) : pair.commit()))
          break;
        *durable = count;
      }
      unless(Code::fenced, pair.step_down());
    }
  });
  EXPECT_GT(*durable, 500u);
}

}  // namespace
}  // namespace caisson::recipes
