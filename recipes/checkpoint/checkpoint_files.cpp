// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/checkpoint_files.hpp"

#include <fcntl.h>

#include <algorithm>

#include "base/text.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

namespace {

constexpr size_t kReadPieceBytes = 1 << 20;

}  // namespace

std::string stored_path(const std::string& directory, Position id) {
  return formatted("{}/{}/{}", directory, kFilesName, id);
}

Result<Listing> read_listing(const std::string& directory) {
  const std::string path = directory + "/" + kListingName;
  const auto content = read_whole(path);
  if (!content) return tl::unexpected(content.error());
  auto listing = decode_listing(*content);
  if (listing) return listing;
  const Error& why = listing.error();
  return fail(why.code,
              path + " " + why.message + ". " +
                  (why.code == Code::wrong_version ? "Use a newer caisson" : kRejoinAdvice));
}

Result<void> write_listing(const std::string& directory, const Listing& listing) {
  return replace_file(directory, kListingName, encode_listing(listing));
}

Result<void> read_on(const std::string& path, Listed& part, uint64_t bytes, const TakePiece& take) {
  auto file = LocalFile::open(path, O_RDONLY);
  if (!file) return tl::unexpected(file.error());
  for (std::string piece; part.bytes < bytes; part.bytes += piece.size()) {
    piece.resize(std::min<uint64_t>(kReadPieceBytes, bytes - part.bytes));
    Result<void> done = file->read(part.bytes, piece);
    if (done && take) done = take(part.bytes, piece);
    if (!done) return done;
    part.checksum = extend_checksum(part.checksum, piece);
  }
  return {};
}

Result<void> verify_file(const std::string& path, const Listed& listed, const TakePiece& take) {
  Listed found{listed.name};
  auto done = read_on(path, found, listed.bytes, take);
  const bool differs =
      done ? found != listed
           : done.error().code == Code::not_found || done.error().code == Code::damaged;
  return differs ? damaged_file(path, listed) : done;
}

tl::unexpected<Error> damaged_file(const std::string& path, const Listed& listed) {
  return fail(Code::damaged,
              path + ", the copy of " + listed.name +
                  ", is missing or does not match its checksum. Use another copy of the data");
}

}  // namespace checkpoint
}  // namespace caisson::recipes
