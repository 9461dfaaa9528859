// SPDX-License-Identifier: BSD-3-Clause
// The files that the catalog describes, on this replica's disk. Any thread may use the store.
// The files may run ahead of the checkpoint. While the database is open, db/ has them under their
// names.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "recipes/checkpoint/checkpoint_directory.hpp"
#include "recipes/rocksdb/catalog.hpp"

namespace caisson::recipes::rocks {

class CheckpointStore final : public CheckpointDirectory {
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

  Result<void> install(const Listing& listing) override;
  // Replaces db/ by the files of the checkpoint. damaged: one of them does not match its checksum.
  // A table or blob file that this process has written or verified is not read again, because
  // RocksDB checks each of its blocks.
  Result<void> check_out();
  std::string database_directory() const { return directory() + "/db"; }

 private:
  Result<void> persist_unsaved();

  // Guarded by mutex_.
  FileCatalog catalog_;
  std::map<Position, BufferedFile> unsaved_;  // written since the checkpoint
};

}  // namespace caisson::recipes::rocks
