// SPDX-License-Identifier: BSD-3-Clause
// P28: no entry of a format level reaches a mirror that does not read this level.
#include <gmock/gmock.h>

#include "core/feed/feed.hpp"
#include "tests/feed/simulated.hpp"

namespace caisson::feed_test {
namespace {

TEST(MirrorLevel_P28, OlderMirrorIsServedUntilTheLevelRises) {
  Simulated simulated({});
  const auto find = [&](uint64_t /*log*/) -> Result<std::shared_ptr<const feed::Source>> {
    return std::shared_ptr<const feed::Source>(&simulated->member(0), [](const feed::Source*) {});
  };
  feed::Feed source(find, 0);
  const auto next_frame = [&] { return test::must(feed::frame_at(source.next(0))); };
  feed::Ask ask;
  ask.want = feed::Want::send;
  ask.log = bench::kModelLog.log;
  ask.log_name = "main";
  ask.after = simulated->member(0).state().tail();
  ask.reads_level = log::kFormatLevelMin;
  const std::string asked = feed::encode(1, ask);
  ASSERT_TRUE(source.take(test::must(feed::frame_at(feed::bytes_in(asked))), 0));
  EXPECT_EQ(test::must(feed::decode_state(next_frame().body)).verdict, Code::ok);
  simulated.commit(1, "of the old level");
  EXPECT_EQ(next_frame().prefix.kind, feed::Kind::entries);

  simulated->member(0).raise_format_level(log::kFormatLevelMax);
  simulated.commit(1, "of the new level");
  const feed::Frame refusal = next_frame();
  ASSERT_EQ(refusal.prefix.kind, feed::Kind::state);
  const feed::State state = test::must(feed::decode_state(refusal.body));
  EXPECT_EQ(state.verdict, Code::wrong_version);
  EXPECT_THAT(state.message, testing::HasSubstr("upgrade this mirror"));
  EXPECT_TRUE(source.next(0).empty());
}

// A mirror refuses older ones by the level of its own ring.
TEST(MirrorLevel_P28, PassesFromMirrorToMirror) {
  Simulated simulated({.mirrors = 2});
  simulated.load_for(3000);
  ASSERT_EQ(simulated.source_of(1), "host-0");
  EXPECT_EQ(simulated->store(1).state().format_level(), log::kFormatLevelMin);
  simulated->member(0).raise_format_level(log::kFormatLevelMax);
  simulated.load_for(3000);
  ASSERT_EQ(simulated.source_of(1), "host-0");
  EXPECT_EQ(simulated->store(1).state().format_level(), log::kFormatLevelMax);
}

}  // namespace
}  // namespace caisson::feed_test
