// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/checkpoint_store.hpp"

#include <fcntl.h>

#include <algorithm>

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
  const Listing empty{log, kBeforeAllCommands, {}};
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
  auto lock = lock_directory(directory);
  if (!lock) return tl::unexpected(lock.error());
  auto saved = read_or_begin(directory, log);
  if (!saved) return tl::unexpected(saved.error());
  if (saved->kind != CheckpointKind::rocksdb)
    return fail(Code::exists,
                directory + " holds the snapshot of a store. Name an empty directory");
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
    : CheckpointDirectory(std::move(directory), std::move(lock), saved),
      catalog_(std::move(saved)) {}

Token CheckpointStore::rewind() {
  const std::lock_guard guard(mutex_);
  unsaved_.clear();
  catalog_ = FileCatalog(*checkpoint());
  return checkpoint()->token();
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
  // The log may have brought this replica as far meanwhile.
  if (listing.position <= catalog_.listing().position) return {};
  if (auto persisted = persist_unsaved(); !persisted) return persisted;
  // A file of the present checkpoint is a prefix of the one that replaces it, so a crash between
  // these renames leaves that checkpoint whole.
  for (const auto& [id, file] : listing.files) {
    if (auto moved = rename_file(incoming_path_of(id), path_of(id)); !moved) return moved;
  }
  auto committed = commit(listing);
  if (checkpoint()->position != listing.position) return committed;
  catalog_ = FileCatalog(listing);
  forget_findings();
  return committed;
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
    if (auto placed = place(id, file, target, constant); !placed)
      return tl::unexpected(damage().value_or(placed.error()));
  }
  return {};
}

}  // namespace caisson::recipes::rocks
