// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/listing_format.hpp"

#include <isa-l/crc.h>

#include <algorithm>
#include <climits>
#include <set>

#include "recipes/checkpoint/fixed_fields.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

uint64_t Listing::bytes() const {
  uint64_t sum = 0;
  for (const auto& [id, file] : files) sum += file.bytes;
  return sum;
}

bool Listing::has(std::string_view name) const {
  return std::ranges::any_of(files, [&](const auto& each) { return each.second.name == name; });
}

uint32_t extend_checksum(uint32_t checksum, std::string_view bytes) {
  uint32_t crc = ~checksum;
  for (size_t at = 0; at < bytes.size(); at += INT_MAX) {
    const std::string_view part = bytes.substr(at, INT_MAX);
    // ISA-L only reads the bytes.
    auto* const first = reinterpret_cast<unsigned char*>(const_cast<char*>(part.data()));
    crc = crc32_iscsi(first, static_cast<int>(part.size()), crc);
  }
  return ~crc;
}

bool is_file_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && name != "." && name != ".." &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

bool is_file_path(std::string_view path) {
  if (path.size() > kNameBytesMax) return false;
  for (size_t slash = 0; (slash = path.find('/')) != std::string_view::npos;
       path.remove_prefix(slash + 1)) {
    if (!is_file_name(path.substr(0, slash))) return false;
  }
  return is_file_name(path);
}

std::string encode_listing(const Listing& listing) {
  std::string out;
  const uint8_t version = listing.kind == CheckpointKind::snapshot ? kSnapshotListingVersion
                          : listing.has_checksums                  ? kListingVersion
                                                                   : kBareListingVersion;
  put_field(ListingHeader{.version = version,
                          .files = static_cast<uint32_t>(listing.files.size()),
                          .cluster = listing.log.cluster,
                          .log = listing.log.log,
                          .position = listing.position.value},
            out);
  if (listing.has_checksums) put_field(listing.term.value, out);
  for (const auto& [id, file] : listing.files) {
    put_field(
        ListedHeader{
            id.value, file.bytes, static_cast<uint8_t>(file.name.size()), {}, file.checksum},
        out);
    out += file.name;
  }
  put_field(extend_checksum(0, out), out);
  return out;
}

Result<Listing> decode_listing(std::string_view bytes) {
  const std::string_view whole = bytes;
  ListingHeader header;
  if (!take_field(bytes, header) || header.magic != kListingMagic) {
    return fail(Code::damaged, "is no checkpoint");
  }
  if (header.version < kBareListingVersion || header.version > kSnapshotListingVersion) {
    return other_version(header.version, kSnapshotListingVersion);
  }
  Listing listing{{header.cluster, header.log}, Position{header.position}, {}};
  listing.has_checksums = header.version >= kListingVersion;
  const bool of_snapshot = header.version == kSnapshotListingVersion;
  if (of_snapshot) listing.kind = CheckpointKind::snapshot;
  if (listing.has_checksums && !take_field(bytes, listing.term.value)) {
    return fail(Code::damaged, "ends inside of its header");
  }
  std::set<std::string_view> names;
  for (uint32_t i = 0; i < header.files; ++i) {
    ListedHeader file;
    if (!take_field(bytes, file) || file.name_bytes > bytes.size()) {
      return fail(Code::damaged, "ends inside of its list of files");
    }
    const std::string_view name = bytes.substr(0, file.name_bytes);
    bytes.remove_prefix(name.size());
    const bool possible =
        of_snapshot ? is_file_path(name) : is_file_name(name) && file.id <= header.position;
    if (file.id == 0 || !possible || !names.insert(name).second) {
      return fail(Code::damaged, "lists an impossible file");
    }
    listing.files[Position{file.id}] = {std::string(name), file.bytes,
                                        listing.has_checksums ? file.checksum : 0};
  }
  // One comparison checks the checksum, the order of the files, and the reserved bytes.
  if (encode_listing(listing) != whole) return fail(Code::damaged, "does not match its checksum");
  return listing;
}

}  // namespace checkpoint
}  // namespace caisson::recipes
