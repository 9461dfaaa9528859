// SPDX-License-Identifier: BSD-3-Clause
// The bytes of an append on their way through the window of the client.
#include <random>

#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

TEST(Clients_R48, PipelinedPayloadsOfAllSizesArriveUnchanged) {
  Shape shape;
  shape.ring_bytes = 64 << 20;
  ServedCluster cluster(shape);
  const auto appender = must(cluster.connect().appender({.outstanding_max = 24}));
  std::mt19937 random(1);
  std::vector<std::string> sent;
  std::array<Completion, 1> done;
  for (uint64_t i = 0; i < 1500; ++i) {
    // The sizes grow, so that the window has to grow while it has wrapped.
    std::string& payload = sent.emplace_back(random() % (size_t{2} << random() % (2 + i / 90)), 0);
    std::ranges::generate(payload, [&] { return static_cast<char>(random()); });
    const std::string name = i % 7 == 0 ? "name-" + std::to_string(i) : "";
    Code code = Code::ok;
    while ((code = appender->append_async(bytes_of(payload), i, {.name = name})) == Code::again) {
      ASSERT_EQ(appender->completions_wait(done, kPatienceNs), 1U);
      ASSERT_EQ(done[0].code, Code::ok);
    }
    ASSERT_EQ(code, Code::ok);
  }
  ASSERT_EQ(appender->flush(kPatienceNs), Code::ok);
  EXPECT_TRUE(cluster.payloads() == sent);
}

}  // namespace
}  // namespace caisson::engine_test
