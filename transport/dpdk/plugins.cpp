// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/plugins.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string_view>

#include "transport/dpdk/device.hpp"

namespace caisson::transport::dpdk {

namespace {

// The first line that fits counts.
constexpr struct {
  uint16_t vendor;
  std::string_view plugin;
  std::string_view devices;  // empty: all others of the vendor
} kAdapters[] = {
    {0x8086, "net_iavf", "154c 1571 1889 374d 37cd"},
    {0x8086, "net_ice",
     "0dbd 0dcd 124c 124d 124e 124f 151d 1591 1592 1593 1599 159a 159b 1888 188a 188b 188c 188d "
     "188e 1890 1891 1892 1893 1894 1897 1898 1899 189a 579c 579d 579e 579f"},
    {0x8086, "net_i40e",
     "0cf8 0d58 101f 104e 104f 1572 1574 1580 1581 1583 1584 1585 1586 1587 1588 1589 158a 158b "
     "15ff 374c 37ce 37cf 37d0 37d1 37d2 37d3"},
    {0x8086, "net_ixgbe",
     "10b6 10c6 10c7 10c8 10db 10dd 10e1 10ec 10ed 10f1 10f4 10f7 10f8 10f9 10fb 10fc 1507 1508 "
     "150b 1514 1515 1517 151c 1528 1529 152a 152e 1530 154a 154d 1557 1558 155d 1560 1563 1564 "
     "1565 15a8 15a9 15aa 15ab 15ac 15ad 15ae 15b0 15b4 15c2 15c3 15c4 15c5 15c6 15c7 15c8 15ca "
     "15cc 15ce 15d1 15e4 15e5"},
    {0x8086, "net_igc", "0d9f 125b 125c 125d 125f 15f2 15f3 15f8 3100 3102 5503"},
    {0x8086, "net_fm10k", "15a4 15a5 15d0"},
    {0x8086, "net_idpf", "1452"},
    {0x8086, "net_e1000", ""},
    {0x15b3, "net_mlx4", "1003 1004 1007"},
    {0x15b3, "net_mlx5", ""},
    {0x14e4, "net_bnx2x", "163d 163f 164f 168a 168d 168e 16a1 16a2 16a9 16ad 16af"},
    {0x14e4, "net_bnxt", ""},
    {0x1077, "net_bnx2x", "16a1 16ad"},
    {0x1077, "net_qede", ""},
    {0x1af4, "net_virtio", "1000 1041"},
    {0x1137, "net_enic", ""},
    {0x1425, "net_cxgbe", ""},
    {0x15ad, "net_vmxnet3", ""},
    {0x1924, "net_sfc", ""},
    {0x19ee, "net_nfp", ""},
    {0x1ae0, "net_gve", ""},
    {0x1d0f, "net_ena", ""},
    {0x1d6a, "net_atlantic", ""},
    {0x1dd8, "net_ionic", ""},
};

constexpr std::string_view kVirtualDevices[] = {"net_af_packet", "net_af_xdp", "net_memif",
                                                "net_pcap",      "net_tap",    "net_vhost"};

// The name of the plugin in this file. Empty: DPDK does not load the file, because it ends neither
// with .so nor with the whole version, .so.23.0 (eal_plugindir_init).
std::string plugin_in(const std::filesystem::path& file) {
  constexpr std::string_view kPrefix = "librte_";
  const std::string name = file.filename();
  const bool loaded = name.ends_with(".so") || file.stem().stem().extension() == ".so";
  if (!loaded || !name.starts_with(kPrefix)) return "";
  return name.substr(kPrefix.size(), name.find('.') - kPrefix.size());
}

std::filesystem::path plugin_file(const Machine& machine, const std::string& plugin) {
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator(machine.plugins, error)) {
    if (!plugin.empty() && plugin_in(file.path()) == plugin) return file.path();
  }
  return {};
}

// A plugin holds its adapters as text: [vendor, device, …] (buildtools/pmdinfogen.py).
bool plugin_lists(const std::filesystem::path& file, PciId id) {
  std::ostringstream content;
  content << std::ifstream(file, std::ios::binary).rdbuf();
  const std::string entry =
      '[' + std::to_string(id.vendor) + ", " + std::to_string(id.device) + ", ";
  return content.view().contains(entry);
}

}  // namespace

std::optional<PciId> pci_id_of(const std::filesystem::path& device) {
  const auto number = [&](const char* file) {
    return static_cast<uint16_t>(std::strtoul(first_word_of(device / file).c_str(), nullptr, 16));
  };
  const PciId id{number("vendor"), number("device")};
  return id.vendor != 0 ? std::optional(id) : std::nullopt;
}

std::string usual_plugin(PciId id) {
  std::array<char, 5> device{};
  (void)std::snprintf(device.data(), device.size(), "%04x", id.device);
  for (const auto& [vendor, plugin, devices] : kAdapters) {
    if (vendor == id.vendor && (devices.empty() || devices.contains(device.data()))) {
      return std::string(plugin);
    }
  }
  return "";
}

std::string usual_plugin(const Machine& machine, const std::string& port) {
  if (!vmbus_id(port).empty()) return "net_netvsc";
  if (!pci_address(port).empty())
    return usual_plugin(pci_id_of(machine.device_of(port)).value_or(PciId{}));
  for (const std::string_view plugin : kVirtualDevices) {
    if (port.starts_with(plugin)) return std::string(plugin);
  }
  return "";
}

bool has_plugin(const Machine& machine, const std::string& plugin) {
  return !plugin_file(machine, plugin).empty();
}

bool has_plugin_for(const Machine& machine, PciId id) {
  if (plugin_lists(plugin_file(machine, usual_plugin(id)), id)) return true;
  std::error_code error;
  return std::ranges::any_of(
      std::filesystem::directory_iterator(machine.plugins, error), [&](const auto& file) {
        return plugin_in(file.path()).starts_with("net_") && plugin_lists(file.path(), id);
      });
}

// The folder of the plugins is named after the version of their ABI, "pmds-23.0".
std::string package_of(const Machine& machine, const std::string& plugin) {
  std::string package = "librte-" + plugin;
  std::ranges::replace(package, '_', '-');
  const std::string folder = machine.plugins.stem();
  if (!folder.starts_with("pmds-")) return package;
  const bool ends_with_digit = std::isdigit(static_cast<unsigned char>(package.back())) != 0;
  return package + (ends_with_digit ? "-" : "") + folder.substr(folder.find('-') + 1);
}

}  // namespace caisson::transport::dpdk
