// SPDX-License-Identifier: BSD-3-Clause
// One machine of a simulated cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/control/failure_detector.hpp"
#include "core/replication/replica.hpp"
#include "tests/simulator/fabric/sim_fabric.hpp"
#include "tests/simulator/memory/shadow_region.hpp"
#include "tests/simulator/world/sim_disk.hpp"

namespace caisson::simtest {

enum class Death : uint8_t { process, power, power_all };

// One machine: its memory, and the process that runs its replica while it runs.
struct Machine {
  ReplicaId id;
  std::unique_ptr<pmem::ShadowRegion> region;
  // With WorldOptions::disks, `region` has the persistent bytes of `disk`, and the process works on
  // `loaded`.
  std::unique_ptr<SimDisk> disk;
  std::unique_ptr<pmem::DiskRegion> loaded;
  std::unique_ptr<transport::Endpoint> endpoint;
  std::unique_ptr<transport::Heartbeats> heartbeats;
  std::unique_ptr<control::FailureDetector> detector;
  std::unique_ptr<control::Outbox> outbox;
  std::unique_ptr<replication::Replica> replica;  // the process, null while it is dead
  uint64_t life = 0;
  uint64_t power_cuts = 0;
  bool paused = false;
  bool founder = false;      // the views do not name its birth before the log has a leader
  bool made_late = false;    // … and another region had its place already (founding.hpp)
  bool old_release = false;  // its program knows of no region ids but births
  bool older_level = false;  // its program is release 0.2.0, which knows of no format level
  bool wrecked = false;      // its memory was lost or damaged for good: it may refuse to start
  std::vector<std::function<void()>> inbox;  // what arrived while paused or waiting
  bool waits = false;                        // its poller, for a flush
  uint64_t waits_since_ns = 0;
  std::vector<std::function<void()>> unsent;  // control messages that leave after the wait
  ReplicaSet suspects;                        // as of its last turn
  bool called = true;                         // its replica has news, or had work in its last turn
  int64_t clock_offset_ns = 0;
  int64_t clock_drift_ppm = 0;
  uint64_t clock_seen_ns = 0;  // the latest time it ever showed
  uint64_t slowness = 1;
  // Where its reader and its application stand.
  uint64_t shown = 0;
  log::Cursor cursor;
  bool cursor_known = false;
  uint64_t state = 0;  // digest of everything replayed up to `shown`
  bool state_known = true;
  uint64_t applied = 0;  // durable mark of the application, survives its process
  uint64_t applied_state = 0;
  uint64_t trimmed = 0;
  uint64_t unreadable = 0;
  Term led;
  Code refused = Code::ok;  // why the last start failed
  // Dies at the given call or persistence point.
  struct Plan {
    std::string call;        // empty: any
    uint64_t countdown = 0;  // 0: no plan
    Death how = Death::process;
  } plan;

  uint64_t birth = 0;
  log::Remembered mark;  // outside of its memory, as a node keeps it (P27)
  uint64_t marked_ns = 0;

  bool up() const { return replica != nullptr; }
  bool turns() const { return up() && !paused && !waits; }
};

// A machine's memory as it was once: what a snapshot or a backup tool has kept.
struct OldMemory {
  std::vector<std::byte> media;
  log::Remembered mark;
  uint64_t applied = 0;
  uint64_t applied_state = 0;
};

}  // namespace caisson::simtest
