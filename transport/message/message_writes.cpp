// SPDX-License-Identifier: BSD-3-Clause
// As initiator: sends pieces of our own ring to the peers that have granted.
#include "base/invariant.hpp"
#include "transport/message/message_endpoint.hpp"
#include "transport/message/send_cursor.hpp"
#include "transport/message/send_window.hpp"

namespace caisson::transport::message {

namespace {

// A target is given up after so many probes, which come at least once in a round trip. A count is
// used instead of a time, so that a pause of this process is not blamed on the target.
constexpr uint32_t kProbesMax = 200;
// A commit cell waits at least so long for a write that takes it along.
constexpr uint64_t kCommitWaitNs = 10'000;

// Large entries were stored past the caches, so the next piece is fetched while this one is signed.
constexpr size_t kPrefetchBytes = 1408;
void prefetch(Bytes bytes) {
  for (size_t at = 0; at < bytes.size(); at += kCacheLineBytes) __builtin_prefetch(&bytes[at]);
}

}  // namespace

Code MessageEndpoint::attach(ReplicaId target, const Grant& grant, Offset from) {
  Peer* const peer = peer_of(target);
  if (peer == nullptr) return Code::not_found;
  detach(target);
  const auto blob = decode_grant(grant.blob);
  if (!blob) return Code::invalid;
  // An earlier process of this replica may have used nonces of that key.
  if (blob->writer_instance != peer->connection.own_instance()) return Code::again;
  if (blob->target_instance == 0 || blob->target_instance != peer->connection.peer_instance())
    return Code::again;
  if (!peer->write_key.set_key(blob->key)) return Code::io;
  std::unique_ptr<SendFlow> flow;
  if (peer->connection.ordered()) {
    flow = std::make_unique<SendCursor>(peer->connection, from);
  } else {
    flow =
        std::make_unique<SendWindow>(from, peer->connection.piece_bytes(), options_.round_trip_ns);
  }
  peer->out =
      std::make_unique<Outgoing>(Outgoing{grant.generation, ++attachments_, from, std::move(flow)});
  peer->heard.silent = false;
  attached_.add(target);
  return Code::ok;
}

void MessageEndpoint::detach(ReplicaId target) {
  Peer* const peer = peer_of(target);
  if (peer == nullptr) return;
  attached_.remove(target);
  peer->out.reset();
}

void MessageEndpoint::fence(Peer& peer, Count& reason) {
  if (peer.out != nullptr && !std::exchange(peer.out->fenced, true)) ++reason;
}

void MessageEndpoint::fan_out(ReplicaSet, Offset at, const void* source, size_t n) {
  region_.store_ring(at, source, n);
  note_stored(at + n);
}

void MessageEndpoint::fan_out_own(ReplicaSet, Offset at, size_t n) { region_.adopt_ring(at, n); }

std::byte* MessageEndpoint::claim(Offset at, size_t n) {
  if (n > ring_bytes_) return nullptr;
  note_stored(at + n);
  return ring_->claim(at, n);
}

void MessageEndpoint::complete_through(ReplicaSet targets, bool own, Offset end) {
  for_each(targets & attached_, [&](ReplicaId id) {
    Peer& peer = *peer_of(id);
    peer.out->flow->extend(end);
    send_writes(peer);
  });
  if (!own) return;
  own_steps_.want(end);
  own_steps_.begin(region_);  // while the frames are on their way
}

void MessageEndpoint::write_commit_cell(ReplicaSet targets, const CommitCell& cell) {
  for_each(targets & attached_, [&](ReplicaId id) {
    Outgoing& out = *peer_of(id)->out;
    out.commit = {cell.term.value, cell.committed.value, cell.trim_to.value, cell.chain};
    out.flow->send_commit_after(dispatcher_.now_ns() + kCommitWaitNs);
  });
}

void MessageEndpoint::send_writes(Peer& peer) {
  Outgoing& out = *peer.out;
  if (out.flow->broken()) fence(peer, counts_.broken);
  if (out.fenced || out.flow->idle()) return;
  // Trims do not wait for a replica without a vote, so our ring may no longer hold its bytes.
  if (stored_end_ > out.flow->persisted() + ring_bytes_) return fence(peer, counts_.broken);
  if (out.flow->probes() > kProbesMax) return fence(peer, counts_.unreachable);
  const uint64_t now_ns = dispatcher_.look_at_clock();
  SendFlow::Write* write = out.flow->next(now_ns);
  if (write == nullptr) return;
  // One burst at a time, so that the other targets and the answers do not wait for a whole window.
  for (size_t count = 1; write != nullptr; ++count) {
    if (write->bytes == peer.connection.piece_bytes())
      prefetch(ring_at(write->at + write->bytes, kPrefetchBytes));
    const uint64_t number = peer.connection.send(peer.write_key,
                                                 {.kind = Kind::write,
                                                  .with_commit = write->with_commit,
                                                  .generation = out.generation,
                                                  .attachment = out.attachment,
                                                  .sequence = write->sequence,
                                                  .at = write->at.value},
                                                 write->with_commit ? view_of(out.commit) : Bytes{},
                                                 ring_at(write->at, write->bytes));
    if (number == 0) break;
    ++(write->number == 0 ? counts_.writes : counts_.repeated);
    out.flow->sent(*write, number);
    write = count < kBurstFrames ? out.flow->next(now_ns) : nullptr;
  }
  dispatcher_.flush();
}

bool MessageEndpoint::take_persisted(Peer& peer, const Frame& frame) {
  const Header& header = frame.header;
  Outgoing* const out = peer.out.get();
  if (out == nullptr || out->fenced || header.generation != out->generation) return false;
  if (header.attachment != out->attachment) return false;
  if (!genuine(peer, peer.write_key, frame)) return false;
  take_cell(peer, load<TargetCellWords>(frame.part), header.number);
  const Arrivals later = frame.rest.empty() ? Arrivals{} : load<Arrivals>(frame.rest);
  out->flow->on_answer(header, frame.rest.empty() ? nullptr : &later, dispatcher_.now_ns());
  return true;
}

size_t MessageEndpoint::poll(std::span<Completion> out) {
  size_t n = 0;
  for_each(attached_, [&](ReplicaId id) {
    Peer& peer = *peer_of(id);
    send_writes(peer);
    if (n == out.size()) return;
    Outgoing& to = *peer.out;
    // If a page of our ring was lost, frames may have carried the zeros that stand in for it (R44).
    if (to.fenced || region_.poisoned()) [[unlikely]] {
      out[n++] = {id, Code::fenced, to.reported, to.reported};
      return detach(id);
    }
    if (to.flow->persisted() == to.reported) return;
    CAISSON_INVARIANT(to.flow->persisted() > to.reported,
                      "a target's persisted offset only rises (P9)");
    to.reported = to.flow->persisted();
    out[n++] = {id, Code::ok, to.reported, to.reported};
  });
  if (n == out.size()) return n;
  if (const Offset* end = own_steps_.poll(region_))
    out[n++] = {options_.self, Code::ok, *end, *end};
  return n;
}

}  // namespace caisson::transport::message
