// SPDX-License-Identifier: BSD-3-Clause
#pragma once

namespace caisson::bench {

// The whole program `caisson-bench`; returns the exit code. It takes the arguments of `caisson`, in
// which the word `bench` is optional.
int run_bench_program(int argc, const char* const* argv);

}  // namespace caisson::bench
