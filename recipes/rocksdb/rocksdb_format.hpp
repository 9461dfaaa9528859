// SPDX-License-Identifier: BSD-3-Clause
// The records in the log (docs/internals/format.md). Numbers are
// little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/log_owner.hpp"
#include "recipes/checkpoint/listing_format.hpp"

namespace caisson::recipes::rocks {

inline constexpr uint8_t kFormatVersion = 1;
inline constexpr uint32_t kRecordMagic = 0x524b5243;  // "CRKR"
// An import creates this empty file first, and CURRENT last.
inline constexpr const char* kImportMarkName = "CAISSON-IMPORT";

// The write-ahead log has a stream of its own, so that a put never waits for the appends of a table
// file. The clients are fixed, so that opening the database ends the streams of earlier openings.
inline constexpr uint64_t kWalClient = kRocksDbClient;
inline constexpr uint64_t kFilesClient = kWalClient + 1;

enum class Kind : uint8_t {
  open = 1,    // a leader opens the database; no file changes
  create = 2,  // an empty file `name` replaces any other; the position of the entry is its id
  append = 3,  // `data` goes to the end of `file`, which is at `offset_bytes`
  rename = 4,  // the file `name` replaces any file with the name in `data`
  remove = 5,  // the file `name` is deleted
};

// Followed by the name, and then by the data up to the end of the entry.
struct RecordHeader {
  uint32_t magic = kRecordMagic;
  uint8_t version = kFormatVersion;
  uint8_t kind = 0;
  uint8_t name_bytes = 0;
  uint8_t reserved = 0;
  uint64_t term = 0;
  uint64_t file = 0;
  uint64_t offset_bytes = 0;
};
static_assert(sizeof(RecordHeader) == 32 && offsetof(RecordHeader, kind) == 5 &&
              offsetof(RecordHeader, term) == 8 && offsetof(RecordHeader, offset_bytes) == 24);

// The longest record that cannot be split is a rename.
inline constexpr size_t kEntryBytesMin = sizeof(RecordHeader) + 2 * kNameBytesMax;

struct Record {
  Kind kind = Kind::open;
  Term term{};  // in which the database was opened
  Position file{};
  uint64_t offset_bytes = 0;
  std::string_view name{};
  std::string_view data{};
};

void encode(const Record& record, std::string& out);  // replaces `out`
// damaged · wrong_version. The record points into `bytes`.
Result<Record> decode_record(std::string_view bytes);

}  // namespace caisson::recipes::rocks
