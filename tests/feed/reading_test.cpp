// SPDX-License-Identifier: BSD-3-Clause
// R57: a mirror whose one-sided reads bring nothing lets its source send.
#include <gmock/gmock.h>

#include <vector>

#include "core/feed/upstream.hpp"
#include "tests/support/must.hpp"

namespace caisson::feed {
namespace {

// The test is the source. The adapter begins each read, and ends none.
class StalledReads_R57 : public testing::Test, Wires, RingReader {
 protected:
  static constexpr uint64_t kRingBytes = 1 << 20;
  static constexpr uint64_t kBeatNs = 100'000'000;

  void SetUp() override {
    upstream_.poll(now_ns_);
    upstream_.on_connected(0, now_ns_);
    beat_for(4, Position{});
    ASSERT_EQ(status().copies_by, "verbs");
  }
  void beat_for(int beats, Position newest) {
    for (int beat = 0; beat < beats; ++beat) {
      State state;
      state.newest.position = newest;
      state.news.depth = 1;
      state.exposable_bytes = kRingBytes;
      if (wanted == Want::expose) state.exposure = "keys";
      const std::string frame = encode(number_, state);
      upstream_.on_bytes(0, now_ns_ += kBeatNs);
      ASSERT_TRUE(upstream_.on_frame(0, test::must(frame_at(bytes_in(frame))), now_ns_));
      upstream_.poll(now_ns_);
    }
  }
  monitoring::MirroredLogStatus status() const {
    monitoring::MirroredLogStatus described;
    upstream_.describe(described);
    return described;
  }

  Want wanted = Want::look;

 private:
  void dial(size_t /*source*/) override {}
  void send(size_t /*source*/, const std::string& bytes) override {
    const Frame frame = test::must(frame_at(bytes_in(bytes)));
    if (frame.prefix.kind != Kind::ask) return;
    number_ = frame.prefix.ask;
    wanted = test::must(decode_ask(frame.body)).want;
  }
  void hang_up(size_t /*source*/) override { ADD_FAILURE() << "the source is sound"; }

  Result<std::string> prepare() override { return "words"; }
  Result<void> begin(const std::string& /*exposure*/) override { return {}; }
  Result<uint64_t> poll(MirrorRing& /*store*/, uint64_t /*now_ns*/) override { return UINT64_MAX; }
  void end() override {}

  uint64_t now_ns_ = kBeatNs;
  uint64_t number_ = 0;
  std::vector<std::byte> ring_ = std::vector<std::byte>(kRingBytes);
  MirrorRing store_{{}, ring_.data(), kRingBytes};
  Roster roster_;
  Upstream upstream_{{"mirror", 1, "main", {"source"}}, store_, roster_, *this, this};
};

TEST_F(StalledReads_R57, AreNoFaultWhileTheSourceHasNothing) {
  beat_for(100, Position{});
  EXPECT_EQ(status().copies_by, "verbs");
}

TEST_F(StalledReads_R57, AreGivenUpAndTriedAgainLater) {
  beat_for(35, Position{1});
  EXPECT_EQ(wanted, Want::send);
  EXPECT_EQ(status().copies_by, "tcp");
  EXPECT_THAT(status().verbs_problem, testing::HasSubstr("bring no entries"));
  beat_for(105, Position{});
  EXPECT_EQ(status().copies_by, "verbs");
}

}  // namespace
}  // namespace caisson::feed
