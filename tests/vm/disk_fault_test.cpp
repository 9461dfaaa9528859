// SPDX-License-Identifier: BSD-3-Clause
// A disk that fails, hangs or is full costs one replica at most, and never the log (R61).
#include "tests/vm/guests.hpp"

namespace caisson::test {
namespace {

class DiskFaults_R61 : public Guests {
 protected:
  void SetUp() override { start_with_disks({}); }
};

TEST_F(DiskFaults_R61, DiskThatRefusesWritesCostsOneReplica) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    const int victim = round % 2 == 1 ? leader : any_but(leader);
    SCOPED_TRACE("round " + std::to_string(round) + ", leader " + of(leader) + ", " + of(victim));
    cluster_->disk(victim).fail();
    EXPECT_TRUE(eventually([&] { return cluster_->log_at(victim).contains("disk_fault"); },
                           kGuestPatienceMs));
    cluster_->await_leader_but(victim);
    load_->await_progress();
    cluster_->power_off({victim});
    cluster_->power_on({victim});
    cluster_->await_all_in_step();
  }
}

TEST_F(DiskFaults_R61, LeaderWhoseDiskHangsHandsOver) {
  const int leader = cluster_->await_leader();
  cluster_->disk(leader).hold();
  cluster_->await_leader_but(leader);
  load_->await_progress();
  cluster_->disk(leader).release();
  cluster_->await_all_in_step();
}

// A region has all its space from its creation on.
TEST_F(DiskFaults_R61, FullFileSystemsStopNeitherAppendsNorAFailover) {
  for (int n = 1; n <= kGuests; ++n) {
    const std::string said = cluster_->shell(
        n,
        "fallocate -l 1G /disk/ballast; head -c 1G /dev/zero >/disk/rest; sync -f /disk; "
        "stat -f -c 'free blocks: %a' /disk");
    ASSERT_NE(said.find("free blocks: 0\n"), std::string::npos) << said;
  }
  load_->await_progress();
  const int leader = cluster_->await_leader();
  cluster_->kill_node(leader);
  cluster_->await_leader_but(leader);
  load_->await_progress();
  cluster_->start_node(leader);
  cluster_->await_all_in_step();
}

}  // namespace
}  // namespace caisson::test
