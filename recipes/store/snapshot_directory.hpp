// SPDX-License-Identifier: BSD-3-Clause
// The snapshots of a Store. Beside the folders of every checkpoint, these exist for a while:
//
//   saving/    the machine writes its files here
//   loading/   it reads them here, under their names
#pragma once

#include "recipes/checkpoint/checkpoint_directory.hpp"
#include "recipes/store/guarded_machine.hpp"

namespace caisson::recipes::store {

class SnapshotDirectory final : public CheckpointDirectory {
 public:
  // A corrupt listing counts as the initial state. exists · busy · wrong_cluster · wrong_version.
  static Result<std::shared_ptr<SnapshotDirectory>> open(const std::string& directory,
                                                         const LogIdentity& log,
                                                         const GuardedMachine& machine);
  SnapshotDirectory(std::string directory, LocalFile lock, Listing saved,
                    const GuardedMachine& machine)
      : CheckpointDirectory(std::move(directory), std::move(lock), std::move(saved)),
        machine_(machine) {}
  // Gives a new directory its listing, which a backup needs.
  Result<void> begin();

  // The latest snapshot. If that is corrupt: the initial state.
  std::shared_ptr<const Listing> usable() const;
  Position covered() const override { return usable()->position; }
  Result<void> install(const Listing& listing) override;
  // Also with the calls that hang, because their threads cannot report that.
  StateCondition condition() const override;
  void set_saving(bool saving);
  // From this time on, the machine counts as behind the log.
  void set_behind_from(uint64_t time_ns) { behind_from_ns_ = time_ns; }

  std::string saving_directory() const { return directory() + "/saving"; }
  // Makes the files in saving/ the durable snapshot of the state after `last`. damaged: one of them
  // is a link to a corrupt file · invalid · no_space.
  Result<void> adopt(Token last);

  std::string loading_directory() const { return directory() + "/loading"; }
  // Verifies the files of `listing`, and puts them into loading/. damaged.
  Result<void> check_out(const Listing& listing);

  // Frees the space of earlier snapshots that a transfer or a load has kept.
  void sweep();

 private:
  Result<Listing> list_saved_files(Token last);
  Result<void> take_over(const Listing& listing,
                         const std::function<std::string(Position id)>& place_of);

  const GuardedMachine& machine_;
  std::atomic<uint64_t> save_overdue_ns_{kNoDeadline};
  std::atomic<uint64_t> behind_from_ns_{0};
};

}  // namespace caisson::recipes::store
