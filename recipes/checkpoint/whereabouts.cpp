// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/whereabouts.hpp"

#include <algorithm>
#include <filesystem>

#include "recipes/checkpoint/checkpoint_copy.hpp"
#include "recipes/checkpoint/checkpoint_directory.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

namespace {

std::string home_of(CheckpointKind kind, const EngineOptions& node) {
  return node.directory + "/" + word_of(kind);
}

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

std::string note_path(CheckpointKind kind, const EngineOptions& node, const std::string& log) {
  return home_of(kind, node) + "/" + log + ".path";
}

std::string restored_directory(CheckpointKind kind, const EngineOptions& node,
                               const std::string& log) {
  return home_of(kind, node) + "/" + log;
}

Result<void> note_directory(CheckpointKind kind, const EngineOptions& node, const std::string& log,
                            const std::string& directory) {
  if (read_whole(note_path(kind, node, log)) == directory) return {};
  return make_directory(home_of(kind, node)).and_then([&] {
    return replace_file(home_of(kind, node), log + ".path", directory);
  });
}

Result<std::string> find_directory(CheckpointKind kind, const EngineOptions& node,
                                   const std::string& log) {
  const std::string restored = restored_directory(kind, node, log);
  if (file_bytes(restored + "/" + kListingName)) return restored;
  auto noted = read_whole(note_path(kind, node, log));
  if (!noted && noted.error().code == Code::not_found) return std::string();
  return noted;
}

Result<void> take_restored(CheckpointKind kind, const EngineOptions& node, const std::string& log,
                           const std::string& directory) {
  const std::string restored = restored_directory(kind, node, log);
  std::error_code ignored;
  if (!file_bytes(restored) || std::filesystem::equivalent(restored, directory, ignored)) return {};
  const auto left = read_listing(restored);
  if (!left && left.error().code == Code::not_found) return remove_restored(restored);
  if (!left) return tl::unexpected(left.error());
  const auto lock = lock_directory(directory);
  if (!lock) return tl::unexpected(lock.error());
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

}  // namespace checkpoint
}  // namespace caisson::recipes
