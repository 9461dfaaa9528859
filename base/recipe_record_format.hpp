// SPDX-License-Identifier: BSD-3-Clause
// The entries in the log of a recipe: three fixed bytes, the kind, three numbers, and the rest of
// the entry. docs/internals/format.md has the layout.
#pragma once

#include "caisson/recipes/encoding.hpp"

namespace caisson::recipes {

inline constexpr std::string_view kRecordMagic = "\xca\x15";
inline constexpr char kRecordVersion = 1;
inline constexpr size_t kRecordHeaderBytesMax = 4 + 3 * 10;

struct Record {
  // clang-format off
  enum class Kind : uint8_t {
                      // number      first                          second       bytes
    declare = 1,      //                                                         the kind of recipe
    command = 2,      // of caller   1 + a position before the      1: named     the command
                      //             first attempt; 0: no doubt
    attach = 3,       //                                                         a handle's name
    expire = 4,       // the lease   its last renewal               the term
    snapshot = 5,     // the round
    snapshot_part = 6 // the round   offset                         total bytes  the part
  };
  // clang-format on
  Kind kind = Kind::command;
  uint64_t number = 0;
  uint64_t first = 0;
  uint64_t second = 0;
  std::string_view bytes{};
  bool operator==(const Record&) const = default;
};

inline void write_record(const Record& record, std::string& out) {
  const char fixed[] = {kRecordMagic[0], kRecordMagic[1], kRecordVersion};
  out.assign(fixed, sizeof fixed);
  Encoder{out}(record.kind, record.number, record.first, record.second);
  out.append(record.bytes);
}

// not_found: the entry is no record · wrong_version.
[[nodiscard]] inline Code read_record(std::string_view entry, Record& out) {
  if (entry.size() < 3 || !entry.starts_with(kRecordMagic)) return Code::not_found;
  if (entry[2] != kRecordVersion) return entry[2] == 0 ? Code::not_found : Code::wrong_version;
  Decoder decoder(entry.substr(3));
  if (!decoder(out.kind, out.number, out.first, out.second) || out.kind < Record::Kind::declare ||
      out.kind > Record::Kind::snapshot_part) {
    return Code::not_found;
  }
  out.bytes = decoder.rest();
  return Code::ok;
}

}  // namespace caisson::recipes
