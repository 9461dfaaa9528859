// SPDX-License-Identifier: BSD-3-Clause
// The backend of a log is its region and its endpoint. This is the only place that chooses them for
// the logs of an engine (R37, R38).
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/options.hpp"
#include "caisson/types.hpp"
#include "core/engine/engine_directory.hpp"
#include "core/engine/log_impl.hpp"
#include "core/log/superblock_format.hpp"
#include "core/threads/placement.hpp"
#include "pmem/file_region.hpp"
#include "pmem/medium.hpp"
#include "pmem/region.hpp"
#include "transport/fabric.hpp"

namespace caisson::transport::message {
class Dispatcher;
}

namespace caisson::engine {

// The region of one log, and the objects by which peers reach it. The last one is destroyed first.
struct LogBackend {
  std::unique_ptr<pmem::Region> region;
  std::unique_ptr<transport::Endpoint> endpoint;
  std::unique_ptr<Upkeep> upkeep;
  std::array<uint8_t, 16> region_file{};  // uuid of the region's file
};

// The part of a network's fabric that all logs of a node share. Shared memory has none.
class Adapter {
 public:
  virtual ~Adapter() = default;
  // Gives peers access to `region`, and the poller with this index access to theirs.
  virtual Result<LogBackend> open_log(const EngineOptions& options, uint32_t poller,
                                      std::unique_ptr<pmem::FileRegion> region) = 0;
  // The poller with this index has to serve the result in every turn. Null: the fabric has no
  // frames.
  virtual transport::message::Dispatcher* dispatcher(uint32_t /*poller*/) { return nullptr; }
  // Why this process cannot use the adapter; empty: it can. [any thread]
  virtual std::string fault() const = 0;
  // Frees the adapter for another engine. The pollers and the housekeeper have ended.
  virtual void close() {}
};
// The refusal of a region in which no write of a peer could be persisted.
tl::unexpected<Error> keeps_nothing(const std::string& region);
// The place of the adapter that a node would use. Codes of verbs::Device::open().
Result<AdapterSite> adapter_site(const EngineOptions& options, const Topology& topology);

// Fills in every default, and sorts the peers.
EngineOptions completed(EngineOptions options);

// amnesia, with the evidence, if a peer's region shows that this replica may have run before. It
// could have promised and acknowledged what an empty region does not know (P17).
Result<void> expect_never_ran(const EngineOptions& options, const LogOptions& log);

// The present superblock of a region of this log. The process needs the right to read the file.
// Only `amnesia` says that there is no such file. Even then the region may exist, because its disk
// may not be mounted. wrong_cluster: it belongs to another log · denied, damaged, io …
Result<log::Superblock> peer_superblock(const EngineOptions& options, const LogOptions& log,
                                        const std::string& path);
// For each peer: the superblock of its region of this log, or why it cannot be read.
struct PeerRegion {
  ReplicaId id;
  std::string path;
  log::Superblock superblock;
};
struct UnseenRegion {
  ReplicaId id;
  std::string path;
  Error reason;  // as of peer_superblock()
};
struct PeerRegions {
  std::vector<PeerRegion> seen;
  std::vector<UnseenRegion> unseen;
};
PeerRegions peer_regions(const EngineOptions& options, const LogOptions& log);

// The remedy for a replica that has lost its region. It ends a sentence.
inline constexpr std::string_view kComeBackEmpty =
    "have the replica come back empty (caisson node --create --join), and be admitted anew "
    "(caisson member replace; if it had no vote, caisson member add)";

// Makes the region of one log, with the replica in it, whole or not at all (P17). birth 0: a
// founder. Otherwise the replica takes part in nothing until it is admitted.
Result<void> create_log_backend(const EngineOptions& options, const LogOptions& log,
                                uint64_t birth = 0);
// The same, with the content that `fill` writes.
Result<void> create_log_backend_with(const EngineOptions& options, const LogOptions& log,
                                     const std::function<Result<void>(pmem::Region&)>& fill);
// Opens the region of a log, and its endpoint. If the fabric needs an adapter and gets none, the
// replica and its peers cannot reach each other. A recovery needs exactly that, because no peer may
// write during it.
Result<LogBackend> open_log_backend(const EngineOptions& options, const LogOptions& log,
                                    Adapter* adapter = nullptr, uint32_t poller = 0,
                                    pmem::UnsafeShutdown unsafe = pmem::UnsafeShutdown::refused);
// Lets the region be opened again after an unsafe shutdown of the memory modules. The operator has
// accepted the losses that it may have caused.
Result<void> forgive_unsafe_shutdown(const EngineOptions& options, const LogOptions& log);
// Removes the remains of an interrupted or failed creation of a log. exists: a device holds
// something else.
Result<void> remove_log_backend(const EngineOptions& options, const LogOptions& log);

// The objects that the nodes of a cluster share beside their logs.
struct NodeBackend {
  std::unique_ptr<Adapter> adapter;  // outlives heartbeats and endpoints
  std::unique_ptr<transport::Heartbeats> heartbeats;
  std::unique_ptr<transport::Postbox> postbox;
  // Looks for peers that are new or were recreated, and after the node's own files. Reports each
  // problem with them once. Never called on a poller.
  std::function<void()> look_after;
};
// `lock` owns the node's directory. It, and the objects that `tell` refers to, must outlive the
// result.
Result<NodeBackend> open_node_backend(const EngineOptions& options, const NodeLock& lock,
                                      const AdapterSite& site, const Placement& placement,
                                      std::function<void(const Error&)> tell);

// The voters of the first view: every peer that is no spare.
ReplicaSet voters_of(const EngineOptions& options);
log::QuorumSystem quorum_of(const LogOptions& log);
// The quorum system, as a configuration writes it.
std::string quorum_text(log::QuorumSystem quorum);
// invalid: the log, or a peer's replica of it, was created with another quorum system (R17).
Result<void> expect_quorum_as_created(const EngineOptions& options, const LogOptions& log,
                                      const log::Membership& own,
                                      const std::vector<PeerRegion>& peers);
// All replicas of the configuration but this one.
ReplicaSet others_of(const EngineOptions& options);

}  // namespace caisson::engine
