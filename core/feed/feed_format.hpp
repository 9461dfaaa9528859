// SPDX-License-Identifier: BSD-3-Clause
// The frames between a mirror and its source (docs/internals/format.md). One connection carries one
// log. The mirror sends Ask and Report. The source answers each Ask with a State, and repeats that
// as its heartbeat.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "caisson/mirror_status.hpp"
#include "core/config/bans.hpp"
#include "core/log/format_level.hpp"
#include "core/log/ring.hpp"

namespace caisson::feed {

using Bytes = std::span<const std::byte>;

enum class Kind : uint16_t { ask = 1, state = 2, entries = 3, report = 4 };

// Comes before each body. A receiver skips a frame of an unknown kind.
struct Prefix {
  uint32_t body_bytes = 0;
  Kind kind{};
  uint16_t reserved = 0;
  uint64_t ask = 0;    // the number of the Ask, also in the frames that answer it
  uint64_t first = 0;  // entries: the offset of the body, which is whole entries as a ring has them
};
static_assert(sizeof(Prefix) == 24 && offsetof(Prefix, ask) == 8);

// The largest entry fits.
inline constexpr size_t kBodyBytesMax = (size_t{1} << 20) + (size_t{64} << 10);
inline constexpr size_t kMirrorsListedMax = 1024;  // of one log, in a Report and in a status
// A source at this depth counts as cut off.
inline constexpr uint32_t kDepthMax = 1024;

struct Frame {
  Prefix prefix;
  Bytes body;
  size_t bytes() const { return sizeof prefix + body.size(); }
};
// The frame at the start of `bytes`. not_yet: it is not whole · too_large.
Result<Frame> frame_at(Bytes bytes);

enum class Want : uint8_t {
  look,    // only the State
  send,    // the entries after `after`, as they are committed
  expose,  // the right to read the source's ring one-sidedly
};

struct Ask {
  Want want = Want::look;
  uint64_t log = 0;
  std::string log_name;
  log::Cursor after;  // the mirror's last entry
  bool past = false;  // entries of an archive are wanted, too
  uint64_t beat_us = 0;
  std::string reader;                           // with expose: the mirror's half of the connection
  uint32_t reads_level = log::kFormatLevelMax;  // the highest format level that the mirror reads
  bool operator==(const Ask&) const = default;
};

// The state of a log, as far as a source has heard. Each mirror passes it on.
struct News {
  // 1: the source is a member that knows a leader. Each mirror adds 1. 0: the source is cut off.
  uint32_t depth = 0;
  ReplicaId leader;
  Position committed;
  Offset committed_end;
  // The clients that may read; "*" is every client. Nothing: not known.
  std::optional<std::vector<std::string>> readers;
  // The hashes of the names of the mirrors through which the entries come, the source last.
  std::vector<uint64_t> path{};
  bool readers_of_mirror = false;     // the file of a mirror lists them, so no right overrules them
  std::optional<Position> dropped{};  // the trim point of the log; release 0.2.0 tells none
  bool operator==(const News&) const = default;
};

struct LogReaders {
  uint64_t log = 0;
  std::vector<std::string> readers;  // beside the administrators
  bool operator==(const LogReaders&) const = default;
};

// The part of the catalogue that mirrors need (R52). The highest version counts. Version 0 has only
// the rights in the file of a node.
struct ClusterNews {
  uint64_t version = 0;
  config::Bans bans;
  std::vector<std::string> addresses;  // "host:port" of all nodes
  std::vector<LogReaders> logs{};      // all that are not removed; empty: release 0.2.0 has sent it
  std::vector<std::string> administrators{};
  uint64_t next_log = 0;  // the id of the next new log
  bool operator==(const ClusterNews&) const = default;
};

struct State {
  // About Ask::after. ok · not_yet: the source is behind it · trimmed: the source lacks the next
  // entry · set_back: the source has another history · any other: it serves nothing, see `message`.
  Code verdict = Code::ok;
  std::string message;  // after an ok to `expose`: why there is no exposure
  log::Cursor oldest;   // with trimmed: the place before its first entry
  log::Cursor newest;   // its last committed entry
  News news;
  bool leads = false;
  uint64_t exposable_bytes = 0;          // its ring, if it has an RDMA adapter
  std::string exposure;                  // once after `expose`: the source's half, and its keys
  std::optional<ClusterNews> cluster{};  // once after each Ask, and once after each change
  uint32_t format_level = log::kFormatLevelMin;  // of the log
  bool operator==(const State&) const = default;
};

// The sender, and the mirrors that copy from it, directly or not.
using Report = std::vector<monitoring::MirrorLag>;

// Whole frames.
std::string encode(uint64_t number, const Ask& ask);
std::string encode(uint64_t number, const State& state);
std::string encode(const Report& report);
// From bodies. Code::invalid for all other bytes.
Result<Ask> decode_ask(Bytes body);
Result<State> decode_state(Bytes body);
Result<Report> decode_report(Bytes body);

inline Bytes bytes_in(const std::string& frame) { return std::as_bytes(std::span(frame)); }

}  // namespace caisson::feed
