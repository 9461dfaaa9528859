// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/queue_pair.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "base/invariant.hpp"
#include "base/text.hpp"

namespace caisson::transport::verbs {

namespace {

// After a reset, rxe may still move a queue pair to the error state, because of work that it had
// begun before. So close() may have to repeat the reset.
constexpr int kCloseAttempts = 16;
// A packet that rxe had let in before it saw the reset may be queued after the reset emptied the
// queue. It is never executed, but nothing takes it out either, and destroying the queue pair waits
// 50 seconds for it (Linux 6.12, once in 500 terms). The next reset takes it out.
constexpr int kResets = 2;

}  // namespace

Result<QueuePair> QueuePair::create(const Device& device, ibv_pd* domain, ibv_cq* completions,
                                    const Options& options) {
  ibv_qp_init_attr_ex wanted{};
  wanted.send_cq = wanted.recv_cq = completions;
  wanted.qp_type = IBV_QPT_RC;
  wanted.comp_mask = IBV_QP_INIT_ATTR_PD;
  wanted.pd = domain;
#ifdef CAISSON_HAVE_RDMA_FLUSH
  if (options.flush) {
    wanted.comp_mask |= IBV_QP_INIT_ATTR_SEND_OPS_FLAGS;
    wanted.send_ops_flags = IBV_QP_EX_WITH_RDMA_WRITE | IBV_QP_EX_WITH_RDMA_WRITE_WITH_IMM |
                            IBV_QP_EX_WITH_RDMA_READ | IBV_QP_EX_WITH_FLUSH;
  }
#endif
  QueuePair made;
  // How much an adapter takes inline also depends on the depth, and can only be tried.
  uint32_t inline_bytes = std::max(options.inline_bytes, options.inline_most);
  for (;; inline_bytes = std::max(options.inline_bytes, inline_bytes / 2)) {
    wanted.cap = {options.depth, options.receive_depth, 1, 1, inline_bytes};
    made.pair_.reset(::ibv_create_qp_ex(device.context(), &wanted));
    if (made.pair_ || inline_bytes == options.inline_bytes) break;
  }
  if (!made.pair_) {
    const Code code = errno == EINVAL ? Code::invalid : Code::no_space;
    return fail(
        code, formatted("{} gives no queue pair of {} work requests with {} bytes inline: {}",
                        device.name(), options.depth, options.inline_bytes, std::strerror(errno)));
  }
  made.port_ = device.port();
  made.gid_index_ = device.gid_index();
  made.traffic_class_ = device.traffic_class();
  made.service_level_ = device.service_level();
  made.software_ = device.software();
  made.always_global_ = device.always_global();
  made.partition_index_ = device.partition_index();
  made.own_ = device.address();
  made.once_ = device.connects_once();
  made.inline_bytes_ = std::min(wanted.cap.max_inline_data, inline_bytes);
  made.patience_ = options.patience;
  return made;
}

Code QueuePair::modify(ibv_qp_attr& attributes, int mask) {
  return ::ibv_modify_qp(pair_.get(), &attributes, mask) == 0 ? Code::ok : Code::io;
}

Code QueuePair::reset() {
  ibv_qp_attr attributes{};
  attributes.qp_state = IBV_QPS_RESET;
  return modify(attributes, IBV_QP_STATE);
}

Code QueuePair::begin(unsigned access) {
  ibv_qp_attr attributes{};
  attributes.qp_state = IBV_QPS_INIT;
  attributes.port_num = port_;
  attributes.pkey_index = partition_index_;
  attributes.qp_access_flags = access;
  return modify(attributes, IBV_QP_STATE | IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_ACCESS_FLAGS);
}

Code QueuePair::prepare(unsigned access) {
  prepared_ = begin(access) == Code::ok;
  return prepared_ ? Code::ok : Code::io;
}

Code QueuePair::listen(const Remote& remote, uint32_t psn, unsigned access) {
  if (spent()) return Code::io;
  // A new half is already in RESET, and irdma moves it to the error state if that is requested
  // again.
  if (used_) {
    if (const Code code = reset(); code != Code::ok) return code;
  }
  if (std::exchange(used_, true) || !prepared_) {
    if (const Code code = begin(access); code != Code::ok) return code;
  }

  ibv_qp_attr attributes{};
  attributes.qp_state = IBV_QPS_RTR;
  attributes.path_mtu = std::min(own_.mtu, remote.address.mtu);
  attributes.dest_qp_num = remote.number;
  attributes.rq_psn = psn & kPsnMask;
  reads_ = std::min(own_.reads, remote.address.reads);
  attributes.max_dest_rd_atomic = reads_;
  attributes.min_rnr_timer = 12;  // hardly matters: every message finds a buffer
  attributes.ah_attr.port_num = port_;
  attributes.ah_attr.sl = service_level_;
  attributes.ah_attr.dlid = remote.address.lid;
  // On one subnet of InfiniBand, the LID is enough, unless several functions share it.
  const bool shared = remote.address.lid == own_.lid &&
                      std::memcmp(remote.address.gid.raw, own_.gid.raw, sizeof own_.gid.raw) != 0;
  attributes.ah_attr.is_global = always_global_ || shared ? 1 : 0;
  attributes.ah_attr.grh.dgid = remote.address.gid;
  attributes.ah_attr.grh.sgid_index = gid_index_;
  attributes.ah_attr.grh.hop_limit = 64;
  attributes.ah_attr.grh.traffic_class = traffic_class_;
  return modify(attributes, IBV_QP_STATE | IBV_QP_AV | IBV_QP_PATH_MTU | IBV_QP_DEST_QPN |
                                IBV_QP_RQ_PSN | IBV_QP_MAX_DEST_RD_ATOMIC | IBV_QP_MIN_RNR_TIMER);
}

Code QueuePair::speak(uint32_t psn) {
  CAISSON_INVARIANT(used_, "a half sends only after it has listened");
  ibv_qp_attr attributes{};
  attributes.qp_state = IBV_QPS_RTS;
  attributes.sq_psn = psn & kPsnMask;
  attributes.timeout = patience_.ack_timeout;
  attributes.retry_cnt = patience_.retries;
  attributes.rnr_retry = 7;
  attributes.max_rd_atomic = reads_;
  return modify(attributes, IBV_QP_STATE | IBV_QP_TIMEOUT | IBV_QP_RETRY_CNT | IBV_QP_RNR_RETRY |
                                IBV_QP_SQ_PSN | IBV_QP_MAX_QP_RD_ATOMIC);
}

Code QueuePair::allow(unsigned access) {
  ibv_qp_attr attributes{};
  attributes.qp_access_flags = access;
  return modify(attributes, IBV_QP_ACCESS_FLAGS);
}

Code QueuePair::refuse() { return allow(0); }

Code QueuePair::destroy() {
  if (::ibv_destroy_qp(pair_.get()) != 0) return Code::io;
  pair_.release();  // NOLINT(bugprone-unused-return-value): it is destroyed
  return Code::ok;
}

// A physical adapter has finished with a queue pair when its destruction returns, because the
// memory of the queues is freed next.
Code QueuePair::discard() { return software_ ? close() : destroy(); }

Code QueuePair::close() {
  // An adapter checks the access flags once for each packet, and a packet that has passed may still
  // be on its way to memory. Adapters finish such work before they move to RESET (and rxe waits for
  // its tasks).
  stop();
  if (once_) {
    // With a driver that connects a half only once, a reset proves nothing. Destroying the queue
    // pair does.
    for (int i = 0; i < kResets; ++i) (void)reset();
    return destroy();
  }
  ibv_qp_attr now{};
  ibv_qp_init_attr ignored{};
  int in_reset = 0;  // successful resets in a row
  for (int attempt = 0; attempt < kCloseAttempts; ++attempt) {
    if (const Code code = reset(); code != Code::ok) return code;
    if (::ibv_query_qp(pair_.get(), &now, IBV_QP_STATE, &ignored) != 0) return Code::io;
    in_reset = now.qp_state == IBV_QPS_RESET ? in_reset + 1 : 0;
    if (in_reset == kResets) return Code::ok;
  }
  return Code::io;
}

Code QueuePair::receive(uint64_t id, void* to, uint32_t bytes, uint32_t key) {
  ibv_sge piece{reinterpret_cast<uint64_t>(to), bytes, key};
  ibv_recv_wr request{};
  request.wr_id = id;
  request.sg_list = &piece;
  request.num_sge = bytes == 0 ? 0 : 1;
  ibv_recv_wr* bad = nullptr;
  return ::ibv_post_recv(pair_.get(), &request, &bad) == 0 ? Code::ok : Code::io;
}

void QueuePair::stop() {
  if (!pair_) return;
  used_ = true;
  ibv_qp_attr attributes{};
  attributes.qp_state = IBV_QPS_ERR;
  (void)modify(attributes, IBV_QP_STATE);
}

uint32_t inline_bytes_of(const Device& device) {
  const Owned<ibv_pd> domain(::ibv_alloc_pd(device.context()));
  const Owned<ibv_cq> completions(::ibv_create_cq(device.context(), 1, nullptr, nullptr, 0));
  if (!domain || !completions) return 0;
  const auto half = QueuePair::create(device, domain.get(), completions.get(),
                                      {kWriteDepth, kInlineBytes, false, {}, 1, kInlineMost});
  return half ? half->inline_bytes() : 0;
}

bool tried_to_connect_once(const Device& device) {
  const Owned<ibv_pd> domain(::ibv_alloc_pd(device.context()));
  const Owned<ibv_cq> completions(::ibv_create_cq(device.context(), 1, nullptr, nullptr, 0));
  if (!domain || !completions) return false;
  auto half = QueuePair::create(device, domain.get(), completions.get(), {1, 0, false, {}});
  if (!half || half->begin(0) != Code::ok) return false;
  return half->reset() != Code::ok || half->begin(0) != Code::ok;
}

Result<void> grow_queue(const Device& device, ibv_cq& queue, uint32_t entries) {
  if (std::cmp_less_equal(entries, queue.cqe) ||
      ::ibv_resize_cq(&queue, static_cast<int>(entries)) == 0)
    return {};
  return fail(
      Code::unsupported,
      device.name() + " cannot enlarge a completion queue for a new node: restart this node");
}

}  // namespace caisson::transport::verbs
