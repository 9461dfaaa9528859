// SPDX-License-Identifier: BSD-3-Clause
// The fabric of RDMA adapters: one-sided writes from our own ring into the rings of the peers, over
// reliable connections. The control plane carries the data that connect their halves.
//
// For each peer there are three halves of connections:
// - `read`: both sides read by it, and it allows no writes.
// - `out`: we write to the peer by it, under a grant of the peer.
// - `in`: the peer writes to us by it, while our grant to the peer is open.
//
// A revocation closes `in`. It first takes the rights away, so that the writer is told at once, and
// then closes the half itself. After that, nothing of the old connection can reach the ring,
// whatever the writer or its adapter still has queued (R19). Each peer has a protection domain of
// its own, so no other key or connection of ours is of use to it (R41).
//
// Thread: the poller's, for everything. Allocation, system calls and waiting happen only in
// create(), set_peers(), introduction(), meet(), attach(), detach(), revoke_all(), grant(),
// revoke_claims(), the first claim() after that, read(), standing_of(), prepare_grants(),
// leave_device() and resume_on(); if the provider enters the kernel to post, also in every post.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "pmem/region.hpp"
#include "transport/claims.hpp"
#include "transport/count.hpp"
#include "transport/fabric.hpp"
#include "transport/persist_steps.hpp"
#include "transport/verbs/device.hpp"
#include "transport/verbs/method.hpp"
#include "transport/verbs/verbs_format.hpp"
#include "transport/verbs/wake_channel.hpp"

namespace caisson::transport::verbs {

struct VerbsOptions {
  ReplicaId self;
  ReplicaSet peers;
  std::shared_ptr<Device> device;
  std::shared_ptr<WakeChannel> wake_channel;  // of the poller; null: it never sleeps
  // These two are lowered to the limits of the adapter.
  uint32_t queue_depth = kWriteDepth;  // work requests toward one target
  uint64_t batch_bytes_max = uint64_t{1} << 20;
  Patience patience;
  // How long a one-sided read may keep the poller waiting. While a read has not come back, no other
  // one waits for the same peer.
  uint64_t read_patience_ns = 20'000'000;
  uint64_t cell_pause_ns = 100'000;  // shortest time between two reads of a target's cell
  // True if adapters write to memory past the caches (DDIO is off), so that bytes that have left
  // the adapter are in the persistence domain. This is configured, because it cannot be detected.
  bool past_caches = false;
  // The method that makes bytes persistent here. If empty, the first possible one.
  std::optional<Method> method;
  bool post_singly = false;       // on an idle connection; see Requests
  bool relaxed_ordering = false;  // for a further registration of the ring, from which it is sent
};

// Counts of events. The poller counts, and any thread may read.
struct VerbsCounts {
  Count batches;      // of writes to targets
  Count revoked;      // times that a target refused writes, because the grant had ended
  Count unreachable;  // times that a target did not answer
  Count broken;       // times that a connection for writing ended otherwise
  Count reads_late;   // reads that took longer than read_patience_ns
  Count sessions;     // times that a connection for reading was made
  Count flushes;      // made here, for a writer that cannot make its writes persistent itself
  Count wakes;        // of targets that slept
};

class VerbsEndpoint final : public Endpoint, public DeviceUser {
 public:
  // no_space: memory cannot be pinned, or the adapter has no room · unsupported: the file system of
  // the region does not allow it to be registered, or the configured persistence method is not
  // possible · invalid: see the message.
  // `path` names the region in errors.
  static Result<std::unique_ptr<VerbsEndpoint>> create(pmem::MappableRegion& region,
                                                       std::string path,
                                                       const VerbsOptions& options);
  ~VerbsEndpoint() override;

  // Closes every connection. No peer can write to this replica by them afterwards, whatever is
  // still on its way, and this replica reaches no peer. Call nothing else afterwards. io: a
  // connection could not be closed, and a peer may still write. Thread: any, once the poller's
  // thread has ended.
  [[nodiscard]] Code close();

  // Ends the grants in both directions: poll() reports each target as fenced. Without a device,
  // revoke_all() fails. The first one after resume_on() persists what the last writer has placed.
  void leave_device() override;
  Result<void> resume_on(std::shared_ptr<Device> device) override;

  VerbsEndpoint(const VerbsEndpoint&) = delete;
  VerbsEndpoint& operator=(const VerbsEndpoint&) = delete;

  std::vector<std::byte> introduction(ReplicaId peer, uint64_t now_ns) override;
  Code meet(ReplicaId peer, std::span<const std::byte> introduction) override;
  Result<void> set_peers(const Reach& reach) override;

  Code revoke_all() override;
  Result<Grant> grant(ReplicaId writer, Term term) override;
  uint32_t attend() override;
  void publish(const TargetCell& cell) override;
  void publish_promise(Term promised, uint64_t birth) override;
  CommitCell commit_cell(ReplicaId writer) const override;

  Code attach(ReplicaId target, const Grant& grant, Offset from) override;
  void detach(ReplicaId target) override;
  void fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) override;
  void fan_out_own(ReplicaSet targets, Offset at, size_t n) override;
  void write(ReplicaId target, Offset at, size_t n) override;
  void complete_through(ReplicaSet targets, bool own, Offset end) override;
  size_t poll(std::span<Completion> out) override;
  bool read(ReplicaId target, Offset at, void* destination, size_t n) override;
  TargetCell target_cell(ReplicaId target) const override;
  Standing standing_of(ReplicaId target) const override;
  void write_commit_cell(ReplicaSet targets, const CommitCell& cell) override;

