// SPDX-License-Identifier: BSD-3-Clause
// The frame that the programs `caisson` and `caisson-bench` share.
#pragma once

#include <functional>
#include <string_view>

namespace caisson::tools {

struct Commands;

// Call it first. Afterwards a write that cannot succeed returns an error, and never ends the
// process.
void prepare_process();

// The first argument that is no option; empty: there is none.
std::string_view command_word(int argc, const char* const* argv);

// Looks for --json itself, because CLI11 may find an error before it has read that flag.
bool wants_json(int argc, const char* const* argv);

// Parses a command line of `caisson`, and runs the command that it names, of those that
// `add_commands` registers. Returns the exit code.
int run_command_line(int argc, const char* const* argv,
                     const std::function<void(Commands&)>& add_commands);

}  // namespace caisson::tools
