// SPDX-License-Identifier: BSD-3-Clause
// A list of work requests that the adapter gets with one doorbell. The list is kept for the next
// one, so that only the fields that change are written.
#pragma once

#include <endian.h>
#include <infiniband/verbs.h>

#include <array>
#include <cstdint>

#include "base/invariant.hpp"
#include "transport/verbs/verbs_format.hpp"

namespace caisson::transport::verbs {

class Requests {
 public:
  // Of one batch: the window, two pieces across the wrap, two flushes or one read of the ring, and
  // the read of `access`.
  static constexpr uint32_t kMax = 8;

  Requests();
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;

  // `id` comes back with the completion of a request that fails, or is signalled.
  void begin(uint64_t id) {
    id_ = id;
    count_ = 0;
  }
  uint32_t count() const { return count_; }

  // The bytes of an inline write need no key, and may change after post().
  void write(const void* from, uint32_t bytes, uint32_t key, RemoteMemory to, bool inlined) {
    add(IBV_WR_RDMA_WRITE, from, bytes, key, to, inlined ? unsigned{IBV_SEND_INLINE} : 0);
  }
  void read(void* into, uint32_t bytes, uint32_t key, RemoteMemory from) {
    add(IBV_WR_RDMA_READ, into, bytes, key, from, 0);
  }
  // RDMA FLUSH of the bytes of the write with this index.
  void flush(uint32_t write) {
    const auto& to = each_[write].wr.rdma;
    add(kFlush, nullptr, pieces_[write].length, 0, {to.remote_addr, to.rkey}, 0);
  }
  // The last write also raises a completion at the target, which carries `mark`.
  void mark_last(uint32_t mark) {
    each_[count_ - 1].opcode = IBV_WR_RDMA_WRITE_WITH_IMM;
    each_[count_ - 1].imm_data = htobe32(mark);
  }
  // The request with this index, and so each later one, begins only after all earlier requests of
  // the connection have completed. Without that, an adapter keeps the order of two requests only if
  // they touch the same bytes of the target (ibv_reg_mr(3)).
  void fence(uint32_t index) { each_[index].send_flags |= IBV_SEND_FENCE; }
  void signal_last() { each_[count_ - 1].send_flags |= IBV_SEND_SIGNALED; }

  // False: the adapter has refused the list.
  [[nodiscard]] bool post(ibv_qp& pair) {
    ibv_send_wr& last = each_[count_ - 1];
    ibv_send_wr* bad = nullptr;
    last.next = nullptr;
    const bool posted = ::ibv_post_send(&pair, each_.data(), &bad) == 0;
    last.next = &last + 1;
    return posted;
  }
  // The same with a doorbell for each request. mlx5 pushes only a single request to the adapter,
  // which has to fetch a list over PCIe.
  [[nodiscard]] bool post_singly(ibv_qp& pair);
  // The same by the interface that has RDMA FLUSH.
  [[nodiscard]] bool post_flushing(ibv_qp& pair);

 private:
  // Older libraries have no number for RDMA FLUSH. post() never sees this one.
  static constexpr ibv_wr_opcode kFlush = IBV_WR_DRIVER1;

  void add(ibv_wr_opcode opcode, const void* local, uint32_t bytes, uint32_t key,
           RemoteMemory remote, unsigned flags) {
    CAISSON_INVARIANT(count_ < kMax, "a batch fits into its list of requests");
    pieces_[count_] = {reinterpret_cast<uint64_t>(local), bytes, key};
    ibv_send_wr& request = each_[count_++];
    request.wr_id = id_;
    request.opcode = opcode;
    request.send_flags = flags;
    request.wr.rdma = {remote.at, remote.key};
  }

  uint64_t id_ = 0;
  uint32_t count_ = 0;
  std::array<ibv_send_wr, kMax> each_{};
  std::array<ibv_sge, kMax> pieces_{};
};

}  // namespace caisson::transport::verbs
