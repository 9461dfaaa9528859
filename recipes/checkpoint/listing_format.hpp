// SPDX-License-Identifier: BSD-3-Clause
// The list of the files of a checkpoint (docs/internals/format.md). Numbers are little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "caisson/recipes/encoding.hpp"
#include "caisson/types.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

inline constexpr uint64_t kListingMagic = 0x5453494c'4b525343;  // "CSRKLIST"
inline constexpr uint8_t kBareListingVersion = 1;  // of a RocksDB, without term and checksums
inline constexpr uint8_t kListingVersion = 2;      // of a RocksDB
inline constexpr uint8_t kSnapshotListingVersion = 3;
inline constexpr size_t kNameBytesMax = 255;

// Entry 1 is the founding view. It counts as applied from the start, and so may be trimmed.
inline constexpr Position kBeforeAllCommands{1};

enum class CheckpointKind : uint8_t {
  rocksdb,   // the log determines each byte; a file's id is the position that created it
  snapshot,  // a Store's machine has written the files; ids are random, and names may be paths
};
inline constexpr std::array kCheckpointKinds{CheckpointKind::rocksdb, CheckpointKind::snapshot};
// As folders, options and JSON fields have it.
inline std::string word_of(CheckpointKind kind) {
  return kind == CheckpointKind::rocksdb ? "rocksdb" : "snapshot";
}
// For people.
inline std::string title_of(CheckpointKind kind) {
  return kind == CheckpointKind::rocksdb ? "RocksDB" : "store";
}

// Followed from version 2 on by the term (8 bytes), and then by `files` times a ListedHeader with
// its name, by ascending id. The CRC-32C of all earlier bytes is the last four.
struct ListingHeader {
  uint64_t magic = kListingMagic;
  uint8_t version = kBareListingVersion;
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

// The files of a state after the entry at `position`.
struct Listing {
  LogIdentity log;
  Position position;
  std::map<Position, Listed> files;  // by id
  Term term{};                       // of the entry at `position`; 0: not known yet
  bool has_checksums = true;         // false: version 1, whose term and checksums are 0
  CheckpointKind kind = CheckpointKind::rocksdb;
  bool operator==(const Listing&) const = default;

  Token token() const { return {term, position}; }
  uint64_t bytes() const;  // of all files
  bool has(std::string_view name) const;
};

// Continues the CRC-32C `checksum` of earlier bytes. That of no bytes is 0.
uint32_t extend_checksum(uint32_t checksum, std::string_view bytes);

// True if the name stays inside of its directory, and fits a record.
bool is_file_name(std::string_view name);

// The same for names with '/' between them.
bool is_file_path(std::string_view path);

std::string encode_listing(const Listing& listing);
Result<Listing> decode_listing(std::string_view bytes);  // damaged · wrong_version

}  // namespace checkpoint
}  // namespace caisson::recipes
