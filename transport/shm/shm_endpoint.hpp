// SPDX-License-Identifier: BSD-3-Clause
// The shared-memory fabric. A writer stores into the mapped region files of other processes on the
// same machine. A target's processor has no part in an append.
//
// A process cannot be stopped from storing into mapped memory. Therefore a revocation moves
// segments to other slots of the region file if a writer may still store to them (P5). Before it
// stores, each writer publishes its allowance in the target's control cells: the segment of the
// ring to which it is going to store. To revoke, the target closes the grant, has the processors of
// all writers fenced (asymmetric_fence.hpp), and re-homes the published segments. A late writer
// then stores into an old slot, which is no part of the ring any more. It counts none of these
// bytes, because it reads the closed grant first (P6, H7). If the kernel reports that a writer's
// storing thread has ended, that writer needs neither fence nor re-homing.
//
// One thread at a time uses an endpoint. Allocation, system calls and waiting happen only in
// the constructor, warm(), maintain(), attach(), revoke_all(), grant(), revoke_claims(), in the
// first claim() after those, in a thread's first store after those of another, in a read() that
// finds the target's map changed, and in a standing_of() that finds a new process of the target.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>

#include "pmem/file_region.hpp"
#include "pmem/peer_mapping.hpp"
#include "pmem/process_watch.hpp"
#include "transport/claims.hpp"
#include "transport/fabric.hpp"
#include "transport/persist_steps.hpp"
#include "transport/shm/control_format.hpp"

namespace caisson::transport::shm {

// Points at which a test may stop a writer. Production passes NoProbe, which compiles to nothing.
enum class ProbePoint : uint8_t {
  before_allowance,  // an allowance is about to be published
  after_allowance,   // the allowance is published, and the grant not yet checked
  before_store,      // bytes are about to be stored
  before_fence,      // bytes are stored, but not fenced
  before_mark,       // bytes are fenced, and the grant not yet checked
  before_count,      // the grant was open, and no byte is counted yet
};
struct NoProbe {
  static constexpr void at(ProbePoint) {}
};

struct ShmOptions {
  ReplicaId self;
  std::map<ReplicaId, std::string> peers;  // their region files
  // The endpoint tells each peer which thread stores to it. When that thread has ended, a
  // revocation at the peer needs no copy. The kernel reports the end of a thread long before that
  // of its process. Each thread must fence its stores before another one uses the endpoint.
  bool names_thread = false;
};

template <class Probe = NoProbe>
class BasicShmEndpoint final : public Endpoint {
 public:
  // A thousand times as long as a processor needs to empty its store buffer, and too short to make
  // this replica's heartbeat suspicious.
  static constexpr unsigned kStoreBufferUs = 10'000;

  // `region` outlives the endpoint. A grant of an earlier process stays valid until revoke_all(),
  // which runs before any reply to a seal (H9).
  BasicShmEndpoint(pmem::FileRegion& region, const ShmOptions& options, Probe probe = {});
  ~BasicShmEndpoint() override;
  BasicShmEndpoint(const BasicShmEndpoint&) = delete;
  BasicShmEndpoint& operator=(const BasicShmEndpoint&) = delete;

  // Maps a peer's region. If it is mapped already, maps the new slots of segments that the peer has
  // re-homed. Also maps the free slots that the peer is likely to use next, so that a failover has
  // to map nothing. Called at start-up, and repeated until it succeeds, because the peer may start
  // later.
  Result<void> warm(ReplicaId target);
  // True if the peer has re-homed segments, or has started again, since warm(). No system call.
  bool changed_since_warm(ReplicaId target) const;

  // Housekeeping for idle turns, and after every revocation. Takes back old slots to which no
  // writer can store any more, prepares spare ones, and maps the new slots of segments that peers
  // have re-homed. Code::no_space: the next revocation may fail.
  [[nodiscard]] Code maintain();

  Code revoke_all() override;
  Result<Grant> grant(ReplicaId writer, Term term) override;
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

  std::byte* claim(Offset at, size_t n) override;
  void revoke_claims() override;

 private:
  // The fields of a target that an append uses. They fit into one cache line.
  struct alignas(64) Target {
    std::byte* ring = nullptr;
    const uint64_t* grant_word = nullptr;
    uint64_t generation = 0;
    uint64_t low = 0;  // stores within [low, high) need no new allowance
    uint64_t high = 0;
    uint64_t handed = 0;
    uint64_t reported = 0;
    WriterLine* line = nullptr;
  };
  static_assert(sizeof(Target) == 64);

  struct Peer {
    std::string path;
    std::unique_ptr<pmem::PeerMapping> mapping;
    pmem::ProcessIdentity process;   // the target's, when standing_of() last looked at its file
    bool stale = false;              // that file had been replaced by then
    bool introduced = false;         // see introduce()
    TargetCell last_cell;            // the last complete cell that target_cell() read
    uint64_t warmed_generation = 0;  // of its manifest, when warm() last ran
  };

  static Control& control_of(std::span<std::byte> bytes) {
    return *reinterpret_cast<Control*>(bytes.data());
  }
  Control& own_control() const { return control_of(region_.control()); }
  Peer* mapped_peer(ReplicaId target) const;
  Result<void> open_peer(Peer& peer);
  void introduce(Peer& peer);
  [[nodiscard]] Code follow(ReplicaId target);

  // Places [at, at + n) in every target's ring, and in our own if `own`.
  void place(ReplicaSet targets, bool own, uint64_t at, const std::byte* from, size_t n);
  // As place(), but segment by segment, and publishes an allowance before each. Leaves out targets
  // that have closed the grant.
  void place_with_allowances(ReplicaSet targets, bool own, uint64_t at, const std::byte* from,
                             size_t n);
  bool publish_allowance(Target& target, uint64_t at);
  void store_from_this_thread();
  void fence_stores();

  // True if the kernel reports that the process or thread that stored as `writer` has ended.
  bool writer_gone(size_t writer, const pmem::ProcessIdentity& process) const;
  // True if `process`, which stores as `writer`, has locked its byte of this region.
  bool held_presence(size_t writer, const pmem::ProcessIdentity& process) const;
  bool granted_writer_gone() const;
  void outwait_light_writers();
  [[nodiscard]] Code rehome_allowances();
  std::vector<pmem::Drained> drained_writers();
  void watch_writer(size_t writer);

  pmem::FileRegion& region_;
  const ReplicaId self_;
  const pmem::Kernels kernels_;
  std::byte* const own_ring_;
  const uint64_t ring_mask_;
  const uint64_t segment_bytes_;
  [[no_unique_address]] Probe probe_;

  ReplicaSet attached_;        // the targets on which poll() reports
  ReplicaSet live_;            // attached, and not known to be fenced
  bool stored_ = false;        // bytes were stored since the last fence
  bool light_fences_ = false;  // all attached targets fence this process when they revoke
  bool registered_ = false;
  bool revoked_once_ = false;  // by this process
  ReplicaId granted_to_;       // holder of the latest grant by this process; 0: none
  const bool names_thread_;
  uint64_t storing_serial_ = 0;  // thread_serial() of the thread that the allowances are for
  uint64_t storing_thread_ = 0;  // the same thread as a StoringThread
  PersistSteps<Offset> own_steps_;
  std::array<Target, kWriters> targets_{};

  pmem::ProcessIdentity process_;
  mutable std::array<Peer, kWriters> peers_;
  std::array<pmem::ProcessWatch, kWriters> watches_;
  Claims claims_;
};

using ShmEndpoint = BasicShmEndpoint<NoProbe>;
extern template class BasicShmEndpoint<NoProbe>;

}  // namespace caisson::transport::shm
