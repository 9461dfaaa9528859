// SPDX-License-Identifier: BSD-3-Clause
// Commands that messages advise: found in the text of a message, and run by a shell as printed.
#pragma once

#include <string>
#include <vector>

#include "tests/support/program.hpp"

namespace caisson::test {

// Each command of caisson with a path (--dir, --config, --from), up to where its sentence ends it,
// and each line that is indented by four blanks, as status prints commands. In the order of the
// text.
std::vector<std::string> advised(const std::string& text);
// The first one that contains `part`; fails the test if there is none.
std::string advised(const std::string& text, const std::string& part);

// Runs it in a shell that finds `caisson`.
Outcome follow(const std::string& command, const std::string& input = "");
// Runs all that a text advises, one right after the other, and expects each to work.
void follow_all(const std::string& text);

// A cluster in a directory whose name means something to a shell. Its processes are ended however
// little is left of its files.
class OddCluster {
 public:
  explicit OddCluster(const Arguments& more = {}, bool on_disk = false);
  ~OddCluster();
  OddCluster(const OddCluster&) = delete;
  OddCluster& operator=(const OddCluster&) = delete;

  const std::filesystem::path& directory() const { return directory_; }
  const std::filesystem::path& scratch() const { return scratch_.path(); }
  std::filesystem::path data(int replica) const;
  std::filesystem::path region(int replica) const;
  Outcome operator()(Arguments arguments, const std::string& input = "") const;
  // Afterwards, no process is the one that has created its region.
  void restart();

 private:
  void start(Arguments more);

  Scratch scratch_;
  std::filesystem::path directory_;
  std::vector<pid_t> processes_;
};

}  // namespace caisson::test
