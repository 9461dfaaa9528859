// SPDX-License-Identifier: BSD-3-Clause
// Method::target_flush. If neither adapter nor platform makes incoming bytes persistent, as on a
// disk, the target's poller does. The writer marks the end of each batch. The target flushes up to
// there and answers, and only the answer counts. There are buffers for 64 marks and 64 answers: no
// writer marks a 65th batch before the first one is answered.
#include <endian.h>

#include <array>
#include <utility>

#include "base/clock.hpp"
#include "transport/verbs/verbs_endpoint_impl.hpp"

namespace caisson::transport::verbs {

namespace {

// Set in the `wr_id` of an answer. The other bits are the generation of the grant.
constexpr uint64_t kAnswerSent = uint64_t{1} << 63;
constexpr int kWindowTries = 10'000;

}  // namespace

std::vector<std::pair<std::string_view, uint64_t>> VerbsEndpoint::counters() const {
  return {{"batches", counts_.batches},         {"revoked", counts_.revoked},
          {"unreachable", counts_.unreachable}, {"broken", counts_.broken},
          {"reads_late", counts_.reads_late},   {"sessions", counts_.sessions},
          {"flushes", counts_.flushes},         {"wakes", counts_.wakes}};
}

// ---- As target ----------------------------------------------------------------------------------

bool VerbsEndpoint::await_batch(QueuePair& in) const {
  return in.receive(generation_, nullptr, 0, 0) == Code::ok;
}

uint32_t VerbsEndpoint::attend() {
  if (!service_.open) return 0;
  QueuePair& in = peer_of(writer_)->in;
  std::array<ibv_wc, 32> done;
  uint32_t taken = 0;
  bool sound = true;
  int n = 0;
  do {
    n = ::ibv_poll_cq(served_.get(), static_cast<int>(done.size()), done.data());
    for (int i = 0; i < n; ++i) {
      const ibv_wc& wc = done[static_cast<size_t>(i)];
      // A completion of an earlier grant, or of a writer that is gone, needs no answer.
      if ((wc.wr_id & ~kAnswerSent) != generation_) continue;
      if (wc.status != IBV_WC_SUCCESS) {
        service_.open = false;
        return taken;
      }
      if ((wc.wr_id & kAnswerSent) != 0) {
        --service_.answers;
        continue;
      }
      ++taken;
      sound =
          sound && (!service_.flushes || flush_through(be32toh(wc.imm_data))) && await_batch(in);
    }
  } while (n == static_cast<int>(done.size()));
  if (const Offset* persisted = service_.steps.poll(region_)) service_.owed = *persisted;
  if (sound && service_.owed && service_.answers < kBatchesMax) sound = answer(in, *service_.owed);
  if (!sound) {  // the writer notices, and attaches again
    service_.open = false;
    in.stop();
  }
  return taken;
}

// Removes the completions of the closed connection. Otherwise those of the next connection might
// find no room.
void VerbsEndpoint::end_service() {
  service_ = {};
  std::array<ibv_wc, 32> done;
  while (::ibv_poll_cq(served_.get(), static_cast<int>(done.size()), done.data()) > 0) {
  }
}

// Flushes the ring up to the end of the batch that has this mark. False: the mark or the writer's
// window is impossible, or a page of the region is lost.
bool VerbsEndpoint::flush_through(uint32_t mark) {
  if (!service_.begun) {
    uint64_t generation = 0;
    Offset low, high;
    const WindowCell& cell = memory_->slots[writer_.value].window;
    // The writer may be writing the next window right now, so a torn one is read again.
    bool whole = false;
    for (int tries = 0; tries < kWindowTries && !whole; ++tries) {
      whole = window(cell, generation, low, high);
    }
    if (!whole || generation != generation_) return false;
    service_.arrived = Offset{low.value & ~uint64_t{kCacheLineBytes - 1}};
    service_.begun = true;
  }
  const Offset through = marked(mark, service_.arrived);
  const uint64_t bytes = through - service_.arrived;
  if (bytes > ring_bytes_ || region_.poisoned()) return false;
  region_.adopt_ring(service_.arrived, bytes);
  region_.expect_stores_from(through);
  service_.arrived = through;
  service_.steps.want(through);
  ++counts_.flushes;
  return true;
}

bool VerbsEndpoint::answer(QueuePair& in, Offset persisted) {
  Flushed message = flushed(generation_, persisted);
  ibv_sge piece{reinterpret_cast<uint64_t>(&message), sizeof message, 0};
  ibv_send_wr request{};
  request.wr_id = generation_ | kAnswerSent;
  request.sg_list = &piece;
  request.num_sge = 1;
  request.opcode = IBV_WR_SEND;
  request.send_flags =
      static_cast<unsigned>(IBV_SEND_INLINE) | static_cast<unsigned>(IBV_SEND_SIGNALED);
  ibv_send_wr* bad = nullptr;
  if (::ibv_post_send(in.get(), &request, &bad) != 0) return false;
  ++service_.answers;
  service_.owed.reset();
  return true;
}

// ---- As writer ----------------------------------------------------------------------------------

bool VerbsEndpoint::await_answer(Peer& peer, uint32_t slot) {
  return peer.out.pair.receive(work_id(peer.id, peer.out.epoch, slot) | kReceived,
                               &peer.fetched->answers[slot], sizeof(Flushed),
                               peer.own->lkey) == Code::ok;
}

// If a target can no longer answer, because its half is closed or the network has lost the answer
// too often, the writer notices only when it posts something. So it posts a read now and then.
void VerbsEndpoint::look_after_answers(Peer& peer) {
  Outgoing& out = peer.out;
  if (out.answered == out.number || out.count != 0 || out.fenced) {
    out.waits_since_ns = 0;
    return;
  }
  const uint64_t now = monotonic_ns();
  if (out.waits_since_ns == 0) out.waits_since_ns = now;
  if (now - out.waits_since_ns < options_.read_patience_ns) return;
  out.waits_since_ns = 0;
  probe_grant(peer);
}

// Posts a read that fails if the grant has ended. A batch under way does the same.
void VerbsEndpoint::probe_grant(Peer& peer) {
  Outgoing& out = peer.out;
  if (out.fenced || out.count != 0 || out.in_flight + out.loose + 1 > options_.queue_depth) return;
  // The read takes the number of the newest batch, because no batch is under way.
  out.requests.begin(work_id(peer.id, out.epoch, out.number));
  look_at_grant(peer, out.number);
  if (submit(peer)) close_batch(out, out.posted);
}

void VerbsEndpoint::take_answer(Peer& peer, const ibv_wc& wc) {
  Outgoing& out = peer.out;
  const uint32_t slot = number_of_work(wc.wr_id) % kBatchesMax;
  uint64_t generation = 0;
  Offset through;
  const bool ours = wc.byte_len == sizeof(Flushed) &&
                    flushed(peer.fetched->answers[slot], generation, through) &&
                    generation == out.generation && through.value < out.posted + kCacheLineBytes;
  if (!ours || !await_answer(peer, slot)) return lose(out, IBV_WC_GENERAL_ERR);
  out.flushed = std::max(out.flushed, through.value);
  out.settle_answers();
}

}  // namespace caisson::transport::verbs
