// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/eth_dev.hpp"

#include <rte_dev.h>
#include <rte_devargs.h>
#include <rte_flow.h>
#include <unistd.h>

#include <algorithm>
#include <bit>

#include "transport/dpdk/lacks.hpp"

namespace caisson::transport::dpdk {

namespace {

// After these, a device works only once it has been set up again (lib/ethdev/rte_ethdev.h).
constexpr rte_eth_event_type kResetEvents[] = {RTE_ETH_EVENT_INTR_RESET,
                                               RTE_ETH_EVENT_RECOVERY_FAILED};

bool is_af_packet(const std::string& name) { return name.starts_with("net_af_packet"); }

// RTE_MAX_ETHPORTS: the device has no port.
uint16_t first_port_of(const std::string& device) {
  uint16_t id = rte_eth_find_next(0);
  for (; id < RTE_MAX_ETHPORTS; id = rte_eth_find_next(id + 1)) {
    rte_eth_dev_info info{};
    if (rte_eth_dev_info_get(id, &info) == 0 && device == rte_dev_name(info.device)) break;
  }
  return id;
}

// DPDK keeps an owner for each port, and leaves owned ports out of the application's loops.
const rte_eth_dev_owner& our_owner() {
  static const rte_eth_dev_owner owner = [] {
    rte_eth_dev_owner made{0, "caisson"};
    (void)rte_eth_dev_owner_new(&made.id);
    return made;
  }();
  return owner;
}

}  // namespace

EthDev::EthDev(Runtime& runtime, std::string port, DeviceOptions options, rte_mempool& pool)
    : runtime_(runtime),
      port_(std::move(port)),
      options_(std::move(options)),
      pool_(pool),
      name_(device_name(port_)),
      arguments_(probe_arguments(Runtime::machine(), port_, options_)) {}

EthDev::~EthDev() {
  if (adopted_) {
    disown();
  } else {
    remove();  // so that the next engine can probe it
  }
}

tl::unexpected<Error> EthDev::failed(Error error) const {
  return tl::unexpected(explained(Runtime::machine(), {port_}, options_.dpdk, std::move(error)));
}

tl::unexpected<Error> EthDev::refused(const std::string& what, int error) const {
  const bool denied = error == -EPERM || error == -EACCES;
  const Code code = denied ? Code::denied : error == -ENOMEM ? Code::no_space : Code::io;
  return failed(
      {code,
       "the DPDK port " + name_ + " " + what + ": " + rte_strerror(-error) + runtime_.complaints() +
           (denied ? ". Run the node as root of the machine" : ". Check dpdk.ports and dpdk.mtu") +
           ", and run caisson doctor --config"});
}

int EthDev::on_reset(uint16_t /*id*/, rte_eth_event_type /*event*/, void* self, void* /*answer*/) {
  static_cast<EthDev*>(self)->asks_for_reset_.store(true);
  return 0;
}

Result<void> EthDev::own(uint16_t id) {
  if (rte_eth_dev_owner_set(id, &our_owner()) != 0) {
    rte_eth_dev_owner owner{};
    (void)rte_eth_dev_owner_get(id, &owner);
    return fail(Code::busy, "the DPDK port " + name_ + " is in use in this process, by " +
                                owner.name + ": give each engine ports of its own");
  }
  id_ = id;
  int error = rte_eth_dev_info_get(id_, &info_);
  for (const rte_eth_event_type event : kResetEvents) {
    if (error == 0) error = rte_eth_dev_callback_register(id_, event, on_reset, this);
  }
  if (error != 0) return refused("cannot be watched", error);
  driver_ = info_.driver_name;
  return {};
}

void EthDev::disown() {
  if (id_ == RTE_MAX_ETHPORTS) return;
  stop();
  for (const rte_eth_event_type event : kResetEvents) {
    while (rte_eth_dev_callback_unregister(id_, event, on_reset, this) == -EAGAIN) usleep(100);
  }
  (void)rte_eth_dev_owner_unset(std::exchange(id_, RTE_MAX_ETHPORTS), our_owner().id);
}

void EthDev::remove() {
  const uint16_t id = id_;
  if (id == RTE_MAX_ETHPORTS) return;
  disown();
  (void)rte_eth_dev_close(id);
  if (info_.device != nullptr) (void)rte_dev_remove(std::exchange(info_.device, nullptr));
}

Result<void> EthDev::probe() {
  const KernelInterface::State kernel = interface_ ? interface_->state() : KernelInterface::State{};
  if (interface_ && !kernel.exists) {
    return fail(Code::not_found, "the DPDK port " + port_ +
                                     " names no interface of this machine: correct iface= in "
                                     "dpdk.ports; ip link lists the interfaces");
  }
  const uint16_t id =
      rte_dev_probe(arguments_.c_str()) == 0 ? first_port_of(name_) : uint16_t{RTE_MAX_ETHPORTS};
  const std::string complaints = runtime_.complaints();
  // Older kernels refuse PACKET_FANOUT on an interface that is down (fanout_add).
  if (id == RTE_MAX_ETHPORTS && interface_ && !kernel.up) {
    return failed({Code::not_found,
                   "the DPDK port " + port_ + " cannot be opened while its interface is down" +
                       complaints + ": ip link set " + interface_->name() + " up"});
  }
  if (id == RTE_MAX_ETHPORTS) {
    return failed({Code::not_found, "no driver of DPDK takes the port " + port_ + complaints +
                                        ". caisson doctor --config says what is missing"});
  }
  if (auto owned = own(id); !owned) return owned;
  // gve_dev_init only logs this, and leaves a port that moves no packet.
  if (!complaints.contains("DQO_RDA is not implemented")) return {};
  return fail(Code::unsupported, "the DPDK port " + name_ +
                                     " has the queue format DQO, which this DPDK cannot drive: "
                                     "use a newer DPDK, or net_af_packet");
}

Result<void> EthDev::open() {
  const uint16_t probed = first_port_of(name_);
  adopted_ = probed != RTE_MAX_ETHPORTS;
  if (adopted_) {
    if (auto owned = own(probed); !owned) return owned;
    const rte_devargs* const given = rte_dev_devargs(info_.device);
    arguments_ = name_ + ',' + (given != nullptr && given->args != nullptr ? given->args : "");
  }
  if (name_.starts_with("net_af_")) interface_.emplace(port_argument(arguments_, "iface")).mark();
  return (adopted_ ? Result<void>{} : probe()).and_then([&] { return configure(); });
}

// An adopted device may be on a bus that cannot probe it again, such as the VMBus. Every other one
// is probed again, because not all drivers can reset a device, and a failed reset cannot be undone.
Result<void> EthDev::restart() {
  (void)runtime_.complaints();
  if (adopted_ && !interface_) {
    stop();
    const int error = rte_eth_dev_reset(id_);
    if (error != 0 && error != -ENOTSUP) return refused("refuses its reset", error);
  } else {
    remove();
    asks_for_reset_.store(false);
    if (interface_) interface_->mark();
    if (auto probed = probe(); !probed) return probed;
  }
  return configure().and_then([&] { return start(); });
}

// Pollers can share queues, so a driver that refuses their number is offered fewer. Older VMware
// adapters take only powers of two (vmxnet3_dev_configure).
Result<void> EthDev::choose_queues(const rte_eth_conf& conf) {
  // Both ends of a memif must have the same number of queues, but nodes may differ in their
  // pollers.
  const uint32_t wanted = is_memif(name_) ? 1 : options_.pollers;
  queues_ = std::min({static_cast<uint16_t>(wanted), info_.max_rx_queues, info_.max_tx_queues});
  if (interface_ && queues_ < info_.max_rx_queues) {
    return fail(Code::invalid, "the DPDK port " + name_ +
                                   " has more queues than this node has pollers, so packets would "
                                   "go unread: leave out qpairs and queue_count");
  }
  int error = rte_eth_dev_configure(id_, queues_, queues_, &conf);
  while (error != 0 && error != -EBUSY && queues_ > 1 && !interface_) {
    queues_ = std::bit_floor(static_cast<uint16_t>(queues_ - 1));
    error = rte_eth_dev_configure(id_, queues_, queues_, &conf);
  }
  if (error == -EBUSY && adopted_) {
    return fail(Code::busy, "the DPDK port " + name_ +
                                " has been started by the application: stop it before the engine "
                                "is opened, or give the engine another port");
  }
  if (error != 0) return refused("refuses its configuration", error);
  return {};
}

Result<void> EthDev::configure() {
  rte_eth_conf conf{};
  conf.rxmode.mtu = is_memif(name_) || is_af_packet(name_) ? RTE_ETHER_MTU : options_.dpdk.mtu;
  if (conf.rxmode.mtu > info_.max_mtu) {
    const std::string most = std::to_string(info_.max_mtu);
    return fail(Code::invalid, "the DPDK port " + name_ + " carries packets of at most " + most +
                                   " bytes: set dpdk.mtu = " + most);
  }
  if (auto chosen = choose_queues(conf); !chosen) return chosen;
  // Some drivers, such as ENA's, pass the MTU to the adapter only in this call.
  if (conf.rxmode.mtu > RTE_ETHER_MTU)
    (void)rte_eth_dev_set_mtu(id_, static_cast<uint16_t>(conf.rxmode.mtu));
  uint16_t receiving = kDescriptors, sending = kDescriptors;
  int error = rte_eth_dev_adjust_nb_rx_tx_desc(id_, &receiving, &sending);
  const auto node = static_cast<unsigned>(pool_.socket_id);
  for (uint16_t queue = 0; error == 0 && queue < queues_; ++queue) {
    error = rte_eth_rx_queue_setup(id_, queue, receiving, node, nullptr, &pool_);
    if (error == 0) error = rte_eth_tx_queue_setup(id_, queue, sending, node, nullptr);
  }
  if (error != 0) return refused("has no queues", error);
  rte_ether_addr mac{};
  if (error = rte_eth_macaddr_get(id_, &mac); error != 0) return refused("has no address", error);
  mac_ = 0;
  for (const uint8_t byte : mac.addr_bytes) mac_ = mac_ << 8 | byte;
  return {};
}

Result<void> EthDev::start() {
  // The start forces DPDK's idea of this flag on the interface (eth_dev_config_restore). If this
  // call fails, so does the start.
  if (interface_) {
    (void)(interface_->state().promiscuous ? rte_eth_promiscuous_enable(id_)
                                           : rte_eth_promiscuous_disable(id_));
  }
  if (const int error = rte_eth_dev_start(id_); error != 0) return refused("does not start", error);
  started_ = true;
  steer();
  return {};
}

bool EthDev::stop() {
  if (started_) (void)rte_eth_dev_stop(id_);
  return std::exchange(started_, false);
}

// Asks the adapter to put each poller's packets into its queue. If the adapter cannot do that, the
// pollers hand them over.
void EthDev::steer() const {
  rte_flow_error error{};
  if (adopted_ && queues_ > 1) (void)rte_flow_flush(id_, &error);  // those of an earlier engine
  for (uint32_t poller = 1; queues_ > 1 && poller < options_.pollers; ++poller) {
    rte_flow_attr incoming{};
    incoming.ingress = 1;
    rte_flow_item_udp udp{}, mask{};
    udp.hdr.dst_port = rte_cpu_to_be_16(static_cast<uint16_t>(options_.dpdk.udp_port + poller));
    mask.hdr.dst_port = UINT16_MAX;
    const rte_flow_item pattern[] = {{RTE_FLOW_ITEM_TYPE_ETH, nullptr, nullptr, nullptr},
                                     {RTE_FLOW_ITEM_TYPE_IPV4, nullptr, nullptr, nullptr},
                                     {RTE_FLOW_ITEM_TYPE_UDP, &udp, nullptr, &mask},
                                     {RTE_FLOW_ITEM_TYPE_END, nullptr, nullptr, nullptr}};
    const rte_flow_action_queue queue{static_cast<uint16_t>(poller % queues_)};
    const rte_flow_action actions[] = {{RTE_FLOW_ACTION_TYPE_QUEUE, &queue},
                                       {RTE_FLOW_ACTION_TYPE_END, nullptr}};
    if (rte_flow_create(id_, &incoming, pattern, actions, &error) == nullptr) return;
  }
}

bool EthDev::has_link() const {
  rte_eth_link link{};
  return started_ && rte_eth_link_get_nowait(id_, &link) == 0 &&
         link.link_status == RTE_ETH_LINK_UP;
}

}  // namespace caisson::transport::dpdk
