// SPDX-License-Identifier: BSD-3-Clause
// The durable state of one replica: files with checksums, as they were at one position of the log.
// Any thread may use it.
//
//   checkpoint   the Listing that is durable; replaced atomically
//   files/ID     the bytes of each file
//   incoming/ID  the files of a checkpoint that another replica sends
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "caisson/state_transfer.hpp"
#include "recipes/checkpoint/checkpoint_files.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

// Makes the directory if it is missing, and locks it until the file is closed. busy.
Result<LocalFile> lock_directory(const std::string& directory);
// Without "." and "..". `option` names the source of the path in an error.
Result<std::string> absolute_directory(const std::string& directory, std::string_view option);

class CheckpointDirectory {
 public:
  virtual ~CheckpointDirectory() = default;

  // The latest checkpoint. Its files are not deleted while the pointer exists.
  std::shared_ptr<const Listing> checkpoint() const;
  // The position through which this replica needs no state of another one.
  virtual Position covered() const { return checkpoint()->position; }
  // Makes the files in incoming/ the checkpoint. They have to be durable.
  virtual Result<void> install(const Listing& listing) = 0;

  // Reads a file of a checkpoint, and notes whether it is damaged.
  Result<void> verify(Position id, const Listed& file, const TakePiece& take = nullptr);
  void note_damage(Position id, const Error& damage);
  // Describes a file of the checkpoint that was found damaged, and was not mended since.
  std::optional<Error> damage() const;
  // Until its next verification, no file is known to be sound.
  void doubt_all_files();

  // True once the log is known to hold the last entry of the checkpoint. Until then the directory
  // may be of another history, and neither the application nor another replica gets its files.
  bool confirmed() const { return confirmed_; }
  void set_confirmed(bool confirmed) { confirmed_ = confirmed; }

  // Another replica has asked in vain for a checkpoint that covers this position.
  Position demanded() const { return demanded_; }
  void demand(Position position) { demanded_ = position; }

  // The troubles of the threads that use this directory, with its damage.
  virtual StateCondition condition() const;
  void note_apply_error(std::optional<Error> error, Position wanted = {});
  void note_save_error(std::optional<Error> error);

  const std::string& directory() const { return directory_; }
  std::string incoming_directory() const { return directory_ + "/incoming"; }
  std::string path_of(Position id) const;
  std::string incoming_path_of(Position id) const;

 protected:
  CheckpointDirectory(std::string directory, LocalFile lock, Listing saved);

  bool known_sound(Position id) const;
  void forget_findings();
  // Puts a verified file under the path `target`. With `shares`, that is a hard link if possible.
  Result<void> place(Position id, const Listed& file, const std::string& target, bool shares);
  // These need mutex_.
  Result<void> commit(const Listing& listing);
  Result<void> delete_unlisted();
  bool has_older() const { return !older_.empty(); }

  std::mutex mutex_;  // guards files/ and older_

 private:
  const std::string directory_;
  const LocalFile lock_;
  std::vector<std::weak_ptr<const Listing>> older_;  // earlier checkpoints that may be in use

  mutable std::mutex saved_mutex_;        // guards the next four, and is never held during I/O
  std::shared_ptr<const Listing> saved_;  // a change needs mutex_, too
  std::map<Position, Error> damaged_;
  std::set<Position> unverified_;
  StateCondition condition_;
  std::atomic<bool> confirmed_{false};
  std::atomic<Position> demanded_{Position{}};
};

}  // namespace checkpoint
}  // namespace caisson::recipes
