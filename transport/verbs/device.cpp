// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/device.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <rdma/rdma_cma.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <vector>

#include "base/text.hpp"
#include "transport/verbs/queue_pair.hpp"

namespace caisson::transport::verbs {

namespace {

struct Freed {
  void operator()(addrinfo* list) const { ::freeaddrinfo(list); }
  void operator()(rdma_event_channel* channel) const { ::rdma_destroy_event_channel(channel); }
  void operator()(rdma_cm_id* id) const { (void)::rdma_destroy_id(id); }
  void operator()(ibv_device** list) const { ::ibv_free_device_list(list); }
};
template <class T>
using Until = std::unique_ptr<T, Freed>;

Error system_error(const std::string& what) {
  const Code code = errno == EACCES || errno == EPERM ? Code::denied : Code::io;
  return {code, what + ": " + std::strerror(errno)};
}

ibv_gid gid_of(const sockaddr& address) {
  ibv_gid gid{};
  if (address.sa_family == AF_INET6) {
    std::memcpy(gid.raw, &reinterpret_cast<const sockaddr_in6&>(address).sin6_addr, 16);
  } else {  // an IPv4 address, mapped
    gid.raw[10] = gid.raw[11] = 0xff;
    std::memcpy(gid.raw + 12, &reinterpret_cast<const sockaddr_in&>(address).sin_addr, 4);
  }
  return gid;
}

constexpr uint32_t kGidIndexMax = 255;  // queue pairs store the index in one byte
constexpr size_t kGidsMin = 256;
constexpr size_t kGidsMax = size_t{1} << 16;
constexpr uint16_t kFullMember = 0x8000;  // of a partition key
constexpr uint32_t kSoftRoceVendor = 0xffffff;
// The provider bnxt_re keeps its index for retransmissions through a reset.
constexpr uint32_t kBroadcom = 0x14e4;

bool same_gid(const ibv_gid& one, const ibv_gid& other) {
  return std::memcmp(one.raw, other.raw, sizeof one.raw) == 0;
}

// The GIDs of all ports.
Result<std::vector<ibv_gid_entry>> gids_of(ibv_context& context) {
  // If the table does not fit, the call fails as a whole, and is repeated with more room.
  std::vector<ibv_gid_entry> entries(kGidsMin);
  ssize_t count = 0;
  for (;; entries.resize(2 * entries.size())) {
    count = ::ibv_query_gid_table(&context, entries.data(), entries.size(), 0);
    if (count >= 0 || entries.size() >= kGidsMax) break;
  }
  if (count < 0) {
    return fail(Code::io, formatted("the GIDs of {} cannot be read: {}",
                                    ::ibv_get_device_name(context.device),
                                    std::strerror(static_cast<int>(-count))));
  }
  entries.resize(static_cast<size_t>(count));
  return entries;
}

struct Found {
  std::string device;
  uint8_t port = 0;
  ibv_gid gid{};
};

tl::unexpected<Error> no_device() {
  return fail(Code::not_found,
              "this machine has no RDMA device: load the driver of its adapter, or make one "
              "(rdma link add rxe0 type rxe netdev eth0)");
}

tl::unexpected<Error> no_device_has(const std::string& address) {
  return fail(Code::not_found, "no RDMA device has the address " + address +
                                   ": give it to the network interface of the adapter, or name "
                                   "the device (verbs.device)");
}

Result<Found> ask_connection_manager(const std::string& address, sockaddr& parsed) {
  const Until<rdma_event_channel> channel(::rdma_create_event_channel());
  if (!channel) {
    return tl::unexpected(
        system_error("librdmacm cannot be used (is rdma_ucm loaded, and "
                     "/dev/infiniband/rdma_cm open to this user?)"));
  }
  rdma_cm_id* made = nullptr;
  if (::rdma_create_id(channel.get(), &made, nullptr, RDMA_PS_TCP) != 0) {
    return tl::unexpected(system_error("rdma_create_id"));
  }
  const Until<rdma_cm_id> id(made);
  if (::rdma_bind_addr(id.get(), &parsed) != 0 || id->verbs == nullptr)
    return no_device_has(address);
  return Found{::ibv_get_device_name(id->verbs->device), id->port_num, gid_of(parsed)};
}

// With RoCE an address is a GID. librdmacm is asked only about other adapters, because it keeps a
// device open for ever, and a software adapter cannot be removed while it is open.
Result<Found> device_of(const std::string& address) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* parsed = nullptr;
  if (::getaddrinfo(address.c_str(), nullptr, &hints, &parsed) != 0) {
    return fail(Code::invalid, "verbs.address = \"" + address + "\" is no IP address");
  }
  const Until<addrinfo> freed(parsed);
  const ibv_gid gid = gid_of(*parsed->ai_addr);
  int count = 0;
  const Until<ibv_device*> list(::ibv_get_device_list(&count));
  if (!list || count == 0) return no_device();
  bool only_roce = true;
  for (ibv_device* const device : std::span(list.get(), static_cast<size_t>(count))) {
    const Owned<ibv_context> context(::ibv_open_device(device));
    const auto entries = context ? gids_of(*context) : no_device();
    only_roce = only_roce && entries;
    for (const ibv_gid_entry& entry : entries.value_or(std::vector<ibv_gid_entry>())) {
      if (entry.gid_type == IBV_GID_TYPE_IB) {
        only_roce = false;
      } else if (same_gid(entry.gid, gid)) {
        return Found{::ibv_get_device_name(device), static_cast<uint8_t>(entry.port_num), gid};
      }
    }
  }
  return only_roce ? no_device_has(address) : ask_connection_manager(address, *parsed->ai_addr);
}

Result<Owned<ibv_context>> open_named(const std::string& name) {
  int count = 0;
  const Until<ibv_device*> list(::ibv_get_device_list(&count));
  if (!list || count == 0) return no_device();
  std::string known;
  for (int i = 0; i < count; ++i) {
    const std::string each = ::ibv_get_device_name(list.get()[i]);
    known += (known.empty() ? "" : ", ") + each;
    if (!name.empty() && each != name) continue;
    Owned<ibv_context> context(::ibv_open_device(list.get()[i]));
    if (!context) return tl::unexpected(system_error("cannot open the RDMA device " + each));
    return context;
  }
  return fail(Code::not_found, "there is no RDMA device " + name + "; there are: " + known);
}

}  // namespace

