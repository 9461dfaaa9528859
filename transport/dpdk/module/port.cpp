// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/port.hpp"

#include <rte_dev.h>
#include <rte_flow.h>
#include <rte_malloc.h>
#include <unistd.h>

#include <algorithm>

namespace caisson::transport::dpdk {

namespace {

bool is_memif(const std::string& name) { return name.starts_with("net_memif"); }
bool is_af_packet(const std::string& name) { return name.starts_with("net_af_packet"); }

// These two drivers refuse a large MTU, and take the size of their buffers as an argument instead.
std::string with_sizes(std::string port, const DeviceOptions& options) {
  const auto suggest = [&](const std::string& key, uint32_t value) {
    if (port_argument(port, key).empty()) port += ',' + key + '=' + std::to_string(value);
  };
  const uint32_t bytes = buffer_bytes_of(options.dpdk.mtu);
  if (is_memif(port)) suggest("bsize", bytes);
  if (is_af_packet(port)) {
    suggest("framesz", bytes);
    suggest("blocksz", std::max(bytes, 4096u));
    suggest("framecnt", kDescriptors);
    suggest("qpairs", options.pollers);
  }
  return port;
}

// RTE_MAX_ETHPORTS: the device has no port.
uint16_t first_port_of(const std::string& device) {
  uint16_t id = rte_eth_find_next(0);
  for (; id < RTE_MAX_ETHPORTS; id = rte_eth_find_next(id + 1)) {
    rte_eth_dev_info info{};
    if (rte_eth_dev_info_get(id, &info) == 0 && device == rte_dev_name(info.device)) break;
  }
  return id;
}

// DPDK aborts the process if it has no memory for its table of ports.
bool has_room_for_tables() {
  void* const room =
      rte_malloc_socket(nullptr, size_t{1} << 20, 0, static_cast<int>(rte_socket_id()));
  rte_free(room);
  return room != nullptr;
}

}  // namespace

Port::~Port() {
  stop();
  if (info_.device != nullptr) {
    (void)rte_eth_dev_close(id_);
    (void)rte_dev_remove(info_.device);  // so that the next engine can probe it
  }
  runtime_.memif().remove(*this);
}

tl::unexpected<Error> Port::refused(const std::string& what, int error) const {
  return fail(error == -ENOMEM ? Code::no_space : Code::io,
              "the DPDK port " + name_ + " " + what + ": " + rte_strerror(-error) +
                  runtime_.complaints() +
                  ". Check dpdk.ports and dpdk.mtu, and run caisson doctor --config");
}

Result<void> Port::probe(const std::string& port, const DeviceOptions& options) {
  name_ = pci_address(port).empty() ? port_name(port) : pci_address(port);
  if (first_port_of(name_) != RTE_MAX_ETHPORTS) {
    return fail(Code::busy, "the DPDK port " + name_ +
                                " is in use in this process: give each engine ports of its own");
  }
  const std::string arguments = name_ + port.substr(port_name(port).size());
  if (rte_dev_probe(with_sizes(arguments, options).c_str()) == 0) id_ = first_port_of(name_);
  if (id_ != RTE_MAX_ETHPORTS && rte_eth_dev_info_get(id_, &info_) == 0) return {};
  return fail(Code::not_found, "no driver of DPDK takes the port " + port + runtime_.complaints() +
                                   ". caisson doctor --config says what is missing");
}

Result<void> Port::configure(const DeviceOptions& options, rte_mempool* pool) {
  // Both ends of a memif must have the same number of queues, but nodes may differ in their
  // pollers.
  const uint32_t wanted = is_memif(name_) ? 1 : options.pollers;
  queues_ = std::min({static_cast<uint16_t>(wanted), info_.max_rx_queues, info_.max_tx_queues});
  if (name_.starts_with("net_af_") && queues_ < info_.max_rx_queues) {
    return fail(Code::invalid, "the DPDK port " + name_ +
                                   " has more queues than this node has pollers, so packets would "
                                   "go unread: leave out qpairs and queue_count");
  }
  shared_ = queues_ < options.pollers || is_memif(name_);
  locks_ = std::vector<Lock>(queues_);
  rte_eth_conf conf{};
  conf.rxmode.mtu = is_memif(name_) || is_af_packet(name_) ? RTE_ETHER_MTU : options.dpdk.mtu;
  int error = rte_eth_dev_configure(id_, queues_, queues_, &conf);
  if (error != 0) return refused("refuses its configuration", error);
  // Some drivers, such as ENA's, pass the MTU to the adapter only in this call.
  if (conf.rxmode.mtu > RTE_ETHER_MTU)
    (void)rte_eth_dev_set_mtu(id_, static_cast<uint16_t>(conf.rxmode.mtu));
  uint16_t receiving = kDescriptors, sending = kDescriptors;
  error = rte_eth_dev_adjust_nb_rx_tx_desc(id_, &receiving, &sending);
  const auto node = static_cast<unsigned>(pool->socket_id);
  for (uint16_t queue = 0; error == 0 && queue < queues_; ++queue) {
    error = rte_eth_rx_queue_setup(id_, queue, receiving, node, nullptr, pool);
    if (error == 0) error = rte_eth_tx_queue_setup(id_, queue, sending, node, nullptr);
  }
  if (error != 0) return refused("has no queues", error);
  rte_ether_addr mac{};
  if (error = rte_eth_macaddr_get(id_, &mac); error != 0) return refused("has no address", error);
  for (const uint8_t byte : mac.addr_bytes) mac_ = mac_ << 8 | byte;
  return {};
}

Result<void> Port::open(const std::string& port, const DeviceOptions& options, rte_mempool* pool) {
  // The keeper comes first, because a memif server accepts clients as soon as it is probed.
  const bool client = is_memif(port) && port_argument(port, "role") != "server";
  name_ = port_name(port);
  if (!has_room_for_tables())
    return refused("finds no huge page on NUMA node " + std::to_string(rte_socket_id()), -ENOMEM);
  if (const int error = is_memif(port) ? runtime_.memif().add(*this, port) : 0; error != 0) {
    return refused("gets no socket", error);
  }
  if (auto probed = probe(port, options); !probed) return probed;
  if (auto configured = configure(options, pool); !configured) return configured;
  if (client) return {};  // the keeper starts it once its server is there
  if (const int error = start(); error != 0) return refused("does not start", error);
  steer(options);
  return {};
}

// Asks the adapter to put each poller's packets into its queue. If the adapter cannot do that, the
// pollers hand them over.
void Port::steer(const DeviceOptions& options) const {
  for (uint32_t poller = 1; queues_ > 1 && poller < options.pollers; ++poller) {
    rte_flow_attr incoming{};
    incoming.ingress = 1;
    rte_flow_item_udp udp{}, mask{};
    udp.hdr.dst_port = rte_cpu_to_be_16(static_cast<uint16_t>(options.dpdk.udp_port + poller));
    mask.hdr.dst_port = UINT16_MAX;
    const rte_flow_item pattern[] = {{RTE_FLOW_ITEM_TYPE_ETH, nullptr, nullptr, nullptr},
                                     {RTE_FLOW_ITEM_TYPE_IPV4, nullptr, nullptr, nullptr},
                                     {RTE_FLOW_ITEM_TYPE_UDP, &udp, nullptr, &mask},
                                     {RTE_FLOW_ITEM_TYPE_END, nullptr, nullptr, nullptr}};
    const rte_flow_action_queue queue{queue_of(poller)};
    const rte_flow_action actions[] = {{RTE_FLOW_ACTION_TYPE_QUEUE, &queue},
                                       {RTE_FLOW_ACTION_TYPE_END, nullptr}};
    rte_flow_error error{};
    if (rte_flow_create(id_, &incoming, pattern, actions, &error) == nullptr) return;
  }
}

int Port::start() {
  const int error = rte_eth_dev_start(id_);
  started_ = error == 0;
  return error;
}

bool Port::stop() {
  if (started_) (void)rte_eth_dev_stop(id_);
  return std::exchange(started_, false);
}

void Port::suspend() {
  suspended_.store(true);
  for (Lock& lock : locks_) {
    while (lock.taken.exchange(true, std::memory_order_acquire)) usleep(10);
  }
}

void Port::resume() {
  for (uint16_t queue = 0; queue < queues_; ++queue) unlock(queue);
  suspended_.store(false);
}

PortState Port::state() const {
  rte_eth_link link{};
  const bool up =
      started_ && rte_eth_link_get_nowait(id_, &link) == 0 && link.link_status == RTE_ETH_LINK_UP;
  return {name_, info_.driver_name, up, queues_};
}

uint16_t Port::receive(uint32_t poller, std::span<rte_mbuf*> out) {
  const uint16_t queue = queue_of(poller);
  if (!try_lock(queue)) return 0;
  const uint16_t count =
      started_ ? rte_eth_rx_burst(id_, queue, out.data(), static_cast<uint16_t>(out.size())) : 0;
  unlock(queue);
  if (count != 0 && !received_.load(std::memory_order_relaxed))
    received_.store(true, std::memory_order_relaxed);
  return count;
}

uint16_t Port::send(uint32_t poller, std::span<rte_mbuf*> packets) {
  const uint16_t queue = queue_of(poller);
  if (!try_lock(queue)) return 0;
  const uint16_t count =
      started_ ? rte_eth_tx_burst(id_, queue, packets.data(), static_cast<uint16_t>(packets.size()))
               : 0;
  unlock(queue);
  return count;
}

}  // namespace caisson::transport::dpdk
