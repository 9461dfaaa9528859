// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/queued_sink.hpp"

#include <gtest/gtest.h>
#include <spdlog/logger.h>

#include <future>

namespace caisson::engine {
namespace {

struct FrozenSink final : spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    thawed.wait();
    const std::string text(message.payload.begin(), message.payload.end());
    (text == "line" ? written : dropped) += text == "line" ? 1 : std::stoi(text);
  }
  void flush_() override {}

  std::promise<void> thaw;
  std::future<void> thawed = thaw.get_future();
  int written = 0;
  int dropped = 0;
};

TEST(QueuedSink_R70, FileThatHangsHoldsNoThreadAndEachLineIsWrittenOrCounted) {
  const auto file = std::make_shared<FrozenSink>();
  const auto queued = std::make_shared<QueuedSink>(file);
  spdlog::logger logger("node", queued);
  for (int i = 0; i < 5000; ++i) logger.info("line");
  file->thaw.set_value();
  ASSERT_TRUE(queued->drain());
  EXPECT_GT(file->dropped, 0);
  EXPECT_EQ(file->written + file->dropped, 5000);
}

}  // namespace
}  // namespace caisson::engine
