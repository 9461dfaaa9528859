// SPDX-License-Identifier: BSD-3-Clause
// The files that the catalog describes, on this replica's disk. Any thread may use the store.
//
//   checkpoint   the Listing that is durable; replaced atomically
//   files/ID     the bytes of each file; they may run ahead of the checkpoint
//   incoming/ID  the files of a checkpoint that another replica sends
//   db/          the files under their names, while the database is open
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "recipes/rocksdb/catalog.hpp"
#include "recipes/rocksdb/local_file.hpp"

namespace caisson::recipes::rocks {

// The way to rebuild a replica whose checkpoint is unusable, as the end of a message.
inline constexpr const char* kRejoinAdvice =
    "Delete this replica's region and its RocksDB directory, and admit it again as a new member";

class CheckpointStore {
 public:
  // exists · busy · wrong_cluster · wrong_version · damaged · errors of the file system.
  static Result<std::shared_ptr<CheckpointStore>> open(const std::string& directory,
                                                       const LogIdentity& log);
  CheckpointStore(std::string directory, LocalFile lock, Listing saved);

  // Forgets the entries after the checkpoint, and returns its position. The caller goes on with the
  // next entry. It has to do so after every error of apply() and save().
  Position rewind();
  Result<void> apply(const Entry& entry);
  // Makes a checkpoint of the applied entries. The log has no other ones through `passed`.
  Result<void> save(Position passed);

  // The latest checkpoint. Its files are not deleted while the pointer exists.
  std::shared_ptr<const Listing> checkpoint() const;

  // Makes the files in incoming/ the checkpoint. They have to be durable.
  Result<void> install(const Listing& listing);
  // Replaces db/ by the files of the checkpoint.
  Result<void> check_out() const;

  const std::string& directory() const { return directory_; }
  std::string database_directory() const { return directory_ + "/db"; }
  std::string incoming_directory() const { return directory_ + "/incoming"; }
  std::string path_of(Position id) const;
  std::string incoming_path_of(Position id) const;

 private:
  Result<void> verify_files() const;
  Result<void> persist_unsaved();
  Result<void> commit(const Listing& listing);
  Result<void> delete_unlisted();

  const std::string directory_;
  const LocalFile lock_;

  std::mutex mutex_;  // guards the next three, and files/
  Catalog catalog_;
  std::map<Position, BufferedFile> unsaved_;         // written since the checkpoint
  std::vector<std::weak_ptr<const Listing>> older_;  // earlier checkpoints that may be in use

  mutable std::mutex saved_mutex_;  // never held during I/O; writers hold both mutexes
  std::shared_ptr<const Listing> saved_;
};

}  // namespace caisson::recipes::rocks
