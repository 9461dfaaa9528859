// SPDX-License-Identifier: BSD-3-Clause
#include "base/plain_text.hpp"

#include <gtest/gtest.h>

namespace caisson {
namespace {

TEST(PlainText, ControlCharactersOfBothSetsAreReplacedAndLettersStay) {
  EXPECT_EQ(plain_text("\x1b[m \xc2\x80\xc2\x9f £ ě \xc2"), "?[m ?? £ ě \xc2");
}

}  // namespace
}  // namespace caisson
