// SPDX-License-Identifier: BSD-3-Clause
// The module, the huge pages and the ports that the fabric `dpdk` needs. DPDK itself is not
// started, because a running node may have the ports.
#include <algorithm>
#include <fstream>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "tools/doctor/doctor.hpp"
#include "transport/dpdk/device.hpp"
#include "transport/dpdk/lacks.hpp"
#include "transport/dpdk/plugins.hpp"

namespace caisson::tools {

namespace {

namespace dpdk = transport::dpdk;
namespace fs = std::filesystem;
using Level = Finding::Level;

constexpr uint64_t kDpdkMiBLeast = 64;
constexpr uint64_t kDpdkPagesAdvised = 128;  // of 2 MiB
constexpr uint32_t kGveMtuMax = 1460;        // doc/guides/nics/gve.rst of DPDK 22.11

int64_t value_in(const fs::path& file, int64_t otherwise) {
  int64_t value = 0;
  return std::ifstream(file) >> value ? value : otherwise;
}

// The kernel's name for a PCI port. virtio keeps it one level further down.
std::string interface_of(const fs::path& device) {
  std::error_code error;
  for (const auto& entry : fs::recursive_directory_iterator(
           device, fs::directory_options::skip_permission_denied, error)) {
    if (entry.path().parent_path().filename() == "net") return entry.path().filename();
  }
  return "";
}

// Other devices of the port's IOMMU group that a driver of the kernel holds.
std::string held_in_group(const fs::path& device) {
  std::string held;
  std::error_code error;
  for (const auto& other : fs::directory_iterator(device / "iommu_group/devices", error)) {
    const std::string driver = dpdk::kernel_driver_of(other.path());
    if (driver.empty() || driver == "vfio-pci" || driver == "pcieport" || driver == "pci-stub")
      continue;
    held += " " + other.path().filename().string();
  }
  return held;
}

bool has_iommu(const fs::path& device) {
  return dpdk::is_there(device / "iommu_group") && !dpdk::has_pretended_iommu(device);
}

Finding iommu_finding(const fs::path& device) {
  const std::string subject = "IOMMU of " + device.filename().string();
  if (has_iommu(device)) return {subject, Level::ok, "on", ""};
  return {subject, Level::note,
          std::string(dpdk::has_pretended_iommu(device) ? "only pretended by vfio" : "off") +
              ", so there is no protection: the adapter can write to any memory",
          "turn on VT-d or AMD-Vi in the firmware, and boot with intel_iommu=on iommu=pt. Most "
          "virtual machines have none"};
}

// The commands that give the port to DPDK.
std::string bind_commands(const dpdk::Machine& machine, const fs::path& device, bool is_virtual) {
  const auto with = [&](const std::string& driver, const char* step) {
    return formatted("modprobe {} && {}dpdk-devbind.py --bind={} {}", driver, step, driver,
                     device.filename().string());
  };
  if (has_iommu(device)) return with("vfio-pci", "");
  if (machine.vfio_can_be_unsafe())
    return with("vfio-pci", "echo 1 >/sys/module/vfio/parameters/enable_unsafe_noiommu_mode && ");
  if (!is_virtual) return with("uio_pci_generic", "");
  return "apt-get install linux-headers-$(uname -r) dpdk-kmods-dkms && " + with("igb_uio", "");
}

Finding binding_finding(const dpdk::Machine& machine, const fs::path& device,
                        const std::string& plugin) {
  const std::string subject = "DPDK port " + device.filename().string();
  const std::string driver = dpdk::kernel_driver_of(device);
  // Such a device has no legacy interrupts, which uio_pci_generic needs (linux_drivers.rst and
  // ena.rst in DPDK's doc/guides).
  const bool is_virtual = plugin == "net_ena" || plugin == "net_gve" || plugin == "net_iavf" ||
                          dpdk::is_there(device / "physfn");
  const std::string bind = bind_commands(machine, device, is_virtual);
  const std::string held = driver == "vfio-pci" ? held_in_group(device) : "";
  if (!held.empty()) {
    return {subject, Level::warn, "the kernel holds other devices of its IOMMU group:" + held,
            "move the adapter to another slot, or if they are unused: "
            "dpdk-devbind.py --bind=vfio-pci" +
                held};
  }
  if (driver == "uio_pci_generic" && is_virtual)
    return {subject, Level::warn, "uio_pci_generic cannot serve a virtual function", bind};
  if (driver == "vfio-pci" || driver == "uio_pci_generic" || driver == "igb_uio")
    return {subject, Level::ok, "bound to " + driver, ""};
  if (driver.empty()) return {subject, Level::warn, "no driver has it", bind};
  const std::string interface = interface_of(device);
  return {subject, Level::warn,
          "the kernel holds it (" + driver + (interface.empty() ? "" : ", " + interface) + ")",
          "if neither your login nor the control links use it: " + bind};
}

// DPDK's driver sets the MTU of the kernel's interface, also downwards (mlx5_dev_set_mtu).
void examine_shared_adapter(std::vector<Finding>& findings, const fs::path& device, uint32_t mtu) {
  const std::string address = device.filename(), interface = interface_of(device);
  findings.push_back({"DPDK port " + address, Level::note,
                      "it stays with the driver " + dpdk::kernel_driver_of(device) +
                          ", but DPDK takes its traffic",
                      "use a port that neither your login nor the control links need"});
  const int64_t present = value_in(device / "net" / interface / "mtu", mtu);
  if (present == mtu) return;
  findings.push_back(
      {"MTU of " + address, present > mtu ? Level::warn : Level::note,
       formatted("the node changes the MTU of {} from {} to {}, and leaves it so", interface,
                 present, mtu),
       formatted("set dpdk.mtu = {}, or: ip link set {} mtu {}",
                 std::min<int64_t>(present, config::kMtuMax), shell_word(interface), mtu)});
}

void examine_pci_port(std::vector<Finding>& findings, const dpdk::Machine& machine,
                      const std::string& port, uint32_t mtu) {
  const fs::path device = machine.device_of(port);
  const std::string address = device.filename(), plugin = dpdk::usual_plugin(machine, port);
  if (!dpdk::is_there(device)) {
    return findings.push_back(
        {"DPDK port " + address, Level::warn, "there is no such PCI device",
         "correct dpdk.ports; dpdk-devbind.py --status-dev net lists the adapters"});
  }
  if (dpdk::kernel_driver_of(device).starts_with("mlx"))
    return examine_shared_adapter(findings, device, mtu);
  findings.push_back(iommu_finding(device));
  findings.push_back(binding_finding(machine, device, plugin));
  if (plugin == "net_gve" && mtu > kGveMtuMax) {
    findings.push_back({"MTU of " + address, Level::warn,
                        formatted("DPDK 22.11 drives gve with at most {} bytes", kGveMtuMax),
                        formatted("set dpdk.mtu = {}", kGveMtuMax)});
  }
}

// The rights are those of the doctor's own process.
void examine_needs(std::vector<Finding>& findings, const dpdk::Machine& machine,
                   const std::string& port, const DpdkOptions& options) {
  const std::string subject = "DPDK port " + dpdk::device_name(port);
  const std::vector<dpdk::Lack> lacks = dpdk::lacks_of(machine, port, options);
  for (const dpdk::Lack& lack : lacks)
    findings.push_back({subject, Level::warn, lack.found, lack.cure});
  const std::string rights = dpdk::capabilities_for(machine, port);
  if (rights.empty() || std::ranges::count(lacks, Code::denied, &dpdk::Lack::code) != 0) return;
  findings.push_back(
      {subject, Level::ok, "this process has " + rights + ", which the node needs, too", ""});
}

void examine_kernel_port(std::vector<Finding>& findings, const fs::path& sys,
                         const std::string& interface, uint32_t mtu) {
  const fs::path net = sys / "class/net" / interface;
  Finding finding{"DPDK port on " + interface, Level::warn, "", ""};
  std::string state;
  if (!(std::ifstream(net / "operstate") >> state)) {
    finding.found = "there is no such interface";
    finding.cure = "correct iface= in dpdk.ports; ip link lists the interfaces";
  } else if (state != "up" && state != "unknown") {
    finding.found = "the interface is down";
    finding.cure = "check its cable, and: ip link set " + shell_word(interface) + " up";
  } else if (value_in(net / "mtu", 0) < mtu) {
    finding.found = "its MTU is below dpdk.mtu";
    finding.cure = formatted("ip link set {} mtu {}", shell_word(interface), mtu);
  } else {
    finding.level = Level::ok;
    finding.found = "up; packets pass through the kernel";
  }
  findings.push_back(finding);
}

Finding huge_pages_for_dpdk(const fs::path& sys, int64_t numa_node) {
  const std::string node = std::to_string(numa_node);
  const fs::path sizes =
      sys / (numa_node < 0 ? "kernel/mm" : "devices/system/node/node" + node) / "hugepages";
  const fs::path small = sizes / "hugepages-2048kB";
  const auto mib =
      static_cast<uint64_t>(2 * value_in(small / "free_hugepages", 0) +
                            1024 * value_in(sizes / "hugepages-1048576kB/free_hugepages", 0));
  const uint64_t pages =
      static_cast<uint64_t>(value_in(small / "nr_hugepages", 0)) + kDpdkPagesAdvised;
  const bool enough = mib >= kDpdkMiBLeast;
  return {
      "huge pages for DPDK", enough ? Level::ok : Level::warn,
      formatted("{} MiB are free{}", mib, numa_node < 0 ? "" : " on the port's NUMA node " + node),
      enough ? "" : formatted("echo {} >{}", pages, (small / "nr_hugepages").string())};
}

}  // namespace

void examine_dpdk_ports(std::vector<Finding>& findings, const dpdk::Machine& machine,
                        const DpdkOptions& options) {
  const fs::path sys = machine.root / "sys";
  int64_t numa_node = -1;
  for (const std::string& port : options.ports) {
    if (&port == &options.ports.front())
      numa_node = value_in(machine.device_of(port) / "numa_node", -1);
    if (!dpdk::pci_address(port).empty()) examine_pci_port(findings, machine, port, options.mtu);
    if (port.starts_with("net_af_"))
      examine_kernel_port(findings, sys, dpdk::port_argument(port, "iface"), options.mtu);
    examine_needs(findings, machine, port, options);
  }
  if (options.huge_pages) findings.push_back(huge_pages_for_dpdk(sys, numa_node));
}

void examine_dpdk(std::vector<Finding>& findings, const DpdkOptions* configured) {
  const auto loaded = dpdk::load_module(configured != nullptr ? configured->module : "");
  if (loaded) {
    findings.push_back({"fabric dpdk (Ethernet)", Level::ok,
                        configured != nullptr
                            ? "its module loads"
                            : "its module loads; --config examines the ports of a node",
                        ""});
  } else {
    const std::string& message = loaded.error().message;
    const size_t cure = message.rfind(": ");
    findings.push_back({"fabric dpdk (Ethernet)", configured != nullptr ? Level::warn : Level::note,
                        message.substr(0, cure), message.substr(cure + 2)});
  }
  if (configured == nullptr) return;
  examine_dpdk_ports(findings, dpdk::Machine::here(loaded ? (*loaded)->plugins : ""), *configured);
}

}  // namespace caisson::tools
