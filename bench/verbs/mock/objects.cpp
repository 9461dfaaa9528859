// SPDX-License-Identifier: BSD-3-Clause
// The functions of libibverbs that describe the adapter, and make, change and destroy its objects.
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "bench/verbs/mock/adapter.hpp"
#include "bench/verbs/mock/disorder.hpp"
#include "bench/verbs/mock/plugs.hpp"
#include "bench/verbs/mock/timed_link.hpp"

// The header turns these names into calls of inline functions, which end here.
#undef ibv_query_port
#undef ibv_reg_mr

namespace caisson::mock {

namespace {

constexpr useconds_t kSlowCommandUs = 3'000;
constexpr uint32_t kVendor = 1;  // any but SoftRoCE's, so that it is treated as hardware
constexpr ibv_gid kGid{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1}};

void plug(Adapter& into, const std::string& name) {
  Device& device = into.devices[name];
  device.plugged = true;
  if (device.name[0] != '\0') return;  // other threads may be reading it
  device.node_type = IBV_NODE_CA;
  device.transport_type = IBV_TRANSPORT_IB;
  name.copy(device.name, sizeof device.name - 1);
}

// With the mutex held. The kernel answers each command of a context that is gone with EIO
// (ib_uverbs_write and ib_uverbs_ioctl in Linux's drivers/infiniband/core).
bool refuses(const ibv_context* context) {
  if (gone(context)) errno = EIO;
  return gone(context);
}

bool may_move(ibv_qp_state from, ibv_qp_state to) {
  return to == IBV_QPS_RESET || to == IBV_QPS_ERR || (to == from + 1 && to <= IBV_QPS_RTS);
}

void drop_completions(Pair& pair) {
  place_writes(pair);
  pair.travelling.clear();
  if (timed_link != nullptr) timed_link->forget(pair);
  for (ibv_cq* const queue : {pair.send_cq, pair.recv_cq}) {
    std::erase_if(static_cast<Queue*>(queue)->entries,
                  [&](const Queue::Entry& one) { return one.completion.qp_num == pair.qp_num; });
  }
}

}  // namespace

Adapter& adapter() {
  static Adapter* const one = [] {
    auto* const made = new Adapter;  // other threads may use it while the process ends
    plug(*made, "mock0");
    return made;
  }();
  return *one;
}

}  // namespace caisson::mock

using namespace caisson::mock;  // NOLINT(google-build-using-namespace)

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)

// ---- The adapter ----

void caisson_mock_break(Fault fault) { adapter().fault = fault; }
void caisson_mock_plug(const char* name) {
  const std::lock_guard lock(adapter().mutex);
  plug(adapter(), name);
}
void caisson_mock_narrow(const char* name, unsigned bytes_max) {
  const std::lock_guard lock(adapter().mutex);
  adapter().devices.at(name).bytes_max = bytes_max;
}
void caisson_mock_unplug(const char* name) {
  const std::lock_guard lock(adapter().mutex);
  Device& device = adapter().devices.at(name);
  device.plugged = false;
  device.gid_index ^= 1;
  for (Context* const context : adapter().contexts) context->gone |= context->device == &device;
}
size_t caisson_mock_leftovers() {
  const std::lock_guard lock(adapter().mutex);
  const auto left = [](const auto& one) {
    return !adapter().contexts.contains(static_cast<Context*>(one.second->context));
  };
  return static_cast<size_t>(std::ranges::count_if(adapter().contexts, gone) +
                             std::ranges::count_if(adapter().memories, left) +
                             std::ranges::count_if(adapter().pairs, left));
}

ibv_device** ibv_get_device_list(int* count) {
  const std::lock_guard lock(adapter().mutex);
  auto** const list = new ibv_device* [adapter().devices.size() + 1] {};
  int listed = 0;
  for (auto& [name, device] : adapter().devices) {
    if (device.plugged) list[listed++] = &device;
  }
  if (count != nullptr) *count = listed;
  return list;
}
void ibv_free_device_list(ibv_device** list) { delete[] list; }
const char* ibv_get_device_name(ibv_device* of) { return of->name; }

