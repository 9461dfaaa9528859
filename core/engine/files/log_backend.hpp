// SPDX-License-Identifier: BSD-3-Clause
// Creates, opens and removes the backend of a log: its region, and the access of peers to it.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>

#include "caisson/options.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/disk_file.hpp"
#include "pmem/file_region.hpp"

namespace caisson::engine {

// A replica on a disk saves its cursor and its commit mark within this time.
inline constexpr uint64_t kDiskCursorNs = 100'000'000;

// The region of one log, and the objects by which peers reach it. The last one is destroyed first.
struct LogBackend {
  std::unique_ptr<pmem::Region> region;
  std::unique_ptr<transport::Endpoint> endpoint;
  std::unique_ptr<Upkeep> upkeep;
  std::array<uint8_t, 16> region_file{};  // uuid of the region's file
};

// Fills in every default, and sorts the peers.
EngineOptions completed(EngineOptions options);

// Makes the region of one log, with the replica in it, whole or not at all (P17). birth 0: a
// founder. Otherwise the replica takes part in nothing until it is admitted.
Result<void> create_log_backend(const EngineOptions& options, const LogOptions& log,
                                uint64_t birth = 0);
// The same, with the content that `fill` writes.
Result<void> create_log_backend_with(const EngineOptions& options, const LogOptions& log,
                                     const std::function<Result<void>(pmem::Region&)>& fill);
// Runs a job that needs the fabric on the thread of the log's poller, and waits for it.
using OnPoller = std::function<void(const std::function<void()>&)>;
inline void on_this_thread(const std::function<void()>& job) { job(); }
// Opens the region of a log, and its endpoint. Without a fabric: see connect_by_memory().
Result<LogBackend> open_log_backend(const EngineOptions& options, const LogOptions& log,
                                    Fabric* fabric = nullptr, uint32_t poller = 0,
                                    pmem::UnsafeShutdown unsafe = pmem::UnsafeShutdown::refused,
                                    const OnPoller& on_poller = on_this_thread);
// The same for a replica that is to run on a disk. `image`: see DiskRegion::open().
Result<LogBackend> open_disk_backend(const EngineOptions& options, const LogOptions& log,
                                     Fabric& fabric, uint32_t poller, pmem::DiskFile::Hooks hooks,
                                     const OnPoller& on_poller,
                                     std::unique_ptr<pmem::RingImage> image);
// Lets the region be opened again after an unsafe shutdown of the memory modules. The operator has
// accepted the losses that it may have caused.
Result<void> forgive_unsafe_shutdown(const EngineOptions& options, const LogOptions& log);
// Removes the remains of an interrupted or failed creation of a log. exists: a device holds
// something else.
Result<void> remove_log_backend(const EngineOptions& options, const LogOptions& log);

// The voters of the first view: every peer that is no spare.
ReplicaSet voters_of(const EngineOptions& options);
log::QuorumSystem quorum_of(const LogOptions& log);
// The quorum system, as a configuration writes it.
std::string quorum_text(log::QuorumSystem quorum);
// All replicas of the configuration but this one.
ReplicaSet others_of(const EngineOptions& options);

}  // namespace caisson::engine