std::string gid_text(const Address& address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  return ::inet_ntop(AF_INET6, address.gid.raw, text.data(), text.size()) != nullptr ? text.data()
                                                                                     : "";
}

uint32_t bytes_of(ibv_mtu mtu) { return 128u << static_cast<unsigned>(mtu); }

Result<std::shared_ptr<Device>> Device::open(const DeviceOptions& options) {
  // A fork() must not move pinned pages away from under the adapter. Linux 5.12 and later copies
  // such pages for the child, so nothing is needed there.
  if (::ibv_is_fork_initialized() != IBV_FORK_UNNEEDED && ::ibv_fork_init() != 0) {
    return fail(Code::unsupported,
                "ibv_fork_init fails: this kernel cannot keep pinned memory in place when the "
                "process forks. Use Linux 5.12 or later");
  }
  std::shared_ptr<Device> device(new Device);
  if (auto there = device->look_at(options); !there) return tl::unexpected(there.error());
  device->paths_ = std::make_unique<Paths>(*device);
  device->connects_once_ = options.connects_once
                               ? *options.connects_once
                               : device->vendor_ == kBroadcom || tried_to_connect_once(*device);
  return device;
}

bool Device::software() const { return vendor_ == 0 || vendor_ == kSoftRoceVendor; }

Result<void> Device::look_at(const DeviceOptions& options) {
  std::optional<Found> found;
  if (options.name.empty() && !options.address.empty()) {
    auto of_address = device_of(options.address);
    if (!of_address) return tl::unexpected(of_address.error());
    found = *of_address;
  }
  auto context = open_named(found ? found->device : options.name);
  if (!context) return tl::unexpected(context.error());
  context_ = std::move(*context);
  name_ = ::ibv_get_device_name(context_->device);
  if (::access(context_->device->dev_path, F_OK) == 0) sysfs_path_ = context_->device->dev_path;
  port_ = found ? found->port : options.port;
  traffic_class_ = options.traffic_class;
  service_level_ = options.service_level;

  if (context_->device->transport_type != IBV_TRANSPORT_IB) {
    return fail(Code::unsupported,
                name_ +
                    " speaks neither InfiniBand nor RoCE, and iWARP and EFA lack operations that "
                    "this fabric needs. If the adapter also has RoCE, switch it to that (irdma: "
                    "devlink dev param set pci/ADDRESS name enable_roce value true cmode "
                    "driverinit, then devlink dev reload pci/ADDRESS)");
  }
  // Reports are read now and then, without waiting.
  const int flags = ::fcntl(context_->async_fd, F_GETFL);
  if (flags < 0 || ::fcntl(context_->async_fd, F_SETFL, flags | O_NONBLOCK) != 0) {
    return tl::unexpected(system_error("the reports of the RDMA device " + name_));
  }

  ibv_device_attr_ex device{};
  ibv_port_attr port{};
  if (::ibv_query_device_ex(context_.get(), nullptr, &device) != 0) {
    return tl::unexpected(system_error("cannot ask the RDMA device " + name_));
  }
  const std::string where = formatted("{} port {}", name_, port_);
  if (::ibv_query_port(context_.get(), port_, &port) != 0) {
    return fail(Code::not_found, where + " does not exist");
  }
  if (port.state != IBV_PORT_ACTIVE) {
    return fail(Code::unsupported, where +
                                       " is not active: check its cable, its switch port, "
                                       "its network interface or the subnet manager");
  }
  ethernet_ = port.link_layer == IBV_LINK_LAYER_ETHERNET;
  always_global_ = ethernet_ || (port.flags & IBV_QPF_GRH_REQUIRED) != 0 || options.gid_index >= 0;
  if (auto member = choose_partition(port, options.partition_key); !member) return member;
  vendor_ = device.orig_attr.vendor_id;
  firmware_ = device.orig_attr.fw_ver;
  address_.lid = port.lid;
  address_.mtu = port.active_mtu;
  limits_.queue_depth = static_cast<uint32_t>(device.orig_attr.max_qp_wr);
  limits_.reads_outstanding = static_cast<uint8_t>(
      std::min({device.orig_attr.max_qp_rd_atom, device.orig_attr.max_qp_init_rd_atom, 16}));
  address_.reads = limits_.reads_outstanding;
  limits_.message_bytes = port.max_msg_sz;
#ifdef CAISSON_HAVE_RDMA_FLUSH
  limits_.flush = (device.device_cap_flags_ex & IB_UVERBS_DEVICE_FLUSH_PERSISTENT) != 0;
#endif
  return choose_gid(options, found ? &found->gid : nullptr);
}

