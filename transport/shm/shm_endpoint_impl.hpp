// SPDX-License-Identifier: BSD-3-Clause
// Definitions of BasicShmEndpoint as a writer to its peers' rings: for shm_endpoint.cpp, and for
// tests that bring a probe of their own.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <utility>

#include "base/invariant.hpp"
#include "base/text.hpp"
#include "pmem/presence.hpp"
#include "transport/shm/asymmetric_fence.hpp"
#include "transport/shm/cells.hpp"
#include "transport/shm/endpoint_support.hpp"
#include "transport/shm/shm_endpoint.hpp"
#include "transport/shm/shm_endpoint_target.hpp"

namespace caisson::transport::shm {

// Tells the threads of a process apart without a system call. Unlike a pthread_t, it is never used
// again. Not 0.
inline uint64_t thread_serial() {
  static std::atomic<uint64_t> last{0};
  thread_local uint64_t own = 0;
  if (own == 0) [[unlikely]]
    own = ++last;
  return own;
}

template <class Probe>
BasicShmEndpoint<Probe>::BasicShmEndpoint(pmem::FileRegion& region, const ShmOptions& options,
                                          Probe probe)
    : region_(region),
      self_(options.self),
      kernels_(region.kernels()),
      own_ring_(region.ring_data()),
      ring_mask_(region.geometry().ring_bytes - 1),
      segment_bytes_(region.geometry().segment_bytes),
      probe_(probe),
      registered_(register_light_half()),
      names_thread_(options.names_thread),
      process_(pmem::this_process()),
      claims_(region) {
  prepare_control(own_control());
  for (const auto& [id, path] : options.peers) {
    if (id != self_) peers_[id.value].path = path;
  }
}

template <class Probe>
BasicShmEndpoint<Probe>::~BasicShmEndpoint() {
  fence_stores();
  revoke_claims();
}

// ---- Initiator: the steady state ----------------------------------------------------------------

template <class Probe>
void BasicShmEndpoint<Probe>::place(ReplicaSet targets, bool own, uint64_t at,
                                    const std::byte* from, size_t n) {
  if (names_thread_ && storing_serial_ != thread_serial()) [[unlikely]]
    store_from_this_thread();
  const uint64_t ring_at = at & ring_mask_;
  std::byte* to[kWriters];
  to[0] = own_ring_ + ring_at;
  size_t count = own ? 1 : 0;
  bool allowed = true;
  for (uint64_t bits = targets.bits & live_.bits; bits != 0; bits &= bits - 1) {
    const Target& target = targets_[static_cast<size_t>(__builtin_ctzll(bits))];
    allowed = allowed && at >= target.low && at + n <= target.high;
    to[count++] = target.ring + ring_at;
  }
  if (!allowed) [[unlikely]]
    return place_with_allowances(targets, own, at, from, n);
  probe_.at(ProbePoint::before_store);
  (stored_ ? kernels_.fan_copy_more : kernels_.fan_copy)(to, count, from, n);
  stored_ = true;
}

template <class Probe>
void BasicShmEndpoint<Probe>::place_with_allowances(ReplicaSet targets, bool own, uint64_t at,
                                                    const std::byte* from, size_t n) {
  CAISSON_INVARIANT((live_ - attached_).empty(),
                    "a writer stores only to targets whose grant it holds (P1)");
  while (n > 0) {
    const uint64_t segment_left = segment_bytes_ - at % segment_bytes_;
    const size_t piece = std::min<uint64_t>(n, segment_left);
    for (uint64_t bits = targets.bits & live_.bits; bits != 0; bits &= bits - 1) {
      const auto id = static_cast<uint8_t>(__builtin_ctzll(bits));
      Target& target = targets_[id];
      if (at >= target.low && at + piece <= target.high) continue;
      if (!publish_allowance(target, at)) live_.remove(ReplicaId{id});
    }
    place(targets, own, at, from, piece);
    at += piece;
    from += piece;
    n -= piece;
  }
}

template <class Probe>
bool BasicShmEndpoint<Probe>::publish_allowance(Target& target, uint64_t at) {
  if (load_word(*target.grant_word) != target.generation) return false;
  // Bytes stored under the old allowance must be in memory before that allowance is replaced,
  // because a revocation no longer moves that segment afterwards.
  fence_stores();
  probe_.at(ProbePoint::before_allowance);
  CAISSON_INVARIANT(!names_thread_ || storing_serial_ == thread_serial(),
                    "an allowance names the thread that stores under it (P5)");
  const Allowance allowance{static_cast<uint32_t>((at & ring_mask_) / segment_bytes_), 1};
  // The thread is stored first, so that a process that reads the allowance also reads its thread,
  // or a later one. A target that reads an ended thread has no processor fenced, so a new thread
  // needs a fence of its own.
  const bool same_thread = load_word(target.line->thread) == storing_thread_;
  store_word(target.line->thread, storing_thread_);
  store_word(target.line->allowance, allowance.pack());
  if (light_fences_ && same_thread) {
    pmem::light_fence();
  } else {
    pmem::full_fence();
  }
  probe_.at(ProbePoint::after_allowance);
  if (load_word(*target.grant_word) != target.generation) return false;
  target.low = at - at % segment_bytes_;
  target.high = target.low + segment_bytes_;
  return true;
}

// An allowance is valid only for the thread that it names, because a target moves no segment once
// that thread has ended.
template <class Probe>
void BasicShmEndpoint<Probe>::store_from_this_thread() {
  storing_serial_ = thread_serial();
  storing_thread_ =
      StoringThread{static_cast<uint32_t>(::getpid()), static_cast<uint32_t>(::gettid())}.pack();
  for (Target& target : targets_) target.low = target.high = 0;
}

// Orders all earlier stores to peers before this process looks at a grant again and counts bytes,
// as a revoking target sees them (H7).
template <class Probe>
void BasicShmEndpoint<Probe>::fence_stores() {
  if (!stored_) return;
  probe_.at(ProbePoint::before_fence);
  pmem::store_fence();
  if (light_fences_) {
    pmem::light_fence();
  } else {
    pmem::full_fence();
  }
  stored_ = false;
}

template <class Probe>
void BasicShmEndpoint<Probe>::fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) {
  place(targets, true, at.value, static_cast<const std::byte*>(source), n);
}

