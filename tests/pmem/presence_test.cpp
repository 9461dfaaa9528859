// SPDX-License-Identifier: BSD-3-Clause
// Locks on a region's file tell whether a writer has ended, without its process id (P5).
#include "pmem/presence.hpp"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>

#include <atomic>
#include <new>
#include <optional>

#include "pmem/peer_mapping.hpp"
#include "tests/pmem/container.hpp"

namespace caisson::pmem {
namespace {

using namespace testing;  // NOLINT

// Memory that the test shares with the writing process.
struct Told {
  ProcessIdentity identity;
  std::atomic<bool> mapped{false};
  std::atomic<bool> over{false};
};

class Presence : public ::testing::Test {
 protected:
  void SetUp() override { region_ = *FileRegion::create(directory_ / "log", small_region()); }
  void TearDown() override {
    if (child_ > 0) end();
    ::munmap(told_, sizeof *told_);
  }

  // Maps the region, locks its byte there, and stays.
  int write() const {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    auto peer = PeerMapping::open(directory_ / "log", Persistence::emulated);
    told_->identity = this_process();
    if (!peer || !(*peer)->hold_presence(told_->identity)) return 1;
    told_->mapped = true;
    while (!told_->over) ::usleep(100);
    return 0;
  }
  void await_mapping() const {
    for (int i = 0; i < 50'000 && !told_->mapped; ++i) ::usleep(100);
    ASSERT_TRUE(told_->mapped);
  }
  void end() {
    ::kill(child_, SIGKILL);
    exit_status(std::exchange(child_, 0));
  }
  // The slot that the writer could store to waits for it.
  bool slot_waits() const {
    EXPECT_EQ(region_->maintain(), Code::ok);
    return !region_->manifest().tainted.empty();
  }
  void rehome() const {
    const uint32_t segments[] = {3};
    const std::span<const ProcessIdentity> writer(&told_->identity, 1);
    ASSERT_EQ(region_->rehome(segments, writer, writer), Code::ok);
  }

  Scratch directory_;
  std::unique_ptr<FileRegion> region_;
  Told* told_ =
      new (::mmap(nullptr, sizeof(Told), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0))
          Told();
  pid_t child_ = 0;
};

TEST_F(Presence, EndsWithTheProcessAndNotWhileItIsStopped) {
  child_ = spawn([&] { return write(); });
  await_mapping();
  EXPECT_FALSE(region_->presence_ended(told_->identity));
  ::kill(child_, SIGSTOP);
  ::usleep(10'000);
  EXPECT_FALSE(region_->presence_ended(told_->identity)) << "it will store again";
  end();
  EXPECT_TRUE(region_->presence_ended(told_->identity));
}

TEST_F(Presence, OfAnInheritedDescriptorLastsAsLongAsTheChild) {
  child_ = spawn([&] {
    auto peer = PeerMapping::open(directory_ / "log", Persistence::emulated);
    told_->identity = this_process();
    if (!peer || !(*peer)->hold_presence(told_->identity)) return 1;
    if (::fork() != 0) return 0;
    told_->mapped = true;
    while (!told_->over) ::usleep(100);
    ::_exit(0);
  });
  await_mapping();
  exit_status(std::exchange(child_, 0));
  EXPECT_FALSE(region_->presence_ended(told_->identity)) << "unknown is not gone";
  told_->over = true;
  for (int i = 0; i < 50'000 && !region_->presence_ended(told_->identity); ++i) ::usleep(100);
  EXPECT_TRUE(region_->presence_ended(told_->identity));
}

TEST_F(Presence, EndsWithTheMappingAndNotWithTheDescriptor) {
  BackingFile file = *BackingFile::open(directory_ / "log", BackingFile::Access::peer);
  std::optional<HeaderMapping> mapping(std::in_place);
  ASSERT_TRUE(mapping->map(file, kPageBytes, PROT_READ | PROT_WRITE, Persistence::emulated));
  const ProcessIdentity self = this_process();
  ASSERT_TRUE(hold_presence(file.fd(), self));
  file = BackingFile();
  EXPECT_FALSE(region_->presence_ended(self)) << "it can store through its mapping";
  mapping.reset();
  EXPECT_TRUE(region_->presence_ended(self));
}

TEST_F(Presence, ALivingWriterInAContainerWithABootIdOfItsOwnIsNeverProvenDead) {
  child_ = spawn_in_container(directory_ / "boot_id", BootId::own, [&] { return write(); });
  if (child_ < 0) GTEST_SKIP() << "needs root, to make pid and mount namespaces";
  await_mapping();
  const ProcessIdentity self = this_process();
  ASSERT_NE(told_->identity.boot, self.boot);
  ASSERT_NE(told_->identity.pid_namespace, self.pid_namespace);
  EXPECT_FALSE(proven_dead(told_->identity));
  EXPECT_FALSE(thread_gone(told_->identity, told_->identity.pid, self));
  rehome();
  EXPECT_TRUE(slot_waits());
  end();
  EXPECT_FALSE(slot_waits()) << "the kernel tells that it is gone";
}

TEST_F(Presence, ASlotWaitsForAnUnseenWriterUntilTheRegionIsOpenedAlone) {
  ProcessIdentity elsewhere = this_process();
  elsewhere.pid_namespace += 1;
  const uint32_t segments[] = {3};
  ASSERT_EQ(region_->rehome(segments, {&elsewhere, 1}), Code::ok);
  EXPECT_TRUE(slot_waits()) << "it never said that it holds a lock";
  const std::string path = region_->path();
  region_.reset();  // before the fork: a child would share the owner's lock
  child_ = spawn([&] { return write(); });
  await_mapping();
  region_ = *FileRegion::open(path, PersistenceChoice::emulated);
  EXPECT_TRUE(slot_waits()) << "somebody has it mapped";
  end();
  region_.reset();
  region_ = *FileRegion::open(path, PersistenceChoice::emulated);
  EXPECT_FALSE(slot_waits());
}

}  // namespace
}  // namespace caisson::pmem
