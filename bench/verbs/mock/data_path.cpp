// SPDX-License-Identifier: BSD-3-Clause
// Carries out work requests, hands out their completions, and counts both.
#include <sys/eventfd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <utility>

#include "bench/verbs/mock/adapter.hpp"
#include "bench/verbs/mock/counts.hpp"
#include "bench/verbs/mock/disorder.hpp"
#include "bench/verbs/mock/timed_link.hpp"

namespace caisson::mock {

namespace {

constexpr uint32_t kPacketNumbers = 1U << 24;

[[gnu::tls_model("initial-exec")]] thread_local Counts* counted = nullptr;

uint32_t bytes_of(const ibv_send_wr& request) {
  return request.num_sge == 0 ? 0 : request.sg_list->length;
}
uint32_t packets_of(uint32_t bytes) { return std::max(1U, (bytes + kMtuBytes - 1) / kMtuBytes); }

void complete(ibv_cq& of, const ibv_wc& completion, uint32_t frees, double due_ns = 0) {
  auto& queue = static_cast<Queue&>(of);
  if (std::ssize(queue.entries) == queue.cqe) {
    std::fputs("mock0: a completion queue has overflowed\n", stderr);
    std::abort();
  }
  queue.entries.push_back({completion, frees, due_ns});
  if (!std::exchange(queue.armed, false) || adapter().fault == Fault::no_events) return;
  static_cast<Channel*>(queue.channel)->events.push_back(&queue);
  (void)::eventfd_write(queue.channel->fd, 1);
}

ibv_wc completion_of(const Pair& pair, uint64_t id, ibv_wc_status status) {
  ibv_wc made{};
  made.wr_id = id;
  made.status = status;
  made.qp_num = pair.qp_num;
  return made;
}

// Null: `pair` may not use these bytes in this way.
void* reach(const Pair& pair, const ibv_sge& piece, unsigned access) {
  const auto found = adapter().memories.find(piece.lkey);
  if (found == adapter().memories.end()) return nullptr;
  const Memory& memory = *found->second;
  const uint64_t offset = piece.addr - reinterpret_cast<uint64_t>(memory.addr);
  const bool allowed = memory.pd == pair.pd && (memory.access & access) == access &&
                       offset <= memory.length && piece.length <= memory.length - offset;
  return allowed ? static_cast<char*>(memory.addr) + offset : nullptr;
}

// Null: nobody takes the packets of `from`.
Pair* other_half(const Pair& from) {
  if (adapter().fault == Fault::reused_numbers) {
    for (const auto& [number, to] : adapter().pairs) {
      if (to->state == IBV_QPS_RTS && to->set.dest_qp_num == from.qp_num) return to;
    }
  }
  const auto found = adapter().pairs.find(from.set.dest_qp_num);
  if (found == adapter().pairs.end()) return nullptr;
  Pair& to = *found->second;
  const bool listens = !gone(to.context) && (to.state == IBV_QPS_RTR || to.state == IBV_QPS_RTS) &&
                       to.set.dest_qp_num == from.qp_num && to.set.rq_psn == from.set.sq_psn;
  return listens ? &to : nullptr;
}

bool too_large(const Pair& pair, uint32_t bytes) {
  const uint32_t bytes_max = static_cast<const Device*>(pair.context->device)->bytes_max;
  return bytes_max != 0 && bytes > bytes_max;
}

ibv_wc_status receive(Pair& to, const ibv_send_wr& request, const void* local, const Due& due) {
  if (to.buffers.empty()) return IBV_WC_RNR_RETRY_EXC_ERR;
  const Pair::Buffer buffer = to.buffers.front();
  if (request.opcode == IBV_WR_SEND) {
    void* const into = reach(to, buffer.piece, IBV_ACCESS_LOCAL_WRITE);
    if (into == nullptr || buffer.piece.length < bytes_of(request)) return IBV_WC_REM_OP_ERR;
    std::memcpy(into, local, bytes_of(request));
  }
  to.buffers.pop_front();
  ibv_wc done = completion_of(to, buffer.id, IBV_WC_SUCCESS);
  done.byte_len = bytes_of(request);
  done.imm_data = request.imm_data;
  complete(*to.recv_cq, done, 0, due.at_target_ns);
  return IBV_WC_SUCCESS;
}

// After a read or a write has been carried out.
void commit_fault(const Pair& from, Pair& to, const ibv_send_wr& request, void* remote) {
  const Fault fault = adapter().fault;
  if (fault == Fault::none) return;
  auto& late = adapter().late_write;
  if (from.pd == to.pd && late.drains != 0 && --late.drains == 0 &&
      adapter().memories.contains(late.place.lkey))
    ++*reinterpret_cast<char*>(late.place.addr);
  const uint32_t bytes = bytes_of(request);
  if (request.opcode == IBV_WR_RDMA_READ || bytes <= 64) return;
  to.written = {request.wr.rdma.remote_addr, bytes, request.wr.rdma.rkey};
  if (fault == Fault::torn_writes ||
      (fault == Fault::torn_unmarked_writes && request.opcode == IBV_WR_RDMA_WRITE))
    static_cast<uint64_t*>(remote)[bytes / 16] = 0;
}

int post_at(double now_ns, ibv_qp* of, ibv_send_wr* request, ibv_send_wr** bad) {
  const std::lock_guard lock(adapter().mutex);
  Pair& pair = *static_cast<Pair*>(of);
  if (gone(pair.context)) return 0;  // the doorbell is plain memory now
  const bool alone = request->next == nullptr;
  if (timed_link != nullptr) timed_link->advance(now_ns);
  for (; request != nullptr; request = request->next) {
    *bad = request;
    const bool inlined = (request->send_flags & IBV_SEND_INLINE) != 0;
    if (pair.state < IBV_QPS_RTS || request->num_sge != 1 ||
        (inlined && bytes_of(*request) > pair.limits.max_inline_data)) {
      return EINVAL;
    }
    if (pair.taken == pair.limits.max_send_wr) return ENOMEM;
    ++pair.taken;
    if (timed_link != nullptr) {
      timed_link->post(pair, *request, alone, now_ns);
    } else if (reorders()) {
      send_on_any_path(pair, *request, {}, 0);
    } else {
      execute(pair, *request, {});
    }
  }
  return 0;
}

int post_send(ibv_qp* pair, ibv_send_wr* first, ibv_send_wr** bad) {
  if (timed_link == nullptr) return post_at(0, pair, first, bad);
  const double cost_ns = timed_link->profile.post_ns;
  const int error = post_at(timed_link->clocks.enter() + cost_ns, pair, first, bad);
  timed_link->clocks.leave(cost_ns);
  return error;
}

int post_receive(ibv_qp* of, ibv_recv_wr* request, ibv_recv_wr** bad) {
  const std::lock_guard lock(adapter().mutex);
  Pair& pair = *static_cast<Pair*>(of);
  for (; request != nullptr; request = request->next) {
    *bad = request;
    if (pair.state == IBV_QPS_RESET) return EINVAL;
    if (pair.buffers.size() == pair.limits.max_recv_wr) return ENOMEM;
    pair.buffers.push_back({request->wr_id, request->num_sge != 0 ? *request->sg_list : ibv_sge{}});
  }
  if (pair.state == IBV_QPS_ERR) break_pair(pair);
  return 0;
}

int poll_at(double now_ns, ibv_cq* queue, int room, ibv_wc* out) {
  const std::lock_guard lock(adapter().mutex);
  if (timed_link != nullptr) timed_link->advance(now_ns);
  if (reorders()) let_one_arrive(now_ns);
  auto& entries = static_cast<Queue*>(queue)->entries;
  int count = 0;
  for (; count < room && !entries.empty() && entries.front().due_ns <= now_ns;
       entries.pop_front()) {
    out[count++] = entries.front().completion;
    adapter().pairs.at(entries.front().completion.qp_num)->taken -= entries.front().frees;
  }
  return count;
}

int poll_queue(ibv_cq* queue, int room, ibv_wc* out) {
  if (timed_link == nullptr) return poll_at(std::numeric_limits<double>::max(), queue, room, out);
  const int count = poll_at(timed_link->clocks.enter(), queue, room, out);
  timed_link->clocks.leave(timed_link->profile.poll_ns);
  return count;
}

int arm(ibv_cq* queue, int /*solicited_only*/) {
  const std::lock_guard lock(adapter().mutex);
  static_cast<Queue*>(queue)->armed = queue->channel != nullptr;
  return 0;
}

// The answer to a read also acknowledges the writes before it.
void count_frames(const ibv_send_wr& request, Counts& counts) {
  const uint32_t bytes = bytes_of(request);
  const uint64_t frames = uint64_t{packets_of(bytes)} * kFrameBytes + (bytes + 3) / 4 * 4;
  if (request.opcode == IBV_WR_RDMA_READ) {
    counts.bytes_out += kFrameBytes + kPlaceBytes;
    counts.bytes_back += frames + uint64_t{std::min(packets_of(bytes), 2U)} * kAckBytes;
    return;
  }
  counts.bytes_out += frames + (request.opcode != IBV_WR_SEND ? kPlaceBytes : 0) +
                      (request.opcode == IBV_WR_RDMA_WRITE_WITH_IMM ? kMarkBytes : 0);
  if (request.next == nullptr) counts.bytes_back += kFrameBytes + kAckBytes;
}

[[gnu::noipa]] int uncounted_post(ibv_qp* pair, ibv_send_wr* first, ibv_send_wr** bad) {
  ++counted->doorbells;
  for (const ibv_send_wr* request = first; request != nullptr; request = request->next) {
    ++counted->requests;
    counted->inline_requests += (request->send_flags & IBV_SEND_INLINE) != 0 ? 1 : 0;
    count_frames(*request, *counted);
  }
  static_cast<Queue*>(pair->send_cq)->early = true;
  return post_send(pair, first, bad);
}

// The first look after a doorbell finds nothing, as on any network. The engine would otherwise take
// a shortcut that only shared memory allows.
[[gnu::noipa]] int uncounted_poll(ibv_cq* queue, int room, ibv_wc* out) {
  const bool early = std::exchange(static_cast<Queue*>(queue)->early, false);
  const int count = early ? 0 : poll_queue(queue, room, out);
  ++counted->polls;
  counted->completions += static_cast<uint64_t>(count);
  return count;
}

}  // namespace

void count_into(Counts* counts) { counted = counts; }

ibv_wc_status carry_out(Pair& from, const ibv_send_wr& request, const Due& due) {
  if (from.state == IBV_QPS_ERR) return IBV_WC_WR_FLUSH_ERR;
  const bool reads = request.opcode == IBV_WR_RDMA_READ;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the interface passes addresses as numbers
  auto* local = reinterpret_cast<void*>(request.sg_list->addr);
  if ((request.send_flags & IBV_SEND_INLINE) == 0)
    local = reach(from, *request.sg_list, reads ? unsigned{IBV_ACCESS_LOCAL_WRITE} : 0);
  if (local == nullptr) return IBV_WC_LOC_PROT_ERR;
  Pair* const to = other_half(from);
  if (to == nullptr) return IBV_WC_RETRY_EXC_ERR;
  const uint32_t bytes = bytes_of(request);
  if (too_large(from, bytes) || too_large(*to, bytes)) return IBV_WC_RETRY_EXC_ERR;
  to->set.rq_psn = from.set.sq_psn = (from.set.sq_psn + packets_of(bytes)) % kPacketNumbers;
  if (request.opcode != IBV_WR_RDMA_WRITE) place_writes(*to);
  if (request.opcode == IBV_WR_SEND) return receive(*to, request, local, due);
  const unsigned right = reads ? IBV_ACCESS_REMOTE_READ : IBV_ACCESS_REMOTE_WRITE;
  void* const remote =
      reach(*to, {request.wr.rdma.remote_addr, bytes, request.wr.rdma.rkey}, right);
  if (remote == nullptr || (to->set.qp_access_flags & right) == 0) {
    break_pair(*to);
    return IBV_WC_REM_ACCESS_ERR;
  }
  if (request.opcode == IBV_WR_RDMA_WRITE && reorders()) {
    const char* const first = static_cast<const char*>(local);
    to->unplaced.push_back({static_cast<char*>(remote), {first, first + bytes}});
    return IBV_WC_SUCCESS;
  }
  std::atomic_thread_fence(std::memory_order_seq_cst);  // a read comes after the earlier writes
  std::memcpy(reads ? local : remote, reads ? remote : local, bytes);
  commit_fault(from, *to, request, remote);
  return request.opcode == IBV_WR_RDMA_WRITE_WITH_IMM ? receive(*to, request, local, due)
                                                      : IBV_WC_SUCCESS;
}

void execute(Pair& pair, const ibv_send_wr& request, const Due& due) {
  finish(pair, request, carry_out(pair, request, due), due);
}

void finish(Pair& pair, const ibv_send_wr& request, ibv_wc_status status, const Due& due) {
  ++pair.unsignalled;
  if (status != IBV_WC_SUCCESS || (request.send_flags & IBV_SEND_SIGNALED) != 0) {
    complete(*pair.send_cq, completion_of(pair, request.wr_id, status),
             std::exchange(pair.unsignalled, 0), due.at_sender_ns);
  }
  if (status != IBV_WC_SUCCESS) break_pair(pair);
}

void break_pair(Pair& pair) {
  pair.state = IBV_QPS_ERR;
  for (const Pair::Buffer& buffer : std::exchange(pair.buffers, {}))
    complete(*pair.recv_cq, completion_of(pair, buffer.id, IBV_WC_WR_FLUSH_ERR), 0);
}

ibv_context_ops operations() {
  ibv_context_ops all{};
  all.post_send = [](ibv_qp* pair, ibv_send_wr* first, ibv_send_wr** bad) {
    return (counted != nullptr ? uncounted_post : post_send)(pair, first, bad);
  };
  all.poll_cq = [](ibv_cq* queue, int room, ibv_wc* out) {
    return (counted != nullptr ? uncounted_poll : poll_queue)(queue, room, out);
  };
  all.post_recv = post_receive;
  all.req_notify_cq = arm;
  return all;
}

}  // namespace caisson::mock
