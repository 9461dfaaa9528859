// SPDX-License-Identifier: BSD-3-Clause
// A frame with the control messages that the logs of one node send to another node in the same
// turn. One frame in place of many matters most after the death of a node, when its peers seal all
// logs that it led (R46). Each message is what encode() makes of an envelope. The frame's first
// byte is 1, which begins neither a protobuf message nor a state frame. Explained in
// docs/internals/format.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::control {

inline constexpr uint32_t kBatchMagic = 0x54424301;  // "\1CBT"
inline constexpr uint16_t kBatchVersion = 1;
inline constexpr size_t kBatchBytesMax = 256u << 10;
inline constexpr size_t kBatchMessagesMax = 1024;

struct BatchHeader {
  uint32_t magic;
  uint16_t version;
  uint16_t messages;  // that follow, each after its length in four bytes; at least 1
};
static_assert(sizeof(BatchHeader) == 8);

// Collects messages as long as they fit.
class Batch {
 public:
  Batch();
  // False: the message does not fit any more, or never would. Nothing was added.
  [[nodiscard]] bool add(std::string_view message);
  size_t messages() const { return messages_; }
  // The frame. The batch is empty again.
  std::string take();

 private:
  std::string frame_;
  uint16_t messages_ = 0;
};

bool is_batch_frame(std::span<const std::byte> frame);

// The messages in the frame, as they lie there. invalid · wrong_version: a newer format.
Result<std::vector<std::span<const std::byte>>> decode_batch(std::span<const std::byte> frame);

}  // namespace caisson::control
