// SPDX-License-Identifier: BSD-3-Clause
#pragma once

namespace caisson::tools {

// The whole program; returns the exit code.
int run_program(int argc, const char* const* argv);

}  // namespace caisson::tools
