// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/config.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>
#include <sstream>

#include "core/config/keys.hpp"
#include "transport/fabric_traits.hpp"

namespace caisson::config {
namespace {

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

Result<ClusterUuid> parse_cluster_uuid(std::string_view text) {
  ClusterUuid uuid{};
  size_t digits = 0;
  for (const char c : text) {
    if (c == '-') continue;
    const int value = hex_digit(c);
    if (value < 0 || digits == 32) {
      digits = 0;
      break;
    }
    uuid[digits / 2] = static_cast<uint8_t>(uuid[digits / 2] << 4 | value);
    ++digits;
  }
  if (digits != 32 || uuid == ClusterUuid{}) {
    return fail(Code::invalid, '"' + std::string(text.substr(0, 80)) +
                                   "\" is no cluster uuid: write 32 hexadecimal digits, not all 0");
  }
  return uuid;
}

std::string to_hex(const ClusterUuid& uuid) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string out;
  for (const uint8_t byte : uuid) {
    out += kDigits[byte >> 4];
    out += kDigits[byte & 15];
  }
  return out;
}

std::string_view name(Idle policy) {
  switch (policy) {
    case Idle::busy: return "busy";
    case Idle::yield: return "yield";
    case Idle::adaptive: return "adaptive";
  }
  return "unknown";
}

std::string_view name(PersistenceMode mode) {
  switch (mode) {
    case PersistenceMode::unset: return "unset";
    case PersistenceMode::emulated: return "emulated";
    case PersistenceMode::real: return "real";
    case PersistenceMode::disk: return "disk";
  }
  return "unknown";
}

std::optional<PersistenceMode> persistence_named(std::string_view text) {
  for (const auto mode :
       {PersistenceMode::emulated, PersistenceMode::real, PersistenceMode::disk}) {
    if (name(mode) == text) return mode;
  }
  return std::nullopt;
}

std::optional<FabricKind> fabric_named(std::string_view text) {
  for (const transport::FabricTraits& fabric : transport::kFabrics) {
    if (fabric.name == text) return fabric.kind;
  }
  return std::nullopt;
}

std::string_view name(AbsentPolicy policy) {
  switch (policy) {
    case AbsentPolicy::wait: return "wait";
    case AbsentPolicy::demote: return "demote";
  }
  return "unknown";
}

std::string_view name(SlowPolicy policy) {
  switch (policy) {
    case SlowPolicy::back_pressure: return "back_pressure";
    case SlowPolicy::demote: return "demote";
  }
  return "unknown";
}

std::string_view name(Quorums quorum) {
  switch (quorum) {
    case Quorums::majority: return "majority";
    case Quorums::all: return "all";
    case Quorums::flexible: return "flexible";
  }
  return "unknown";
}

std::string_view name(StandbyPolicy policy) {
  switch (policy) {
    case StandbyPolicy::stall: return "stall";
    case StandbyPolicy::error: return "error";
  }
  return "unknown";
}

std::string_view name(RemotePersistence way) {
  switch (way) {
    case RemotePersistence::automatic: return "auto";
    case RemotePersistence::flush: return "flush";
    case RemotePersistence::read_after_write: return "read_after_write";
    case RemotePersistence::target_flush: return "target_flush";
  }
  return "unknown";
}

std::string_view name(FabricKind fabric) { return transport::traits_of(fabric).name; }

uint64_t segment_bytes_of(const LogOptions& log) {
  if (log.segment_bytes != 0) return log.segment_bytes;
  const uint64_t wanted = log.device.empty() ? kSegmentBytesWanted : kDeviceSegmentBytesMin;
  return std::max(std::min(wanted, log.ring_bytes / 4), log.ring_bytes / kSegmentsWanted);
}

uint64_t salvage_bytes_of(const LogOptions& log) {
  return log.salvage_bytes != 0 ? log.salvage_bytes : log.ring_bytes;
}

uint32_t entry_bytes_max_of(const LogOptions& log) {
  if (log.entry_bytes_max != 0) return log.entry_bytes_max;
  return static_cast<uint32_t>(std::min(kEntryBytesLimit, log.ring_bytes / 8));
}

uint32_t voters_min_of(const EngineOptions& options, const LogOptions& log) {
  if (log.voters_min != 0) return log.voters_min;
  const auto founders = std::count_if(options.peers.begin(), options.peers.end(),
                                      [](const PeerOptions& peer) { return !peer.spare; });
  return static_cast<uint32_t>(founders / 2 + 1);
}

uint64_t standby_lag_bytes_of(const LogOptions& log) {
  return log.standby_lag.bytes != 0 ? log.standby_lag.bytes : log.ring_bytes / 4;
}

std::filesystem::path base_of(const std::filesystem::path& path) {
  std::error_code ignored;  // without a current directory, relative paths stay as they are
  return std::filesystem::absolute(path, ignored).parent_path();
}

Result<EngineOptions> load_config(const std::filesystem::path& path) {
  return read_config_file(path).and_then(
      [&](const std::string& text) { return parse_config(text, path.string(), base_of(path)); });
}

Result<std::string> read_config_file(const std::filesystem::path& path) try {
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    const int error = errno;
    const std::string what = path.string() + ": " + std::strerror(error);
    if (error == ENOENT) {
      return fail(Code::not_found, what + "; name an existing file with --config");
    }
    return fail(error == EACCES ? Code::denied : Code::io, what + "; make it readable");
  }
  std::string text{std::istreambuf_iterator<char>(file), {}};
  if (file.bad()) return fail(Code::io, path.string() + ": reading failed; is it a file?");
  return text;
} catch (const std::exception& error) {
  return fail(Code::io, path.string() + ": " + error.what());
}

std::string to_toml(const EngineOptions& options) {
  std::ostringstream out;
  out << "# A caisson node. Every key is explained in docs/reference/configuration.md.\n";
  keys::write(out, "[cluster]", keys::of_cluster, options);
  keys::write(out, "[node]", keys::of_node, options);
  if (options.fabric == FabricKind::dpdk) keys::write(out, "[dpdk]", keys::of_dpdk, options.dpdk);
  if (options.fabric == FabricKind::verbs)
    keys::write(out, "[verbs]", keys::of_verbs, options.verbs);
  for (const PeerOptions& peer : options.peers) keys::write(out, "[[peer]]", keys::of_peer, peer);
  keys::write(out, "[tls]", keys::of_tls, options.tls);
  for (const LogOptions& log : options.logs) keys::write(out, "[[log]]", keys::of_log, log);
  keys::write(out, "[poller]", keys::of_poller, options);
  // Users append this table to a file that lacks it, and TOML refuses a second one.
  if (options.server.enabled || options.server.clients_max != ServerOptions{}.clients_max)
    keys::write(out, "[server]", keys::of_server, options.server);
  if (options.metrics.port != 0) keys::write(out, "[metrics]", keys::of_metrics, options.metrics);
  keys::write(out, "[failure_detection]", keys::of_failure_detection, options);
  keys::write(out, "[logging]", keys::of_logging, options);
  return out.str();
}

}  // namespace caisson::config
