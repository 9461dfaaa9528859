// SPDX-License-Identifier: BSD-3-Clause
// Power cuts of virtual machines whose disks forget unflushed writes (R61). A flush is short, so a
// cut at a random time would seldom meet one. Each test therefore holds the flushes of a disk until
// the write in question lies in its cache. Odd rounds cut all three machines, and even rounds one.
#include <algorithm>
#include <map>

#include "tests/vm/guests.hpp"

namespace caisson::test {
namespace {

// Long enough for many appends, and too short for a replica to think that its disk hangs.
constexpr uint64_t kHoldMs = 400;

enum class Keeps { nothing, some_sectors };

class PowerCuts : public Guests, public testing::WithParamInterface<const char*> {
 protected:
  void SetUp() override { start_with_disks({.file_system = GetParam()}); }

  static Machines victims(uint64_t round, int one) {
    return round % 2 == 1 ? kAllGuests : Machines{one};
  }

  // At least one of the disks must have unflushed writes.
  void cut_power(const Machines& machines, Keeps keeps) {
    std::map<int, GuestDisk> disks;
    for (const int n : machines) disks.emplace(n, cluster_->disk(n));
    cluster_->power_off(machines);
    size_t unflushed = 0, kept = 0;
    for (const auto& [n, disk] : disks) {
      const auto sectors = disk.unflushed();
      unflushed += sectors.size();
      if (keeps == Keeps::some_sectors) kept += disk.keep_some(sectors, random_);
    }
    EXPECT_GT(unflushed, 0u) << "the cut has met no write";
    std::printf("power cut of %zu of the machines: %zu sectors were unflushed, %zu of them stay\n",
                machines.size(), unflushed, kept);
  }

  // A hold may meet a flush that has nothing to write, and the node then waits for it. False: a
  // disk has got no write, and all are released for another try.
  bool hold_with_writes(const Machines& machines) {
    for (const int n : machines) cluster_->disk(n).hold();
    const auto writes = [&](int n) { return !cluster_->disk(n).unflushed().empty(); };
    if (eventually([&] { return std::ranges::all_of(machines, writes); }, 3'000)) return true;
    for (const int n : machines) cluster_->disk(n).release();
    std::printf("a disk has got no write while it was held\n");
    pause_ms(kHoldMs);
    return false;
  }

  void cut_power_under_load(const Machines& machines, Keeps keeps) {
    EXPECT_TRUE(eventually([&] { return hold_with_writes(machines); }));
    pause_ms(kHoldMs);
    cut_power(machines, keeps);
  }

  // Holds the disk of an idle node. The file system flushes first, because its journal could
  // otherwise begin the next flush.
  void hold_idle_disk(int n) {
    cluster_->shell(n, "sleep 0.5; sync -f /disk");
    cluster_->disk(n).hold();
    EXPECT_FALSE(cluster_->disk(n).is_writing_a_superblock()) << "node " << n << " is not idle";
  }

  // The journal may yet begin a flush, and the held disk then takes no further request. False: no
  // superblock came, and the disk is released so that the round can be repeated.
  bool await_superblock_in_cache(int n) {
    const GuestDisk disk = cluster_->disk(n);
    if (eventually([&] { return disk.is_writing_a_superblock(); }, kGuestPatienceMs / 4))
      return true;
    EXPECT_LT(++missed_superblocks_, 2 + rounds_ / 4) << cluster_->status().dump(2);
    std::printf("a disk has got no superblock while it was held\n");
    disk.release();
    return false;
  }

  // After a cut of one machine, the log must go on before that machine is back.
  void restore_power(const Machines& machines) {
    if (machines.size() == 1) load_->await_progress();
    cluster_->power_on(machines);
    cluster_->await_leader();
    load_->await_progress();
    if (!HasFailure()) cluster_->await_all_in_step();
  }

 private:
  uint64_t missed_superblocks_ = 0;
};

using PowerCuts_R61 = PowerCuts;

// `scripts/guest/scenarios --without-fdatasync` requires that this test fails.
TEST_P(PowerCuts_R61, AcknowledgedEntriesSurviveTheLossOfAllUnflushedWrites) {
  cut_power_under_load(kAllGuests, Keeps::nothing);
  restore_power(kAllGuests);
}

TEST_P(PowerCuts_R61, CutUnderLoadLosesNothing) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    const int leader = cluster_->await_leader();
    const Machines machines = victims(round, round % 4 == 0 ? any_but(leader) : leader);
    SCOPED_TRACE("round " + std::to_string(round) + ", leader " + of(leader));
    pause_ms(random_() % 500);
    cut_power_under_load(machines, Keeps::some_sectors);
    restore_power(machines);
  }
}

// The leader's process is killed. The power fails while a survivor writes its promise, as the
// candidate or as its voter.
TEST_P(PowerCuts_R61, CutInAnElectionLosesNothing) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure();) {
    const int leader = cluster_->await_leader();
    const int held = any_but(leader);
    const int other = 1 + 2 + 3 - leader - held;
    const Machines machines = victims(round, held);
    SCOPED_TRACE("round " + std::to_string(round) + ", leader " + of(leader) + ", " + of(held));
    // No election begins before the other survivor is back.
    cluster_->machines({"unplug", of(other)});
    cluster_->kill_node(leader);
    hold_idle_disk(held);
    cluster_->machines({"plug", of(other)});
    if (!await_superblock_in_cache(held)) {
      cluster_->start_node(leader);
      cluster_->await_all_in_step();
      continue;
    }
    cut_power(machines, Keeps::some_sectors);
    if (machines.size() == 1) cluster_->start_node(leader);
    restore_power(machines);
    ++round;
  }
}

