// SPDX-License-Identifier: BSD-3-Clause
// A bad day as a value: the cluster, its clients, and every fault with its time, all drawn from the
// seed before anything runs. Whatever is taken out of it, the rest stays what it was; so it can be
// made smaller (shrink.hpp), written down and run again (schedule_json.hpp).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "tests/simulator/world/client.hpp"
#include "tests/simulator/world/reader.hpp"
#include "tests/simulator/world/world.hpp"

namespace caisson::simtest {

enum class Fault : uint8_t {
  crash,             // a process dies
  crash_inside,      // … at its `amount`-th call from now on
  power,             // a machine loses power, with any subset of its unflushed lines
  power_inside,      // … at its `amount`-th call
  power_all,         // all machines at once
  power_all_inside,  // … at somebody's `amount`-th call
  pause,
  slow,           // a machine is `amount` times slower: its memory, or its poller, too
  cut_one_way,    // what `target` sends `other`; `amount` says which: 1 data, 2 control, 3 both
  cut_both_ways,  //
  isolate,        // `target` from all others
  clog,           // what goes that way waits, and then all of it arrives; `amount` as above
  clock_jump,     // by up to minutes, either way
  clock_drift,    //
  evict,          // caches write back on their own
  slot_loss,      // the newest superblock slot is lost while the process is dead
  bit_rot,        // a bit of an entry at rest
  stale_sector,   // a write to the medium never got there
  misdirected,    // … and went to another place instead
  memory_lost,    // for good
  member,         // somebody is to come or to go
  standby,        // somebody is to be a standby
  hand_over,      // the lead
  hold,           // a reader keeps entries from being trimmed
  trim,           // all but the latest entries
  discard,        // what was displaced is let go of
  take_over,      // the whole primary is lost; a standby goes on alone
  put_back,       // a memory is copied, and put back from that copy after `for_ns`
  made_anew,      // a founder's region is lost, and created as if the cluster were new (P17)
  // These need ordered connections, or disks.
  reset,         // a connection between `target` and `other` breaks
  stall,         // entries from `target` to `other` wait, and heartbeats pass; `other` 0: to all
  disk_hang,     // no flush ends
  disk_failure,  // the next flush fails, and the process is restarted after `for_ns`
  // These need archives.
  archive_full,
  archive_failure,  // its next flush fails
  archive_rot,      // a segment is corrupt, or gone
};
inline constexpr size_t kFaults = static_cast<size_t>(Fault::archive_rot) + 1;
std::string_view name(Fault fault);
std::optional<Fault> fault_of(std::string_view name);

struct Action {
  uint64_t at_ns = 0;  // of the run
  Fault what = Fault::crash;
  uint8_t target = 0;  // 0: who leads then
  uint8_t other = 0;
  uint64_t for_ns = 0;
  uint64_t amount = 0;
  uint64_t salt = 0;  // of whatever else it leaves open
  bool operator==(const Action&) const = default;
};

struct Schedule {
  WorldOptions world;
  std::vector<ClientOptions> clients;
  bool reader = true;
  bool archives = false;
  uint64_t retention_bytes = 0;  // 0: no limit
  uint64_t retention_age_ns = 0;
  uint64_t run_ns = 0;
  // One that had less than this has all its actions again.
  uint64_t events_min = 0;
  uint64_t faults_min = 0;      // that struck somebody
  std::vector<Action> actions;  // in the order of their times
};

// The days of this seed and all later ones run on the message fabric.
inline constexpr uint64_t kFramesSeedFirst = 1'000'000'000'000;
// From this seed on, its frames travel in ordered connections, and most days have disks.
inline constexpr uint64_t kMachinesSeedFirst = 2 * kFramesSeedFirst;
// From this seed on, such days have archives, too.
inline constexpr uint64_t kArchivesSeedFirst = 3 * kFramesSeedFirst;

// Draws the day of `seed`: its classes of faults, how likely each one is, and when it strikes.
Schedule draw_schedule(uint64_t seed);

// Adds a founder's region that is made anew in the first life of the cluster, about when its first
// entries are appended. One founder is away meanwhile, and then the leader goes, so that the made
// region and a founder without those entries are left. Of no use with fewer than three replicas.
void add_made_anew_early(Schedule& day, Random random);

}  // namespace caisson::simtest
