// SPDX-License-Identifier: BSD-3-Clause
// The order of a remote stream's messages. The test gives the answers, so no race decides it.
#include "core/client/append_window.hpp"

#include <gtest/gtest.h>

namespace caisson::engine {
namespace {

// A resumed stream whose entries 2 and 3 are compared, and whose entry 4 is new.
class ResumedWindow : public ::testing::Test {
 protected:
  void SetUp() override {
    window.begin_after(1);
    window.compare_through(3);
    const std::span<const std::byte> payload = std::as_bytes(std::span("x", 1));
    for (uint64_t tag = 2; tag <= 4; ++tag) window.add({&payload, 1}, &tag, {}, kNoDeadline);
  }
  // The sequence numbers of all entries that may be sent now.
  std::vector<uint64_t> send() {
    std::vector<uint64_t> sent;
    std::string_view packed;
    while (const auto message = window.next_message(packed)) {
      for (size_t i = 0; i < message->lengths.size(); ++i)
        sent.push_back(message->first_sequence + i);
    }
    return sent;
  }
  void answer(uint64_t sequence, Code code) {
    window.answer({sequence, code, Position{sequence}, Term{1}}, Term{1});
  }

  client::AppendWindow window{16};
};

TEST_F(ResumedWindow, NewEntryWaitsUntilEveryComparisonHasSucceeded) {
  EXPECT_EQ(send(), (std::vector<uint64_t>{2, 3}));
  answer(3, Code::ok);
  EXPECT_TRUE(send().empty());
  answer(2, Code::ok);
  EXPECT_EQ(send(), std::vector<uint64_t>{4});
}

TEST_F(ResumedWindow, NewEntryIsNeverSentIfAComparisonFails) {
  EXPECT_EQ(send(), (std::vector<uint64_t>{2, 3}));
  answer(2, Code::identity_reused);
  answer(3, Code::ok);
  EXPECT_TRUE(send().empty());
  EXPECT_EQ(window.refusal(), Code::identity_reused);
}

}  // namespace
}  // namespace caisson::engine