// The ring holds the lines of about 30 s.
class PowerCutsInATrim_R61 : public PowerCuts {
 protected:
  static constexpr uint64_t kRingBytes = 1 << 20;

  void SetUp() override { start_with_disks({.file_system = GetParam(), .ring_bytes = kRingBytes}); }

  uint64_t used_bytes() const {
    return cluster_->log_at(cluster_->await_leader()).value("used_bytes", kRingBytes / 2);
  }

  // Returns a position before the log's checkpoint. A trim through it appends no checkpoint, so the
  // superblock is its first write.
  uint64_t position_before_a_checkpoint() {
    const auto emptied = [&] {
      load_->make_room();
      return used_bytes() < kRingBytes / 4;
    };
    // On slow machines, the lines that arrive during one read and one trim fill that quarter.
    load_->rest_during([&] { EXPECT_TRUE(eventually(emptied, kGuestPatienceMs)); });
    const uint64_t start = cluster_->committed();
    uint64_t position = 0;
    EXPECT_TRUE(eventually([&] { return (position = load_->release_entries()) > start + 1'000; },
                           kGuestPatienceMs));
    const Outcome trimmed = (*cluster_)({"trim", "--through", std::to_string(start + 1)});
    EXPECT_EQ(trimmed.exit, 0) << trimmed.errors;
    return position;
  }

  void await_full_ring() {
    const auto full = [&] {
      const uint64_t before = cluster_->committed();
      pause_ms(1'000);
      return cluster_->committed() == before && used_bytes() > kRingBytes * 3 / 4;
    };
    EXPECT_TRUE(eventually(full, kGuestPatienceMs));
  }
};

// Appends wait for the room that the trim makes. The power fails while the leader or a follower
// writes the new trim point, so its ring must still hold the entries from the old one on (P13).
TEST_P(PowerCutsInATrim_R61, CutWithAFullRingLosesNothing) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure();) {
    const uint64_t through = position_before_a_checkpoint();
    await_full_ring();
    const int leader = cluster_->await_leader();
    const int held = round % 4 < 2 ? leader : any_but(leader);
    const Machines machines = victims(round, held);
    SCOPED_TRACE("round " + std::to_string(round) + ", leader " + of(leader) + ", " + of(held));
    hold_idle_disk(held);
    const Scratch scratch;
    const Background trim(
        {"trim", "--dir", cluster_->directory().string(), "--through", std::to_string(through)}, "",
        scratch.path() / "out");
    if (!await_superblock_in_cache(held)) continue;
    pause_ms(kHoldMs);
    cut_power(machines, Keeps::some_sectors);
    restore_power(machines);
    ++round;
  }
}

class PowerCutsOfArchives_R53 : public PowerCuts {
 protected:
  void SetUp() override {
    start_with_disks({.file_system = GetParam(), .ring_bytes = 1 << 20, .archive = true});
  }

  uint64_t left_the_ring() const {
    return cluster_->log_at(cluster_->await_leader()).value("ring_trimmed", uint64_t{0});
  }

  // The appender rests until all are back. Otherwise the first two would fill the ring, go on
  // without the third, and so leave a gap in its archive that is no loss.
  void cut_power_and_expect_whole_archives(Keeps keeps) {
    cut_power_under_load(kAllGuests, keeps);
    load_->rest_during([&] {
      cluster_->power_on(kAllGuests);
      cluster_->await_all_in_step();
    });
    load_->await_progress();
    for (const int n : kAllGuests) {
      Json archive;
      const auto whole = [&] {
        archive = cluster_->log_at(n).value("archive", Json::object());
        return archive.value("missing_entries", -1) == 0;
      };
      EXPECT_TRUE(eventually(whole, kGuestPatienceMs)) << "replica " << n << ": " << archive;
      EXPECT_EQ(archive.value("fetched_bytes", -1), 0) << "replica " << n << " had a gap";
    }
  }
};

// The first cut follows a trim of the rings, whose entries are then only in archives. The second
// one follows the user's trim, for which the archives delete segments.
TEST_P(PowerCutsOfArchives_R53, CutsAfterTrimsAndDeletionsLoseNothing) {
  for (uint64_t round = 1; round <= rounds_ && !HasFailure(); ++round) {
    uint64_t early = 0;
    ASSERT_TRUE(eventually([&] { return (early = load_->release_entries()) > round * 1'000; },
                           kGuestPatienceMs));
    ASSERT_TRUE(eventually([&] { return left_the_ring() > early + 1'000; }, kGuestPatienceMs));
    cut_power_and_expect_whole_archives(round % 2 == 1 ? Keeps::nothing : Keeps::some_sectors);
    const Outcome trimmed = (*cluster_)({"trim", "--through", std::to_string(early)});
    EXPECT_EQ(trimmed.exit, 0) << trimmed.errors;
    cut_power_and_expect_whole_archives(Keeps::some_sectors);
  }
}

std::string name_of(const testing::TestParamInfo<const char*>& info) { return info.param; }
INSTANTIATE_TEST_SUITE_P(FileSystems, PowerCuts_R61, testing::Values("ext4", "xfs"), name_of);
INSTANTIATE_TEST_SUITE_P(FileSystems, PowerCutsOfArchives_R53, testing::Values("ext4", "xfs"),
                         name_of);
INSTANTIATE_TEST_SUITE_P(FileSystems, PowerCutsInATrim_R61, testing::Values("ext4", "xfs"),
                         name_of);

}  // namespace
}  // namespace caisson::test
