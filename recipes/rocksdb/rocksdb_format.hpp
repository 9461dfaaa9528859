// SPDX-License-Identifier: BSD-3-Clause
// The records in the log, and the list of a checkpoint (docs/rocksdb.md). Numbers are
// little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::recipes::rocks {

inline constexpr uint8_t kFormatVersion = 1;   // of a record, and of a listing without checksums
inline constexpr uint8_t kListingVersion = 2;  // of a listing with its term and checksums
inline constexpr uint32_t kRecordMagic = 0x524b5243;            // "CRKR"
inline constexpr uint64_t kListingMagic = 0x5453494c'4b525343;  // "CSRKLIST"
inline constexpr size_t kNameBytesMax = 255;

// The write-ahead log has a stream of its own, so that a put never waits for the appends of a table
// file. The clients are fixed, so that opening the database ends the streams of earlier openings.
inline constexpr uint64_t kWalClient = 0x726f636b'73646201;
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

// Followed in version 2 by the term (8 bytes), and then by `files` times a ListedHeader with its
// name, by ascending id. The CRC-32C of all earlier bytes is the last four.
struct ListingHeader {
  uint64_t magic = kListingMagic;
  uint8_t version = kFormatVersion;
  uint8_t reserved[3] = {};
  uint32_t files = 0;
  std::array<uint8_t, 16> cluster{};
  uint64_t log = 0;
  uint64_t position = 0;
};
static_assert(sizeof(ListingHeader) == 48 && offsetof(ListingHeader, files) == 12 &&
              offsetof(ListingHeader, log) == 32);

struct ListedHeader {
  uint64_t id = 0;
  uint64_t bytes = 0;
  uint8_t name_bytes = 0;
  uint8_t reserved[3] = {};
  uint32_t checksum = 0;  // 0 in version 1
};
static_assert(sizeof(ListedHeader) == 24 && offsetof(ListedHeader, name_bytes) == 16 &&
              offsetof(ListedHeader, checksum) == 20);

struct Listed {
  std::string name;
  uint64_t bytes = 0;
  uint32_t checksum = 0;  // CRC-32C of these bytes
  bool operator==(const Listed&) const = default;
};

// The files of the database after the entry at `position`.
struct Listing {
  LogIdentity log;
  Position position;
  std::map<Position, Listed> files;  // by id
  Term term{};                       // of the entry at `position`; 0: not known yet
  bool has_checksums = true;         // false: version 1, whose term and checksums are 0
  bool operator==(const Listing&) const = default;

  Token token() const { return {term, position}; }
  uint64_t bytes() const;  // of all files
  bool has(std::string_view name) const;
};

// The listing in version 1, which replicas of every release read.
Listing without_checksums(Listing listing);
// Continues the CRC-32C `checksum` of earlier bytes. That of no bytes is 0.
uint32_t extend_checksum(uint32_t checksum, std::string_view bytes);

// True if the name stays inside of its directory, and fits a record.
bool is_file_name(std::string_view name);

void encode(const Record& record, std::string& out);  // replaces `out`
std::string encode(const Listing& listing);
// damaged · wrong_version. The record points into `bytes`.
Result<Record> decode_record(std::string_view bytes);
Result<Listing> decode_listing(std::string_view bytes);

inline std::string_view as_text(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace caisson::recipes::rocks
