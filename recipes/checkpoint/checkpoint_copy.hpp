// SPDX-License-Identifier: BSD-3-Clause
// Copies the checkpoint of a directory, also while its replica runs: into a backup, out of one, and
// for an export. A damaged file is never copied.
#pragma once

#include <map>
#include <string>

#include "recipes/checkpoint/checkpoint_files.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

class CheckpointCopy {
 public:
  // `to` is missing, empty, or holds an unfinished copy.
  CheckpointCopy(std::string from, std::string to) : from_(std::move(from)), to_(std::move(to)) {}

  // Brings the copy to the latest checkpoint. A file only grows, so a further call copies little.
  // not_found: `from` has no checkpoint · damaged · again: files were deleted faster than they
  // could be copied · errors of the file system.
  Result<void> catch_up();
  const Listing& listing() const { return listing_; }  // after catch_up()
  // Makes the copy durable, and then a checkpoint of the log `of`.
  Result<void> finish(const LogIdentity& of);

 private:
  Result<void> copy(Listing& listing);

  std::string from_;
  std::string to_;
  Listing listing_;
  std::map<Position, Listed> copied_;
};

// Reads every listed byte of a directory that no replica uses. Codes as CheckpointCopy::catch_up().
Result<Listing> verify_checkpoint(const std::string& directory);

}  // namespace checkpoint
}  // namespace caisson::recipes
