// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/checkpoint_directory.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>

#include "base/text.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

Result<LocalFile> lock_directory(const std::string& directory) {
  if (auto made = make_directory(directory); !made) return tl::unexpected(made.error());
  auto lock = LocalFile::open(directory, O_RDONLY | O_DIRECTORY);
  if (!lock) return lock;
  if (auto locked = lock->lock(); !locked) return tl::unexpected(locked.error());
  return lock;
}

Result<std::string> absolute_directory(const std::string& directory, std::string_view option) {
  std::error_code error;
  const auto path = std::filesystem::absolute(directory, error);
  if (directory.empty() || error) {
    return fail(Code::invalid,
                formatted("{} is '{}', which is no path. Name a directory", option, directory));
  }
  std::string text = path.lexically_normal();
  if (text.size() > 1 && text.back() == '/') text.pop_back();
  return text;
}

CheckpointDirectory::CheckpointDirectory(std::string directory, LocalFile lock, Listing saved)
    : directory_(std::move(directory)),
      lock_(std::move(lock)),
      saved_(std::make_shared<const Listing>(std::move(saved))) {
  doubt_all_files();
}

void CheckpointDirectory::doubt_all_files() {
  const std::lock_guard guard(saved_mutex_);
  unverified_.clear();
  for (const auto& [id, file] : saved_->files) unverified_.insert(id);
}

std::string CheckpointDirectory::path_of(Position id) const { return stored_path(directory_, id); }

std::string CheckpointDirectory::incoming_path_of(Position id) const {
  return formatted("{}/{}", incoming_directory(), id);
}

std::shared_ptr<const Listing> CheckpointDirectory::checkpoint() const {
  const std::lock_guard guard(saved_mutex_);
  return saved_;
}

Result<void> CheckpointDirectory::verify(Position id, const Listed& file, const TakePiece& take) {
  auto done = verify_file(path_of(id), file, take);
  const std::lock_guard guard(saved_mutex_);
  const auto latest = saved_->files.find(id);
  if (latest == saved_->files.end()) return done;
  if (!done && done.error().code == Code::damaged) damaged_[id] = done.error();
  // A file that has grown meanwhile may be damaged further on.
  if (done && latest->second == file) {
    damaged_.erase(id);
    unverified_.erase(id);
  }
  return done;
}

bool CheckpointDirectory::known_sound(Position id) const {
  const std::lock_guard guard(saved_mutex_);
  return !unverified_.contains(id) && !damaged_.contains(id);
}

std::optional<Error> CheckpointDirectory::damage() const {
  const std::lock_guard guard(saved_mutex_);
  for (const auto& [id, error] : damaged_) {
    if (!saved_->files.contains(id)) continue;
    return Error{error.code,
                 error.message + (saved_->kind == CheckpointKind::snapshot
                                      ? ". This replica saves or fetches one by itself"
                                      : ". To mend this replica, stop it, and replace this file by "
                                        "the one of the same name from a sound replica")};
  }
  return std::nullopt;
}

void CheckpointDirectory::note_damage(Position id, const Error& damage) {
  const std::lock_guard guard(saved_mutex_);
  damaged_[id] = damage;
}

void CheckpointDirectory::forget_findings() {
  const std::lock_guard guard(saved_mutex_);
  damaged_.clear();
  unverified_.clear();
}

StateCondition CheckpointDirectory::condition() const {
  const auto found = damage();
  const std::lock_guard guard(saved_mutex_);
  StateCondition now = condition_;
  now.stalled = now.apply_error || now.snapshot_error;
  if (!now.snapshot_error) now.snapshot_error = found;
  return now;
}

void CheckpointDirectory::note_apply_error(std::optional<Error> error, Position wanted) {
  const std::lock_guard guard(saved_mutex_);
  condition_.apply_error = std::move(error);
  condition_.wanted = wanted;
}

void CheckpointDirectory::note_save_error(std::optional<Error> error) {
  const std::lock_guard guard(saved_mutex_);
  condition_.snapshot_error = std::move(error);
}

// The bytes and the names of the files become durable before the listing that needs them. Files are
// deleted only after the listing that no longer needs them.
Result<void> CheckpointDirectory::commit(const Listing& listing) {
  if (auto synced = sync_directory(directory_ + "/files"); !synced) return synced;
  if (auto written = write_listing(directory_, listing); !written) return written;
  older_.emplace_back(saved_);
  {
    const std::lock_guard guard(saved_mutex_);
    saved_ = std::make_shared<const Listing>(listing);
  }
  return delete_unlisted();
}

Result<void> CheckpointDirectory::delete_unlisted() {
  std::erase_if(older_, [](const auto& listing) { return listing.expired(); });
  const auto names = names_in(directory_ + "/files");
  if (!names) return tl::unexpected(names.error());
  for (const std::string& name : *names) {
    Position id;
    std::from_chars(name.data(), name.data() + name.size(), id.value);
    const auto lists = [id](const std::weak_ptr<const Listing>& older) {
      const auto listing = older.lock();
      return listing && listing->files.contains(id);
    };
    if (saved_->files.contains(id) || std::ranges::any_of(older_, lists)) continue;
    if (auto removed = remove_tree(directory_ + "/files/" + name); !removed) return removed;
  }
  return {};
}

Result<void> CheckpointDirectory::place(Position id, const Listed& file, const std::string& target,
                                        bool shares) {
  if (shares && link(path_of(id).c_str(), target.c_str()) == 0)
    return known_sound(id) ? Result<void>{} : verify(id, file);
  auto copy = LocalFile::open(target, O_WRONLY | O_CREAT | O_EXCL);
  if (!copy) return tl::unexpected(copy.error());
  return verify(id, file, [&](uint64_t offset_bytes, std::string_view piece) {
    return copy->write(offset_bytes, piece);
  });
}

}  // namespace checkpoint
}  // namespace caisson::recipes
