// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor/doctor_verbs.hpp"

#include <linux/capability.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/sites.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#include "core/engine/files/log_backend.hpp"
#include "transport/verbs/device.hpp"
#include "transport/verbs/queue_pair.hpp"

namespace caisson::tools {

namespace {

// Root in a container may lack this capability.
bool may_lock_without_limit() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> own{};
  return ::syscall(SYS_capget, &header, own.data()) == 0 &&
         (own[0].effective & CAP_TO_MASK(CAP_IPC_LOCK)) != 0;
}

}  // namespace

Pinning pinning_here(const std::filesystem::path& directory) {
  Pinning pinning;
  rlimit limit{};
  if (!may_lock_without_limit() && getrlimit(RLIMIT_MEMLOCK, &limit) == 0)
    pinning.limit_bytes = limit.rlim_cur;
  struct statfs system {};
  if (statfs(directory.c_str(), &system) == 0)
    pinning.files_in_memory = system.f_type == TMPFS_MAGIC || system.f_type == HUGETLBFS_MAGIC;
  return pinning;
}

Finding rings_finding(const EngineOptions& node, const Pinning& pinning) {
  const std::string subject = "rings of this node";
  // The kernel counts each registration: the node's own, and one or two for each peer of its site.
  const auto peers =
      static_cast<uint64_t>((engine::others_of(node) - config::far_peers_of(node)).count());
  const uint64_t times = 1 + peers * (node.verbs.relaxed_ordering ? 2 : 1);
  uint64_t bytes = 0;
  for (const LogOptions& log : node.logs) {
    bytes += times * log.ring_bytes;
    if (node.persistence == PersistenceMode::disk || !log.device.empty() || pinning.files_in_memory)
      continue;
    return {subject, Finding::Level::warn,
            "no adapter can pin a file in " + node.directory + ", so the node will not start",
            "use persistence = \"disk\", a devdax device (log.device), or a directory on tmpfs"};
  }
  if (bytes < pinning.limit_bytes)
    return {subject, Finding::Level::ok, config::bytes_text(bytes) + " may be pinned", ""};
  return {subject, Finding::Level::warn,
          formatted("they take {}, and only {} may be pinned, so the node will not start (each "
                    "ring counts {} times)",
                    config::bytes_text(bytes), config::bytes_text(pinning.limit_bytes), times),
          "ulimit -l unlimited, or LimitMEMLOCK=infinity of the systemd unit"};
}

Finding own_adapter_finding(const VerbsOptions& verbs) {
  const std::string subject = "adapter of this node";
  const auto device = transport::verbs::Device::open(engine::device_options(verbs));
  if (!device)
    return {subject, Finding::Level::warn, "cannot be used, so the node will not start",
            device.error().message};
  const transport::verbs::Device& found = **device;
  return {subject, Finding::Level::ok,
          formatted("{}, port {}, GID {} ({}), firmware {}; {} bytes travel inline", found.name(),
                    found.port(), found.gid_index(), transport::verbs::gid_text(found.address()),
                    found.firmware(), transport::verbs::inline_bytes_of(found)),
          ""};
}

}  // namespace caisson::tools
