// SPDX-License-Identifier: BSD-3-Clause
#include "bench/verbs/mock/disorder.hpp"

#include <algorithm>
#include <cstring>

namespace caisson::mock {

namespace {

bool writes(const Travelling& one) {
  return one.request.opcode == IBV_WR_RDMA_WRITE ||
         one.request.opcode == IBV_WR_RDMA_WRITE_WITH_IMM;
}

bool completes_at_target(const Travelling& one) {
  return one.request.opcode == IBV_WR_SEND || one.request.opcode == IBV_WR_RDMA_WRITE_WITH_IMM;
}

bool has_to_follow(const Travelling& later, const Travelling& earlier) {
  if ((later.request.send_flags & IBV_SEND_FENCE) != 0) return true;
  const uint64_t at = later.request.wr.rdma.remote_addr;
  const uint64_t written = earlier.request.wr.rdma.remote_addr;
  return writes(earlier) && at < written + earlier.piece.length &&
         written < at + later.piece.length;
}

// Null: no request of this connection can arrive now.
Travelling* last_that_can_arrive(Pair& pair, double now_ns) {
  Travelling* last = nullptr;
  for (auto next = pair.travelling.begin(); next != pair.travelling.end(); ++next) {
    const auto holds_up = [&](const Travelling& earlier) { return has_to_follow(*next, earlier); };
    if (std::any_of(pair.travelling.begin(), next, holds_up)) break;
    if (!next->status && next->arrives_ns <= now_ns) last = &*next;
  }
  return last;
}

// The bytes of a marked write arrive as those of any other. Its mark follows when it completes.
void arrive(Pair& pair, Travelling& one) {
  ibv_send_wr request = one.request;
  if (writes(one)) request.opcode = IBV_WR_RDMA_WRITE;
  one.status = request.opcode == IBV_WR_SEND ? IBV_WC_SUCCESS : carry_out(pair, request, one.due);
}

void complete_in_order(Pair& pair) {
  for (; !pair.travelling.empty() && pair.travelling.front().status; pair.travelling.pop_front()) {
    const Travelling& one = pair.travelling.front();
    ibv_wc_status status = one.status.value_or(IBV_WC_GENERAL_ERR);
    if (pair.state == IBV_QPS_ERR) status = IBV_WC_WR_FLUSH_ERR;
    if (status == IBV_WC_SUCCESS && completes_at_target(one))
      status = carry_out(pair, one.request, one.due);
    finish(pair, one.request, status, one.due);
  }
}

}  // namespace

void send_on_any_path(Pair& pair, const ibv_send_wr& request, const Due& due, double arrives_ns) {
  pair.travelling.push_back({request, *request.sg_list, {}, due, arrives_ns, std::nullopt});
  Travelling& one = pair.travelling.back();
  one.request.sg_list = &one.piece;
  if ((request.send_flags & IBV_SEND_INLINE) == 0) return;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the interface passes addresses as numbers
  std::memcpy(one.inlined.data(), reinterpret_cast<void*>(one.piece.addr), one.piece.length);
  one.piece.addr = reinterpret_cast<uint64_t>(one.inlined.data());
}

void let_one_arrive(double now_ns) {
  const bool idle = std::ranges::all_of(
      adapter().pairs, [](const auto& each) { return each.second->travelling.empty(); });
  for (const auto& [number, pair] : adapter().pairs) {
    if (idle) place_writes(*pair);
    if (Travelling* const next = last_that_can_arrive(*pair, now_ns)) arrive(*pair, *next);
    complete_in_order(*pair);
  }
}

void place_writes(Pair& target) {
  for (const Unplaced& write : target.unplaced) std::ranges::copy(write.bytes, write.at);
  target.unplaced.clear();
}

}  // namespace caisson::mock