ibv_context* ibv_open_device(ibv_device* of) {
  const std::lock_guard lock(adapter().mutex);
  if (!static_cast<Device*>(of)->plugged) {
    errno = ENOENT;
    return nullptr;
  }
  const int events = ::eventfd(0, EFD_CLOEXEC);
  return *adapter()
              .contexts
              .insert(new Context{{of, operations(), -1, events, 1, {}, nullptr}, false, false})
              .first;
}
int ibv_close_device(ibv_context* context) {
  const std::lock_guard lock(adapter().mutex);
  ::close(context->async_fd);
  adapter().contexts.erase(static_cast<Context*>(context));
  delete static_cast<Context*>(context);
  return 0;
}

int ibv_query_device(ibv_context* /*context*/, ibv_device_attr* attributes) {
  attributes->vendor_id = kVendor;
  attributes->max_qp_wr = 16'384;
  attributes->max_qp_rd_atom = attributes->max_qp_init_rd_atom = 16;
  return 0;
}
int ibv_query_port(ibv_context* /*context*/, uint8_t port, _compat_ibv_port_attr* compatible) {
  if (port != 1) return EINVAL;
  auto* const attributes = reinterpret_cast<ibv_port_attr*>(compatible);
  attributes->state = IBV_PORT_ACTIVE;
  attributes->active_mtu = IBV_MTU_4096;
  attributes->max_msg_sz = 1U << 30;
  attributes->link_layer = IBV_LINK_LAYER_ETHERNET;
  return 0;
}
// NOLINTNEXTLINE(bugprone-reserved-identifier)
ssize_t _ibv_query_gid_table(ibv_context* context, ibv_gid_entry* entries, size_t /*room*/,
                             uint32_t /*flags*/, size_t /*entry_bytes*/) {
  const std::lock_guard lock(adapter().mutex);
  entries[0] = {kGid, static_cast<Device*>(context->device)->gid_index, 1, IBV_GID_TYPE_ROCE_V2, 0};
  return 1;
}
int ibv_get_async_event(ibv_context* of, ibv_async_event* event) {
  const std::lock_guard lock(adapter().mutex);
  Context& context = *static_cast<Context*>(of);
  errno = context.gone ? EIO : EAGAIN;
  if (!context.gone || std::exchange(context.reported, true)) return -1;
  event->event_type = IBV_EVENT_DEVICE_FATAL;
  return 0;
}
void ibv_ack_async_event(ibv_async_event* /*event*/) {}

// ---- Memory ----

ibv_pd* ibv_alloc_pd(ibv_context* context) { return new ibv_pd{context, 0}; }
int ibv_dealloc_pd(ibv_pd* domain) {
  delete domain;
  return 0;
}

ibv_mr* ibv_reg_mr(ibv_pd* domain, void* at, size_t bytes, int access) {
  const std::lock_guard lock(adapter().mutex);
  if (refuses(domain->context)) return nullptr;
  const uint32_t key = ++adapter().numbers;
  return adapter().memories[key] = new Memory{{domain->context, domain, at, bytes, 0, key, key},
                                              static_cast<unsigned>(access)};
}
ibv_mr* ibv_reg_mr_iova2(ibv_pd* domain, void* at, size_t bytes, uint64_t /*as*/, unsigned access) {
  return ibv_reg_mr(domain, at, bytes, static_cast<int>(access));
}
int ibv_dereg_mr(ibv_mr* memory) {
  const std::lock_guard lock(adapter().mutex);
  adapter().memories.erase(memory->lkey);
  delete static_cast<Memory*>(memory);
  return 0;
}

// ---- Completions ----

ibv_comp_channel* ibv_create_comp_channel(ibv_context* context) {
  return new Channel{{context, ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), 0}, {}};
}
int ibv_destroy_comp_channel(ibv_comp_channel* channel) {
  const std::lock_guard lock(adapter().mutex);
  if (channel->refcnt != 0) return EBUSY;
  ::close(channel->fd);
  delete static_cast<Channel*>(channel);
  return 0;
}

ibv_cq* ibv_create_cq(ibv_context* context, int entries, void* /*own*/, ibv_comp_channel* channel,
                      int /*vector*/) {
  auto* const queue = new Queue{};
  queue->context = context;
  queue->channel = channel;
  queue->cqe = entries;
  const std::lock_guard lock(adapter().mutex);
  if (channel != nullptr) ++channel->refcnt;
  return queue;
}
int ibv_resize_cq(ibv_cq* queue, int entries) {
  const std::lock_guard lock(adapter().mutex);
  if (refuses(queue->context)) return EIO;
  queue->cqe = entries;
  return 0;
}
int ibv_destroy_cq(ibv_cq* queue) {
  const std::lock_guard lock(adapter().mutex);
  if (queue->channel != nullptr) std::erase(static_cast<Channel*>(queue->channel)->events, queue);
  if (refuses(queue->context)) return EIO;
  if (queue->channel != nullptr) --queue->channel->refcnt;
  delete static_cast<Queue*>(queue);
  return 0;
}

