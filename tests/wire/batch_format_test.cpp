// SPDX-License-Identifier: BSD-3-Clause
// R46: several control messages in one frame.
#include "core/control/batch_format.hpp"

#include <gtest/gtest.h>

#include <cstring>
#include <random>

#include "core/engine/messages/message_batcher.hpp"

namespace caisson::control {
namespace {

std::string text_of(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
std::string frame_of(const std::vector<std::string>& messages) {
  Batch batch;
  for (const std::string& message : messages) EXPECT_TRUE(batch.add(message));
  return batch.take();
}
Code batch_refusal(const std::string& frame) {
  const auto decoded = decode_batch(std::as_bytes(std::span(frame)));
  return decoded ? Code::ok : decoded.error().code;
}

TEST(BatchFormat, MessagesComeOutAsTheyWentIn) {
  const std::vector<std::string> messages{"one", std::string(70'000, 'x'), std::string(3, '\0')};
  const std::string frame = frame_of(messages);
  EXPECT_TRUE(is_batch_frame(std::as_bytes(std::span(frame))));
  const auto decoded = decode_batch(std::as_bytes(std::span(frame)));
  ASSERT_TRUE(decoded) << decoded.error().message;
  ASSERT_EQ(decoded->size(), messages.size());
  for (size_t i = 0; i < messages.size(); ++i) EXPECT_EQ(text_of((*decoded)[i]), messages[i]);
}

TEST(BatchFormat, ABatchIsBoundedInBytesAndMessages) {
  Batch batch;
  EXPECT_FALSE(batch.add(""));
  EXPECT_FALSE(batch.add(std::string(kBatchBytesMax, 'x')));
  EXPECT_TRUE(batch.add(std::string(kBatchBytesMax - sizeof(BatchHeader) - 4, 'x')));
  EXPECT_FALSE(batch.add("y"));
  EXPECT_EQ(batch.take().size(), kBatchBytesMax);
  for (size_t i = 0; i < kBatchMessagesMax; ++i) ASSERT_TRUE(batch.add("z"));
  EXPECT_FALSE(batch.add("z"));
  EXPECT_EQ(batch_refusal(batch.take()), Code::ok);
  EXPECT_EQ(batch.messages(), 0u);
}

TEST(BatchFormat, HostileFramesAreRefused) {
  const std::string good = frame_of({"one", "two"});
  for (size_t n = 0; n < good.size(); ++n) {
    EXPECT_EQ(batch_refusal(good.substr(0, n)), Code::invalid) << "cut after " << n;
  }
  EXPECT_EQ(batch_refusal(good + "x"), Code::invalid) << "more follows";
  EXPECT_EQ(batch_refusal(std::string(kBatchBytesMax + 1, '\1')), Code::invalid);
  const auto with = [&](size_t at, const void* bytes, size_t n) {
    std::string frame = good;
    std::memcpy(frame.data() + at, bytes, n);
    return batch_refusal(frame);
  };
  const uint16_t newer = kBatchVersion + 1, none = 0, many = kBatchMessagesMax + 1;
  const uint32_t far = UINT32_MAX;
  EXPECT_EQ(with(4, &newer, sizeof newer), Code::wrong_version);
  EXPECT_EQ(with(4, &none, sizeof none), Code::invalid);
  EXPECT_EQ(with(6, &none, sizeof none), Code::invalid);
  EXPECT_EQ(with(6, &many, sizeof many), Code::invalid);
  EXPECT_EQ(with(8, &far, sizeof far), Code::invalid);
}

// A batcher, and the frames that it has sent.
struct Carried {
  Carried() {
    batcher.set_carrier(
        [this](ReplicaId to, std::string frame) { frames.emplace_back(to, std::move(frame)); });
  }
  std::vector<std::pair<ReplicaId, std::string>> frames;
  engine::MessageBatcher batcher;
};

constexpr ReplicaId kTwo{2}, kThree{3};

TEST(MessageBatcher, OneFrameForEachNodeAndTurn) {
  Carried carried;
  carried.batcher.begin();
  for (int log = 0; log < 40; ++log) {
    for (const ReplicaId to : {kTwo, kThree}) carried.batcher.send(to, "seal", true);
  }
  EXPECT_TRUE(carried.frames.empty()) << "the turn goes on";
  carried.batcher.end();
  ASSERT_EQ(carried.frames.size(), 2u);
  for (const auto& [to, frame] : carried.frames) {
    EXPECT_EQ(decode_batch(std::as_bytes(std::span(frame)))->size(), 40u);
  }
  const engine::BatcherCounts counts = carried.batcher.counts();
  EXPECT_EQ(counts.seals, 80u);
  EXPECT_EQ(counts.seal_frames, 2u);
  EXPECT_EQ(counts.messages, 80u);
  EXPECT_EQ(counts.frames, 2u);
}

TEST(MessageBatcher, ALoneMessageAndOneOutsideOfATurnGoAsTheyAre) {
  Carried carried;
  carried.batcher.send(kTwo, "at once", false);
  ASSERT_EQ(carried.frames.size(), 1u);
  carried.batcher.begin();
  carried.batcher.send(kTwo, "alone", false);
  carried.batcher.end();
  ASSERT_EQ(carried.frames.size(), 2u);
  EXPECT_EQ(carried.frames[1].second, "alone");
}

TEST(MessageBatcher, MessagesThatExceedOneBatchGoInOrderInSeveral) {
  Carried carried;
  const std::string third(kBatchBytesMax / 3, 'x');
  const std::string whole(kBatchBytesMax, 'y');
  carried.batcher.begin();
  for (int i = 0; i < 3; ++i) carried.batcher.send(kTwo, third, false);
  carried.batcher.send(kTwo, whole, false);
  carried.batcher.send(kTwo, "end", false);
  carried.batcher.end();
  std::vector<std::string> arrived;
  for (const auto& [to, frame] : carried.frames) {
    if (!is_batch_frame(std::as_bytes(std::span(frame)))) {
      arrived.push_back(frame);
      continue;
    }
    const auto messages = decode_batch(std::as_bytes(std::span(frame)));
    ASSERT_TRUE(messages);
    for (const auto message : *messages) arrived.push_back(text_of(message));
  }
  EXPECT_EQ(arrived, (std::vector<std::string>{third, third, third, whole, "end"}));
}

}  // namespace
}  // namespace caisson::control
