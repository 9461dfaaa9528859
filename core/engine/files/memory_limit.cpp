// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/memory_limit.hpp"

#include <charconv>
#include <sstream>

#include "base/files.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"

namespace caisson::engine {

namespace {

struct MemoryLimit {
  uint64_t bytes = UINT64_MAX;
  std::string file;
};

// The groups above count, too. A container may see only the uppermost one, which is its own.
void lower_by_groups(MemoryLimit& limit, const std::string& mount, std::string group,
                     const char* name) {
  if (group == "/") group.clear();
  for (;; group.erase(group.rfind('/'))) {
    const std::string file = formatted("{}{}/{}", mount, group, name);
    std::string text;
    uint64_t bytes = UINT64_MAX;  // also for "max"
    if (read_file(file, text) == 0) std::from_chars(text.data(), text.data() + text.size(), bytes);
    if (bytes < limit.bytes) limit = {bytes, file};
    if (!group.starts_with('/')) return;
  }
}

MemoryLimit memory_limit(const std::string& root) {
  MemoryLimit limit;
  std::string groups;
  if (read_file(root + "/proc/self/cgroup", groups) != 0) return limit;
  std::istringstream lines(groups);
  for (std::string line; std::getline(lines, line);) {
    const std::string group = line.substr(line.find(':', line.find(':') + 1) + 1);
    if (line.starts_with("0::"))
      lower_by_groups(limit, root + "/sys/fs/cgroup", group, "memory.max");
    if (line.contains(":memory:"))
      lower_by_groups(limit, root + "/sys/fs/cgroup/memory", group, "memory.limit_in_bytes");
  }
  return limit;
}

}  // namespace

Result<void> expect_rings_to_fit(const EngineOptions& options, const std::string& root) {
  if (options.persistence != PersistenceMode::disk) return {};
  uint64_t rings_bytes = 0;
  for (const LogOptions& log : options.logs) rings_bytes += log.ring_bytes;
  const MemoryLimit limit = memory_limit(root);
  if (rings_bytes < limit.bytes) return {};
  return fail(
      Code::no_space,
      formatted("the rings of this node need {} of memory, and its control group allows {} "
                "({}): give its container or its unit more memory than the rings need",
                config::bytes_text(rings_bytes), config::bytes_text(limit.bytes), limit.file));
}

}  // namespace caisson::engine
