// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/dial_queue.hpp"

#include <gtest/gtest.h>

namespace caisson::links {
namespace {

TEST(DialQueue_R57, ManyLogsDialFewAtATimeAndShareAFailure) {
  std::map<std::string, std::deque<Links::OnSource>> begun;
  mirror::DialQueue queue([&](const std::string& address, Links::OnSource done) {
    begun[address].push_back(std::move(done));
  });
  size_t connected = 0, failed = 0;
  const auto count = [&](const auto& socket) { ++(socket ? connected : failed); };
  const auto wish = std::make_shared<char>();
  queue.add("unwanted", {}, count);
  for (int log = 0; log < 256; ++log) queue.add("first", wish, count);
  queue.add("second", wish, count);
  EXPECT_EQ(begun["unwanted"].size(), 0U);
  EXPECT_EQ(begun["second"].size(), 1U);
  ASSERT_EQ(begun["first"].size(), 4U);

  begun["first"][0](nullptr);
  EXPECT_EQ(connected, 1U);
  begun["first"][1](fail(Code::timed_out, "no answer"));
  EXPECT_EQ(failed, 252U);
  EXPECT_EQ(begun["first"].size(), 5U);
}

}  // namespace
}  // namespace caisson::links
