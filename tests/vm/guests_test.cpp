// SPDX-License-Identifier: BSD-3-Clause
// S1, S2, S3, S12 and S14 on three virtual machines: with RDMA or DPDK and NVDIMMs, or with TCP and
// disks.
#include "tests/vm/guests.hpp"

#include <algorithm>
#include <functional>

#include "tests/vm/guest_connections.hpp"

namespace caisson::test {
namespace {

using Guests_S1 = Guests;
using Guests_S2 = Guests;
using Guests_S3 = Guests;
using Guests_S14 = Guests;

// S1, with everything that its machine had in flight: the leader's plug is pulled, or a follower's,
// or all of them at once. Now and then its process is killed besides.
TEST_F(Guests_S1, ALeaderDiesWithItsMachine) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    const int victim = round % 3 == 0 ? any_but(leader) : leader;
    SCOPED_TRACE("round " + std::to_string(round) + ", machine " + of(victim) +
                 (victim == leader ? ", the leader's" : ""));
    pause_ms(random_() % 500);
    if (round % 5 == 0) {
      cluster_->power_off(kAllGuests);
      cluster_->power_on(kAllGuests);
    } else {
      cluster_->power_off({victim});
      if (victim == leader) cluster_->await_leader_but(victim);
      load_->await_progress();
      cluster_->power_on({victim});
    }
    load_->await_progress();
    if (round % 4 == 0) {
      const int killed = cluster_->await_leader();
      cluster_->kill_node(killed);
      cluster_->await_leader_but(killed);
      cluster_->start_node(killed);
      load_->await_progress();
    }
    std::printf("S1: %llu of %llu\n", static_cast<unsigned long long>(round),
                static_cast<unsigned long long>(rounds_));
  }
}

// S2: the leader's machine stops with writes in its adapter's queues, and goes on when there is
// another leader that has appended: its writes find nobody.
TEST_F(Guests_S2, APausedLeaderWritesNothingMore) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    SCOPED_TRACE("round " + std::to_string(round) + ", machine " + of(leader));
    pause_ms(random_() % 500);
    cluster_->machines({"pause", of(leader)});
    const int next = cluster_->await_leader_but(leader);
    load_->await_progress();
    cluster_->machines({"resume", of(leader)});
    load_->await_progress();
    // It knows that it leads no more: somebody else is named by all who answer.
    EXPECT_NE(cluster_->await_leader_but(leader), leader) << "after " << next;
  }
}

// S3: the leader's machine is cut off, in one direction or both, and comes back.
TEST_F(Guests_S3, ALeaderThatIsCutOffAcknowledgesNothing) {
  constexpr const char* kWays[] = {"both", "out", "in"};
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    const std::string way = kWays[(round - 1) % 3];
    SCOPED_TRACE("round " + std::to_string(round) + ", machine " + of(leader) + ", " + way);
    pause_ms(random_() % 500);
    cluster_->machines({"cut", of(leader), way});
    cluster_->await_leader_but(leader);
    load_->await_progress();
    EXPECT_TRUE(eventually([&] { return cluster_->denies_leading(leader); }, kGuestPatienceMs))
        << "it leads nobody, and does not notice";
    cluster_->machines({"heal", of(leader)});
    load_->await_progress();
    std::printf("S3: %llu of %llu\n", static_cast<unsigned long long>(round),
                static_cast<unsigned long long>(rounds_));
  }
}

// With TCP both planes share a port, so a fault strikes single connections.
class Guests_S12 : public Guests {
 protected:
  void cut_control_links(int follower) {
    if (guest_fabric() != "tcp") {
      cluster_->machines({"cut", of(follower), "both", "tcp"});
      return;
    }
    sever(follower, connections_of(*cluster_, follower).others);
    EXPECT_TRUE(eventually([&] { return links_that_are("down", follower) == kGuests - 1; },
                           kGuestPatienceMs));
  }

  // With TCP the heartbeats go on, so only the leader itself can notice the stall.
  void cut_data_plane(int leader) {
    if (guest_fabric() != "tcp") {
      cluster_->machines({"cut", of(leader), "both", "data"});
      return;
    }
    for (int n = 1; n <= kGuests; ++n) {
      EXPECT_TRUE(
          eventually([&] { return links_that_are("up", n) == kGuests - 1; }, kGuestPatienceMs));
    }
    cluster_->await_all_in_step();
    const Arguments ports = connections_of(*cluster_, leader).of_entries;
    EXPECT_EQ(ports.size(), size_t{kGuests - 1});
    sever(leader, ports);
  }

