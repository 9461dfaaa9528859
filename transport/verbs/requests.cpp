// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/requests.hpp"

#include <span>

namespace caisson::transport::verbs {

Requests::Requests() {
  for (uint32_t i = 0; i < kMax; ++i) {
    each_[i].sg_list = &pieces_[i];
    each_[i].num_sge = 1;
    each_[i].next = &each_[i] + 1;
  }
}

bool Requests::post_singly(ibv_qp& pair) {
  bool posted = true;
  for (ibv_send_wr& request : std::span(each_).first(count_)) {
    ibv_send_wr* bad = nullptr;
    request.next = nullptr;
    posted = posted && ::ibv_post_send(&pair, &request, &bad) == 0;
    request.next = &request + 1;
  }
  return posted;
}

bool Requests::post_flushing([[maybe_unused]] ibv_qp& pair) {
#ifdef CAISSON_HAVE_RDMA_FLUSH
  ibv_qp_ex* const list = ::ibv_qp_to_qp_ex(&pair);
  ::ibv_wr_start(list);
  for (const ibv_send_wr& request : std::span(each_).first(count_)) {
    const auto [at, key] = request.wr.rdma;
    const ibv_sge& piece = *request.sg_list;
    list->wr_id = request.wr_id;
    // rxe's provider copies inline data, but its kernel looks for them only if their flag is set.
    list->wr_flags = request.send_flags;
    switch (request.opcode) {
      case IBV_WR_RDMA_WRITE: ::ibv_wr_rdma_write(list, key, at); break;
      case IBV_WR_RDMA_WRITE_WITH_IMM:
        ::ibv_wr_rdma_write_imm(list, key, at, request.imm_data);
        break;
      case IBV_WR_RDMA_READ: ::ibv_wr_rdma_read(list, key, at); break;
      default:
        ::ibv_wr_flush(list, key, at, piece.length, IBV_FLUSH_PERSISTENT, IBV_FLUSH_RANGE);
        continue;
    }
    if ((request.send_flags & IBV_SEND_INLINE) != 0) {
      ::ibv_wr_set_inline_data(list, reinterpret_cast<void*>(piece.addr), piece.length);
    } else {
      ::ibv_wr_set_sge(list, piece.lkey, piece.addr, piece.length);
    }
  }
  return ::ibv_wr_complete(list) == 0;
#else
  return false;
#endif
}

}  // namespace caisson::transport::verbs
