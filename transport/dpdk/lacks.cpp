// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/lacks.hpp"

#include <fcntl.h>
#include <linux/capability.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "transport/dpdk/arguments.hpp"
#include "transport/dpdk/plugins.hpp"

namespace caisson::transport::dpdk {

namespace {

// The adapter pins all of DPDK's memory. This much is enough for a few pollers.
constexpr uint64_t kPinnedBytesLeast = uint64_t{64} << 20;

struct Capability {
  int number;
  const char* name;
};

bool is_bound_to_vfio(const Machine& machine, const std::string& port) {
  return !pci_address(port).empty() && kernel_driver_of(machine.device_of(port)) == "vfio-pci";
}

std::vector<Capability> needed_capabilities(const Machine& machine, const std::string& port) {
  // Each start of a port sets the flags of the kernel's interface (eth_dev_config_restore in
  // lib/ethdev/rte_ethdev.c). For mlx5, see "Run as Non-Root" in doc/guides/platform/mlx5.rst.
  if (port.starts_with("net_af_") || usual_plugin(machine, port).starts_with("net_mlx"))
    return {{CAP_NET_RAW, "CAP_NET_RAW"}, {CAP_NET_ADMIN, "CAP_NET_ADMIN"}};
  if (!machine.needs_physical_addresses(port)) return {};
  std::vector<Capability> needed{{CAP_SYS_ADMIN, "CAP_SYS_ADMIN"}};  // for /proc/self/pagemap
  if (!is_bound_to_vfio(machine, port)) {
    needed.push_back({CAP_DAC_OVERRIDE, "CAP_DAC_OVERRIDE"});  // uio's files belong to root
  } else if (has_pretended_iommu(machine.device_of(port))) {
    needed.push_back({CAP_SYS_RAWIO, "CAP_SYS_RAWIO"});  // Linux's vfio_group_fops_open
  }
  return needed;
}

std::string names_of(const std::vector<Capability>& capabilities) {
  std::string names;
  for (const Capability& each : capabilities)
    names.append(names.empty() ? "" : " and ").append(each.name);
  return names;
}

void find_missing_capabilities(std::vector<Lack>& lacks, const Machine& machine,
                               const std::string& port) {
  const std::vector<Capability> needed = needed_capabilities(machine, port);
  std::vector<Capability> missing = needed;
  std::erase_if(missing, [&](Capability each) { return machine.has_capability(each.number); });
  if (missing.empty()) return;
  const bool physical = machine.needs_physical_addresses(port);
  lacks.push_back(
      {Code::denied,
       "it needs " + names_of(needed) + (physical ? " for physical addresses" : "") +
           ", and this process lacks " + names_of(missing),
       physical ? "run the node as root, or use an IOMMU"
                : "run the node as root, or as a service with /usr/share/caisson/systemd/dpdk.conf "
                  "linked into /etc/systemd/system/caisson@NAME.service.d"});
}

// The names are those of vfio_open_group_fd in lib/eal/linux/eal_vfio.c.
void find_closed_group(std::vector<Lack>& lacks, const Machine& machine, const std::string& port) {
  if (!is_bound_to_vfio(machine, port)) return;
  const std::filesystem::path device = machine.device_of(port);
  std::error_code error;
  const std::string group = std::filesystem::read_symlink(device / "iommu_group", error).filename();
  const std::string file =
      machine.root / "dev/vfio" / ((has_pretended_iommu(device) ? "noiommu-" : "") + group);
  if (::faccessat(AT_FDCWD, file.c_str(), R_OK | W_OK, AT_EACCESS) == 0) return;
  lacks.push_back({Code::denied, "this process cannot open " + file,
                   "join the group caisson, to which the package caisson-dpdk gives that file, or "
                   "give it to the node's user with chown. A container needs it passed in"});
}

// net_af_packet locks both rings of a queue (rte_pmd_init_internals).
uint64_t locked_bytes_of(const Machine& machine, const std::string& port,
                         const DpdkOptions& options) {
  if (is_bound_to_vfio(machine, port))
    return has_pretended_iommu(machine.device_of(port)) ? 0 : kPinnedBytesLeast;
  if (!port.starts_with("net_af_packet")) return 0;
  const std::string arguments = probe_arguments(machine, port, {options});
  const auto number = [&](const char* key) {
    return std::strtoull(port_argument(arguments, key).c_str(), nullptr, 10);
  };
  return 2 * number("framesz") * number("framecnt");
}

void find_missing_memory(std::vector<Lack>& lacks, const Machine& machine, const std::string& port,
                         const DpdkOptions& options) {
  if (!options.huge_pages && machine.needs_physical_addresses(port)) {
    lacks.push_back({Code::invalid, "it needs physical addresses, which only huge pages keep",
                     "set dpdk.huge_pages = true"});
  }
  const uint64_t bytes = locked_bytes_of(machine, port, options);
  if (bytes <= machine.lockable_bytes || machine.has_capability(CAP_IPC_LOCK)) return;
  lacks.push_back({Code::denied,
                   "it locks " + std::to_string(bytes >> 10) +
                       " KiB of memory or more, and this process may lock " +
                       std::to_string(machine.lockable_bytes >> 10) + " KiB",
                   "raise ulimit -l, or set LimitMEMLOCK=infinity in the systemd unit"});
}

void find_missing_plugins(std::vector<Lack>& lacks, const Machine& machine, const std::string& port,
                          const DpdkOptions& options) {
  const auto loads_more = [](const std::string& word) { return word.starts_with("-d"); };
  if (machine.plugins.empty() || std::ranges::any_of(options.eal, loads_more)) return;
  const auto id = pci_address(port).empty() ? std::nullopt : pci_id_of(machine.device_of(port));
  const bool taken = id && has_plugin_for(machine, *id);
  const std::string usual = taken ? "" : usual_plugin(machine, port);
  std::string packages;
  for (const std::string& plugin : {std::string("bus_pci"), std::string("mempool_ring"), usual}) {
    if (!plugin.empty() && !has_plugin(machine, plugin))
      packages += ' ' + package_of(machine, plugin);
  }
  if (!packages.empty()) {
    lacks.push_back({Code::not_found, "a driver of DPDK is missing in " + machine.plugins.string(),
                     "apt-get install" + packages});
  } else if (id && !taken) {
    const std::filesystem::path device = machine.device_of(port);
    lacks.push_back({Code::not_found,
                     "no installed driver of DPDK knows its PCI id, " +
                         first_word_of(device / "vendor") + ':' + first_word_of(device / "device"),
                     "apt-get install librte-meta-net brings all drivers. If none fits, leave the "
                     "port to the kernel, and use net_af_packet"});
  }
}

// The places and names are those of ice_load_pkg in drivers/net/ice/ice_ethdev.c. Debian's DPDK has
// no libarchive, without which rte_firmware_read reads no compressed file.
void find_missing_firmware(std::vector<Lack>& lacks, const Machine& machine,
                           const std::string& port) {
  if (usual_plugin(machine, port) != "net_ice" || port_argument(port, "safe-mode-support") == "1")
    return;
  for (const char* const folder : {"updates/intel/ice/ddp", "intel/ice/ddp"}) {
    std::error_code error;
    for (const auto& file :
         std::filesystem::directory_iterator(machine.root / "lib/firmware" / folder, error)) {
      const std::string name = file.path().filename();
      const bool by_serial_number =
          name.ends_with(".pkg") && name.size() == sizeof "ice-0123456789abcdef.pkg" - 1;
      if ((name == "ice.pkg" || by_serial_number) && is_there(file.path())) return;
    }
  }
  lacks.push_back({Code::not_found, "its firmware /lib/firmware/intel/ice/ddp/ice.pkg is missing",
                   "apt-get install firmware-misc-nonfree, from Debian's non-free-firmware. Unpack "
                   "the file if it is compressed"});
}

void find_unbound_vmbus(std::vector<Lack>& lacks, const Machine& machine, const std::string& port) {
  const std::string id = vmbus_id(port);
  if (id.empty()) return;
  if (!is_there(machine.device_of(port))) {
    lacks.push_back(
        {Code::not_found, "there is no such device on the VMBus",
         "correct dpdk.ports; readlink /sys/class/net/eth1/device shows the id of eth1"});
  } else if (kernel_driver_of(machine.device_of(port)) != "uio_hv_generic") {
    lacks.push_back({Code::not_found, "it is not bound to uio_hv_generic",
                     "if neither your login nor the control links use it: driverctl -b vmbus "
                     "set-override " +
                         id + " uio_hv_generic"});
  }
}

}  // namespace

std::vector<Lack> lacks_of(const Machine& machine, const std::string& port,
                           const DpdkOptions& options) {
  std::vector<Lack> lacks;
  find_missing_plugins(lacks, machine, port, options);
  find_missing_firmware(lacks, machine, port);
  find_unbound_vmbus(lacks, machine, port);
  find_missing_capabilities(lacks, machine, port);
  find_closed_group(lacks, machine, port);
  find_missing_memory(lacks, machine, port, options);
  return lacks;
}

std::string capabilities_for(const Machine& machine, const std::string& port) {
  return names_of(needed_capabilities(machine, port));
}

Error explained(const Machine& machine, const std::vector<std::string>& ports,
                const DpdkOptions& options, Error otherwise) {
  for (const std::string& port : ports) {
    const std::vector<Lack> lacks = lacks_of(machine, port, options);
    if (lacks.empty()) continue;
    return {lacks[0].code, "the DPDK port " + port + " cannot run, because " + lacks[0].found +
                               ": " + lacks[0].cure};
  }
  return otherwise;
}

}  // namespace caisson::transport::dpdk
