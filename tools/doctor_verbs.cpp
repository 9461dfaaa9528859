// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor_verbs.hpp"

#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#include "transport/verbs/device.hpp"

namespace caisson::tools {

Pinning pinning_here(const std::filesystem::path& directory) {
  Pinning pinning;
  rlimit limit{};
  if (geteuid() != 0 && getrlimit(RLIMIT_MEMLOCK, &limit) == 0)
    pinning.limit_bytes = limit.rlim_cur;
  struct statfs system {};
  if (statfs(directory.c_str(), &system) == 0)
    pinning.files_in_memory = system.f_type == TMPFS_MAGIC || system.f_type == HUGETLBFS_MAGIC;
  return pinning;
}

Finding rings_finding(const EngineOptions& node, const Pinning& pinning) {
  const std::string subject = "rings of this node";
  uint64_t bytes = 0;
  for (const LogOptions& log : node.logs) {
    bytes += log.ring_bytes;
    if (node.persistence == PersistenceMode::disk || !log.device.empty() || pinning.files_in_memory)
      continue;
    return {subject, Finding::Level::warn,
            "no adapter can pin a file in " + node.directory + ", so the node will not start",
            "use persistence = \"disk\", a devdax device (log.device), or a directory on tmpfs"};
  }
  if (bytes < pinning.limit_bytes)
    return {subject, Finding::Level::ok, engine::bytes_text(bytes) + " may be pinned", ""};
  return {subject, Finding::Level::warn,
          formatted("they take {}, and only {} may be pinned, so the node will not start",
                    engine::bytes_text(bytes), engine::bytes_text(pinning.limit_bytes)),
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
          formatted("{}, port {}, GID {} ({})", found.name(), found.port(), found.gid_index(),
                    transport::verbs::gid_text(found.address())),
          ""};
}

}  // namespace caisson::tools
