// SPDX-License-Identifier: BSD-3-Clause
// The adapters and ports for the fabric `verbs`, and the persistence of writes that adapters make
// to this machine's memory.
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>

#include "base/text.hpp"
#include "core/threads/placement.hpp"
#include "tools/doctor/doctor.hpp"
#include "transport/verbs/device.hpp"

namespace caisson::tools {

namespace {

using Level = Finding::Level;
using transport::verbs::Device;

// The register that says whether DDIO is on. Only root ports of Skylake-SP and Cascade Lake-SP have
// it.
constexpr std::streamoff kPerfCtrlSts = 0x180;
constexpr uint64_t kUseAllocatingFlowWr = uint64_t{1} << 7;
constexpr uint64_t kNoSnoopOpWrEn = uint64_t{1} << 3;
constexpr uint64_t kTphDis = uint64_t{1} << (32 + 9);
constexpr uint16_t kIntel = 0x8086;
constexpr uint16_t kRootPortFirst = 0x2030;
constexpr uint16_t kRootPortLast = 0x2033;

std::vector<std::string> adapters() {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/sys/class/infiniband", error)) {
    names.push_back(entry.path().filename().string());
  }
  std::sort(names.begin(), names.end());
  return names;
}

std::string node_text(const threads::Topology* topology, const std::string& name) {
  const int node = topology != nullptr ? topology->site_of(name).numa_node : -1;
  return node < 0 ? "" : formatted(", NUMA node {}", node);
}

// Empty: the adapter is no PCI device.
std::optional<RootPort> root_port_above(const std::string& adapter) {
  std::error_code error;
  const auto device =
      std::filesystem::canonical("/sys/class/infiniband/" + adapter + "/device", error);
  if (error) return std::nullopt;
  // /sys/devices/pci0000:16/0000:16:00.0/0000:17:00.0: the root port is below its bridge.
  std::filesystem::path at;
  bool bridge = false;
  for (const auto& part : device) {
    at /= part;
    if (bridge) break;
    bridge = part.string().starts_with("pci");
  }
  if (!bridge || at == device) return std::nullopt;
  RootPort port;
  port.address = at.filename().string();
  const auto number = [&](const char* file) {
    std::ifstream in(at / file);
    uint32_t value = 0;
    in >> std::hex >> value;
    return static_cast<uint16_t>(value);
  };
  port.vendor = number("vendor");
  port.device = number("device");
  std::ifstream config(at / "config", std::ios::binary);
  config.seekg(kPerfCtrlSts);
  std::array<unsigned char, 8> bytes{};
  if (config.read(reinterpret_cast<char*>(bytes.data()), bytes.size())) {
    port.control = 0;
    for (size_t i = 0; i < bytes.size(); ++i) *port.control |= uint64_t{bytes[i]} << 8 * i;
  }
  return port;
}

void examine_adapter(std::vector<Finding>& findings, const threads::Topology* topology,
                     const std::string& name) {
  transport::verbs::DeviceOptions options;
  options.name = name;
  const auto device = Device::open(options);
  if (!device) {
    findings.push_back({"RDMA adapter " + name, Level::warn,
                        "cannot be used: " + std::string(caisson::name(device.error().code)),
                        device.error().message});
    return;
  }
  const Device& found = **device;
  const uint32_t mtu = transport::verbs::bytes_of(found.address().mtu);
  const bool small = found.ethernet() && mtu < 4096;
  findings.push_back(
      {"RDMA adapter " + name, small ? Level::note : Level::ok,
       formatted("{}, port {}{}, GID {} ({}), path MTU {}, {} work requests a queue",
                 !found.ethernet()  ? "InfiniBand"
                 : found.routable() ? "RoCE v2"
                                    : "RoCE v1",
                 found.port(), node_text(topology, name), found.gid_index(),
                 transport::verbs::gid_text(found.address()), mtu, found.limits().queue_depth),
       small ? "large entries go faster with path MTU 4096: ip link set dev NETDEV mtu 4200 on "
               "every node and switch"
             : ""});
  if (!found.routable()) {
    findings.push_back({"GID of " + name, Level::warn, "RoCE v1, which no router forwards",
                        "give its network interface an IP address, or choose another one of "
                        "/sys/class/infiniband/" +
                            name + "/ports/1/gid_attrs/types by verbs.gid_index"});
  }
  findings.push_back(ddio_finding(name, root_port_above(name)));
  const bool flush = found.limits().flush;
  findings.push_back(
      {"RDMA FLUSH of " + name, flush ? Level::ok : Level::note,
       flush ? "offered, and used to make writes of other nodes persistent"
             : "not offered by the adapter, or by the library that caisson was built with",
       flush ? ""
             : "with persistence = \"real\" and no eADR, a follower's poller has to flush incoming "
               "writes, unless DDIO is turned off and verbs.past_caches = true (hw-setup.md)"});
}

}  // namespace

Finding ddio_finding(const std::string& adapter, const std::optional<RootPort>& port) {
  Finding finding{"DDIO of " + adapter, Level::note, "", ""};
  if (!port) {
    finding.found = "this is no PCI adapter, so its writes go through a processor's caches";
    finding.cure = "leave verbs.past_caches out";
    return finding;
  }
  const bool known =
      port->vendor == kIntel && port->device >= kRootPortFirst && port->device <= kRootPortLast;
  if (!known) {
    finding.found = "cannot be read on this platform (root port " + port->address + ")";
    finding.cure =
        "leave verbs.past_caches out, unless the vendor says that adapters write past the caches. "
        "A follower's poller then flushes incoming writes (hw-setup.md)";
  } else if (!port->control) {
    finding.found = "this user may not read it (root port " + port->address + ")";
    finding.cure = "run this command as root";
  } else if ((*port->control & (kUseAllocatingFlowWr | kNoSnoopOpWrEn | kTphDis)) == kTphDis) {
    finding.level = Level::ok;
    finding.found = "off: its writes go past the caches (root port " + port->address + ")";
  } else {
    const bool plain = (*port->control & kUseAllocatingFlowWr) == 0;
    finding.found = std::string(plain ? "on for some writes: those with processing hints, or "
                                        "without snooping, still go to the caches"
                                      : "on: its writes go to the caches") +
                    " (root port " + port->address + ")";
    finding.cure =
        plain
            ? "leave verbs.past_caches out, or turn DDIO off completely: TPHDIS = 1 and "
              "NoSnoopOpWrEn = 0 as well (hw-setup.md)"
            : "with ADR a follower's poller flushes incoming writes. To avoid this, turn DDIO off "
              "for this root port, and set verbs.past_caches = true (hw-setup.md)";
  }
  return finding;
}

void examine_adapters(std::vector<Finding>& findings) {
  const auto names = adapters();
  if (names.empty()) {
    findings.push_back({"fabric verbs (RDMA)", Level::note, "no RDMA adapter",
                        "one machine needs none; for several see hw-setup.md"});
    return;
  }
  const auto topology = threads::Topology::load();
  for (const std::string& name : names) {
    examine_adapter(findings, topology ? topology->get() : nullptr, name);
  }
  struct rlimit limit {};
  const bool pins = getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY;
  findings.push_back({"memory that adapters may reach", pins ? Level::ok : Level::warn,
                      pins ? "not limited" : formatted("{} KiB", limit.rlim_cur >> 10),
                      pins ? ""
                           : "adapters need the whole rings pinned: ulimit -l unlimited, or "
                             "LimitMEMLOCK=infinity of the systemd unit"});
}

}  // namespace caisson::tools