template <class Probe>
void BasicShmEndpoint<Probe>::fan_out_own(ReplicaSet targets, Offset at, size_t n) {
  const std::byte* own = own_ring_ + (at.value & ring_mask_);
  kernels_.flush_lines(own, n);
  place(targets, false, at.value, own, n);
}

template <class Probe>
void BasicShmEndpoint<Probe>::write(ReplicaId target, Offset at, size_t n) {
  CAISSON_INVARIANT(n <= ring_mask_ + 1, "a catch-up copies no more than the ring holds");
  ReplicaSet one;
  one.add(target);
  place(one, false, at.value, own_ring_ + (at.value & ring_mask_), n);
}

template <class Probe>
void BasicShmEndpoint<Probe>::complete_through(ReplicaSet targets, bool own, Offset end) {
  if (own) own_steps_.want(end);
  for (uint64_t bits = targets.bits & live_.bits; bits != 0; bits &= bits - 1) {
    targets_[static_cast<size_t>(__builtin_ctzll(bits))].handed = end.value;
  }
}

template <class Probe>
size_t BasicShmEndpoint<Probe>::poll(std::span<Completion> out) {
  fence_stores();
  probe_.at(ProbePoint::before_mark);
  size_t n = 0;
  for (uint64_t bits = attached_.bits; bits != 0 && n < out.size(); bits &= bits - 1) {
    const ReplicaId id{static_cast<uint8_t>(__builtin_ctzll(bits))};
    Target& target = targets_[id.value];
    // Bytes that were stored to a lost page exist only in this process, so they must not count
    // (R44).
    if (load_word(*target.grant_word) != target.generation || peers_[id.value].mapping->poisoned())
        [[unlikely]] {
      out[n++] = {id, Code::fenced, Offset{target.reported}, Offset{target.reported}};
      detach(id);
      continue;
    }
    if (target.handed == target.reported) continue;
    probe_.at(ProbePoint::before_count);
    CAISSON_INVARIANT(!stored_, "bytes count only after the fence that covers them (P6)");
    target.reported = target.handed;
    out[n++] = {id, Code::ok, Offset{target.reported}, Offset{target.reported}};
  }
  if (n == out.size()) return n;
  if (const Offset* end = own_steps_.poll(region_)) out[n++] = {self_, Code::ok, *end, *end};
  return n;
}

// ---- Initiator: everything else -----------------------------------------------------------------

template <class Probe>
auto BasicShmEndpoint<Probe>::mapped_peer(ReplicaId target) const -> Peer* {
  if (target.value > kReplicaIdMax || !peers_[target.value].mapping) return nullptr;
  return &peers_[target.value];
}

