// SPDX-License-Identifier: BSD-3-Clause
// Carries a checkpoint to a replica that needs trimmed entries. The bytes are: the length of the
// listing (8 bytes), the listing, and the files by ascending id.
//
// The listing travels in version 1, which every release reads. The source verifies each file before
// it sends the first byte, and the target computes the checksums from the bytes that arrive.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "caisson/state_transfer.hpp"
#include "recipes/rocksdb/checkpoint_store.hpp"

namespace caisson::recipes::rocks {

class Transfer final : public StateHook {
 public:
  explicit Transfer(std::shared_ptr<CheckpointStore> store) : store_(std::move(store)) {}

  Result<StateSnapshot> begin_reading(Position wanted, uint64_t identity) override;
  Result<size_t> read(uint64_t offset, std::span<std::byte> out) override;
  void end_reading() override { outgoing_.reset(); }

  Position installed() override { return store_->checkpoint()->position; }
  Result<void> begin_writing(const StateSnapshot& snapshot) override;
  Result<void> write(uint64_t offset, std::span<const std::byte> bytes) override;
  Result<void> finish() override;

 private:
  Result<void> take_head(std::string_view& bytes);

  const std::shared_ptr<CheckpointStore> store_;

  // At a source.
  std::shared_ptr<const Listing> outgoing_;
  std::string outgoing_head_;
  Position verified_;  // the file that was read last

  // At a target.
  std::string incoming_head_;
  std::optional<Listing> incoming_;  // once the head is complete
  uint64_t incoming_bytes_ = 0;      // received so far, the head included
};

}  // namespace caisson::recipes::rocks
