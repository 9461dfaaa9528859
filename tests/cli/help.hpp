// SPDX-License-Identifier: BSD-3-Clause
// Walks the tree of commands, as their help lists them.
#pragma once

#include <gmock/gmock.h>

#include <sstream>

#include "tests/support/program.hpp"

namespace caisson::test {

inline std::vector<std::string> subcommands_in(const std::string& help) {
  std::vector<std::string> names;
  const size_t heading = help.find("\nSubcommands:\n");
  if (heading == std::string::npos) return names;
  std::istringstream lines(help.substr(heading + 1));
  std::string line;
  std::getline(lines, line);
  while (std::getline(lines, line) && line.starts_with("  ")) {
    if (line.size() > 2 && line[2] != ' ')
      names.push_back(line.substr(2, line.find_first_of(", ", 2) - 2));
  }
  return names;
}

// Expects that each command below `group` explains itself with examples, and returns the commands.
// The benchmarks are a program of their own, so the walk enters them only if it begins there.
inline std::vector<Arguments> expect_help_below(const Arguments& group) {
  std::vector<Arguments> commands{group};
  for (size_t next = 0; next < commands.size(); ++next) {
    Arguments command = commands[next];
    SCOPED_TRACE(testing::PrintToString(command));
    command.emplace_back("--help");
    const Outcome outcome = run(command);
    EXPECT_EQ(outcome.exit, 0);
    const std::vector<std::string> names = subcommands_in(outcome.output);
    for (const std::string& name : names) {
      command.back() = name;
      if (command != Arguments{"bench"}) commands.push_back(command);
    }
    if (!names.empty()) continue;
    EXPECT_THAT(outcome.output, testing::HasSubstr("--json"));
    EXPECT_THAT(outcome.output, testing::HasSubstr("Examples:\n  caisson "));
  }
  return commands;
}

}  // namespace caisson::test
