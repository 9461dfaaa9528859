// SPDX-License-Identifier: BSD-3-Clause
// A node's configuration: one TOML file, explained key by key in docs/reference/configuration.md,
// that fills EngineOptions.
//
// Every error names the file, the line, the key, what was found, what is allowed and the cure.
// Unknown keys are refused: a misspelt setting is never silently the default (R42).
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "caisson/options.hpp"

namespace caisson::config {

inline constexpr uint64_t kKiB = 1024;
inline constexpr uint64_t kMiB = 1024 * kKiB;

inline constexpr size_t kVotersMax = 7;  // founding voters
inline constexpr size_t kPeersMax = 16;  // founding voters and spares
inline constexpr size_t kLogsMax = 256;
inline constexpr size_t kLogNameBytesMax = 64;
inline constexpr uint64_t kRingBytesMin = kMiB;
inline constexpr uint64_t kRingBytesMax = uint64_t{1} << 40;
inline constexpr uint64_t kSegmentBytesMin = 64 * kKiB;
// By default, a ring has at most so many segments. Each may become two mappings in every process
// that maps the ring, and Linux allows a process 65,530 mappings (vm.max_map_count).
inline constexpr uint64_t kSegmentsWanted = 8192;
// By default, a segment has at least this size. A writer waits for its stores at the end of each
// segment, and with segments of 64 KiB that makes appends of large entries 3 % slower.
inline constexpr uint64_t kSegmentBytesWanted = 256 * kKiB;
// A payload must fit, with its envelope, into one frame of a control link (kFrameBytesMax).
inline constexpr uint64_t kEntryBytesLimit = kMiB;
inline constexpr uint64_t kDeviceSegmentBytesMin = 2 * kMiB;
inline constexpr uint32_t kMtuMin = 576;
inline constexpr uint32_t kMtuMax = 9000;
inline constexpr uint32_t kUdpPortMax = 65'472;  // leaves a port for each poller
inline constexpr uint32_t kVerbsPortMax = 255;
inline constexpr uint32_t kGidIndexMax = 255;
inline constexpr uint32_t kTrafficClassMax = 255;
inline constexpr uint32_t kServiceLevelMax = 15;
inline constexpr uint32_t kPartitionKeyMax = 0xffff;
inline constexpr uint32_t kOutstandingMin = 16;
inline constexpr uint32_t kOutstandingMax = 1u << 20;
inline constexpr int kCoreMax = 4095;
inline constexpr uint64_t kSpinUsMax = 1'000'000;
inline constexpr uint64_t kPriorityMax = 99;
inline constexpr uint64_t kSlowPatienceMsMax = 3'600'000;
inline constexpr uint64_t kCatchUpRateMin = kMiB;
inline constexpr uint64_t kStandbyLagEntriesMax = uint64_t{1} << 40;
inline constexpr uint64_t kStandbyLagMsMax = 86'400'000;
inline constexpr uint64_t kSuspectUsMin = 100;
inline constexpr uint64_t kSuspectUsMax = 60'000'000;
inline constexpr uint64_t kRoundTripUsMin = 100;
inline constexpr uint64_t kRoundTripUsMax = 10'000'000;
inline constexpr uint64_t kStateBytesPerSecondMin = 64 * kKiB;
inline constexpr uint64_t kArchiveSegmentBytesMin = 64 * kKiB;
inline constexpr uint64_t kArchiveSegmentBytesMax = 1024 * kMiB;
inline constexpr uint64_t kRetentionBytesMin = 256 * kKiB;
inline constexpr uint64_t kRetentionBytesMax = uint64_t{1} << 60;
inline constexpr uint64_t kRetentionAgeMsMin = 1'000;
inline constexpr size_t kClientNameBytesMax = 64;
inline constexpr uint32_t kClientsMax = 65'536;
inline constexpr uint64_t kNameEntriesMax = uint64_t{1} << 48;
inline constexpr size_t kConfigBytesMax = size_t{1} << 20;

using ClusterUuid = std::array<uint8_t, 16>;

// 32 hexadecimal digits, dashes allowed anywhere. Code::invalid otherwise, or if all are zero.
Result<ClusterUuid> parse_cluster_uuid(std::string_view text);
std::string to_hex(const ClusterUuid& uuid);  // 32 lower-case digits

std::string_view name(Idle policy);
std::string_view name(PersistenceMode mode);
std::string_view name(FabricKind fabric);
std::string_view name(RemotePersistence way);
std::string_view name(SlowPolicy policy);
std::string_view name(AbsentPolicy policy);
std::string_view name(Quorums quorum);
std::string_view name(StandbyPolicy policy);

// The values with these names; empty: there is none.
std::optional<PersistenceMode> persistence_named(std::string_view text);
std::optional<FabricKind> fabric_named(std::string_view text);

// 1 to 64 of a-z 0-9 - _, of which the first is a letter or digit.
bool log_name_allowed(std::string_view text);
// 1 to 64 of A-Z a-z 0-9 - _ . @
bool client_name_allowed(std::string_view name);

// The values that a 0 in LogOptions stands for.
uint64_t segment_bytes_of(const LogOptions& log);
uint64_t salvage_bytes_of(const LogOptions& log);
uint32_t entry_bytes_max_of(const LogOptions& log);
uint32_t voters_min_of(const EngineOptions& options, const LogOptions& log);
uint64_t standby_lag_bytes_of(const LogOptions& log);

// Parses a whole file's text. `source` names it in errors; relative paths in it are taken to start
// at `base`. Code::invalid or too_large.
Result<EngineOptions> parse_config(std::string_view text, std::string_view source,
                                   const std::filesystem::path& base = {});

// Reads and parses a file. Relative paths start at the file's own directory. Codes as
// parse_config(), and not_found, denied, io.
Result<EngineOptions> load_config(const std::filesystem::path& path);

// The steps of load_config().
Result<std::string> read_config_file(const std::filesystem::path& path);
std::filesystem::path base_of(const std::filesystem::path& path);

// A rule that does not hold: the key it is about ("log[0].ring_bytes"), and a sentence that says
// what was found, what is allowed, and the cure.
struct Violation {
  std::string key;
  std::string sentence;
  Code code = Code::invalid;
};

// Applies the rules of a file to options that a program may have filled in itself. Returns the
// first rule that does not hold.
std::optional<Violation> find_violation(const EngineOptions& options);
// Reads and checks the table [dpdk] alone, which the hosts of a benchmark have, too.
class Table;
void read_dpdk(Table& table, DpdkOptions& dpdk);
std::optional<Violation> find_dpdk_violation(const EngineOptions& options);
// The same for [tls], which clients have, too.
void read_tls(Table& table, TlsOptions& tls);
std::optional<Violation> find_tls_violation(const TlsOptions& tls);
// The same for the parts that mirrors have, too.
void read_cluster(Table& table, EngineOptions& options);
void read_verbs(Table& table, VerbsOptions& verbs);
void read_metrics(Table& table, MetricsOptions& metrics);
void read_logging(Table& table, EngineOptions& options);
Result<void> check(const EngineOptions& options);

// Text that parse_config() reads back as the same options. Precondition: check() is ok.
std::string to_toml(const EngineOptions& options);

// "256 MiB" where the number is a whole multiple of a unit, else "1000 B".
std::string bytes_text(uint64_t bytes);

}  // namespace caisson::config
