// SPDX-License-Identifier: BSD-3-Clause
#include "tests/dpdk/mock/application.hpp"

#include <dlfcn.h>
#include <rte_cycles.h>
#include <rte_dev.h>
#include <rte_eal.h>
#include <rte_ethdev.h>
#include <rte_timer.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <thread>
#include <utility>
#include <vector>

namespace caisson::transport::dpdk::mock {

namespace {

struct Adapter {
  std::atomic<bool> broken{false};
  std::atomic<int> bursts{0};  // that are under way
  eth_rx_burst_t receive = nullptr;
};
std::array<Adapter, RTE_MAX_ETHPORTS> adapters;
std::atomic<bool> next_breaks_by_timer{false};

template <class Function>
Function* real(Function* /*ours*/, const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

uint16_t id_of(const std::string& name) {
  uint16_t id = RTE_MAX_ETHPORTS;
  (void)rte_eth_dev_get_port_by_name(name.c_str(), &id);
  return id;
}

rte_mempool* own_pool() {
  static rte_mempool* const pool =
      rte_pktmbuf_pool_create("application", 63, 0, 0, 16384, SOCKET_ID_ANY);
  return pool;
}

// The two functions are for drivers, and Debian installs no header with them.
void break_adapter(uint16_t id) {
  std::array<char, RTE_ETH_NAME_MAX_LEN> name{};
  (void)rte_eth_dev_get_name_by_port(id, name.data());
  const auto find =
      reinterpret_cast<void* (*)(const char*)>(::dlsym(RTLD_NEXT, "rte_eth_dev_allocated"));
  const auto raise = reinterpret_cast<int (*)(void*, rte_eth_event_type, void*)>(
      ::dlsym(RTLD_NEXT, "rte_eth_dev_callback_process"));
  adapters.at(id).broken = true;
  raise(find(name.data()), RTE_ETH_EVENT_INTR_RESET, nullptr);
}

// Stays in the queue for a while, so that a change of the port that does not wait finds it there.
template <size_t Id>
uint16_t watched_receive(void* queue, rte_mbuf** buffers, uint16_t count) {
  Adapter& adapter = adapters[Id];
  ++adapter.bursts;
  ::usleep(200);
  const uint16_t received = adapter.broken ? 0 : adapter.receive(queue, buffers, count);
  --adapter.bursts;
  return received;
}

template <size_t... Ids>
eth_rx_burst_t watched_receive_of(uint16_t id, std::index_sequence<Ids...> /*all*/) {
  return std::array{watched_receive<Ids>...}.at(id);
}

void note_change(uint16_t id) {
  if (id < adapters.size()) habits().bursts_during_set_up += adapters[id].bursts;
}

}  // namespace

Habits& habits() {
  static Habits all;
  return all;
}

// On a thread of its own, which DPDK pins.
bool start_dpdk() {
  if (rte_lcore_count() != 0) return true;
  static std::vector<std::string> words{"application",
                                        "--no-huge",
                                        "--no-shconf",
                                        "-m",
                                        "512",
                                        "--no-pci",
                                        "--no-telemetry",
                                        "--log-level=*:error",
                                        "--lcores=0@" + std::to_string(sched_getcpu())};
  std::vector<char*> pointers(words.size() + 1);
  std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
  int parsed = -1;
  std::thread([&] {
    parsed = rte_eal_init(static_cast<int>(words.size()), pointers.data());
  }).join();
  return parsed >= 0;
}

bool probe(const std::string& arguments) { return rte_dev_probe(arguments.c_str()) == 0; }

bool start_port(const std::string& name) {
  const uint16_t id = id_of(name);
  const rte_eth_conf conf{};
  return rte_eth_dev_configure(id, 1, 1, &conf) == 0 &&
         rte_eth_rx_queue_setup(id, 0, 0, 0, nullptr, own_pool()) == 0 &&
         rte_eth_tx_queue_setup(id, 0, 0, 0, nullptr) == 0 && rte_eth_dev_start(id) == 0;
}

bool stop_port(const std::string& name) { return rte_eth_dev_stop(id_of(name)) == 0; }

bool is_probed(const std::string& name) { return id_of(name) != RTE_MAX_ETHPORTS; }

bool is_free(const std::string& name) {
  const uint16_t id = id_of(name);
  return id != RTE_MAX_ETHPORTS && rte_eth_find_next_owned_by(id, RTE_ETH_DEV_NO_OWNER) == id;
}

void break_port(const std::string& name) { break_adapter(id_of(name)); }

void break_next_port_by_timer() { next_breaks_by_timer = true; }

bool receive_chained(const std::string& name, std::span<const std::byte> packet,
                     size_t piece_bytes) {
  rte_mbuf* head = nullptr;
  for (size_t at = 0; at < packet.size(); at += piece_bytes) {
    rte_mbuf* const piece = rte_pktmbuf_alloc(own_pool());
    if (piece == nullptr) return false;
    const auto bytes = static_cast<uint16_t>(std::min(piece_bytes, packet.size() - at));
    std::memcpy(rte_pktmbuf_append(piece, bytes), packet.data() + at, bytes);
    if (head != nullptr && rte_pktmbuf_chain(head, piece) != 0) return false;
    if (head == nullptr) head = piece;
  }
  return rte_eth_tx_burst(id_of(name), 0, &head, 1) == 1;  // a net_ring receives its own packets
}

extern "C" {

int rte_eth_dev_info_get(uint16_t port_id, rte_eth_dev_info* dev_info) {
  const int error = real(::rte_eth_dev_info_get, __func__)(port_id, dev_info);
  if (habits().mtu_max != 0) dev_info->max_mtu = habits().mtu_max;
  return error;
}

int rte_eth_dev_configure(uint16_t port_id, uint16_t nb_rx_queue, uint16_t nb_tx_queue,
                          const rte_eth_conf* eth_conf) {
  note_change(port_id);
  if (habits().queues_in_powers_of_two && !std::has_single_bit(nb_rx_queue)) return -EINVAL;
  if (port_id < adapters.size()) adapters[port_id].broken = false;
  return real(::rte_eth_dev_configure, __func__)(port_id, nb_rx_queue, nb_tx_queue, eth_conf);
}

int rte_eth_dev_start(uint16_t port_id) {
  if (habits().refuses_to_start) return -EIO;
  if (const int error = real(::rte_eth_dev_start, __func__)(port_id); error != 0) return error;
  adapters.at(port_id).receive =
      std::exchange(rte_eth_fp_ops[port_id].rx_pkt_burst,
                    watched_receive_of(port_id, std::make_index_sequence<RTE_MAX_ETHPORTS>{}));
  if (!next_breaks_by_timer.exchange(false)) return 0;
  static rte_timer timer;
  static uint16_t watched = 0;
  watched = port_id;
  (void)rte_timer_subsystem_init();
  rte_timer_init(&timer);
  return rte_timer_reset(
      &timer, rte_get_timer_hz() / 100, SINGLE, rte_lcore_id(),
      [](rte_timer* /*timer*/, void* /*unused*/) { break_adapter(watched); }, nullptr);
}

int rte_eth_dev_stop(uint16_t port_id) {
  note_change(port_id);
  return real(::rte_eth_dev_stop, __func__)(port_id);
}

int rte_eth_dev_reset(uint16_t port_id) {
  note_change(port_id);
  ++habits().resets;
  return real(::rte_eth_dev_reset, __func__)(port_id);
}

}  // extern "C"

}  // namespace caisson::transport::dpdk::mock
