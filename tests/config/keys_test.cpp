// SPDX-License-Identifier: BSD-3-Clause
// One row is enough to read, check and write a key.
#include "core/config/keys.hpp"

#include <gtest/gtest.h>

#include <sstream>

namespace caisson::config {
namespace {

struct Sample {
  std::vector<std::string> files;
  uint32_t count = 0;
};

keys::Rows sample_rows(Sample& sample) {
  return {keys::paths("files", sample.files, R"(["/a"])"),
          keys::number("count", sample.count, 2, 3)};
}

std::string sample_rewritten(std::string_view text) {
  Sample sample;
  if (!read_toml(text, "", "/base", "",
                 [&](Table& root) { keys::read(root, sample_rows(sample)); }))
    return "unreadable";
  if (const auto found = keys::check("t.", sample_rows, sample))
    return found->key + ": " + found->sentence;
  std::ostringstream out;
  keys::write(out, "[t]", sample_rows, sample);
  return out.str();
}

TEST(Keys, OnlyValuesOtherThanTheDefaultAreCheckedAndWritten) {
  EXPECT_EQ(sample_rewritten(""), "\n[t]\n");
  EXPECT_EQ(sample_rewritten("count = 3"), "\n[t]\ncount = 3\n");
  EXPECT_EQ(sample_rewritten("count = 1"), "t.count: 1 is not allowed: use 2 to 3");
}

TEST(Keys, EachPathOfAListStartsAtTheFile) {
  EXPECT_EQ(sample_rewritten("files = ['a', '/b']"), "\n[t]\nfiles = [\"/base/a\", \"/b\"]\n");
  EXPECT_EQ(sample_rewritten("files = ['a', '']"), "unreadable");
}

}  // namespace
}  // namespace caisson::config
