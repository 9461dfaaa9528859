// SPDX-License-Identifier: BSD-3-Clause
// R57: one-sided reads of a ring by a process that is no peer.
#include <gtest/gtest.h>
#include <poll.h>

#include <algorithm>
#include <vector>

#include "tests/support/must.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "transport/verbs/ring_reading.hpp"

namespace caisson::transport::testing {
namespace {

using test::must;

// Each end looks the other up in the background.
template <class Connect>
auto connected(const Connect& connect) {
  auto result = connect();
  while (!result && result.error().code == Code::again) result = connect();
  return result;
}

TEST(VerbsReading_R57, EachOfManyReadsEndsWithItsBytesAndTheCell) {
  if (const char* const why = why_no_verbs()) GTEST_SKIP() << why;
  constexpr size_t kBytes = size_t{64} << 10;
  constexpr int kPatienceMs = 10'000;
  std::vector<std::byte> ring(kBytes);
  for (size_t i = 0; i < kBytes; ++i) ring[i] = static_cast<std::byte>(i % 251);
  uint64_t step = 0;
  const auto cell = std::as_bytes(std::span(&step, 1));
  const auto device = must(verbs::Device::open({}));
  auto reading = must(verbs::RingReading::open(device, cell.size(), kBytes));
  auto exposed = must(verbs::ExposedRing::open(must(verbs::ReadableRing::open(device, ring, cell)),
                                               reading.words()));
  const std::string owner = must(connected([&] { return exposed.connect(); }));
  ASSERT_TRUE(connected([&] { return reading.connect(owner); }));

  for (uint64_t at = 0; step < 400; ++step) {
    const size_t bytes = step % 4 * 3000;
    ASSERT_TRUE(reading.begin(Offset{at}, bytes));
    while (!must(reading.ended())) {
      pollfd event{reading.descriptor(), POLLIN, 0};
      ASSERT_EQ(::poll(&event, 1, kPatienceMs), 1) << "read " << step << " does not end";
    }
    ASSERT_TRUE(std::ranges::equal(reading.cell(), cell)) << step;
    for (const std::byte got : reading.bytes().first(bytes))
      ASSERT_TRUE(got == ring[at++ % kBytes]) << step;
  }
}

}  // namespace
}  // namespace caisson::transport::testing
