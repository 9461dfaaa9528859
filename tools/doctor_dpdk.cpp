// SPDX-License-Identifier: BSD-3-Clause
// The module, the huge pages and the ports that the fabric `dpdk` needs. DPDK itself is not
// started, because a running node may have the ports.
#include <fstream>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "tools/doctor.hpp"
#include "transport/dpdk/device.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;
using Level = Finding::Level;

constexpr uint64_t kDpdkMiBLeast = 64;
constexpr uint64_t kDpdkPagesAdvised = 128;  // of 2 MiB

int64_t value_in(const fs::path& file, int64_t otherwise) {
  int64_t value = 0;
  return std::ifstream(file) >> value ? value : otherwise;
}

bool is_there(const fs::path& path) {
  std::error_code error;
  return fs::exists(path, error);
}

// Empty: no driver has the device.
std::string driver_of(const fs::path& device) {
  std::error_code error;
  return fs::read_symlink(device / "driver", error).filename();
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
    const std::string driver = driver_of(other.path());
    if (driver.empty() || driver == "vfio-pci" || driver == "pcieport" || driver == "pci-stub")
      continue;
    held += " " + other.path().filename().string();
  }
  return held;
}

void examine_pci_port(std::vector<Finding>& findings, const fs::path& device) {
  const std::string address = device.filename(), subject = "DPDK port " + address;
  if (!is_there(device)) {
    return findings.push_back(
        {subject, Level::warn, "there is no such PCI device",
         "correct dpdk.ports; dpdk-devbind.py --status-dev net lists the adapters"});
  }
  const std::string driver = driver_of(device);
  if (driver.starts_with("mlx"))
    return findings.push_back(
        {subject, Level::note,
         "it stays with the driver " + driver + ", but DPDK takes its traffic",
         "use a port that neither your login nor the control links need"});
  const bool iommu = is_there(device / "iommu_group");
  findings.push_back(
      {"IOMMU of " + address, iommu ? Level::ok : Level::note,
       iommu ? "on"
             : "off, so the adapter can write to any memory, and the node has to run as root",
       iommu ? ""
             : "turn on VT-d or AMD-Vi in the firmware, and boot with intel_iommu=on iommu=pt"});
  const std::string held = driver == "vfio-pci" ? held_in_group(device) : "";
  if (!held.empty()) {
    return findings.push_back({subject, Level::warn,
                               "the kernel holds other devices of its IOMMU group:" + held,
                               "move the adapter to another slot, or if they are unused: "
                               "dpdk-devbind.py --bind=vfio-pci" +
                                   held});
  }
  if (driver == "vfio-pci" || driver == "uio_pci_generic" || driver == "igb_uio") {
    return findings.push_back({subject, Level::ok, "bound to " + driver, ""});
  }
  const std::string wanted = iommu ? "vfio-pci" : "uio_pci_generic",
                    interface = interface_of(device);
  const std::string bind =
      "modprobe " + wanted + " && dpdk-devbind.py --bind=" + wanted + " " + address;
  if (driver.empty()) return findings.push_back({subject, Level::warn, "no driver has it", bind});
  findings.push_back(
      {subject, Level::warn,
       "the kernel holds it (" + driver + (interface.empty() ? "" : ", " + interface) + ")",
       "if neither your login nor the control links use it: " + bind});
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
    finding.found = "up; packets pass through the kernel, and the node needs CAP_NET_RAW";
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

void examine_dpdk_ports(std::vector<Finding>& findings, const fs::path& sys,
                        const DpdkOptions& options) {
  int64_t numa_node = -1;
  for (const std::string& port : options.ports) {
    const std::string pci = transport::dpdk::pci_address(port);
    const std::string interface = transport::dpdk::port_argument(port, "iface");
    const fs::path device =
        pci.empty() ? sys / "class/net" / interface / "device" : sys / "bus/pci/devices" / pci;
    if (&port == &options.ports.front()) numa_node = value_in(device / "numa_node", -1);
    if (!pci.empty()) examine_pci_port(findings, device);
    if (port.starts_with("net_af_")) examine_kernel_port(findings, sys, interface, options.mtu);
  }
  if (options.huge_pages) findings.push_back(huge_pages_for_dpdk(sys, numa_node));
}

void examine_dpdk(std::vector<Finding>& findings, const DpdkOptions* configured) {
  const auto loaded = transport::dpdk::load_module(configured != nullptr ? configured->module : "");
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
  if (configured != nullptr) examine_dpdk_ports(findings, "/sys", *configured);
}

}  // namespace caisson::tools
