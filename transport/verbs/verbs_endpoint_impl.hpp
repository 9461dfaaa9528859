// SPDX-License-Identifier: BSD-3-Clause
// Definitions that the source files of VerbsEndpoint share.
#pragma once

#include <algorithm>
#include <array>

#include "base/clock.hpp"
#include "base/invariant.hpp"
#include "pmem/persist.hpp"
#include "transport/verbs/requests.hpp"
#include "transport/verbs/verbs_endpoint.hpp"

namespace caisson::transport::verbs {

inline constexpr size_t kStagingBytes = 64 * 1024;
inline constexpr uint32_t kBatchesMax = 64;  // under way to one target

// Read and written by peers.
struct VerbsEndpoint::Private {
  alignas(4096) Told told{};
  alignas(4096) std::array<Slot, kReplicaIdMax + 1> slots{};
};

// Work requests that are posted together. The completion of the last one covers all.
struct Batch {
  uint64_t end = 0;
  uint32_t works = 0;
  uint32_t number = 0;
};

struct VerbsEndpoint::Outgoing {
  QueuePair pair;
  VerbsGrant grant;
  uint64_t generation = 0;
  uint64_t from = 0;     // where this grant begins
  uint64_t named = 0;    // the end that complete_through() has named
  uint64_t posted = 0;   // handed to the adapter
  uint64_t done = 0;     // reported complete by the adapter
  uint64_t flushed = 0;  // flushed by the target's poller (Method::target_flush)
  uint64_t reported = 0;
  uint64_t reported_persisted = 0;
  uint64_t allowed = 0;  // the end of the window that the target knows
  uint64_t woken = 0;    // the target's newest sleep that we have ended
  WindowCell window;     // as the target was last told
  Requests requests;
  std::array<Batch, kBatchesMax> batches;
  uint32_t first = 0;           // place of the oldest batch under way
  uint32_t count = 0;           // batches under way
  uint32_t in_flight = 0;       // work requests of the batches under way
  uint32_t loose = 0;           // work requests after them, not yet part of a batch
  uint32_t number = 0;          // of the newest batch
  uint32_t answered = 0;        // of the newest batch that the target's poller has answered
  uint64_t waits_since_ns = 0;  // since when only an answer is missing; 0: none is
  std::array<uint64_t, kBatchesMax> ends;  // the end of each batch
  uint16_t epoch = 0;  // counts the connections; completions of earlier ones are ignored
  bool fenced = false;

  bool awaits_answers() const { return grant.method == Method::target_flush; }
  // Writes without an answer, such as commit cells, count as answered together with the batch
  // before them.
  void settle_answers() {
    while (answered != number && ends[(answered + 1) % kBatchesMax] <= flushed) ++answered;
  }
  // Everything below this is persistent at the target, according to its method.
  uint64_t persisted() const {
    switch (grant.method) {
      case Method::none: return from;
      case Method::target_flush: return std::min(done, flushed);
      default: return done;
    }
  }
};

struct VerbsEndpoint::Peer {
  explicit Peer(ReplicaId of, uint64_t life) : id(of), handshake(life) {}

  const ReplicaId id;
  Handshake handshake;  // after renew() and leave_device(), with a `life` of its own
  Introduction theirs;

  // Buffers to which the adapter writes the bytes that it reads.
  struct Fetched {
    alignas(4096) std::array<std::byte, kStagingBytes> staging;
    alignas(kCacheLineBytes) Told waited;
    alignas(kCacheLineBytes) Told in_passing;
    std::array<Access, kBatchesMax> access;    // as read after each batch
    std::array<Flushed, kBatchesMax> answers;  // of the peer's poller
    uint64_t pushed;  // the read pushes earlier writes out; its value does not matter
  };
  std::unique_ptr<Fetched> fetched = std::make_unique<Fetched>();

  Owned<ibv_pd> domain;
  Owned<ibv_mr> ring;
  Owned<ibv_mr> relaxed;  // the ring again, only to send from; may be null
  uint32_t sending_key = 0;
  Owned<ibv_mr> told;
  Owned<ibv_mr> slot;
  Owned<ibv_mr> own;  // of `fetched`
  Outgoing out;
  QueuePair in;     // while our grant to it is open
  QueuePair spare;  // becomes `in` with the next grant
  QueuePair read;
  bool in_order = false;  // the adapter keeps the order of requests on the way to this peer

  // Reads have numbers. Those of earlier sessions are ignored.
  uint32_t read_number = 0;
  bool waited_under_way = false;  // also for a read that was given up
  uint32_t cells_under_way = 0;
  uint64_t cell_due_ns = 0;  // of the next read
  TargetCell cell;

  void forget_reads() {
    waited_under_way = false;
    cells_under_way = 0;
  }
};

// Names the peer, the connection and the request of a completion.
inline uint64_t work_id(ReplicaId peer, uint16_t epoch, uint32_t number) {
  return uint64_t{peer.value} << 48 | uint64_t{epoch} << 32 | number;
}
inline ReplicaId peer_of_work(uint64_t id) { return ReplicaId{static_cast<uint8_t>(id >> 48)}; }
inline uint16_t epoch_of_work(uint64_t id) { return static_cast<uint16_t>(id >> 32); }
inline uint32_t number_of_work(uint64_t id) { return static_cast<uint32_t>(id); }

// Adds the read of the target's `access` after batch `number`. The batch counts only if that still
// names our grant.
inline void VerbsEndpoint::look_at_grant(Peer& peer, uint32_t number) {
  Access& access = peer.fetched->access[number % kBatchesMax];
  access = {};
  peer.out.requests.read(&access, sizeof access, peer.own->lkey,
                         peer.theirs.told + offsetof(Told, access));
  peer.out.requests.signal_last();
}

// Posts the peer's list of requests. False: the connection is lost.
inline bool VerbsEndpoint::submit(Peer& peer) {
  Outgoing& out = peer.out;
  ibv_qp& pair = *out.pair.get();
  out.loose += out.requests.count();
  CAISSON_INVARIANT(!out.fenced, "nothing is posted under a grant that has ended (P6)");
  CAISSON_INVARIANT(out.in_flight + out.loose <= options_.queue_depth,
                    "work requests fit into their send queue");
  // The slower follower may still have the batch before under way.
  const bool singly = options_.post_singly && out.count <= 1;
  if (out.grant.method == Method::flush ? out.requests.post_flushing(pair)
      : singly                          ? out.requests.post_singly(pair)
                                        : out.requests.post(pair))
    return true;
  lose(out, IBV_WC_GENERAL_ERR);
  return false;
}

// Set in the id of a received message.
inline constexpr uint64_t kReceived = uint64_t{1} << 63;

}  // namespace caisson::transport::verbs