// Never waits.
int ibv_get_cq_event(ibv_comp_channel* channel, ibv_cq** queue, void** own) {
  const std::lock_guard lock(adapter().mutex);
  auto& events = static_cast<Channel*>(channel)->events;
  if (eventfd_t count = 0; events.size() <= 1) (void)::eventfd_read(channel->fd, &count);
  if (events.empty()) {
    errno = EAGAIN;
    return -1;
  }
  *queue = events.front();
  *own = nullptr;
  events.pop_front();
  return 0;
}
void ibv_ack_cq_events(ibv_cq* /*queue*/, unsigned /*count*/) {}

// ---- Queue pairs ----

ibv_qp* ibv_create_qp(ibv_pd* domain, ibv_qp_init_attr* wanted) {
  await_command(*domain->context);
  if (wanted->qp_type != IBV_QPT_RC || wanted->cap.max_inline_data > kInlineBytesMax) {
    errno = EINVAL;
    return nullptr;
  }
  const std::lock_guard lock(adapter().mutex);
  if (refuses(domain->context)) return nullptr;
  auto* const pair = new Pair{};
  pair->context = domain->context;
  pair->pd = domain;
  pair->send_cq = wanted->send_cq;
  pair->recv_cq = wanted->recv_cq;
  pair->qp_num = ++adapter().numbers;
  pair->limits = wanted->cap;
  return adapter().pairs[pair->qp_num] = pair;
}
int ibv_destroy_qp(ibv_qp* pair) {
  await_command(*pair->context);
  const std::lock_guard lock(adapter().mutex);
  drop_completions(*static_cast<Pair*>(pair));
  adapter().pairs.erase(pair->qp_num);
  if (adapter().fault == Fault::late_writes)
    adapter().late_write = {static_cast<Pair*>(pair)->written, 2};
  if (refuses(pair->context)) return EIO;
  delete static_cast<Pair*>(pair);
  return 0;
}

int ibv_modify_qp(ibv_qp* of, ibv_qp_attr* attributes, int mask) {
  await_command(*of->context);
  if (adapter().fault == Fault::slow_commands) ::usleep(kSlowCommandUs);
  const std::lock_guard lock(adapter().mutex);
  Pair& pair = *static_cast<Pair*>(of);
  if (refuses(pair.context)) return EIO;
  const bool moves = (mask & IBV_QP_STATE) != 0;
  if (moves && attributes->qp_state == IBV_QPS_RTR && adapter().fault == Fault::no_connections)
    return ENOMEM;
  if (moves ? !may_move(pair.state, attributes->qp_state) : pair.state != IBV_QPS_RTS)
    return EINVAL;
  if ((mask & IBV_QP_ACCESS_FLAGS) != 0) pair.set.qp_access_flags = attributes->qp_access_flags;
  if ((mask & IBV_QP_DEST_QPN) != 0) pair.set.dest_qp_num = attributes->dest_qp_num;
  if ((mask & IBV_QP_RQ_PSN) != 0) pair.set.rq_psn = attributes->rq_psn;
  if ((mask & IBV_QP_SQ_PSN) != 0) pair.set.sq_psn = attributes->sq_psn;
  if (moves) pair.state = attributes->qp_state;
  if (pair.state == IBV_QPS_ERR) break_pair(pair);
  if (pair.state == IBV_QPS_RESET) {
    drop_completions(pair);
    pair.buffers.clear();
    pair.taken = pair.unsignalled = 0;
  }
  return 0;
}
int ibv_query_qp(ibv_qp* pair, ibv_qp_attr* attributes, int /*mask*/, ibv_qp_init_attr* /*made*/) {
  await_command(*pair->context);
  const std::lock_guard lock(adapter().mutex);
  if (refuses(pair->context)) return EIO;
  attributes->qp_state = pair->state;
  return 0;
}
int ibv_query_qp_data_in_order(ibv_qp* pair, ibv_wr_opcode /*opcode*/, uint32_t /*flags*/) {
  await_command(*pair->context);
  return reorders() ? 0 : 1;
}

// NOLINTEND(readability-inconsistent-declaration-parameter-name)
