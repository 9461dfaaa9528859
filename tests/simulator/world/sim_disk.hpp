// SPDX-License-Identifier: BSD-3-Clause
// The disk of a simulated machine, below the real pmem::DiskRegion. Its flushes take virtual time,
// and may hang or fail. Its cache outlives a process, and a power cut keeps any subset of the
// cached sectors.
//
// A ShadowRegion holds the persistent bytes. The faults that damage a region at rest, and the tools
// that work on a stopped replica, therefore need not know of disks.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "pmem/disk_region.hpp"
#include "tests/simulator/fabric/sim_random.hpp"
#include "tests/simulator/memory/shadow_region.hpp"

namespace caisson::simtest {

struct DiskOptions {
  uint64_t flush_ns_max = 40'000;
  uint64_t late_flush_ns_max = 1'000'000;
  uint32_t late_flush_permille = 0;
  // As in DiskFile::Limits.
  uint64_t hangs_after_ns = 3'000'000;
  uint64_t fails_after_ns = 30'000'000;
};

struct DiskCounters {
  uint64_t flushes = 0;
  uint64_t flushes_failed = 0;
  uint64_t sectors_kept = 0;  // unflushed ones, by a power cut or a failed flush
  uint64_t sectors_lost = 0;
};

class SimDisk {
 public:
  static constexpr uint64_t kSectorBytes = 512;
  struct Host {
    std::function<uint64_t()> now_ns;
    // Called before a flush begins ("flush") and ends ("fence"). May throw to kill the caller.
    std::function<void(std::string_view call)> pass;
    // The owner has called await_flush(). The call returns at once, so the host has to keep the
    // process from doing anything else until waits_until_ns().
    std::function<void()> waits;
  };

  // `medium` and `counters` outlive the disk, which outlives its region.
  SimDisk(pmem::ShadowRegion& medium, const DiskOptions& options, uint64_t seed, Host host,
          DiskCounters& counters);

  // For a new process. Codes of DiskRegion::open().
  Result<std::unique_ptr<pmem::DiskRegion>> open_region();
  uint64_t waits_until_ns() const { return waits_until_ns_; }
  // A flush of the newest process has failed.
  bool flushes() const { return flush_.has_value(); }
  bool failed() const { return error_ != 0; }

  // Superblock slot 0 or 1, as the medium has it.
  Result<pmem::SlotView> flushed_slot(unsigned index) const;

  // ---- Faults ----

  // The first blocks of the flush under way have reached the cache, and mostly all of them.
  void process_died();
  void power_cut();
  // The disk persists some of its cache on its own.
  void write_back_some();
  // While no process runs: the medium gets all that a read shows.
  void write_back_all();
  void set_slowness(uint64_t factor) { slowness_ = factor; }
  // No flush ends before this time.
  void hang_until(uint64_t at_ns) { hangs_until_ns_ = at_ns; }
  // A failed flush persists any subset of its sectors. Reads show the others as they were before.
  // With `readable` they show the new bytes until the next power cut, and no later flush persists
  // these. Linux treats its page cache so.
  enum class Failure : uint8_t { lost, readable };
  void fail_next_flush(Failure failure) { next_failure_ = failure; }
  // Ends slowness and a hang, and withdraws a failure that has not happened yet.
  void heal();

 private:
  class Handle;
  using SectorBytes = std::array<std::byte, kSectorBytes>;
  struct Sector {
    uint64_t at;
    SectorBytes bytes;
  };
  struct Flush {
    std::span<const pmem::Disk::Write> writes;
    std::vector<Sector> sectors;  // as they were at its beginning
    uint64_t begun_ns = 0;
    uint64_t takes_ns = 0;
  };

  static std::vector<Sector> sectors_of(std::span<const pmem::Disk::Write> writes);
  uint64_t owner_ns() const { return std::max(host_.now_ns(), waits_until_ns_); }
  uint64_t due_ns() const;
  uint64_t limit_ns() const { return flush_->begun_ns + options_.fails_after_ns; }
  void read(uint64_t at, std::span<std::byte> out) const;
  void begin_flush(std::span<const pmem::Disk::Write> writes);
  bool flush_ended();
  void await_flush();
  void end_flush();
  void cache(const Sector& sector);
  void persist(const Sector& sector);
  std::vector<Sector> persist_some();

  pmem::ShadowRegion& medium_;
  const DiskOptions options_;
  transport::sim::Random random_;
  const Host host_;
  DiskCounters& counters_;

  std::vector<Sector> cache_;                 // oldest first; a sector may be there several times
  std::map<uint64_t, SectorBytes> readable_;  // left by a failed flush
  uint64_t slowness_ = 1;
  uint64_t hangs_until_ns_ = 0;
  std::optional<Failure> next_failure_;

  // Of the newest process.
  std::optional<Flush> flush_;
  uint64_t waits_until_ns_ = 0;
  int error_ = 0;
};

}  // namespace caisson::simtest
