// SPDX-License-Identifier: BSD-3-Clause
// The message fabric on the ports of DPDK.
#include <utility>

#include "core/engine/fabrics/message_fabric.hpp"
#include "transport/dpdk/device.hpp"
#include "transport/dpdk/machine.hpp"

namespace caisson::engine {

namespace {

class DpdkCarriers final : public Carriers {
 public:
  explicit DpdkCarriers(std::unique_ptr<transport::dpdk::PortGroup> device)
      : device_(std::move(device)) {}

  transport::message::Carrier& of_poller(uint32_t index) override {
    return device_->carrier(index);
  }

  std::string trouble() const override {
    for (const auto& port : device_->ports()) {
      if (!port.trouble.empty()) return port.trouble;
    }
    return "";
  }

 private:
  const std::unique_ptr<transport::dpdk::PortGroup> device_;
};

// The place of the node's first port.
Result<threads::AdapterSite> dpdk_site(const EngineOptions& options,
                                       const threads::Topology& topology) {
  const std::string& port = options.dpdk.ports.front();
  const std::string device = transport::dpdk::Machine{}.device_of(port);
  return threads::AdapterSite{transport::dpdk::port_name(port), topology.node_of_device(device)};
}

Result<std::unique_ptr<Fabric>> open_dpdk(const FabricSetup& setup) {
  const auto& seats = setup.placement.seats;
  const int numa_node = setup.site.numa_node >= 0 ? setup.site.numa_node : seats.front().numa_node;
  auto device = transport::dpdk::open_device(
      {setup.options.dpdk, static_cast<uint32_t>(seats.size()), numa_node});
  if (!device) return tl::unexpected(device.error());
  return open_message_fabric(setup, std::make_unique<DpdkCarriers>(std::move(*device)));
}

}  // namespace

const FabricType kDpdkFabric{dpdk_site, open_dpdk, stuck_by_memory};

}  // namespace caisson::engine