template <class Probe>
Result<void> BasicShmEndpoint<Probe>::open_peer(Peer& peer) {
  auto mapping = pmem::PeerMapping::open(peer.path, region_.persistence());
  if (!mapping) return tl::unexpected(mapping.error());
  const pmem::Geometry& theirs = (*mapping)->geometry();
  const pmem::Geometry& ours = region_.geometry();
  if (theirs.ring_bytes != ours.ring_bytes || theirs.segment_bytes != ours.segment_bytes) {
    return fail(Code::invalid, "region " + peer.path +
                                   " has another ring or segment size than this replica's: "
                                   "replicas of one log need equal geometries");
  }
  peer.mapping = std::move(*mapping);
  peer.process = {};
  peer.stale = false;
  introduce(peer);
  return {};
}

// Tells a peer which process writes for this replica. Without that, the peer could never free the
// slots that it has taken from this writer.
template <class Probe>
void BasicShmEndpoint<Probe>::introduce(Peer& peer) {
  const bool present = peer.mapping->hold_presence(process_);
  Control& control = control_of(peer.mapping->control());
  // A peer that has not started yet will clear its control cells.
  peer.introduced = load_word(control.header.magic) == kControlMagic;
  WriterLine& line = control.writers[self_.value].line;
  // The line may still name a thread of this replica's last process. It is cleared before this
  // process writes its identity beside it.
  store_word(line.thread, 0);
  write_process(line.process, process_);
  store_word(control.presence[self_.value], present ? pmem::presence_word(process_) : 0);
  // The fence comes before this process looks at any grant. So a target that revokes finds the new
  // identity here (writer_gone), or this process finds the grant closed.
  pmem::full_fence();
  store_word(line.drained_through, peer.mapping->manifest_generation());
}

// Maps the new slots of segments that a peer has re-homed, and tells the peer. All earlier stores
// to the old slots are then in memory, and no more will follow.
template <class Probe>
Code BasicShmEndpoint<Probe>::follow(ReplicaId target) {
  Peer& peer = peers_[target.value];
  fence_stores();
  // The allowance was valid for the slots as mapped so far. Before the next store it is published
  // again, and the grant is checked again, because a revoked writer must not store to segments that
  // a new writer was granted.
  targets_[target.value].low = targets_[target.value].high = 0;
  if (const Code code = peer.mapping->refresh(); code != Code::ok) {
    live_.remove(target);
    return code;
  }
  WriterLine& line = control_of(peer.mapping->control()).writers[self_.value].line;
  if (!peer.introduced || !read_process(line.process).known()) introduce(peer);
  store_word(line.drained_through, peer.mapping->manifest_generation());
  return Code::ok;
}

template <class Probe>
Result<void> BasicShmEndpoint<Probe>::warm(ReplicaId target) {
  if (target.value > kReplicaIdMax || peers_[target.value].path.empty()) {
    return fail(Code::not_found,
                formatted("replica {} has no region path: add it to the configuration", target));
  }
  Peer& peer = peers_[target.value];
  // If the peer's file was replaced while this replica still writes to the old one, attach() maps
  // the new file, because the next grant comes from there.
  if (peer.mapping && !attached_.has(target) && peer.mapping->replaced()) peer.mapping.reset();
  if (!peer.mapping) {
    if (auto opened = open_peer(peer); !opened) return opened;
  }
  peer.warmed_generation = peer.mapping->owner_generation();
  Code code = follow(target);
  if (code == Code::ok) code = peer.mapping->warm();
  (void)standing_of(target);  // looks at the file of a new process now, and not in an election
  if (code == Code::ok || code == Code::again) return {};
  return fail(
      code,
      formatted("cannot follow the region {} of replica {}: free memory, or raise vm.max_map_count",
                peer.path, target));
}

template <class Probe>
bool BasicShmEndpoint<Probe>::changed_since_warm(ReplicaId target) const {
  const Peer* const peer = mapped_peer(target);
  return peer != nullptr &&
         (peer->mapping->owner_generation() != peer->warmed_generation ||
          read_process(own_control().writers[target.value].line.process) != peer->process);
}

