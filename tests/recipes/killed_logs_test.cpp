// SPDX-License-Identifier: BSD-3-Clause
// Recipes over several logs or processes under kill -9.
#include "caisson/recipes/group.hpp"
#include "tests/recipes/arena.hpp"
#include "tests/recipes/toy_log.hpp"

namespace caisson::recipes {
namespace {

// The receiver stores its token and the effect in one word: position, index, count of outputs.
void receive(std::atomic<uint64_t>& word, const Output& output) {
  for (uint64_t old = word;;) {
    Receiver receiver{{{{}, Position{old >> 32}}, old >> 31 & 1}};
    if (!receiver.is_new({{{}, output.token.input.position}, output.token.index})) return;
    const uint64_t count = (old & INT32_MAX) + 1;
    insist(output.bytes == std::to_string(count), "an output is missing, or there twice");
    if (word.compare_exchange_strong(
            old, output.token.input.position.value << 32 | output.token.index << 31 | count))
      return;
  }
}

TEST(Killed, ReceiverGetsEachOutputOnceWhereverTheProcessesDie) {
  const Shared<std::atomic<uint64_t>> received;
  Arena arena(site_shape({"first", "second"}));
  // The first process feeds the second one, which feeds the receiver.
  const auto run = [&](Log& one, Log& two, bool input, const std::function<void()>& point) {
    const auto source = std::make_shared<Numbering>();
    auto first = must(ResilientProcess::open(one, "n", source, kPatient));
    auto second = must(ResilientProcess::open(two, "n", std::make_shared<Numbering>(), kPatient));
    const auto around = [&](const std::function<void()>& step) {
      point();
      step();
      point();
      return Result<void>();
    };
    if (input) around([&] { must(first.input("go")); });
    must(first.send_outputs([&](const Output& output) {
      return around([&] { must(second.input_from("first", output)); });
    }));
    must(second.send_outputs(
        [&](const Output& output) { return around([&] { receive(*received, output); }); }));
    return source->count;
  };
  size_t points = 0;
  for (int status = 1; status != 0; ++points) {
    status = arena.end(arena.start(points,
                                   [&](Worker& worker) {
                                     size_t passed = 0;
                                     run(worker.log("first"), worker.log("second"), true, [&] {
                                       if (passed++ == worker.number) raise(SIGKILL);
                                     });
                                   }),
                       0);
    arena.end(arena.start(0,
                          [&](Worker& worker) {
                            run(worker.log("first"), worker.log("second"), false, [] {});
                          }),
              0);
  }
  EXPECT_EQ(points, 15u);
  arena.storm([&](Worker& worker) {
    for (;;) run(worker.log("first"), worker.log("second"), true, [&] { worker.step(); });
  });
  const uint64_t outputs = run(arena.log("first"), arena.log("second"), false, [] {});
  EXPECT_EQ(*received & INT32_MAX, 2 * outputs);
}

TEST(Killed, CutHoldsTheCausesOfAllItsEntries) {
  using Link = std::array<std::atomic<uint64_t>, 2>;  // the positions of a cause, and of its effect
  struct Links {
    std::atomic<uint64_t> size, cuts;
    std::array<Link, 1 << 17> links, cut;
  };
  const Shared<Links> shared;
  engine_test::Shape shape = site_shape({"a", "b"});
  shape.ring_bytes = 32 << 20;
  Arena arena(shape);
  arena.storm(
      [&](Worker& worker) {
        Log& a = worker.log("a");
        Log& b = worker.log("b");
        for (; worker.number == 0; worker.step()) {
          const Cut cut = must(consistent_cut(std::array{&a, &b}, kPatienceNs));
          Link& noted = shared->cut.at(shared->cuts++);
          noted[0] = cut.at("a").value;
          noted[1] = cut.at("b").value;
        }
        const auto to_a = must(a.appender()), to_b = must(b.appender());
        for (Clock clock(std::to_string(getpid()));;) {
          Link& link = shared->links.at(shared->size++);
          link[0] = clock.append(a, *to_a, "cause").position.value;
          link[1] = clock.append(b, *to_b, "effect").position.value;
        }
      },
      10);
  for (const Link& cut : std::span(shared->cut).first(shared->cuts)) {
    for (const Link& link : std::span(shared->links).first(shared->size))
      ASSERT_FALSE(link[1] != 0 && link[1] <= cut[1] && link[0] > cut[0]);
  }
  EXPECT_GT(shared->size, 20u);

  const auto stamp_at = [&](const char* log, uint64_t position) {
    std::vector<std::byte> entry;
    EXPECT_EQ(arena.log(log).read(Position{position}, entry), Code::ok);
    return unstamp(entry).value().stamp;
  };
  const uint64_t links = shared->size;
  for (uint64_t i = 0; i < links; i += links / 100 + 1) {
    const Link& link = shared->links.at(i);
    if (link[0] == 0 || link[1] == 0) continue;  // its worker was killed
    const Stamp cause = stamp_at("a", link[0]), effect = stamp_at("b", link[1]);
    EXPECT_LT(cause.lamport, effect.lamport);
    EXPECT_TRUE(happened_before(cause, effect));
    EXPECT_FALSE(happened_before(effect, cause));
  }
}

struct Transfers {
  explicit Transfers(const std::function<Log&(std::string_view)>& log)
      : decisions(must(Decisions::open(log("decisions"), kPatient))),
        left(must(Participant::open(log("left"), "account", ada, kPatient))),
        right(must(Participant::open(log("right"), "account", bob, kPatient))) {}
  // Ends all transactions, and says whether both accounts have committed the same ones.
  bool agree() {
    for (Participant* const each : {&left, &right})
      must(each->resolve(decisions, Undecided::propose_abort));
    return must(left.in_doubt()).empty() && must(right.in_doubt()).empty() &&
           ada->committed == bob->committed && ada->balance + bob->balance == 200 &&
           ada->set_aside + bob->set_aside == 0;
  }
  std::shared_ptr<Account> ada = std::make_shared<Account>(), bob = std::make_shared<Account>();
  Decisions decisions;
  Participant left, right;
};

// The process that dies is the coordinator and a copy of both participants. Each phase runs again
// with the death of the replica that leads, too.
TEST(Transactions_S20, ParticipantsAgreeAfterADeathInEachPhase) {
  Arena arena(site_shape({"decisions", "left", "right"}));
  constexpr size_t kPhases = 6, kDecided = 4;
  int64_t moved = 0;
  for (size_t round = 0; round < 2 * kPhases; ++round) {
    const int status = arena.end(
        arena.start(
            round % kPhases + 1,
            [&](Worker& worker) {
              Transfers bank(worker.log);
              auto phase_done = [&, phase = size_t{0}]() mutable {
                if (++phase == worker.number) raise(SIGKILL);
              };
              const TransactionId id = must(bank.decisions.begin({"left", "right"}, kLongNs));
              phase_done();
              insist(must(bank.left.prepare(id, "-1")), "left votes no");
              phase_done();
              insist(must(bank.right.prepare(id, "1")), "right votes no");
              phase_done();
              must(bank.decisions.decide(id, {"left", "right"}));
              phase_done();
              for (Participant* const each : {&bank.left, &bank.right}) {
                must(each->conclude(bank.decisions, id, Undecided::wait));
                phase_done();
              }
            }),
        0);
    EXPECT_NE(status, 0);
    if (round >= kPhases) arena.kill_leader();
    moved += round % kPhases + 1 >= kDecided ? 1 : 0;
    arena.end(arena.start(0,
                          [&](Worker& worker) {
                            Transfers bank(worker.log);
                            insist(bank.agree() && bank.bob->balance == 100 + moved,
                                   "the participants disagree");
                          }),
              0);
  }
}

TEST(Killed, TransfersKeepTheSumWhileParticipantsProposeToAbort) {
  Arena arena(site_shape({"decisions", "left", "right"}));
  arena.storm(
      [&](Worker& worker) {
        for (Transfers bank(worker.log);; worker.step()) {
          const int64_t amount = static_cast<int64_t>(worker.below(121)) - 60;
          must(commit_atomically(bank.decisions,
                                 std::array{Part{&bank.left, std::to_string(-amount)},
                                            Part{&bank.right, std::to_string(amount)}},
                                 kLongNs));
          if (worker.below(4) == 0)
            must(bank.left.resolve(bank.decisions, Undecided::propose_abort));
        }
      },
      10);
  Transfers bank([&](std::string_view name) -> Log& { return arena.log(name); });
  EXPECT_TRUE(bank.agree());
  EXPECT_NE(bank.ada->committed, 0u);
}

// The state is a hash of all messages in their order. Members note it for each position.
TEST(Killed, MembersOfAGroupHaveTheSameStateAfterEachMessage) {
  struct Notes {
    std::array<std::atomic<uint64_t>, 1 << 18> state;
    std::atomic<uint64_t> transfers, compared;
  };
  const Shared<Notes> notes;
  const auto member = [&](Worker& worker) {
    uint64_t state = 1;
    GroupProcess process(std::to_string(getpid()));
    // The first member is never killed, so the group never loses its state.
    const GroupOptions options{worker.number == 9 ? kLongNs : 300 * kMsNs, kPatienceNs,
                               [&] { return encode(state); }};
    for (must(process.join(worker.log("main"), options));;) {
      const auto event = process.next(kMsNs);
      if (!event) {
        insist(event.error().code == Code::timed_out, "next() has failed");
        (void)process.send("main", std::to_string(worker.random()),
                           static_cast<Order>(worker.below(3)));
      } else if (event->kind == GroupEvent::Kind::left) {
        must(process.join(worker.log("main"), options));
      } else if (event->kind == GroupEvent::Kind::state) {
        insist(decode(event->bytes, state), "the state is malformed");
        ++notes->transfers;
      } else {
        state = (state * 31 + std::hash<std::string>{}(event->bytes) + event->members.size()) | 1;
        const uint64_t noted = notes->state.at(event->position.value).exchange(state);
        insist(noted == 0 || noted == state, "two members disagree");
        if (noted != 0) ++notes->compared;
        if (worker.number != 9 || event->kind == GroupEvent::Kind::view) worker.step();
      }
    }
  };
  engine_test::Shape shape = site_shape();
  shape.ring_bytes = 32 << 20;
  Arena arena(shape);
  arena.start(9, member);
  insist(arena.cluster.until([&] {
    return std::ranges::any_of(std::span(notes->state).first(1000),
                               [](const auto& each) { return each != 0; });
  }),
         "no member joins");
  arena.storm(member, 100);
  EXPECT_GT(notes->transfers, 3u);
  EXPECT_GT(notes->compared, 500u);
}

}  // namespace
}  // namespace caisson::recipes
