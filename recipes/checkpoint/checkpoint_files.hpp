// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes the files of a checkpoint: its listing, and the listed bytes with their
// checksums. checkpoint_directory.hpp has the layout of the directory.
#pragma once

#include <functional>
#include <string>

#include "recipes/checkpoint/listing_format.hpp"
#include "recipes/checkpoint/local_file.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

inline constexpr const char* kListingName = "checkpoint";
inline constexpr const char* kNextListingName = "checkpoint.new";
inline constexpr const char* kFilesName = "files";

// The way to rebuild a replica whose checkpoint is unusable, as the end of a message.
inline constexpr const char* kRejoinAdvice =
    "Stop this replica, and move its directory away; it then fetches the files of another one";

std::string stored_path(const std::string& directory, Position id);

// not_found · damaged · wrong_version.
Result<Listing> read_listing(const std::string& directory);
// Replaces the listing atomically. It is durable on return.
Result<void> write_listing(const std::string& directory, const Listing& listing);

// Takes the bytes at an offset of a file.
using TakePiece = std::function<Result<void>(uint64_t offset_bytes, std::string_view piece)>;
// Reads the file on from the end of `part` up to `bytes`, and extends `part` by what it has read.
// not_found · damaged: the file is shorter.
Result<void> read_on(const std::string& path, Listed& part, uint64_t bytes,
                     const TakePiece& take = nullptr);
// Reads all listed bytes. damaged: the file is missing, or its bytes are not the listed ones.
Result<void> verify_file(const std::string& path, const Listed& listed,
                         const TakePiece& take = nullptr);
tl::unexpected<Error> damaged_file(const std::string& path, const Listed& listed);

}  // namespace checkpoint
}  // namespace caisson::recipes
