// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/whereabouts.hpp"

#include <fcntl.h>

#include <algorithm>
#include <filesystem>

#include "recipes/rocksdb/checkpoint_copy.hpp"

namespace caisson::recipes::rocks {

namespace {

std::string home_of(const EngineOptions& node) { return node.directory + "/rocksdb"; }

bool belongs_to_a_copy(const std::string& name) {
  return name == kFilesName || name == kNextListingName;
}

// The listing goes first, so that the rest is never taken for a checkpoint.
Result<void> remove_restored(const std::string& restored) {
  Result<void> done = remove_tree(restored + "/" + kListingName);
  if (done) done = sync_directory(restored);
  if (done) done = remove_tree(restored);
  return done;
}

}  // namespace

std::string note_path(const EngineOptions& node, const std::string& log) {
  return home_of(node) + "/" + log + ".path";
}

std::string restored_directory(const EngineOptions& node, const std::string& log) {
  return home_of(node) + "/" + log;
}

Result<void> note_directory(const EngineOptions& node, const std::string& log,
                            const std::string& directory) {
  if (read_whole(note_path(node, log)) == directory) return {};
  return make_directory(home_of(node)).and_then([&] {
    return replace_file(home_of(node), log + ".path", directory);
  });
}

Result<std::string> find_directory(const EngineOptions& node, const std::string& log) {
  const std::string restored = restored_directory(node, log);
  if (file_bytes(restored + "/" + kListingName)) return restored;
  auto noted = read_whole(note_path(node, log));
  if (!noted && noted.error().code == Code::not_found) return std::string();
  return noted;
}

Result<void> take_restored(const EngineOptions& node, const std::string& log,
                           const std::string& directory) {
  const std::string restored = restored_directory(node, log);
  std::error_code ignored;
  if (!file_bytes(restored) || std::filesystem::equivalent(restored, directory, ignored)) return {};
  const auto left = read_listing(restored);
  if (!left && left.error().code == Code::not_found) return remove_restored(restored);
  if (!left) return tl::unexpected(left.error());
  if (auto made = make_directory(directory); !made) return made;
  auto lock = LocalFile::open(directory, O_RDONLY | O_DIRECTORY);
  if (!lock) return tl::unexpected(lock.error());
  if (auto locked = lock->lock(); !locked) return locked;
  const auto names = names_in(directory);
  if (!names) return tl::unexpected(names.error());
  if (std::ranges::all_of(*names, belongs_to_a_copy)) {
    CheckpointCopy copy(restored, directory);
    if (auto copied = copy.catch_up(); !copied) return copied;
    if (auto finished = copy.finish(left->log); !finished) return finished;
  }
  const auto present = read_listing(directory);
  const bool taken = present && present->log == left->log && present->position >= left->position;
  return taken ? remove_restored(restored) : Result<void>{};
}

}  // namespace caisson::recipes::rocks
