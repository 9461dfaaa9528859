// SPDX-License-Identifier: BSD-3-Clause
// The files that the catalog describes, on this replica's disk. Any thread may use the store.
//
//   checkpoint   the Listing that is durable; replaced atomically
//   files/ID     the bytes of each file; they may run ahead of the checkpoint
//   incoming/ID  the files of a checkpoint that another replica sends
//   db/          the files under their names, while the database is open
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "recipes/rocksdb/catalog.hpp"
#include "recipes/rocksdb/checkpoint_files.hpp"

namespace caisson::recipes::rocks {

class CheckpointStore {
 public:
  // Gives a checkpoint of version 1 the checksums of its present bytes. exists · busy ·
  // wrong_cluster · wrong_version · damaged · errors of the file system.
  static Result<std::shared_ptr<CheckpointStore>> open(const std::string& directory,
                                                       const LogIdentity& log);
  CheckpointStore(std::string directory, LocalFile lock, Listing saved);

  // Forgets the entries after the checkpoint, and returns its last one. The caller goes on with the
  // next entry. It has to do so after every error of apply() and save().
  Token rewind();
  Result<void> apply(const Entry& entry);
  // Makes a checkpoint of the applied entries. The log has no other ones through `passed`.
  Result<void> save(Token passed);

  // The latest checkpoint. Its files are not deleted while the pointer exists.
  std::shared_ptr<const Listing> checkpoint() const;

  // Makes the files in incoming/ the checkpoint. They have to be durable.
  Result<void> install(const Listing& listing);
  // Replaces db/ by the files of the checkpoint. damaged: one of them does not match its checksum.
  // A table or blob file that this process has written or verified is not read again, because
  // RocksDB checks each of its blocks.
  Result<void> check_out();
  // Makes check_out() read every file that has not been verified since this call.
  void doubt_all_files();

  // Reads a file of a checkpoint, and notes whether it is damaged.
  Result<void> verify(Position id, const Listed& file, const TakePiece& take = nullptr);
  // Describes a file of the checkpoint that was found damaged, and was not mended since.
  std::optional<Error> damage() const;

  // True once the log is known to hold the last entry of the checkpoint. Until then the directory
  // may be of another history, and neither RocksDB nor another replica gets its files.
  bool confirmed() const { return confirmed_; }
  void set_confirmed(bool confirmed) { confirmed_ = confirmed; }

  const std::string& directory() const { return directory_; }
  std::string database_directory() const { return directory_ + "/db"; }
  std::string incoming_directory() const { return directory_ + "/incoming"; }
  std::string path_of(Position id) const;
  std::string incoming_path_of(Position id) const;

 private:
  bool known_sound(Position id) const;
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
  std::map<Position, Error> damaged_;  // guarded by saved_mutex_, as is the next
  std::set<Position> unverified_;      // files that check_out() has to read
  std::atomic<bool> confirmed_{false};
};

}  // namespace caisson::recipes::rocks
