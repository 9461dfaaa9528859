// SPDX-License-Identifier: BSD-3-Clause
// As initiator: writes batches of our own ring into the rings of the peers that have granted.
#include <algorithm>

#include "base/invariant.hpp"
#include "transport/verbs/verbs_endpoint_impl.hpp"

namespace caisson::transport::verbs {

namespace {

// Each fenced batch holds up the next one for a round trip. So few are under way, and the entries
// that wait meanwhile share a batch.
constexpr uint32_t kFencedBatchesMax = 2;

}  // namespace

Code VerbsEndpoint::attach(ReplicaId target, const Grant& grant, Offset from) {
  detach(target);
  const auto blob = decode_grant(grant.blob);
  if (!blob) return blob.error().code;
  Peer* const peer = peer_of(target);
  if (peer == nullptr) return Code::not_found;
  if (blob->to_life != peer->handshake.own_life()) {
    // The grant may be for a half that was replaced since: with the device, or because halves
    // connect only once.
    const bool replaced =
        device_ == nullptr || device_->connects_once() || peer->handshake.own_life() != life_;
    return replaced ? Code::again : Code::wrong_cluster;
  }
  if (peer->out.pair.spent()) return Code::again;
  if (peer->handshake.peer_life() != blob->life) return Code::again;
  if (peer->theirs.ring_bytes != ring_bytes_) return Code::invalid;
  if (blob->method == Method::flush && !device_->limits().flush) return Code::unsupported;
  if (device_->paths().find(peer->theirs.address) != Code::ok) return Code::again;
  Outgoing& out = peer->out;
  const Remote remote{peer->theirs.address, blob->pair};
  // The peer never writes by this half, so it gets no rights.
  if (const Code code = out.pair.listen(remote, 0, 0); code != Code::ok) return code;
  out.grant = *blob;
  out.generation = grant.generation;
  out.from = out.named = out.posted = out.done = out.reported = out.allowed = from.value;
  out.flushed = out.reported_persisted = from.value;
  out.woken = 0;
  out.first = out.count = out.in_flight = out.loose = 0;
  out.answered = out.number;
  ++out.epoch;
  out.fenced = false;
  for (uint32_t slot = 0; out.awaits_answers() && slot < kBatchesMax; ++slot) {
    if (!await_answer(*peer, slot)) return Code::io;
  }
  if (const Code code = out.pair.speak(blob->psn); code != Code::ok) return code;
  attached_.add(target);
  return Code::ok;
}

void VerbsEndpoint::detach(ReplicaId target) {
  if (!attached_.has(target)) return;
  attached_.remove(target);
  // Stops the half, because our ring may hold other bytes by the time the adapter reads the posted
  // ones.
  Peer& peer = *peer_of(target);
  peer.out.pair.stop();
  ++peer.out.epoch;
}

void VerbsEndpoint::fence_stores() {
  if (!stored_) return;
  pmem::store_fence();
  stored_ = false;
}

void VerbsEndpoint::fan_out(ReplicaSet, Offset at, const void* source, size_t n) {
  region_.store_ring(at, source, n);
  stored_ = true;
}

void VerbsEndpoint::fan_out_own(ReplicaSet, Offset at, size_t n) {
  region_.adopt_ring(at, n);
  stored_ = true;
}

// Nothing has to be done here, because complete_through() posts the bytes.
void VerbsEndpoint::write(ReplicaId, Offset, size_t) {}

void VerbsEndpoint::complete_through(ReplicaSet targets, bool own, Offset end) {
  fence_stores();  // before the adapter reads the stored bytes
  for_each(targets & attached_, [&](ReplicaId id) {
    Peer& peer = *peer_of(id);
    peer.out.named = std::max(peer.out.named, end.value);
    post(peer);
  });
  if (!own) return;
  own_steps_.want(end);
  own_steps_.begin(region_);  // while the batches are on their way
}

inline void VerbsEndpoint::post(Peer& peer) {
  Outgoing& out = peer.out;
  while (out.posted < out.named && !out.fenced && has_room(out) &&
         (peer.in_order || out.count < kFencedBatchesMax))
    post_batch(peer, std::min(out.named, out.posted + options_.batch_bytes_max));
}

// True if there is room for one more batch of any kind.
bool VerbsEndpoint::has_room(const Outgoing& out) const {
  return out.count < kBatchesMax &&
         (!out.awaits_answers() || out.number - out.answered < kBatchesMax) &&
         out.in_flight + out.loose + Requests::kMax <= options_.queue_depth;
}

// Makes a batch of the work requests that belong to none yet. The completion of the last one covers
// them all.
void VerbsEndpoint::close_batch(Outgoing& out, uint64_t end) {
  CAISSON_INVARIANT(out.count < kBatchesMax, "a batch under way keeps its record");
  out.ends[out.number % kBatchesMax] = end;
  out.batches[(out.first + out.count++) % kBatchesMax] = {end, out.loose, out.number};
  out.in_flight += out.loose;
  out.loose = 0;
}

// If adapters write past the caches of ADR memory, a read from the place of the last write pushes
// that write into the persistence domain. Reading `access` does not: it lies in ordinary memory,
// maybe of another socket.
bool VerbsEndpoint::pushes(const Outgoing& out) const {
  return out.grant.method == Method::read_after_write && persistence_ == Persistence::adr;
}

// Adds the write that tells the target which part of its ring the next batches may touch.
void VerbsEndpoint::announce_window(Outgoing& out, uint64_t end) {
  const uint64_t segment = region_.geometry().segment_bytes;
  out.allowed = (end + segment - 1) / segment * segment;
  const Offset low{out.awaits_answers() ? out.persisted() : out.done};
  out.window = window_cell(out.generation, low, Offset{out.allowed});
  out.requests.write(&out.window, offsetof(WindowCell, reserved), 0,
                     out.grant.slot + offsetof(Slot, window), true);
}

void VerbsEndpoint::post_batch(Peer& peer, uint64_t end) {
  Outgoing& out = peer.out;
  Requests& requests = out.requests;
  const uint32_t number = out.number + 1;
  requests.begin(work_id(peer.id, out.epoch, number));
  if (end > out.allowed) [[unlikely]]
    announce_window(out, end);
  CAISSON_INVARIANT(end <= out.allowed,
                    "a batch lies in the window that a revocation persists (P2)");
  const uint32_t data = requests.count();
  for (uint64_t at = out.posted; at < end;) {
    const uint64_t ring_at = at & (ring_bytes_ - 1);
    const auto bytes = static_cast<uint32_t>(std::min(end - at, ring_bytes_ - ring_at));
    requests.write(own_ring_ + ring_at, bytes, peer.sending_key, peer.theirs.ring + ring_at,
                   bytes <= out.pair.inline_bytes());
    at += bytes;
  }
  // A revocation must find the window before any byte that lies in it (P2). SoftRoCE keeps
  // every order by itself, and may never end a fenced request that it has to repeat.
  if (data != 0 && !device_->software()) [[unlikely]]
    requests.fence(data);
  const uint32_t writes = requests.count();
  if (out.grant.method == Method::flush) {
    for (uint32_t i = data; i < writes; ++i) requests.flush(i);
  } else if (out.awaits_answers()) {
    requests.mark_last(mark_of(Offset{end}));
  } else if (pushes(out)) {
    const uint64_t last = (end - 1) & (ring_bytes_ - 1) & ~uint64_t{sizeof(uint64_t) - 1};
    requests.read(&peer.fetched->pushed, sizeof peer.fetched->pushed, peer.own->lkey,
                  peer.theirs.ring + last);
  }
  look_at_grant(peer, number);
  // A read that overtook the writes would prove nothing about them (P6), and miss a sleep.
  if (!peer.in_order) requests.fence(writes);
  if (!submit(peer)) return;
  out.number = number;
  out.posted = end;
  close_batch(out, end);
  ++counts_.batches;
}

void VerbsEndpoint::write_commit_cell(ReplicaSet targets, const CommitCell& cell) {
  CommitLine line{};
  transport::write_commit(line, cell);
  for_each(targets & attached_, [&](ReplicaId id) {
    Peer& peer = *peer_of(id);
    Outgoing& out = peer.out;
    // If there is no room, the cell is dropped, because the leader repeats it if it matters.
    if (out.fenced || !has_room(out)) return;
    // Some of these writes ask for a completion. Otherwise the queue would fill up with writes that
    // have none.
    const bool signalled = out.loose >= options_.queue_depth / 4;
    if (signalled) ++out.number;
    out.requests.begin(work_id(id, out.epoch, out.number));
    out.requests.write(&line, offsetof(CommitLine, reserved), 0,
                       out.grant.slot + offsetof(Slot, commit), true);
    if (signalled) out.requests.signal_last();
    if (!submit(peer) || !signalled) return;
    peer.fetched->access[out.number % kBatchesMax] = {out.generation, 0};
    close_batch(out, out.posted);
  });
}

// With Method::target_flush, the mark of the batch has woken the target. Without room, the next
// batch finds the same note.
void VerbsEndpoint::wake(Peer& peer, uint64_t note) {
  Outgoing& out = peer.out;
  if (note == out.woken || out.awaits_answers() || out.fenced || !has_room(out)) return;
  out.woken = note;
  out.requests.begin(work_id(peer.id, out.epoch, out.number));
  out.requests.write(&note, sizeof note, 0, out.grant.slot + offsetof(Slot, window.reserved), true);
  out.requests.mark_last(0);
  if (submit(peer)) ++counts_.wakes;
}

void VerbsEndpoint::lose(Outgoing& out, ibv_wc_status status) {
  if (out.fenced) return;
  out.fenced = true;
  out.pair.stop();
  switch (status) {
    case IBV_WC_REM_ACCESS_ERR:
    case IBV_WC_REM_INV_REQ_ERR:
    case IBV_WC_REM_OP_ERR: ++counts_.revoked; return;
    case IBV_WC_RETRY_EXC_ERR: ++counts_.unreachable; return;
    default: ++counts_.broken; return;
  }
}

void VerbsEndpoint::reap(Peer& peer, const ibv_wc& wc) {
  Outgoing& out = peer.out;
  if (epoch_of_work(wc.wr_id) != out.epoch) return;
  if (wc.status != IBV_WC_SUCCESS) {
    if (wc.status == IBV_WC_RETRY_EXC_ERR) device_->paths().forget(peer.theirs.address);
    return lose(out, wc.status);
  }
  if (out.fenced) return;
  if ((wc.wr_id & kReceived) != 0) return take_answer(peer, wc);
  // Completions come in order, so this one covers all requests before it.
  const uint32_t number = number_of_work(wc.wr_id);
  while (out.count > 0) {
    const Batch& batch = out.batches[out.first];
    if (static_cast<int32_t>(number - batch.number) < 0) break;
    out.first = (out.first + 1) % kBatchesMax;
    --out.count;
    CAISSON_INVARIANT(batch.works <= out.in_flight, "each work request completes once");
    out.in_flight -= batch.works;
    const Access& access = peer.fetched->access[batch.number % kBatchesMax];
    if (access.granted != out.generation) return lose(out, IBV_WC_REM_ACCESS_ERR);
    CAISSON_INVARIANT(batch.end >= out.done, "batches complete in the order of the ring (P9)");
    out.done = batch.end;
    if (is_sleep_note(access.asleep)) [[unlikely]]
      wake(peer, access.asleep);
  }
  if (out.awaits_answers()) out.settle_answers();
}

void VerbsEndpoint::reap() {
  if (!sent_) [[unlikely]]
    return;
  std::array<ibv_wc, 32> done;
  int n = 0;
  do {
    n = ::ibv_poll_cq(sent_.get(), static_cast<int>(done.size()), done.data());
    for (int i = 0; i < n; ++i) {
      const ibv_wc& wc = done[static_cast<size_t>(i)];
      if (Peer* const peer = peer_of(peer_of_work(wc.wr_id))) reap(*peer, wc);
    }
  } while (n == static_cast<int>(done.size()));
  if (n < 0) for_each(attached_, [&](ReplicaId id) { lose(peer_of(id)->out, IBV_WC_FATAL_ERR); });
}

size_t VerbsEndpoint::poll(std::span<Completion> out) {
  fence_stores();
  reap();  // completions of detached connections, too, or the queue would fill up
  const bool poisoned = region_.poisoned();
  size_t n = 0;
  for_each(attached_, [&](ReplicaId id) {
    if (n == out.size()) return;
    Peer& peer = *peer_of(id);
    Outgoing& to = peer.out;
    // If a page of our ring was lost, the adapter may have sent the zeros that stand in for it
    // (R44).
    if (to.fenced || poisoned) [[unlikely]] {
      out[n++] = {id, Code::fenced, Offset{to.reported}, Offset{to.reported_persisted}};
      detach(id);
      return;
    }
    post(peer);
    if (to.awaits_answers()) look_after_answers(peer);
    const uint64_t persisted = to.persisted();
    // The ring of a disk ends with its process, so a byte is placed only once it is flushed.
    const uint64_t placed = persistence_ == Persistence::disk ? persisted : to.done;
    if (placed == to.reported && persisted == to.reported_persisted) return;
    CAISSON_INVARIANT(persisted >= to.reported_persisted,
                      "a target's persisted offset never falls (P9)");
    CAISSON_INVARIANT(persisted <= placed && placed <= to.posted,
                      "bytes are posted, placed and persisted in this order");
    to.reported = placed;
    to.reported_persisted = persisted;
    out[n++] = {id, Code::ok, Offset{to.reported}, Offset{persisted}};
  });
  if (n == out.size()) return n;
  if (const Offset* end = own_steps_.poll(region_))
    out[n++] = {options_.self, Code::ok, *end, *end};
  return n;
}

}  // namespace caisson::transport::verbs