  std::byte* claim(Offset at, size_t n) override {
    return n > ring_bytes_ ? nullptr : claims_.lend(at);
  }
  void revoke_claims() override { claims_.revoke(); }

  // Makes the halves for the next grants, so that an election needs fewer commands to the adapter.
  // grant() makes up for a failure.
  void prepare_grants();

  Method method() const { return method_; }
  std::string_view persists_by() const override { return verbs::name(method_); }
  std::vector<std::pair<std::string_view, uint64_t>> counters() const override;
  const VerbsCounts& counts() const { return counts_; }
  // True if both halves of the connection for reading are connected.
  bool reachable(ReplicaId peer) const;

 private:
  struct Private;
  struct Peer;
  struct Outgoing;
  struct Loop;
  // The work of our poller for the marks of the writer that has our grant. With
  // Method::target_flush it flushes the bytes before them. Otherwise a mark only wakes it.
  struct Service {
    bool open = false;
    bool flushes = false;
    bool begun = false;
    Offset arrived;  // the writer's batches end here; valid once `begun`
    PersistSteps<Offset> steps;
    std::optional<Offset> owed;  // persistent up to here, and not answered yet
    uint32_t answers = 0;        // answers that are being sent
  };

  VerbsEndpoint(pmem::MappableRegion& region, std::string path, const VerbsOptions& options);
  Result<void> open();
  Result<void> check_limits() const;
  Result<void> open_objects();
  void set_method(Method method);
  bool registers() const;
  Result<void> open_queues();
  Result<void> open_loop();
  Result<void> add_peer(ReplicaId id);
  Result<void> open_peer(Peer& peer);
  void close_peer(Peer& peer);
  Result<void> open_halves(Peer& peer);
  Result<QueuePair> half_for_grant(Peer& peer);
  void renew(Peer& peer);
  Peer* peer_of(ReplicaId id) const {
    return id.value <= kReplicaIdMax ? peers_[id.value].get() : nullptr;
  }
  [[nodiscard]] Code connect(Peer& peer);

  // Writing.
  void post(Peer& peer);
  void post_batch(Peer& peer, uint64_t end);
  void announce_window(Outgoing& out, uint64_t end);
  void fence_stores();
  bool has_room(const Outgoing& out) const;
  [[nodiscard]] bool submit(Peer& peer);
  static void close_batch(Outgoing& out, uint64_t end);
  void reap();
  void reap(Peer& peer, const ibv_wc& wc);
  static void look_at_grant(Peer& peer, uint32_t number);
  void wake(Peer& peer, uint64_t note);
  bool pushes(const Outgoing& out) const;
  void probe_grant(Peer& peer);
  void look_after_answers(Peer& peer);
  [[nodiscard]] bool await_answer(Peer& peer, uint32_t slot);
  void take_answer(Peer& peer, const ibv_wc& wc);
  void lose(Outgoing& out, ibv_wc_status status);

  // Reading.
  bool start_read(Peer& peer, const RemoteMemory& from, uint64_t at, uint64_t to, size_t n,
                  bool waited) const;
  bool fetch(Peer& peer, const RemoteMemory& from, uint64_t at, const void* to, size_t n) const;
  void reap_reads() const;
  void loop_done(const ibv_wc& wc) const;

  // Being written to.
  [[nodiscard]] Code close_grant();
  [[nodiscard]] Code flush_adapter();
  [[nodiscard]] Code read_back();
  [[nodiscard]] Code persist_what_was_written();
  [[nodiscard]] bool await_batch(QueuePair& in) const;
  bool flush_through(uint32_t mark);
  void end_service();
  [[nodiscard]] bool answer(QueuePair& in, Offset persisted);

  pmem::MappableRegion& region_;
  const std::string path_;
  VerbsOptions options_;            // without its device
  std::shared_ptr<Device> device_;  // null: between leave_device() and resume_on()
  const Persistence persistence_;
  std::byte* const own_ring_;
  const uint64_t ring_bytes_;
  const uint64_t life_;
  Method method_ = Method::none;
  unsigned ring_access_ = 0;
  unsigned writer_access_ = 0;

  // Completions of our own ring.
  bool stored_ = false;
  PersistSteps<Offset> own_steps_;

  ReplicaSet attached_;
  Owned<ibv_cq> sent_;
  Owned<ibv_cq> fetched_;
  Owned<ibv_cq> served_;  // of the half that our grant's writer is connected to
  std::unique_ptr<Private> memory_;
  std::array<std::unique_ptr<Peer>, kReplicaIdMax + 1> peers_;
  std::unique_ptr<Loop> loop_;  // the connection of the adapter with itself
  uint32_t loop_number_ = 0;    // of its newest read

  ReplicaId writer_;  // has the open grant; 0: none is open
  uint64_t generation_;
  Service service_;
  bool revoked_once_ = false;
  // A dead adapter has refused to close a connection. That has ended once there is a new device.
  bool left_open_ = false;
  Claims claims_;
  mutable VerbsCounts counts_;
};

}  // namespace caisson::transport::verbs
