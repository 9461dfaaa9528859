// SPDX-License-Identifier: BSD-3-Clause
// One port of one RDMA adapter, and what it can do.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "transport/verbs/handles.hpp"
#include "transport/verbs/paths.hpp"

namespace caisson::transport::verbs {

struct DeviceOptions {
  // This node's address on the RDMA network, by which its port is found.
  std::string address;
  // The device's name in the list of `ibv_devices`, with its port; used instead of an address.
  std::string name;
  uint8_t port = 1;
  uint8_t traffic_class = 0;
  int gid_index = -1;  // -1: the GID of the address as RoCE v2; without an address, a routable one
  std::optional<ibv_gid> gid;  // if set, no other one is chosen
  // True if a queue pair can be connected only once, as with irdma. If empty, this is tried out.
  std::optional<bool> connects_once;
  std::optional<bool> roce_v2;  // if set, only a GID of that version is chosen
  uint8_t service_level = 0;
  uint16_t partition_key = 0;  // 0: see partition_of()
};

// How a peer's adapter reaches this port.
struct Address {
  ibv_gid gid{};
  uint16_t lid = 0;  // 0 on Ethernet
  ibv_mtu mtu = IBV_MTU_1024;
  uint8_t reads = 0;  // RDMA reads that the adapter takes at once from one queue pair
};

uint32_t bytes_of(ibv_mtu mtu);
std::string gid_text(const Address& address);

// An event that an adapter reports beside its completions.
struct Report {
  std::string text;    // empty: the event does not matter here
  bool fatal = false;  // the device has to be closed, and opened again
};
Report report_of(ibv_event_type event);
// Names for some events, for code that does not include libibverbs.
inline constexpr ibv_event_type kAdapterFailed = IBV_EVENT_DEVICE_FATAL;
inline constexpr ibv_event_type kCompletionsFailed = IBV_EVENT_CQ_ERR;
inline constexpr ibv_event_type kPortLeft = IBV_EVENT_PORT_ERR;
inline constexpr ibv_event_type kConnectionMade = IBV_EVENT_COMM_EST;

// Returns the index of the first key in a port's table of partition keys (InfiniBand) that makes it
// a full member: two limited members cannot reach each other. 0 if there is none.
uint16_t partition_of(std::span<const uint16_t> keys);
// The same among the keys of the partition `wanted`. Empty: the port is no member of it.
std::optional<uint16_t> partition_of(std::span<const uint16_t> keys, uint16_t wanted);

struct Limits {
  uint32_t queue_depth = 0;       // work requests of one queue pair
  uint8_t reads_outstanding = 0;  // RDMA reads in flight, one queue pair, both directions
  uint32_t message_bytes = 0;
  bool flush = false;  // RDMA FLUSH, in the adapter and in the library that this was built with
};

class Device {
 public:
  // not_found: no such device, port or address · denied: /dev/infiniband may not be opened ·
  // unsupported: the port is down, or has no usable GID · io.
  static Result<std::shared_ptr<Device>> open(const DeviceOptions& options);

  ibv_context* context() const { return context_.get(); }
  const std::string& name() const { return name_; }
  uint8_t port() const { return port_; }
  uint8_t gid_index() const { return gid_index_; }
  const Address& address() const { return address_; }
  // True if packets can leave their own network. Those of RoCE v1 cannot.
  bool routable() const { return !ethernet_ || roce_v2_; }
  uint8_t traffic_class() const { return traffic_class_; }
  uint8_t service_level() const { return service_level_; }
  const Limits& limits() const { return limits_; }
  bool ethernet() const { return ethernet_; }
  // True if packets must carry GIDs: on Ethernet, where functions share a LID, and where
  // verbs.gid_index is set.
  bool always_global() const { return always_global_; }
  uint16_t partition_index() const { return partition_index_; }
  // True if a queue pair can be connected only once, and only destroying it stops it for sure.
  bool connects_once() const { return connects_once_; }
  // True for SoftRoCE, and for any adapter that names no vendor.
  bool software() const;
  const std::string& firmware() const { return firmware_; }
  Paths& paths() const { return *paths_; }

  // `what` names the memory in an error. no_space: it cannot be pinned · unsupported: its file
  // system does not allow it.
  Result<Owned<ibv_mr>> register_memory(ibv_pd* domain, void* at, size_t bytes, unsigned access,
                                        const std::string& what) const;

  // Returns the adapter's reports since the last call. Does not wait. One thread at a time, never a
  // poller's.
  std::vector<Report> take_reports();

 private:
  Device() = default;
  Result<void> look_at(const DeviceOptions& options);
  Result<void> choose_gid(const DeviceOptions& options, const ibv_gid* of_address);
  Result<void> choose_partition(const ibv_port_attr& port, uint16_t wanted);
  uint16_t partition_key_at(int index) const;
  bool address_gone() const;
  bool removed() const;

  Owned<ibv_context> context_;
  std::string name_;
  uint8_t port_ = 0;
  uint8_t gid_index_ = 0;
  uint8_t traffic_class_ = 0;
  uint8_t service_level_ = 0;
  uint32_t vendor_ = 0;
  std::string firmware_;
  bool ethernet_ = false;
  bool roce_v2_ = false;
  bool always_global_ = false;
  bool connects_once_ = false;
  uint16_t partition_index_ = 0;
  uint16_t partition_key_ = 0;
  Address address_;
  Limits limits_;
  std::unique_ptr<Paths> paths_;
  std::string sysfs_path_;  // exists until the adapter is removed; empty: unknown
};

// Has objects of a device, and can do without them for a time. See Adapter.
class DeviceUser {
 public:
  virtual ~DeviceUser() = default;
  // Gives back all these objects, and the device. Peers can then no longer be reached.
  virtual void leave_device() = 0;
  // Makes them anew. Peers connect to them as to those of a restarted process. After a failure,
  // call leave_device().
  virtual Result<void> resume_on(std::shared_ptr<Device> device) = 0;
};

}  // namespace caisson::transport::verbs
