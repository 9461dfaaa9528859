// SPDX-License-Identifier: BSD-3-Clause
// The messages of endpoints, and the memory that they read and write besides the rings. Little
// endian throughout. A message of another version, or a malformed one, is refused as a whole.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "caisson/types.hpp"
#include "transport/cells.hpp"
#include "transport/verbs/handshake.hpp"
#include "transport/verbs/method.hpp"
#include "transport/verbs/queue_pair.hpp"

namespace caisson::transport::verbs {

// ---- Messages ----

// Registered memory, as a peer addresses it.
struct RemoteMemory {
  uint64_t at = 0;
  uint32_t key = 0;
  RemoteMemory operator+(uint64_t bytes) const { return {at + bytes, key}; }
};

// Sent by an endpoint to its counterpart on a peer. `told` is then the sender's struct Told. Also
// sent by a node's heartbeats to those of another node: then there is no ring and nothing to write,
// and `told` is the counter.
struct Introduction {
  Acquaintance acquaintance;
  Address address;
  uint32_t read_pair = 0;   // the sender's half of the connection by which both sides read
  uint32_t write_pair = 0;  // the half by which the sender writes, under a grant
  RemoteMemory ring;
  uint64_t ring_bytes = 0;
  RemoteMemory told;
  bool flushes = false;  // the sender can post RDMA FLUSH
};
std::vector<std::byte> encode(const Introduction& introduction);
Result<Introduction> decode_introduction(std::span<const std::byte> bytes);

// Grant::blob of this fabric.
struct VerbsGrant {
  uint64_t life = 0;     // of the endpoint that grants
  uint64_t to_life = 0;  // of the endpoint that may write
  uint32_t pair = 0;     // the half that receives the writes
  uint32_t psn = 0;      // the first packet number that this half accepts
  RemoteMemory slot;     // the Slot that belongs to the writer
  Method method = Method::none;
};
std::vector<std::byte> encode(const VerbsGrant& grant);
Result<VerbsGrant> decode_grant(std::span<const std::byte> bytes);

// ---- Method::target_flush ----

// Immediate data of a batch's last write: where the batch ends, in cache lines, rounded up.
uint32_t mark_of(Offset end);
// The first offset from `from` on that has this mark.
Offset marked(uint32_t mark, Offset from);

// The target's answer: every byte below `through` is persistent.
struct Flushed {
  uint64_t generation;  // of the grant
  uint64_t through;
  uint64_t crc;
};
Flushed flushed(uint64_t generation, Offset through);
// False: the message is torn, or was never written.
bool flushed(const Flushed& message, uint64_t& generation, Offset& through);

// ---- Memory ----

// Valid if its checksum holds. A reader may catch it half written.
struct alignas(kCacheLineBytes) PromiseCell {
  uint64_t promised;
  uint64_t birth;
  uint64_t crc;
  uint64_t reserved[5];
};

struct alignas(kCacheLineBytes) PublishedCell {
  uint64_t sequence;  // of the two cells, the one with the higher sequence counts
  std::array<uint64_t, kTargetCellWords> words;
  uint64_t crc;
  uint64_t reserved[6];
};

// The part of the ring that a writer may touch until it announces another one. All of the writer's
// bytes that are not persistent yet are in it, so a revocation has to persist only this part.
struct alignas(kCacheLineBytes) WindowCell {
  uint64_t generation;  // of the grant
  uint64_t low;
  uint64_t high;
  uint64_t crc;
  uint64_t reserved[4];
};

// The words that a writer reads after each batch.
struct Access {
  // The generation of the open grant; 0: none is open. A batch counts only if this is still the
  // writer's own. Completions alone prove too little: an adapter acknowledges a packet that it
  // takes for a repetition without looking at it, and packets of an old connection may reach a new
  // one with the same number.
  uint64_t granted;
  // A sleep_note() while the target's poller sleeps.
  uint64_t asleep;
};
inline constexpr uint64_t kSleepTag = 0x70656c73;  // "slep"
constexpr uint64_t sleep_note(uint32_t number) { return uint64_t{number} << 32 | kSleepTag; }
constexpr bool is_sleep_note(uint64_t word) { return static_cast<uint32_t>(word) == kSleepTag; }

// The values that a replica publishes. Every peer reads them.
struct Told {
  PromiseCell promise;
  PublishedCell published[2];
  alignas(kCacheLineBytes) Access access;
};
static_assert(sizeof(Told) == 384);

// One for each writer. Only that writer writes to it, except that the owner does while the writer
// has no grant.
struct Slot {
  CommitLine commit;
  WindowCell window;
};
static_assert(sizeof(Slot) == 128);

void publish(Told& told, const TargetCell& cell);
void publish(Told& told, Term promised, uint64_t birth);
// Both read a copy of the peer's `Told`. False: torn, or never published.
bool published(const Told& told, TargetCell& cell);
bool promised(const Told& told, Term& term, uint64_t& birth);

WindowCell window_cell(uint64_t generation, Offset low, Offset high);
// False: the cell is torn, or was never written.
bool window(const WindowCell& cell, uint64_t& generation, Offset& low, Offset& high);

}  // namespace caisson::transport::verbs
