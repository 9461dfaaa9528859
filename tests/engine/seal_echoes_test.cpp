// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/messages/seal_echoes.hpp"

#include <gtest/gtest.h>

namespace caisson::engine {
namespace {

TEST(SealEchoes, OnlyARepetitionThatPrecedesTheReplyIsDropped) {
  const auto seal = [](uint64_t term, uint64_t nonce) {
    return control::Seal{Term{term}, nonce, {}, {}};
  };
  SealEchoes echoes;
  EXPECT_FALSE(echoes.is_echo(seal(258, 7), 4, 5));
  EXPECT_TRUE(echoes.is_echo(seal(258, 7), 5, 6));
  EXPECT_FALSE(echoes.is_echo(seal(258, 7), 6, 6)) << "it came after the reply (P4)";
  EXPECT_FALSE(echoes.is_echo(seal(258, 9), 6, 6));
  EXPECT_FALSE(echoes.is_echo(seal(514, 9), 6, 6));
}

}  // namespace
}  // namespace caisson::engine