template <class Probe>
Code BasicShmEndpoint<Probe>::attach(ReplicaId target, const Grant& grant, Offset from) {
  detach(target);
  const auto blob = decode_grant_blob(grant.blob);
  if (!blob) return blob.error().code;
  if (target.value > kReplicaIdMax || peers_[target.value].path.empty()) return Code::not_found;
  Peer& peer = peers_[target.value];
  // If the region was created again, or a copy of its file has taken its place, the new file is
  // mapped.
  if (peer.mapping && (peer.mapping->uuid() != blob->uuid || peer.mapping->replaced())) {
    peer.mapping.reset();
  }
  if (!peer.mapping) {
    if (auto opened = open_peer(peer); !opened) return opened.error().code;
  }
  if (peer.mapping->uuid() != blob->uuid) return Code::wrong_cluster;
  if (peer.mapping->poisoned()) return Code::damaged;
  Control& control = control_of(peer.mapping->control());
  if (load_word(control.header.magic) != kControlMagic) return Code::unsupported;
  if (const Code code = follow(target); code != Code::ok) return code;
  if (peer.mapping->manifest_generation() < blob->manifest_generation) return Code::again;

  Target& slot = targets_[target.value];
  slot = Target{};
  slot.ring = peer.mapping->ring_data();
  slot.grant_word = &control.grant.open;
  slot.generation = grant.generation;
  slot.handed = slot.reported = from.value;
  slot.line = &control.writers[self_.value].line;
  light_fences_ = registered_ && load_word(control.header.revoker_fences) != 0 &&
                  (attached_.bits == 0 || light_fences_);
  attached_.add(target);
  live_.add(target);
  return Code::ok;
}

template <class Probe>
void BasicShmEndpoint<Probe>::detach(ReplicaId target) {
  attached_.remove(target);
  live_.remove(target);
}

template <class Probe>
bool BasicShmEndpoint<Probe>::read(ReplicaId target, Offset at, void* destination, size_t n) {
  Peer* peer = mapped_peer(target);
  if (peer == nullptr) return false;
  if (peer->mapping->owner_generation() != peer->mapping->manifest_generation() &&
      follow(target) != Code::ok) {
    return false;
  }
  std::memcpy(destination, peer->mapping->ring_data() + (at.value & ring_mask_), n);
  return !peer->mapping->poisoned();
}

template <class Probe>
TargetCell BasicShmEndpoint<Probe>::target_cell(ReplicaId target) const {
  Peer* peer = mapped_peer(target);
  if (peer == nullptr) return {};
  peer->last_cell = read_cell(control_of(peer->mapping->control()).published, peer->last_cell);
  return peer->mapping->poisoned() ? TargetCell{} : peer->last_cell;
}

template <class Probe>
Standing BasicShmEndpoint<Probe>::standing_of(ReplicaId target) const {
  Peer* peer = mapped_peer(target);
  if (peer == nullptr) return {};
  // Orders earlier copies out of the ring before the following loads.
  std::atomic_thread_fence(std::memory_order_acquire);
  const Control& control = control_of(peer->mapping->control());
  const Term promised{load_word(control.promise.promised)};
  TargetCell never;
  never.head = Offset{UINT64_MAX};  // no cell is published, so no bytes can be vouched for
  const uint64_t birth = load_word(control.promise.birth);
  const TargetCell cell = read_cell(control.published, never);
  const Standing standing{promised, birth, cell.head, cell.validated, cell.fault};
  // A region file that was replaced shows old promises, and proves nothing (P19). Only a new
  // process of the target uses the new file. Before it promises anything, it writes its identity
  // into the control cells of this replica. So the file is looked at only when that identity has
  // changed.
  const pmem::ProcessIdentity process =
      read_process(own_control().writers[target.value].line.process);
  if (process != peer->process) {
    peer->process = process;
    peer->stale = peer->mapping->replaced();
  }
  return peer->mapping->poisoned() || peer->stale ? Standing{} : standing;
}

template <class Probe>
void BasicShmEndpoint<Probe>::write_commit_cell(ReplicaSet targets, const CommitCell& cell) {
  for (uint64_t bits = targets.bits & live_.bits; bits != 0; bits &= bits - 1) {
    const auto id = static_cast<uint8_t>(__builtin_ctzll(bits));
    if (load_word(*targets_[id].grant_word) != targets_[id].generation) continue;
    write_commit(control_of(peers_[id].mapping->control()).writers[self_.value].commit, cell);
  }
}

// ---- Claims -------------------------------------------------------------------------------------

template <class Probe>
std::byte* BasicShmEndpoint<Probe>::claim(Offset at, size_t n) {
  CAISSON_INVARIANT(n <= ring_mask_ + 1, "a claim is no longer than the ring");
  return claims_.lend(at);
}

template <class Probe>
void BasicShmEndpoint<Probe>::revoke_claims() {
  claims_.revoke();
}

}  // namespace caisson::transport::shm
