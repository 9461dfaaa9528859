// SPDX-License-Identifier: BSD-3-Clause
// The entry of libcaisson-dpdk.so: opens the ports, buffers and carriers of one node.
#include <rte_errno.h>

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

class DpdkDevice final : public Device {
 public:
  explicit DpdkDevice(Runtime& runtime) : runtime_(runtime) {}
  ~DpdkDevice() override {
    runtime_.call([this] {
      network_.ports.clear();
      for (rte_ring* const ring : network_.handed_over) rte_ring_free(ring);
      rte_mempool_free(network_.pool);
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
      auto port = std::make_unique<Port>(runtime_);
      if (auto opened = port->open(name, options, network_.pool); !opened) return opened;
      network_.ports.push_back(std::move(port));
    }
    for (uint32_t i = 0; i < options.pollers; ++i)
      carriers_.push_back(std::make_unique<UdpCarrier>(network_, i));
    return {};
  }

  message::Carrier& carrier(uint32_t poller) override { return *carriers_.at(poller); }

  std::vector<PortState> ports() override {
    std::vector<PortState> states;
    runtime_.call([&] {
      for (const auto& port : network_.ports) states.push_back(port->state());
    });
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
    network_.pool =
        rte_pktmbuf_pool_create(unique_name().c_str(), buffers, kCachedBuffers, 0, bytes, node);
    bool allocated = network_.pool != nullptr;
    for (uint32_t i = 0; allocated && options.pollers > 1 && i < options.pollers; ++i) {
      network_.handed_over.push_back(
          rte_ring_create(unique_name().c_str(), kHandedOverMax, node, RING_F_SC_DEQ));
      allocated = network_.handed_over.back() != nullptr;
    }
    if (allocated) return {};
    return fail(Code::no_space,
                "DPDK has no " + std::to_string((uint64_t{buffers} * bytes >> 20) + 1) +
                    " MiB for packet buffers" +
                    (node < 0 ? "" : " on NUMA node " + std::to_string(node)) + ": " +
                    rte_strerror(rte_errno) + runtime_.complaints() +
                    ". Reserve more huge pages; caisson doctor --config names the command");
  }

  Runtime& runtime_;
  Network network_;
  std::vector<std::unique_ptr<UdpCarrier>> carriers_;
};

Result<std::unique_ptr<Device>> open_ports(const DeviceOptions& options) {
  const auto runtime = Runtime::start(options.dpdk);
  if (!runtime) return tl::unexpected(runtime.error());
  auto device = std::make_unique<DpdkDevice>(**runtime);
  Result<void> opened;
  (*runtime)->call([&] { opened = device->open(options); });
  if (!opened) return tl::unexpected(opened.error());
  return device;
}

}  // namespace

extern "C"
    [[gnu::visibility("default")]] const Module caisson_dpdk_module{kModuleVersion, open_ports};

}  // namespace caisson::transport::dpdk
