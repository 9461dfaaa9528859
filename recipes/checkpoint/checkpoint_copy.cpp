// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/checkpoint_copy.hpp"

#include <fcntl.h>

namespace caisson::recipes {
inline namespace checkpoint {

namespace {

// Each attempt keeps what the earlier ones have copied.
constexpr int kCatchUpAttempts = 1000;

}  // namespace

Result<void> CheckpointCopy::catch_up() {
  Position failed_at;
  for (int attempt = 0; attempt < kCatchUpAttempts; ++attempt) {
    auto listing = read_listing(from_);
    if (!listing) return tl::unexpected(listing.error());
    auto copied = copy(*listing);
    if (copied) listing_ = std::move(*listing);
    // A replica deletes a file only after it has saved a listing without that file.
    const bool may_be_deleted = !copied && copied.error().code == Code::damaged;
    if (!may_be_deleted || std::exchange(failed_at, listing->position) == listing->position) {
      return copied;
    }
  }
  return fail(Code::again, "the files in " + from_ +
                               " change faster than they can be copied. Copy them to a faster "
                               "disk, or while the load is lower");
}

// A listing of version 1 gets the checksums of the bytes that were copied.
Result<void> CheckpointCopy::copy(Listing& listing) {
  if (auto made = make_directory(to_ + "/" + kFilesName); !made) return made;
  for (auto& [id, file] : listing.files) {
    Listed& part = copied_[id];
    part.name = file.name;
    auto target =
        LocalFile::open(stored_path(to_, id), O_WRONLY | O_CREAT | (part.bytes == 0 ? O_TRUNC : 0));
    if (!target) return tl::unexpected(target.error());
    const std::string path = stored_path(from_, id);
    auto done = read_on(path, part, file.bytes, [&](uint64_t offset_bytes, std::string_view piece) {
      return target->write(offset_bytes, piece);
    });
    if (!done && done.error().code != Code::not_found && done.error().code != Code::damaged) {
      return done;
    }
    if (!listing.has_checksums) file.checksum = part.checksum;
    if (!done || part != file) return damaged_file(path, file);
  }
  listing.has_checksums = true;
  return {};
}

Result<void> CheckpointCopy::finish(const LogIdentity& of) {
  for (const auto& [id, part] : copied_) {
    const std::string path = stored_path(to_, id);
    auto done =
        listing_.files.contains(id)
            ? LocalFile::open(path, O_WRONLY).and_then([](LocalFile file) { return file.sync(); })
            : remove_tree(path);
    if (!done) return done;
  }
  if (auto synced = sync_directory(to_ + "/" + kFilesName); !synced) return synced;
  listing_.log = of;
  return write_listing(to_, listing_);
}

Result<Listing> verify_checkpoint(const std::string& directory) {
  auto listing = read_listing(directory);
  if (!listing) return listing;
  for (const auto& [id, file] : listing->files) {
    if (auto sound = verify_file(stored_path(directory, id), file); !sound) {
      return tl::unexpected(sound.error());
    }
  }
  return listing;
}

}  // namespace checkpoint
}  // namespace caisson::recipes
