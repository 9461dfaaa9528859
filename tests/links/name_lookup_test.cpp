// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/name_lookup.hpp"

#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include <array>
#include <future>

namespace caisson::links {
namespace {

// Both events arrive together. The first handler closes the other descriptor, and the lookup gets
// its state, with the event.
TEST(NameLookup, EventOfAClosedDescriptorIsNoAnswer) {
  using Descriptor = asio::posix::stream_descriptor;
  asio::io_context io(1);
  std::array ready{Descriptor(io, ::eventfd(1, 0)), Descriptor(io, ::eventfd(1, 0))};
  std::promise<Endpoints> server;
  const auto find = [answer = server.get_future().share()](const auto&, auto) {
    return answer.get();
  };
  NameLookup lookup(io);
  std::vector<Result<Endpoints>> answers;
  for (size_t i = 0; i < ready.size(); ++i) {
    ready[i].async_wait(Descriptor::wait_read, [&, i](const asio::error_code& cancelled) {
      if (cancelled) return;
      ready[1 - i].close();
      EXPECT_TRUE(
          lookup.start(find, "late", 1, [&](const auto& found) { answers.push_back(found); }));
    });
  }
  io.poll();
  server.set_value(Endpoints(1));
  io.run();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].value_or(Endpoints()).size(), 1U);
}

}  // namespace
}  // namespace caisson::links
