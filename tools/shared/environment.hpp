// SPDX-License-Identifier: BSD-3-Clause
// CAISSON_DIR, CAISSON_CONFIG and CAISSON_LOG stand for options that the command line leaves out.
#pragma once

#include <CLI/CLI.hpp>

namespace caisson::tools {

// `all`: without --log the command works on every log, and no variable narrows that.
enum class LogsMeant : uint8_t { one, all };

// Makes the command require --dir, or --config if it has that option, or one of their variables.
// Replaces the command's parse_complete_callback.
void require_cluster(CLI::App* command, LogsMeant logs);

}  // namespace caisson::tools