Result<void> Device::choose_gid(const DeviceOptions& options, const ibv_gid* of_address) {
  const int wanted = options.gid_index;
  const auto entries = gids_of(*context_);
  if (!entries) return tl::unexpected(entries.error());
  const ibv_gid_entry* best = nullptr;
  int best_score = -1;
  std::string known;
  for (const ibv_gid_entry& entry : *entries) {
    if (entry.port_num != port_ || entry.gid_index > kGidIndexMax) continue;
    const bool v2 = entry.gid_type == IBV_GID_TYPE_ROCE_V2;
    known += formatted("{}{} ({}{})", known.empty() ? "" : ", ", entry.gid_index,
                       gid_text({entry.gid}), v2 ? ", RoCE v2" : "");
    if (options.roce_v2.value_or(v2) != v2) continue;
    if (wanted >= 0 && entry.gid_index != static_cast<uint32_t>(wanted)) continue;
    if (options.gid && !same_gid(entry.gid, *options.gid)) continue;
    const bool same = of_address != nullptr && same_gid(entry.gid, *of_address);
    // An address that is valid on its own link only is the last resort.
    const bool link_local = entry.gid.raw[0] == 0xfe && entry.gid.raw[1] == 0x80;
    const int score = 4 * same + 2 * v2 + !link_local;
    if (score > best_score) {
      best_score = score;
      best = &entry;
    }
  }
  if (best == nullptr && options.gid) {
    return fail(Code::unsupported,
                formatted("{} port {} lacks its GID {}: give that address back to its network "
                          "interface, or restart the node so that it takes another one",
                          name_, port_, gid_text({*options.gid})));
  }
  if (best == nullptr) {
    return fail(
        Code::unsupported,
        formatted(
            "{} port {}{}", name_, port_,
            !known.empty()
                ? formatted(
                      " has no GID with the index {}: leave verbs.gid_index out, or name one of {}",
                      wanted, known)
                : std::string(" has no GID: give its network interface an IP "
                              "address, or start a subnet manager")));
  }
  gid_index_ = static_cast<uint8_t>(best->gid_index);
  address_.gid = best->gid;
  roce_v2_ = best->gid_type == IBV_GID_TYPE_ROCE_V2;
  return {};
}

uint16_t partition_of(std::span<const uint16_t> keys) {
  const auto full =
      std::find_if(keys.begin(), keys.end(), [](uint16_t key) { return (key & kFullMember) != 0; });
  return full == keys.end() ? uint16_t{0} : static_cast<uint16_t>(full - keys.begin());
}

