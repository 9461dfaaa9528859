// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/open_files.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <string>

#include "base/text.hpp"
#include "core/config/sites.hpp"
#include "transport/fabric_traits.hpp"

namespace caisson::links {

uint64_t open_files_needed(const EngineOptions& options) {
  // Standard streams, the directory's lock, heartbeat and post, the port, and descriptors that wait
  // for events.
  constexpr uint64_t kOfNode = 13;
  // With sockets, the heartbeats and one poller have a connection each.
  const uint64_t links_of_peer = transport::traits_of(options.fabric).sockets ? 4 : 2;
  const uint64_t replicas = options.peers.size();
  const uint64_t own = options.persistence == PersistenceMode::disk ? 2 : 1;  // file and memory
  const uint64_t regions = transport::traits_of(options.fabric).shared_memory ? replicas : own;
  const uint64_t far_sockets =
      links_of_peer == 2 ? 2 * static_cast<uint64_t>(config::far_peers_of(options).count()) : 0;
  return kOfNode + far_sockets + links_of_peer * (replicas - (replicas > 0 ? 1 : 0)) +
         options.logs.size() * regions;
}

Result<void> expect_open_files(const EngineOptions& options) {
  const uint64_t needed = open_files_needed(options);
  const uint64_t limit = open_files().limit;
  if (limit >= needed) return {};
  return fail(Code::too_large,
              formatted("this process may have {} open files, and the node needs at least {} "
                        "(logs: {}, replicas: {}): {}",
                        limit, needed, options.logs.size(), options.peers.size(), kOpenFilesCure));
}

uint64_t files_for_clients(const EngineOptions& options) {
  constexpr uint64_t kUsual = 256;
  constexpr uint64_t kSpare = 64;
  const uint64_t limit = open_files().limit;
  const uint64_t left = limit - std::min(limit, open_files_needed(options) + kSpare);
  return std::max(limit / 2, std::min(left, kUsual));
}

void raise_open_files() {
  struct rlimit limit {};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

OpenFiles open_files() {
  struct rlimit limit {};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return {UINT64_MAX, UINT64_MAX};
  std::error_code error;
  const std::filesystem::directory_iterator entries("/proc/self/fd", error);
  const auto open = error ? 0 : static_cast<uint64_t>(std::distance(begin(entries), end(entries)));
  return {limit.rlim_cur, limit.rlim_cur > open ? limit.rlim_cur - open : 0};
}

}  // namespace caisson::links
