// SPDX-License-Identifier: BSD-3-Clause
// The entry of libcaisson-dpdk.so: opens the ports, buffers and carriers of one node.
#include <rte_errno.h>

#include <algorithm>

#include "transport/dpdk/lacks.hpp"
#include "transport/dpdk/module/udp_carrier.hpp"

namespace caisson::transport::dpdk {

namespace {

constexpr uint32_t kCachedBuffers = 128;  // of each poller
constexpr uint32_t kHandedOverMax = 1024;

// DPDK wants a name for each pool and ring. Thread: the Runtime's.
std::string unique_name() {
  static uint64_t count = 0;
  return "caisson-" + std::to_string(++count);
}

// A port that stays probed may keep buffers in its queues until they are set up again. So its pool
// is never freed, and serves a later engine. Thread: the Runtime's.
std::vector<rte_mempool*>& spare_pools() {
  static auto& pools = *new std::vector<rte_mempool*>;
  return pools;
}

// Null: none fits.
rte_mempool* take_spare_pool(uint32_t buffers, uint16_t bytes, int node) {
  const auto spare = std::ranges::find_if(spare_pools(), [&](rte_mempool* pool) {
    return pool->size == buffers && rte_pktmbuf_data_room_size(pool) == bytes &&
           (node == SOCKET_ID_ANY || pool->socket_id == node);
  });
  if (spare == spare_pools().end()) return nullptr;
  rte_mempool* const pool = *spare;
  spare_pools().erase(spare);
  return pool;
}

void free_ring(rte_ring* ring) {
  for (void* buffer = nullptr; ring != nullptr && rte_ring_dequeue(ring, &buffer) == 0;)
    rte_pktmbuf_free(static_cast<rte_mbuf*>(buffer));
  rte_ring_free(ring);
}

class DpdkDevice final : public PortGroup {
 public:
  explicit DpdkDevice(Runtime& runtime) : runtime_(runtime) {}
  ~DpdkDevice() override {
    runtime_.call([this] {
      carriers_.clear();
      network_.ports.clear();
      for (rte_ring* const ring : network_.handed_over) free_ring(ring);
      if (pool_stays_) {
        spare_pools().push_back(network_.pool);
      } else {
        rte_mempool_free(network_.pool);
      }
    });
  }
  DpdkDevice(const DpdkDevice&) = delete;
  DpdkDevice& operator=(const DpdkDevice&) = delete;

  // Thread: the Runtime's.
  Result<void> open(const DeviceOptions& options) {
    network_.options = options.dpdk;
    network_.own = parse_ipv4_interface(options.dpdk.address).value_or(Ipv4Interface{});
    network_.gateway = parse_ipv4(options.dpdk.gateway).value_or(0);
    if (auto allocated = allocate(options); !allocated) return allocated;
    for (const std::string& name : options.dpdk.ports) {
      auto port = std::make_unique<Port>(runtime_, name, options, *network_.pool);
      auto opened = port->open();
      pool_stays_ |= port->stays_probed();
      if (!opened) return opened;
      network_.ports.push_back(std::move(port));
    }
    for (uint32_t i = 0; i < options.pollers; ++i)
      carriers_.push_back(std::make_unique<UdpCarrier>(network_, i));
    return {};
  }

  message::Carrier& carrier(uint32_t poller) override { return *carriers_.at(poller); }

  std::vector<PortState> ports() override {
    std::vector<PortState> states;
    states.reserve(network_.ports.size());
    for (const auto& port : network_.ports) states.push_back(port->state());
    return states;
  }

 private:
  Result<void> allocate(const DeviceOptions& options) {
    const int node = options.dpdk.huge_pages ? options.numa_node : SOCKET_ID_ANY;
    // Enough to fill every queue at once. net_af_xdp takes 4,096 buffers for each of its queues.
    uint32_t buffers = kHandedOverMax + 4 * kCachedBuffers;
    for (const std::string& port : options.dpdk.ports) {
      buffers += (port.starts_with("net_af_xdp") ? 6u : 2u) * kDescriptors;
    }
    buffers *= options.pollers;
    const auto bytes =
        static_cast<uint16_t>(buffer_bytes_of(options.dpdk.mtu) + RTE_PKTMBUF_HEADROOM);
    network_.pool = take_spare_pool(buffers, bytes, node);
    pool_stays_ = network_.pool != nullptr;
    if (network_.pool == nullptr) {
      network_.pool =
          rte_pktmbuf_pool_create(unique_name().c_str(), buffers, kCachedBuffers, 0, bytes, node);
    }
    bool allocated = network_.pool != nullptr;
    for (uint32_t i = 0; allocated && options.pollers > 1 && i < options.pollers; ++i) {
      network_.handed_over.push_back(
          rte_ring_create(unique_name().c_str(), kHandedOverMax, node, RING_F_SC_DEQ));
      allocated = network_.handed_over.back() != nullptr;
    }
    if (allocated) return {};
    const Error no_room{Code::no_space,
                        "DPDK has no " + std::to_string((uint64_t{buffers} * bytes >> 20) + 1) +
                            " MiB for packet buffers" +
                            (node < 0 ? "" : " on NUMA node " + std::to_string(node)) + ": " +
                            rte_strerror(rte_errno) + runtime_.complaints() +
                            ". Reserve more huge pages; caisson doctor --config names the command"};
    return tl::unexpected(explained(Runtime::machine(), options.dpdk.ports, options.dpdk, no_room));
  }

  Runtime& runtime_;
  Network network_;
  bool pool_stays_ = false;
  std::vector<std::unique_ptr<UdpCarrier>> carriers_;
};

Result<std::unique_ptr<PortGroup>> open_ports(const DeviceOptions& options) {
  const auto runtime = Runtime::start(options.dpdk);
  if (!runtime) return tl::unexpected(runtime.error());
  auto device = std::make_unique<DpdkDevice>(**runtime);
  Result<void> opened;
  (*runtime)->call([&] { opened = device->open(options); });
  if (!opened) return tl::unexpected(opened.error());
  return device;
}

}  // namespace

extern "C" [[gnu::visibility("default")]] const Module caisson_dpdk_module{
    kModuleVersion, open_ports, RTE_EAL_PMD_PATH};

}  // namespace caisson::transport::dpdk
