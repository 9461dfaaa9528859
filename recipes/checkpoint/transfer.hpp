// SPDX-License-Identifier: BSD-3-Clause
// Carries a checkpoint to a replica that needs trimmed entries. The bytes are: the length of the
// listing (8 bytes), the listing, and the files by ascending id.
//
// The listing of a RocksDB travels in version 1, which every release reads. The source therefore
// verifies each file before it sends the first byte. That of a snapshot has checksums for the
// target.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "caisson/state_transfer.hpp"
#include "recipes/checkpoint/checkpoint_directory.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

class Transfer final : public StateHook {
 public:
  explicit Transfer(std::shared_ptr<CheckpointDirectory> store) : store_(std::move(store)) {}

  Result<StateSnapshot> begin_reading(Position wanted, uint64_t identity) override;
  Result<size_t> read(uint64_t offset, std::span<std::byte> out) override;
  void end_reading() override { outgoing_.reset(); }

  Position installed() override { return store_->covered(); }
  StatePart held() override { return held_; }
  Result<void> begin_writing(const StateSnapshot& snapshot) override;
  Result<void> write(uint64_t offset, std::span<const std::byte> bytes) override;
  Result<void> finish() override;

  std::optional<StateCondition> condition() override { return store_->condition(); }
  // A RocksDB has a checkpoint in no time, and must not fall behind, because a failover waits for
  // it.
  bool applies_from_archive() const override { return of_snapshots(); }

 private:
  bool of_snapshots() const { return store_->checkpoint()->kind == CheckpointKind::snapshot; }
  Result<void> read_part(Position id, uint64_t offset_bytes, std::span<char> out);
  Result<void> write_part(Position id, uint64_t offset_bytes, std::string_view part);
  Result<void> take(std::string_view rest);
  Result<void> take_head(std::string_view& bytes);

  const std::shared_ptr<CheckpointDirectory> store_;

  // At a source.
  std::shared_ptr<const Listing> outgoing_;
  std::string outgoing_head_;
  std::map<Position, Listed> sent_;  // the part of each file that was read

  // At a target.
  StatePart held_;  // empty after a failure, and after a restart
  std::string incoming_head_;
  std::optional<Listing> incoming_;         // once the head is complete
  std::map<Position, uint32_t> checksums_;  // of the bytes that have arrived
  uint64_t incoming_bytes_ = 0;             // received so far, the head included
};

}  // namespace checkpoint
}  // namespace caisson::recipes
