// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/checkpoint_store.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

#include "base/text.hpp"

namespace caisson::recipes::rocks {

namespace {

// The store deletes files that it does not know, so it begins only in an empty directory.
Result<Listing> read_or_begin(const std::string& directory, const LogIdentity& log) {
  auto names = names_in(directory);
  if (!names) return tl::unexpected(names.error());
  if (std::ranges::count(*names, kListingName) != 0) return read_listing(directory);
  if (std::ranges::count(*names, "CURRENT") != 0) {
    return fail(Code::exists, directory +
                                  " holds an ordinary RocksDB. Name an empty directory, and "
                                  "name this one in RocksOpenOptions::import_from");
  }
  std::erase(*names, kNextListingName);
  if (!names->empty()) {
    return fail(Code::exists, directory + " holds '" + names->front() +
                                  "', but no checkpoint of a RocksDB. Name an empty directory");
  }
  // Entry 1 is the founding view. It counts as applied from the start, and so may be trimmed.
  const Listing empty{log, Position{1}, {}};
  if (auto written = write_listing(directory, empty); !written) {
    return tl::unexpected(written.error());
  }
  return empty;
}

Result<void> expect_lengths(const std::string& directory, const Listing& listing) {
  for (const auto& [id, file] : listing.files) {
    const std::string path = stored_path(directory, id);
    const auto bytes = file_bytes(path);
    if (!bytes && bytes.error().code != Code::not_found) return tl::unexpected(bytes.error());
    if (!bytes || *bytes < file.bytes) {
      return fail(Code::damaged, path + " is missing or too short, so the checkpoint lacks " +
                                     file.name + ". " + kRejoinAdvice);
    }
  }
  return {};
}

// The only change is the atomic replacement of the listing, so a crash leaves either version.
Result<void> add_checksums(const std::string& directory, Listing& listing) {
  for (auto& [id, file] : listing.files) {
    Listed found{file.name};
    if (auto done = read_on(stored_path(directory, id), found, file.bytes); !done) return done;
    file = found;
  }
  listing.has_checksums = true;
  return write_listing(directory, listing);
}

}  // namespace

Result<std::shared_ptr<CheckpointStore>> CheckpointStore::open(const std::string& directory,
                                                               const LogIdentity& log) {
  if (auto made = make_directory(directory); !made) return tl::unexpected(made.error());
  auto lock = LocalFile::open(directory, O_RDONLY | O_DIRECTORY);
  if (!lock) return tl::unexpected(lock.error());
  if (auto locked = lock->lock(); !locked) return tl::unexpected(locked.error());
  auto saved = read_or_begin(directory, log);
  if (!saved) return tl::unexpected(saved.error());
  if (saved->log != log) {
    return fail(Code::wrong_cluster, directory + " holds the RocksDB of another cluster or log. " +
                                         "Name the directory of this log, or an empty one");
  }
  Result<void> done = make_directory(directory + "/" + kFilesName);
  // A process may have died between renaming the listing and persisting that name.
  if (done) done = sync_directory(directory);
  if (done) done = expect_lengths(directory, *saved);
  if (done && !saved->has_checksums) done = add_checksums(directory, *saved);
  auto store = std::make_shared<CheckpointStore>(directory, std::move(*lock), std::move(*saved));
  if (done) done = store->delete_unlisted();
  if (done) done = remove_tree(store->incoming_directory());
  if (done) done = remove_tree(store->database_directory());
  if (!done) return tl::unexpected(done.error());
  return store;
}

CheckpointStore::CheckpointStore(std::string directory, LocalFile lock, Listing saved)
    : directory_(std::move(directory)),
      lock_(std::move(lock)),
      catalog_(saved),
      saved_(std::make_shared<const Listing>(std::move(saved))) {
  doubt_all_files();
}

void CheckpointStore::doubt_all_files() {
  const std::lock_guard guard(saved_mutex_);
  unverified_.clear();
  for (const auto& [id, file] : saved_->files) unverified_.insert(id);
}

std::string CheckpointStore::path_of(Position id) const { return stored_path(directory_, id); }

std::string CheckpointStore::incoming_path_of(Position id) const {
  return formatted("{}/{}", incoming_directory(), id);
}

std::shared_ptr<const Listing> CheckpointStore::checkpoint() const {
  const std::lock_guard guard(saved_mutex_);
  return saved_;
}

Result<void> CheckpointStore::verify(Position id, const Listed& file, const TakePiece& take) {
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

bool CheckpointStore::known_sound(Position id) const {
  const std::lock_guard guard(saved_mutex_);
  return !unverified_.contains(id) && !damaged_.contains(id);
}

std::optional<Error> CheckpointStore::damage() const {
  const std::lock_guard guard(saved_mutex_);
  for (const auto& [id, error] : damaged_) {
    if (saved_->files.contains(id)) return error;
  }
  return std::nullopt;
}

Token CheckpointStore::rewind() {
  const std::lock_guard guard(mutex_);
  unsaved_.clear();
  catalog_ = Catalog(*saved_);
  return saved_->token();
}

Result<void> CheckpointStore::apply(const Entry& entry) {
  const std::lock_guard guard(mutex_);
  const auto effect = catalog_.apply(entry);
  if (!effect) return tl::unexpected(effect.error());
  if (effect->file == Position{}) return {};
  auto file = unsaved_.find(effect->file);
  if (file == unsaved_.end()) {
    // Only a new file is created, because a deleted one would otherwise come back as zeros.
    const int create = effect->file == entry.position ? O_CREAT : 0;
    auto opened = LocalFile::open(path_of(effect->file), O_WRONLY | create);
    if (!opened) return tl::unexpected(opened.error());
    file = unsaved_.try_emplace(effect->file, std::move(*opened), effect->offset_bytes).first;
  }
  return file->second.append(effect->data);
}

Result<void> CheckpointStore::save(Token passed) {
  const std::lock_guard guard(mutex_);
  catalog_.pass(passed);
  if (auto persisted = persist_unsaved(); !persisted) return persisted;
  return commit(catalog_.listing());
}

Result<void> CheckpointStore::persist_unsaved() {
  for (auto& [id, file] : unsaved_) {
    if (!catalog_.listing().files.contains(id)) continue;
    if (auto synced = file.sync(); !synced) return synced;
  }
  unsaved_.clear();
  return {};
}

Result<void> CheckpointStore::install(const Listing& listing) {
  const std::lock_guard guard(mutex_);
  if (listing.log != saved_->log) {
    return fail(Code::wrong_cluster,
                "another replica sent the RocksDB of another log. Check its directory");
  }
  // The log may have brought this replica as far meanwhile.
  if (listing.position <= catalog_.listing().position) return {};
  if (auto persisted = persist_unsaved(); !persisted) return persisted;
  // A file of the present checkpoint is a prefix of the one that replaces it, so a crash between
  // these renames leaves that checkpoint whole.
  for (const auto& [id, file] : listing.files) {
    if (auto moved = rename_file(incoming_path_of(id), path_of(id)); !moved) return moved;
  }
  auto committed = commit(listing);
  if (saved_->position != listing.position) return committed;
  catalog_ = Catalog(listing);
  const std::lock_guard findings(saved_mutex_);
  damaged_.clear();
  unverified_.clear();
  return committed;
}

// The bytes and the names of the files become durable before the listing that needs them. Files are
// deleted only after the listing that no longer needs them.
Result<void> CheckpointStore::commit(const Listing& listing) {
  if (auto synced = sync_directory(directory_ + "/files"); !synced) return synced;
  if (auto written = write_listing(directory_, listing); !written) return written;
  older_.emplace_back(saved_);
  {
    const std::lock_guard guard(saved_mutex_);
    saved_ = std::make_shared<const Listing>(listing);
  }
  return delete_unlisted();
}

Result<void> CheckpointStore::delete_unlisted() {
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

Result<void> CheckpointStore::check_out() {
  // An earlier opening may have left files that the log never committed.
  if (auto removed = remove_tree(database_directory()); !removed) return removed;
  if (auto made = make_directory(database_directory()); !made) return made;
  const auto listing = checkpoint();
  for (const auto& [id, file] : listing->files) {
    const std::string target = database_directory() + "/" + file.name;
    // RocksDB never changes these files, so they can share their bytes with the checkpoint.
    const bool constant = file.name.ends_with(".sst") || file.name.ends_with(".blob");
    if (constant && link(path_of(id).c_str(), target.c_str()) == 0) {
      if (auto sound = known_sound(id) ? Result<void>{} : verify(id, file); !sound) return sound;
      continue;
    }
    auto copy = LocalFile::open(target, O_WRONLY | O_CREAT | O_EXCL);
    if (!copy) return tl::unexpected(copy.error());
    auto copied = verify(id, file, [&](uint64_t offset_bytes, std::string_view piece) {
      return copy->write(offset_bytes, piece);
    });
    if (!copied) return copied;
  }
  return {};
}

}  // namespace caisson::recipes::rocks
