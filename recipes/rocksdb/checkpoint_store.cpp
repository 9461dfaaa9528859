// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/checkpoint_store.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>

namespace caisson::recipes::rocks {

namespace {

constexpr const char* kListingName = "checkpoint";
constexpr const char* kNextListingName = "checkpoint.new";
constexpr size_t kCopyBytes = 1 << 20;

Result<void> write_listing(const std::string& directory, const Listing& listing) {
  const std::string next = directory + "/" + kNextListingName;
  auto file = LocalFile::open(next, O_WRONLY | O_CREAT | O_TRUNC);
  if (!file) return tl::unexpected(file.error());
  Result<void> done = file->write(0, encode(listing));
  if (done) done = file->sync();
  if (done) done = rename_file(next, directory + "/" + kListingName);
  if (done) done = sync_directory(directory);
  return done;
}

Result<Listing> read_listing(const std::string& path) {
  const auto bytes = file_bytes(path);
  if (!bytes) return tl::unexpected(bytes.error());
  auto file = LocalFile::open(path, O_RDONLY);
  if (!file) return tl::unexpected(file.error());
  std::string content(*bytes, '\0');
  if (auto done = file->read(0, content); !done) return tl::unexpected(done.error());
  auto listing = decode_listing(content);
  if (listing) return listing;
  const Error& why = listing.error();
  return fail(why.code,
              path + " " + why.message + ". " +
                  (why.code == Code::wrong_version ? "Use a newer caisson" : kRejoinAdvice));
}

// The store deletes files that it does not know, so it begins only in an empty directory.
Result<Listing> read_or_begin(const std::string& directory, const LogIdentity& log) {
  auto names = names_in(directory);
  if (!names) return tl::unexpected(names.error());
  if (std::ranges::count(*names, kListingName) != 0) {
    return read_listing(directory + "/" + kListingName);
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

Result<void> copy_prefix(const std::string& from, const std::string& to, uint64_t bytes) {
  auto source = LocalFile::open(from, O_RDONLY);
  if (!source) return tl::unexpected(source.error());
  auto target = LocalFile::open(to, O_WRONLY | O_CREAT | O_EXCL);
  if (!target) return tl::unexpected(target.error());
  std::string piece;
  for (uint64_t copied = 0; copied < bytes; copied += piece.size()) {
    piece.resize(std::min<uint64_t>(kCopyBytes, bytes - copied));
    if (auto done = source->read(copied, piece); !done) return done;
    if (auto done = target->write(copied, piece); !done) return done;
  }
  return {};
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
  auto store = std::make_shared<CheckpointStore>(directory, std::move(*lock), std::move(*saved));
  Result<void> done = make_directory(directory + "/files");
  // A process may have died between renaming the listing and persisting that name.
  if (done) done = sync_directory(directory);
  if (done) done = store->verify_files();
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
      saved_(std::make_shared<const Listing>(std::move(saved))) {}

std::string CheckpointStore::path_of(Position id) const {
  return directory_ + "/files/" + std::to_string(id.value);
}

std::string CheckpointStore::incoming_path_of(Position id) const {
  return incoming_directory() + "/" + std::to_string(id.value);
}

std::shared_ptr<const Listing> CheckpointStore::checkpoint() const {
  const std::lock_guard guard(saved_mutex_);
  return saved_;
}

Result<void> CheckpointStore::verify_files() const {
  for (const auto& [id, file] : saved_->files) {
    const auto bytes = file_bytes(path_of(id));
    if (!bytes && bytes.error().code != Code::not_found) return tl::unexpected(bytes.error());
    if (!bytes || *bytes < file.bytes) {
      return fail(Code::damaged, path_of(id) +
                                     " is missing or too short, so the checkpoint lacks " +
                                     file.name + ". " + kRejoinAdvice);
    }
  }
  return {};
}

Position CheckpointStore::rewind() {
  const std::lock_guard guard(mutex_);
  unsaved_.clear();
  catalog_ = Catalog(*saved_);
  return saved_->position;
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

Result<void> CheckpointStore::save(Position passed) {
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
  if (saved_->position == listing.position) catalog_ = Catalog(listing);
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

Result<void> CheckpointStore::check_out() const {
  // An earlier opening may have left files that the log never committed.
  if (auto removed = remove_tree(database_directory()); !removed) return removed;
  if (auto made = make_directory(database_directory()); !made) return made;
  const auto listing = checkpoint();
  for (const auto& [id, file] : listing->files) {
    const std::string target = database_directory() + "/" + file.name;
    // RocksDB never changes these files, so they can share their bytes with the checkpoint.
    const bool constant = file.name.ends_with(".sst") || file.name.ends_with(".blob");
    if (constant && link(path_of(id).c_str(), target.c_str()) == 0) continue;
    if (auto copied = copy_prefix(path_of(id), target, file.bytes); !copied) return copied;
  }
  return {};
}

}  // namespace caisson::recipes::rocks
