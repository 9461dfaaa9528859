// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/port.hpp"

#include <rte_malloc.h>
#include <unistd.h>

#include <algorithm>

#include "transport/dpdk/packet_format.hpp"
#include "transport/ipv4.hpp"

namespace caisson::transport::dpdk {

namespace {

constexpr std::chrono::milliseconds kRestartPause{500};
// Covers several answers of a rival, and lets the end of a trouble show within a second.
constexpr std::chrono::milliseconds kSightingLasts{700};
// A rival that pauses for longer than a sighting lasts must not be forgotten.
constexpr std::chrono::seconds kRivalIsAskedFor{30};

// DPDK aborts the process if it has no memory for its table of ports.
bool has_room_for_tables() {
  void* const room =
      rte_malloc_socket(nullptr, size_t{1} << 20, 0, static_cast<int>(rte_socket_id()));
  rte_free(room);
  return room != nullptr;
}

std::string mac_text(uint64_t mac) {
  std::string text;
  for (int shift = 44; shift >= 0; shift -= 4) {
    text += "0123456789abcdef"[mac >> shift & 0xf];
    if (shift % 8 == 0 && shift != 0) text += ':';
  }
  return text;
}

}  // namespace

Port::Port(Runtime& runtime, const std::string& port, const DeviceOptions& options,
           rte_mempool& pool)
    : runtime_(runtime),
      port_(port),
      pool_(pool),
      device_(std::in_place, runtime, port, options, pool),
      locks_(options.pollers) {}

Port::~Port() {
  runtime_.ports().erase(this);
  device_.reset();
  runtime_.memif().remove(*this);
}

Result<void> Port::open() {
  if (!has_room_for_tables()) {
    return device_->refused("finds no huge page on NUMA node " + std::to_string(rte_socket_id()),
                            -ENOMEM);
  }
  // The keeper comes first, because a memif server accepts clients as soon as it is probed.
  if (const int error = is_memif(port_) ? runtime_.memif().add(*this, port_) : 0; error != 0)
    return device_->refused("gets no socket", error);
  if (auto opened = device_->open(); !opened) return opened;
  // The keeper starts a client once its server is there.
  const bool client = is_memif(port_) && port_argument(port_, "role") != "server";
  if (auto started = client ? Result<void>{} : start(); !started) return started;
  queues_ = device_->queues();
  mac_ = device_->mac();
  runtime_.ports().insert(this);
  publish();
  return {};
}

void Port::suspend() {
  suspended_.store(true);
  for (Lock& lock : locks_) {
    while (lock.taken.exchange(true, std::memory_order_acquire)) usleep(10);
  }
}

void Port::resume() {
  for (Lock& lock : locks_) lock.taken.store(false, std::memory_order_release);
  suspended_.store(false);
}

template <class Burst>
uint16_t Port::with_queue(uint32_t poller, Burst burst) {
  if (suspended_.load(std::memory_order_relaxed)) return 0;
  const uint32_t queues = std::max<uint32_t>(queues_.load(std::memory_order_relaxed), 1);
  const auto queue = static_cast<uint16_t>(poller < queues ? poller : poller % queues);
  if (locks_[queue].taken.exchange(true, std::memory_order_acquire)) return 0;
  // A restart before the lock was taken may have left fewer queues.
  const bool usable = device_->started() && queue < device_->queues();
  const uint16_t count = usable ? burst(device_->id(), queue) : 0;
  locks_[queue].taken.store(false, std::memory_order_release);
  return count;
}

uint16_t Port::receive(uint32_t poller, std::span<rte_mbuf*> out) {
  const uint16_t count = with_queue(poller, [&](uint16_t id, uint16_t queue) {
    return rte_eth_rx_burst(id, queue, out.data(), static_cast<uint16_t>(out.size()));
  });
  if (count != 0 && !received_.load(std::memory_order_relaxed))
    received_.store(true, std::memory_order_relaxed);
  return count;
}

uint16_t Port::send(uint32_t poller, std::span<rte_mbuf*> packets) {
  return with_queue(poller, [&](uint16_t id, uint16_t queue) {
    return rte_eth_tx_burst(id, queue, packets.data(), static_cast<uint16_t>(packets.size()));
  });
}

void Port::Sighting::renew(Clock::time_point now) {
  const uint64_t seen = noted.exchange(0);
  if (seen != 0) ends_at = now + kSightingLasts;
  // The first value stays, so that the sentence about it does not change.
  if (value == 0 || now >= ends_at) value = seen;
}

void Port::look_after() {
  const KernelInterface* const interface = device_->interface();
  const auto kernel = interface != nullptr ? interface->state() : KernelInterface::State{};
  needs_restart_ |= device_->has_asked_for_reset() || kernel.replaced;
  const auto now = Clock::now();
  if (needs_restart_ && now >= restart_at_ && (interface == nullptr || kernel.up)) restart();
  rival_.renew(now);
  cut_.renew(now);
  if (rival_.value != 0) asks_rival_until_ = now + kRivalIsAskedFor;
  if (now < asks_rival_until_) ask_rival();
  publish();
}

void Port::restart() {
  publish();
  suspend();
  const Result<void> restarted = device_->restart();
  if (restarted) queues_ = device_->queues();
  if (restarted && device_->mac() != mac()) {
    former_mac_ = mac();
    mac_ = device_->mac();
  }
  resume();
  needs_restart_ = !restarted;
  restart_failure_ = restarted ? "" : restarted.error().message;
  restart_at_ = Clock::now() + kRestartPause;
}

// An ARP probe (RFC 5227) has no sender's address, so it changes no host's table. The rival answers
// for as long as it has the address.
void Port::ask_rival() {
  rte_mbuf* buffer = rte_pktmbuf_alloc(&pool_);
  if (buffer == nullptr) return;
  const auto own = parse_ipv4_interface(device_->options().dpdk.address).value_or(Ipv4Interface{});
  write_arp(reinterpret_cast<std::byte*>(rte_pktmbuf_append(buffer, kArpPacketBytes)), {mac(), 0},
            {kBroadcastMac, own.address});
  if (send(0, {&buffer, 1}) == 0) rte_pktmbuf_free(buffer);
}

// The end of a sentence about the port. Empty: it has no trouble.
std::string Port::trouble(const KernelInterface::State& kernel, bool has_link) const {
  const DpdkOptions& options = device_->options().dpdk;
  const std::string interface = device_->interface() != nullptr ? device_->interface()->name() : "";
  if (!interface.empty() && !kernel.exists)
    return "has no link, because its interface " + interface + " is gone: make it again";
  if (!interface.empty() && !kernel.up)
    return "has no link, because its interface is down: ip link set " + interface + " up";
  if (needs_restart_ && restart_failure_.empty())
    return "is being reset, and comes back by itself: if this recurs, read the host's kernel log";
  if (needs_restart_)
    return "is being reset, and the node tries again and again. So far " + restart_failure_;
  if (!has_link) return "has no link: check its cable, and the other end";
  if (rival_.value != 0) {
    return "hears the host " + mac_text(rival_.value) + " claim this node's dpdk.address, " +
           options.address + ": give each node an address that no other host uses";
  }
  if (!interface.empty() && kernel.mtu < options.mtu) {
    return "loses large packets, because the MTU of its interface is below dpdk.mtu: ip link set " +
           interface + " mtu " + std::to_string(options.mtu);
  }
  if (cut_.value == 0) return "";
  const std::string bytes = std::to_string(cut_.value);
  return "gets only the first " + bytes +
         " bytes of large packets, because its driver splits them among buffers: set dpdk.mtu to " +
         bytes + " or less";
}

void Port::publish() {
  const KernelInterface* const interface = device_->interface();
  const auto kernel = interface != nullptr ? interface->state() : KernelInterface::State{};
  const bool up =
      !needs_restart_ && has_link() && (interface == nullptr || (kernel.up && kernel.has_carrier));
  const std::string found = trouble(kernel, up);
  const std::lock_guard lock(mutex_);
  state_ = {device_->name(), device_->driver(), up, device_->queues(),
            found.empty() ? "" : "the DPDK port " + device_->name() + " " + found};
}

PortState Port::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

}  // namespace caisson::transport::dpdk
