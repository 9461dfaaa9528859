// SPDX-License-Identifier: BSD-3-Clause
// The benchmarks are the program `caisson-bench`, because they replace malloc(), and a node must
// not. It lies in the directory of `caisson`. `caisson` starts it for the commands below, and it
// starts `caisson` for its nodes.
#pragma once

#include <string>
#include <string_view>

#include "tools/shared/command.hpp"

namespace caisson::tools {

inline constexpr std::string_view kNodeProgram = "caisson";
inline constexpr std::string_view kBenchProgram = "caisson-bench";

inline constexpr std::string_view kBenchCommand = "bench";
// Hidden commands, which `bench cluster` and `bench qualify` give to the `caisson` of each host.
inline constexpr std::string_view kBenchLeadCommand = "bench-lead";
inline constexpr std::string_view kBenchFollowCommand = "bench-follow";
inline constexpr std::string_view kBenchAgentCommand = "bench-agent";

constexpr bool is_bench_host_command(std::string_view word) {
  return word == kBenchLeadCommand || word == kBenchFollowCommand || word == kBenchAgentCommand;
}

// Adds `bench` without the commands below it.
CLI::App* add_bench_group(Commands& commands);

// The path of a program in the directory of the running one, after following symbolic links. PATH
// is not searched, because it may lead to another release. unsupported: the program is missing.
Result<std::string> program_beside(std::string_view name);

}  // namespace caisson::tools