 private:
  void sever(int n, Arguments ports) {
    ports.insert(ports.begin(), {"sever", of(n)});
    cluster_->machines(ports);
  }
  int64_t links_that_are(const char* state, int n) {
    const Json links = cluster_->node_at(n).value("links", Json::object());
    return std::count(links.begin(), links.end(), state);
  }
};

// S12: without control links the leader goes on appending; without its adapter somebody else does.
TEST_F(Guests_S12, ControlAndDataFailEachOnItsOwn) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    SCOPED_TRACE("round " + std::to_string(round) + ", machine " + of(leader));
    const int follower = any_but(leader);
    cut_control_links(follower);
    load_->await_progress();
    EXPECT_EQ(cluster_->await_leader(), leader) << "a control link is not the data plane";
    cluster_->machines({"heal", of(follower)});
    cut_data_plane(leader);
    cluster_->await_leader_but(leader);
    load_->await_progress();
    cluster_->machines({"heal", of(leader)});
    load_->await_progress();
  }
}

// S14: members come and go under load while the leader dies.
TEST_F(Guests_S14, MembersChangeWhileTheLeaderDies) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    cluster_->await_all_in_step();  // else the removal is refused, because it would stop the log
    const int leader = cluster_->await_leader();
    const int member = any_but(leader);
    SCOPED_TRACE("round " + std::to_string(round) + ", member " + of(member));
    const Outcome removed = (*cluster_)(
        {"member", "remove", "--fewer-voters", "--replica", of(member), "--timeout", "120"});
    ASSERT_EQ(removed.exit, 0) << removed.errors;
    load_->await_progress();
    // It comes back with nothing, as every former member does.
    cluster_->lose_memory(member);
    Outcome added;
    EXPECT_TRUE(eventually(
        [&] {
          added = (*cluster_)({"member", "add", "--replica", of(member), "--timeout", "120"});
          return added.exit == 0;
        },
        60'000))
        << added.errors;
    cluster_->kill_node(leader);
    cluster_->await_leader_but(leader);
    cluster_->start_node(leader);
    load_->await_progress();
  }
}

// The kernel finishes a deletion only once the node has closed the adapter.
class Guests_R64 : public Guests {
 protected:
  void SetUp() override {
    if (guest_fabric() != "verbs") GTEST_SKIP() << "needs RDMA adapters";
    Guests::SetUp();
  }
  // `meanwhile` runs while machine n has no adapter.
  void reset_adapter(int n, const std::function<void()>& meanwhile) {
    pause_ms(random_() % 500);
    cluster_->shell(n, "rdma link delete rxe0");
    EXPECT_TRUE(
        eventually([&] { return fault_of(n).find("has no RDMA device") != std::string::npos; },
                   kGuestPatienceMs));
    std::printf("machine %d: %s\n", n, fault_of(n).c_str());
    meanwhile();
    cluster_->shell(n, "rdma link add rxe0 type rxe netdev eth0");
    await_return(n);
  }
  void await_return(int n) {
    EXPECT_TRUE(eventually([&] { return fault_of(n).empty(); }, kGuestPatienceMs)) << fault_of(n);
    load_->await_progress();
    cluster_->await_all_in_step();
  }
  std::string fault_of(int n) { return cluster_->node_at(n).value("adapter_fault", "no answer"); }
};

TEST_F(Guests_R64, NodeUsesAnAdapterThatWasDeletedAndAddedAgain) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    SCOPED_TRACE("round " + std::to_string(round) + ", machine " + of(leader) + " leads");
    reset_adapter(any_but(leader), [&] { load_->await_progress(); });
    const int old = cluster_->await_leader();
    reset_adapter(old, [&] {
      cluster_->await_leader_but(old);
      load_->await_progress();
    });
  }
}

// The address is also that of the control links, so the node cannot be asked meanwhile.
TEST_F(Guests_R64, NodeUsesItsAddressAgainUnderAnotherGidIndex) {
  const int leader = cluster_->await_leader();
  const std::string address = " 10.77.0." + of(leader) + "/24 dev eth0";
  cluster_->shell(leader,
                  "ip address delete" + address + " && ip address add 10.79.0.1/24 dev eth0");
  cluster_->await_leader_but(leader);
  cluster_->shell(leader, "ip address add" + address);
  await_return(leader);
}

// Packets are lost, and the adapters send them again.
TEST_F(Guests, LossCostsTimeOnly) {
  for (int n = 1; n <= kGuests; ++n) cluster_->machines({"lose", of(n), "2"});
  for (uint64_t round = 1; round <= rounds_; ++round) load_->await_progress();
  for (int n = 1; n <= kGuests; ++n) cluster_->machines({"heal", of(n)});
}

}  // namespace
}  // namespace caisson::test
