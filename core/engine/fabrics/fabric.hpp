// SPDX-License-Identifier: BSD-3-Clause
// The fabric of one node: all by which its logs and its heartbeat reach the peers (R37, R38). A new
// fabric is one file in this folder, a row in fabric.cpp, and one in transport/fabric_traits.hpp.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/crew.hpp"
#include "caisson/options.hpp"
#include "core/engine/fabrics/upkeep.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/links/socket_ends.hpp"
#include "core/threads/placement.hpp"
#include "transport/fabric.hpp"
#include "transport/fabric_traits.hpp"
#include "transport/open_socket.hpp"

namespace caisson::pmem {
class DiskRegion;
}

namespace caisson::engine {

// The objects by which peers reach one region. The last one is destroyed first.
struct RegionAccess {
  std::unique_ptr<transport::Endpoint> endpoint;
  std::unique_ptr<Upkeep> upkeep;
};

// All that it refers to outlives the fabric. The housekeeper calls the functions.
struct FabricSetup {
  const EngineOptions& options;
  const NodeLock& lock;  // of the node's directory
  const threads::AdapterSite& site;
  const threads::Placement& placement;
  std::function<std::vector<std::string>()> log_names;
  std::function<bool(ReplicaId)> link_up;
  std::function<void(const Error&)> tell;
  // Any thread may call these: see Links::dial_socket(), and Poller::hint().
  std::function<void(ReplicaId, links::SocketEnds)> dial;
  std::function<void(uint32_t poller)> wake;
};

class Fabric {
 public:
  // The place of the adapter that a node would use. It starts nothing.
  static Result<threads::AdapterSite> site(const EngineOptions& options,
                                           const threads::Topology& topology);
  static Result<std::unique_ptr<Fabric>> open(const FabricSetup& setup);
  // Why a replica cannot revoke the write access of others, and the remedy. `code`: of the
  // revocation.
  static std::string stuck_reason(FabricKind kind, Code code);
  virtual ~Fabric() = default;
  Fabric(const Fabric&) = delete;
  Fabric& operator=(const Fabric&) = delete;

  const transport::FabricTraits& traits() const { return traits_; }
  transport::Heartbeats& heartbeats() const { return *heartbeats_; }
  virtual transport::Postbox& postbox() const { return *postbox_; }

  // ---- The poller with this index ----
  // Gives peers access to `region`, and this poller access to theirs.
  virtual Result<RegionAccess> connect(const LogOptions& log, pmem::FileRegion& region,
                                       uint32_t poller) = 0;
  // The same for a region on `disk`. Only with the trait `disks`.
  virtual Result<RegionAccess> connect_disk(pmem::DiskRegion& region, pmem::DiskFile& disk,
                                            uint32_t poller);
  // Called in every turn, for the work that peers need of this poller. Returns how much there was.
  virtual uint32_t serve(uint32_t /*poller*/) { return 0; }
  // Only the first poller, now and then: brings loses_full_frames() up to date.
  void look_at_probes(ReplicaSet peers);
  // For the connections that all logs of this poller share.
  virtual void set_peers(uint32_t /*poller*/, const transport::Reach& /*reach*/) {}
  // The fabric calls `beat` again and again while it makes this poller wait for a peer.
  void keep_alive(uint32_t poller, const std::function<void()>& beat) { beat_.at(poller) = beat; }

  // ---- The same, only with the trait `sockets` or `events`, or with far peers ----
  // Waits for `ns` at most, until a peer has news or `bell` is readable. True: the latter.
  virtual bool await_news(uint32_t /*poller*/, int /*bell*/, uint64_t /*ns*/) { return false; }
  // Keeps the heartbeats going, and stores nothing, while the poller waits for a disk.
  virtual void beat_only(uint32_t poller) { beat_[poller](); }
  // The machine of `peer` acknowledges the bytes of the heartbeats.
  virtual bool reaches_machine(uint32_t /*poller*/, ReplicaId /*peer*/) { return false; }
  // The heartbeats of `peer` have stopped, so the connections to it may be half open.
  virtual void hang_up(uint32_t /*poller*/, ReplicaId /*peer*/) {}
  // [any thread]
  virtual void take_socket(ReplicaId /*peer*/, links::SocketEnds /*ends*/,
                           std::unique_ptr<transport::OpenSocket> /*socket*/) {}