std::optional<uint16_t> partition_of(std::span<const uint16_t> keys, uint16_t wanted) {
  for (const int key : {wanted | kFullMember, wanted & ~kFullMember}) {
    const auto found = std::ranges::find(keys, key);
    if (key != 0 && found != keys.end()) return static_cast<uint16_t>(found - keys.begin());
  }
  return std::nullopt;
}

uint16_t Device::partition_key_at(int index) const {
  __be16 key = 0;
  return ::ibv_query_pkey(context_.get(), port_, index, &key) == 0 ? be16toh(key) : uint16_t{0};
}

Result<void> Device::choose_partition(const ibv_port_attr& port, uint16_t wanted) {
  if (ethernet_) {
    if (wanted == 0 || (wanted | kFullMember) == UINT16_MAX) return {};
    return fail(Code::invalid,
                name_ + " speaks RoCE, which has no partitions: leave verbs.pkey out");
  }
  std::vector<uint16_t> keys(port.pkey_tbl_len);
  for (int i = 0; uint16_t & key : keys) key = partition_key_at(i++);
  const auto index = wanted == 0 ? partition_of(keys) : partition_of(keys, wanted);
  if (!index) {
    return fail(
        Code::unsupported,
        formatted("{} port {} is no member of the partition of verbs.pkey: have the subnet manager "
                  "add it, or name a key in /sys/class/infiniband/{}/ports/{}/pkeys",
                  name_, port_, name_, port_));
  }
  partition_index_ = *index;
  partition_key_ = partition_key_at(*index);
  return {};
}

Report report_of(ibv_event_type event) {
  switch (event) {
    case IBV_EVENT_DEVICE_FATAL: return {"it has failed, or was reset", true};
    case IBV_EVENT_CQ_ERR: return {"one of its completion queues has failed", true};
    case IBV_EVENT_PORT_ERR: return {"its port is down, so peers cannot be reached", false};
    case IBV_EVENT_PORT_ACTIVE: return {"its port is up", false};
    default: return {};
  }
}

// True if peers can no longer reach the adapter at the address that it has announced.
bool Device::address_gone() const {
  ibv_port_attr port{};
  ibv_gid gid{};
  if (::ibv_query_port(context_.get(), port_, &port) != 0) return false;  // a report will follow
  if (port.state != IBV_PORT_ACTIVE) return false;  // it may come back as it was
  const bool moved = !ethernet_ && (port.lid != address_.lid ||
                                    partition_key_at(partition_index_) != partition_key_);
  return moved ||
         (always_global_ && (::ibv_query_gid(context_.get(), port_, gid_index_, &gid) != 0 ||
                             !same_gid(gid, address_.gid)));
}

// A driver that cannot take a device away from its users, such as rxe, reports no event. The kernel
// removes this entry, and then waits until they have closed the device (ib_uverbs_remove_one).
bool Device::removed() const {
  return !sysfs_path_.empty() && ::access(sysfs_path_.c_str(), F_OK) != 0 && errno == ENOENT;
}

std::vector<Report> Device::take_reports() {
  std::vector<Report> reports;
  ibv_async_event event{};
  bool any = false;
  while (::ibv_get_async_event(context_.get(), &event) == 0) {
    Report report = report_of(event.event_type);
    // Acknowledged at once, because destroying the object of this event waits for that.
    ::ibv_ack_async_event(&event);
    any = true;
    if (!report.text.empty()) reports.push_back(std::move(report));
  }
  if (std::ranges::any_of(reports, &Report::fatal)) return reports;
  if (removed()) {
    reports.push_back({"it was removed", true});
  } else if (any && address_gone()) {
    reports.push_back(
        {"its address (GID, LID or partition) has changed, so peers cannot reach it", true});
  }
  return reports;
}

Result<Owned<ibv_mr>> Device::register_memory(ibv_pd* domain, void* at, size_t bytes,
                                              unsigned access, const std::string& what) const {
  Owned<ibv_mr> memory(::ibv_reg_mr(domain, at, bytes, access));
  if (memory) return memory;
  const int error = errno;
  std::string message =
      formatted("{} cannot register {} bytes of {}: {}", name_, bytes, what, std::strerror(error));
  if (error == ENOMEM || error == EAGAIN) {
    return fail(Code::no_space, message +
                                    "; raise the limit of locked memory (ulimit -l unlimited, "
                                    "or LimitMEMLOCK=infinity of the unit)");
  }
  return fail(Code::unsupported, message +
                                     "; use persistence = \"disk\", or put the region on devdax or "
                                     "tmpfs (files of other file systems cannot be pinned)");
}

}  // namespace caisson::transport::verbs
