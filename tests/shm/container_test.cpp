// SPDX-License-Identifier: BSD-3-Clause
// Writers in containers: their process ids and boot ids mean nothing to the owner of a ring, which
// must neither take a living one for dead nor keep memory for a dead one (P5, P6).
#include "tests/pmem/container.hpp"

#include <gtest/gtest.h>
#include <signal.h>

#include <optional>

#include "tests/shm/endpoints.hpp"
#include "transport/shm/shm_endpoint_impl.hpp"

namespace caisson::transport::shm {
namespace testing {

// Holds its process up before a store, until it is let go.
struct Gate {
  std::atomic<bool> armed{false};
  std::atomic<bool> reached{false};
  std::atomic<bool> open{false};
};
struct GateProbe {
  Gate* gate = nullptr;
  void at(ProbePoint point) const {
    if (point != ProbePoint::before_store || !gate->armed.exchange(false)) return;
    gate->reached = true;
    while (!gate->open) ::usleep(50);
  }
};

}  // namespace testing

template class BasicShmEndpoint<testing::GateProbe>;

namespace {

using namespace testing;  // NOLINT
using pmem::testing::BootId;
using pmem::testing::spawn_in_container;

struct Board {
  Gate gate;
  std::atomic<uint64_t> generation{0};
  std::array<std::byte, sizeof(GrantBlob)> blob{};
  std::atomic<bool> wrote{false};
  std::atomic<Code> end{Code::again};
};

class Containers : public ::testing::TestWithParam<BootId> {
 protected:
  void SetUp() override { create_regions(directory_); }
  void TearDown() override {
    if (child_ > 0) kill_writer();
  }

  // A leader that appends once to b under the grant that it is told, then a second time, and says
  // what that came to.
  static int lead(const Scratch& directory, Board& board) {
    BasicReplica<GateProbe> writer(directory, kA, GateProbe{&board.gate}, true);
    while (board.generation == 0) ::usleep(50);
    Grant grant;
    grant.generation = board.generation;
    grant.blob.assign(board.blob.begin(), board.blob.end());
    if (writer.endpoint.attach(kB, grant, Offset{0}) != Code::ok) return 1;
    Completion completion;
    for (uint64_t at = 0; at < 128; at += 64) {
      const auto bytes = filled(64, 7 + at);
      writer.endpoint.fan_out(set_of({kB}), Offset{at}, bytes.data(), bytes.size());
      writer.endpoint.complete_through(set_of({kB}), false, Offset{at + 64});
      if (writer.endpoint.poll({&completion, 1}) != 1) return 2;
      if (at == 0) board.gate.armed = true;
      board.wrote = true;
    }
    board.end = completion.code;
    for (;;) ::pause();
  }

  // False: there can be no containers here.
  bool start_writer(Replica& target, uint64_t term) {
    board_.emplace();
    child_ = spawn_in_container(directory_ / "boot_id", GetParam(),
                                [&] { return lead(directory_, **board_); });
    if (child_ < 0) return false;
    EXPECT_EQ(target.endpoint.revoke_all(), Code::ok);
    const auto grant = target.endpoint.grant(kA, Term{term});
    EXPECT_TRUE(grant);
    std::memcpy((*board_)->blob.data(), grant->blob.data(), grant->blob.size());
    (*board_)->generation = grant->generation;
    wait_until([&] { return (*board_)->gate.reached.load(); });
    return true;
  }
  void kill_writer() {
    ::kill(child_, SIGKILL);
    exit_status(std::exchange(child_, 0));
  }

  Scratch directory_;
  std::optional<Shared<Board>> board_;
  pid_t child_ = 0;
};

TEST_P(Containers, ALivingWritersLateStoreTouchesNothingThatWasCommittedSince) {
  Replica target(directory_, kB);
  if (!start_writer(target, 1)) GTEST_SKIP() << "needs root, to make pid and mount namespaces";
  ASSERT_EQ(target.endpoint.revoke_all(), Code::ok);

  Replica successor(directory_, kC);
  const auto next = target.endpoint.grant(kC, Term{2});
  ASSERT_TRUE(next);
  ASSERT_EQ(successor.endpoint.attach(kB, *next, Offset{64}), Code::ok);
  const auto bytes = filled(64, 99);
  successor.endpoint.fan_out(set_of({kB}), Offset{64}, bytes.data(), bytes.size());
  successor.endpoint.complete_through(set_of({kB}), false, Offset{128});
  Completion completion;
  ASSERT_EQ(successor.endpoint.poll({&completion, 1}), 1u);
  ASSERT_EQ(completion.code, Code::ok);
  const auto committed = target.ring();

  (*board_)->gate.open = true;
  wait_until([&] { return (*board_)->end != Code::again; });
  EXPECT_EQ((*board_)->end, Code::fenced);
  EXPECT_EQ(target.ring(), committed) << "0 bytes of the old term enter a sealed log";
}

TEST_P(Containers, DeadWritersLeaveNoMemoryBehind) {
  Replica target(directory_, kB);
  const uint64_t before = std::filesystem::file_size(target.region->path());
  for (uint64_t term = 1; term <= 20; ++term) {
    if (!start_writer(target, term)) GTEST_SKIP() << "needs root, to make pid and mount namespaces";
    // Sealed before and after the death, in turn.
    if (term % 2 == 0) kill_writer();
    ASSERT_EQ(target.endpoint.revoke_all(), Code::ok);
    if (term % 2 != 0) kill_writer();
    ASSERT_EQ(target.endpoint.maintain(), Code::ok);
    ASSERT_EQ(target.region->manifest().tainted.size(), 0u) << "term " << term;
  }
  EXPECT_EQ(std::filesystem::file_size(target.region->path()), before);
}

INSTANTIATE_TEST_SUITE_P(With, Containers, ::testing::Values(BootId::machines, BootId::own),
                         [](const ::testing::TestParamInfo<BootId>& boot) {
                           return boot.param == BootId::own ? "ABootIdOfTheirOwn"
                                                            : "TheMachinesBootId";
                         });

}  // namespace
}  // namespace caisson::transport::shm