  // ---- The same, only with the trait `sockets` ----
  // The frames of a turn wait from gather() until send(), and leave together.
  virtual void gather(uint32_t /*poller*/) {}
  virtual void send(uint32_t /*poller*/) {}
  // Without news, serve() or a heartbeat is due after this time.
  virtual uint64_t pause_ns(uint32_t /*poller*/) { return 0; }
  // For a poller that is a task: its sockets ring it, and it passes their events to note().
  virtual void join(uint32_t /*poller*/, const Crew::Task& /*task*/) {}
  virtual void note(uint32_t /*poller*/, SocketEvents /*events*/) {}

  // ---- The housekeeper ----
  // Looks for peers that are new, and for trouble. Reports each problem once.
  void look_after();

  // ---- [any thread] ----
  // False: only a restart of this node brings that peer within reach.
  virtual bool can_reach(ReplicaId /*peer*/, bool far) const { return !far; }
  // Why this process cannot use its adapter; empty: it can.
  virtual std::string fault() const { return {}; }
  // The peers that get small frames, but no full-sized ones, as of the last look.
  ReplicaSet loses_full_frames() const { return {loses_full_frames_.load()}; }
  // A sentence for each peer that cannot be reached until an operator acts.
  virtual std::vector<std::string> problems() const { return {}; }

  // Ends the heartbeat, and frees the adapter for another engine. The pollers and the housekeeper
  // have ended. Endpoints may still be released and destroyed.
  void close();

 protected:
  explicit Fabric(const FabricSetup& setup);
  // Takes the fabric's parts. Without a postbox, control messages go by the links.
  void adopt(std::unique_ptr<transport::Heartbeats> heartbeats,
             std::unique_ptr<transport::Postbox> postbox = nullptr);
  const FabricSetup& setup() const { return setup_; }
  // The refusal of a region in which no write of a peer could be persisted.
  static tl::unexpected<Error> keeps_nothing(const pmem::FileRegion& region);

 private:
  friend class MixedFabric;
  // `at_home`: the node's directory is still the one that it has locked.
  virtual void look(bool at_home) = 0;
  virtual void free_adapter() {}

  const FabricSetup setup_;
  const transport::FabricTraits traits_;
  std::unique_ptr<transport::Heartbeats> heartbeats_;
  std::unique_ptr<transport::Postbox> postbox_;
  std::vector<std::function<void()>> beat_;  // one for each poller
  std::atomic<uint64_t> loses_full_frames_{0};
  bool at_home_ = true;  // at the last look
};

// One row of the table of fabrics.
struct FabricType {
  Result<threads::AdapterSite> (*site)(const EngineOptions&, const threads::Topology&);
  Result<std::unique_ptr<Fabric>> (*open)(const FabricSetup&);
  std::string (*stuck_reason)(Code);
};
extern const FabricType kShmFabric, kVerbsFabric, kDpdkFabric, kTcpFabric;

// The fabric `near` for the peers of this site, and TCP for the others. It has the traits of
// `near`.
Result<std::unique_ptr<Fabric>> open_mixed_fabric(const FabricSetup& setup, const FabricType& near);

// Access by shared memory, for a region that no running node owns. A recovery needs that: it can
// end the writes of peers on this machine, and no other peer can reach the region.
RegionAccess connect_by_memory(const EngineOptions& options, const LogOptions& log,
                               pmem::FileRegion& region);
// The reason of a fabric that revokes by mapping memory anew.
std::string stuck_by_memory(Code code);

}  // namespace caisson::engine
