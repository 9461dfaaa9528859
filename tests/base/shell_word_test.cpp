// SPDX-License-Identifier: BSD-3-Clause
#include "base/shell_word.hpp"

#include <gtest/gtest.h>

#include <cstdio>

namespace caisson {
namespace {

// The arguments that a shell reads from `word`, each in brackets.
std::string understood(const std::string& word) {
  FILE* const shell = ::popen(("printf '[%s]' " + word).c_str(), "r");
  if (shell == nullptr) return "no shell";
  std::string text;
  for (int c = std::fgetc(shell); c != EOF; c = std::fgetc(shell)) text += static_cast<char>(c);
  EXPECT_EQ(::pclose(shell), 0) << word;
  return text;
}

TEST(ShellWord, ShellReadsBackEveryText) {
  for (const std::string text : {"",     "D",     "/dev/shm/my disk/it's",
                                 "''",   "a\"b",  "$HOME",
                                 "`id`", "a;b",   "a,b",
                                 "~",    "*",     "#",
                                 "a\\",  "a\nb",  "größer",
                                 "!x",   "{a,b}", "a=b",
                                 "(a)",  "&"}) {
    EXPECT_EQ(understood(shell_word(text)), "[" + text + "]") << shell_word(text);
  }
}

TEST(ShellWord, OrdinaryPathStaysAsItIs) {
  EXPECT_EQ(shell_word("/var/lib/caisson-1/replica-3/data"), "/var/lib/caisson-1/replica-3/data");
  EXPECT_EQ(shell_word("my disk"), "'my disk'");
}

}  // namespace
}  // namespace caisson
