// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/rocksdb_format.hpp"

#include <algorithm>
#include <cstring>
#include <set>

#include "base/text.hpp"

namespace caisson::recipes::rocks {

namespace {

template <class T>
void put(const T& value, std::string& out) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <class T>
bool take(std::string_view& bytes, T& value) {
  if (bytes.size() < sizeof value) return false;
  std::memcpy(&value, bytes.data(), sizeof value);
  bytes.remove_prefix(sizeof value);
  return true;
}

tl::unexpected<Error> other_version(uint8_t version, uint8_t newest) {
  return fail(
      Code::wrong_version,
      formatted("has format {}, and the newest that this program reads is {}", version, newest));
}

bool fits_its_kind(const Record& record) {
  if (record.kind == Kind::append) return record.name.empty() && record.file != Position{};
  if (record.file != Position{} || record.offset_bytes != 0) return false;
  switch (record.kind) {
    case Kind::open: return record.name.empty() && record.data.empty();
    case Kind::create:
    case Kind::remove: return is_file_name(record.name) && record.data.empty();
    case Kind::rename: return is_file_name(record.name) && is_file_name(record.data);
    default: return false;
  }
}

}  // namespace

uint64_t Listing::bytes() const {
  uint64_t sum = 0;
  for (const auto& [id, file] : files) sum += file.bytes;
  return sum;
}

bool Listing::has(std::string_view name) const {
  return std::ranges::any_of(files, [&](const auto& each) { return each.second.name == name; });
}

Listing without_checksums(Listing listing) {
  listing.term = {};
  listing.has_checksums = false;
  for (auto& [id, file] : listing.files) file.checksum = 0;
  return listing;
}

uint32_t extend_checksum(uint32_t checksum, std::string_view bytes) {
  uint64_t wide = ~checksum;
  for (uint64_t word = 0; take(bytes, word);) wide = __builtin_ia32_crc32di(wide, word);
  auto crc = static_cast<uint32_t>(wide);
  for (const char byte : bytes) crc = __builtin_ia32_crc32qi(crc, static_cast<uint8_t>(byte));
  return ~crc;
}

bool is_file_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && name != "." && name != ".." &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

void encode(const Record& record, std::string& out) {
  out.clear();
  put(RecordHeader{.kind = static_cast<uint8_t>(record.kind),
                   .name_bytes = static_cast<uint8_t>(record.name.size()),
                   .term = record.term.value,
                   .file = record.file.value,
                   .offset_bytes = record.offset_bytes},
      out);
  out.append(record.name).append(record.data);
}

Result<Record> decode_record(std::string_view bytes) {
  RecordHeader header;
  if (!take(bytes, header) || header.magic != kRecordMagic) {
    return fail(Code::damaged, "is no record of a RocksDB");
  }
  if (header.version != kFormatVersion) return other_version(header.version, kFormatVersion);
  if (header.name_bytes > bytes.size()) return fail(Code::damaged, "ends inside of a name");
  const Record record{Kind{header.kind},
                      Term{header.term},
                      Position{header.file},
                      header.offset_bytes,
                      bytes.substr(0, header.name_bytes),
                      bytes.substr(header.name_bytes)};
  if (header.reserved != 0 || !fits_its_kind(record)) return fail(Code::damaged, "is malformed");
  return record;
}

std::string encode(const Listing& listing) {
  std::string out;
  put(ListingHeader{.version = listing.has_checksums ? kListingVersion : kFormatVersion,
                    .files = static_cast<uint32_t>(listing.files.size()),
                    .cluster = listing.log.cluster,
                    .log = listing.log.log,
                    .position = listing.position.value},
      out);
  if (listing.has_checksums) put(listing.term.value, out);
  for (const auto& [id, file] : listing.files) {
    put(
        ListedHeader{
            id.value, file.bytes, static_cast<uint8_t>(file.name.size()), {}, file.checksum},
        out);
    out += file.name;
  }
  put(extend_checksum(0, out), out);
  return out;
}

Result<Listing> decode_listing(std::string_view bytes) {
  const std::string_view whole = bytes;
  ListingHeader header;
  if (!take(bytes, header) || header.magic != kListingMagic) {
    return fail(Code::damaged, "is no checkpoint of a RocksDB");
  }
  if (header.version != kFormatVersion && header.version != kListingVersion) {
    return other_version(header.version, kListingVersion);
  }
  Listing listing{{header.cluster, header.log}, Position{header.position}, {}};
  listing.has_checksums = header.version == kListingVersion;
  if (listing.has_checksums && !take(bytes, listing.term.value)) {
    return fail(Code::damaged, "ends inside of its header");
  }
  std::set<std::string_view> names;
  for (uint32_t i = 0; i < header.files; ++i) {
    ListedHeader file;
    if (!take(bytes, file) || file.name_bytes > bytes.size()) {
      return fail(Code::damaged, "ends inside of its list of files");
    }
    const std::string_view name = bytes.substr(0, file.name_bytes);
    bytes.remove_prefix(name.size());
    if (file.id == 0 || file.id > header.position || !is_file_name(name) ||
        !names.insert(name).second) {
      return fail(Code::damaged, "lists an impossible file");
    }
    listing.files[Position{file.id}] = {std::string(name), file.bytes,
                                        listing.has_checksums ? file.checksum : 0};
  }
  // One comparison checks the checksum, the order of the files, and the reserved bytes.
  if (encode(listing) != whole) return fail(Code::damaged, "does not match its checksum");
  return listing;
}

}  // namespace caisson::recipes::rocks
