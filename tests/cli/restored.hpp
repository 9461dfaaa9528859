// SPDX-License-Identifier: BSD-3-Clause
// Code that the tests of backups share.
#pragma once

#include <gtest/gtest.h>

#include "tests/support/program.hpp"

namespace caisson::test {

inline std::string replaced(std::string text, const std::string& from, const std::string& to) {
  EXPECT_NE(text.find(from), std::string::npos) << text;
  for (size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size()) {
    text.replace(at, from.size(), to);
  }
  return text;
}

// A cluster that was restored; stopped at the end.
class Restored {
 public:
  Restored(const std::filesystem::path& backup, std::filesystem::path directory,
           Arguments more = {})
      : directory_(std::move(directory)) {
    more.insert(more.begin(), {"restore", "--from", backup, "--json"});
    made = (*this)(more);
    if (made.exit == 0) started = (*this)({"cluster", "start", "--json"});
  }
  ~Restored() { (void)(*this)({"cluster", "stop"}); }
  Restored(const Restored&) = delete;
  Restored& operator=(const Restored&) = delete;
  Outcome operator()(Arguments arguments, const std::string& input = "") const {
    arguments.insert(arguments.end(), {"--dir", directory_.string()});
    return run(arguments, input);
  }
  const std::filesystem::path& directory() const { return directory_; }
  Outcome made;
  Outcome started;

 private:
  const std::filesystem::path directory_;
};

}  // namespace caisson::test
