// SPDX-License-Identifier: BSD-3-Clause
// The DPDK ports of one node. They are driven by a module (transport/dpdk/module) that is loaded on
// demand, so that a program with another fabric runs without DPDK's libraries.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "caisson/options.hpp"
#include "caisson/version.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::dpdk {

struct DeviceOptions {
  DpdkOptions dpdk;  // already checked
  uint32_t pollers = 1;
  int numa_node = -1;  // of the packet buffers; -1: any
};

struct PortState {
  std::string name;
  std::string driver;
  bool up = false;
  uint32_t queues = 0;
  std::string trouble;  // a sentence with its cause and its cure; empty: there is none
};

// Its destructor releases the ports. No poller may use a carrier by then.
class PortGroup {
 public:
  virtual ~PortGroup() = default;
  virtual message::Carrier& carrier(uint32_t poller) = 0;
  // As they were at most 0.2 s ago. Does not wait for a reset. Thread: any but a poller.
  virtual std::vector<PortState> ports() = 0;
};

// The only symbol of the module, named `caisson_dpdk_module`.
struct Module {
  const char* version;
  Result<std::unique_ptr<PortGroup>> (*open)(const DeviceOptions& options);
  const char* plugins;  // the folder from which DPDK loads its drivers
};
// The last number counts the changes to the types that module and library share.
inline constexpr const char* kModuleVersion = CAISSON_VERSION "/2";

// Loads the module from `path`, or from the usual places if it is empty. unsupported: the module or
// one of DPDK's libraries is missing, or the module is of another version.
Result<const Module*> load_module(const std::string& path);

// Also starts DPDK, once in a process. Codes of load_module() · no_space: too few huge pages ·
// not_found: a port, its driver or its firmware is missing · denied: a right is missing · busy:
// another engine or the application uses the port · invalid, io.
Result<std::unique_ptr<PortGroup>> open_device(const DeviceOptions& options);

// The parts of an entry of DpdkOptions::ports, "NAME,KEY=VALUE,…". Empty: no such argument.
std::string port_name(const std::string& port);
std::string port_argument(const std::string& port, const std::string& key);
// The full PCI address of the port, "0000:3b:00.0". Empty: it is a virtual device.
std::string pci_address(const std::string& port);
// The UUID of a port on Hyper-V's VMBus, in lower case. Empty: it is no such port.
std::string vmbus_id(const std::string& port);
// DPDK's name for the device.
std::string device_name(const std::string& port);

}  // namespace caisson::transport::dpdk
