// SPDX-License-Identifier: BSD-3-Clause
#include "bench/program.hpp"

int main(int argc, char** argv) { return caisson::bench::run_bench_program(argc, argv); }
