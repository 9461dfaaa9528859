// SPDX-License-Identifier: BSD-3-Clause
// Passes each input to the fuzzer that the first argument names: --fuzzer=NAME. libFuzzer ignores
// an argument with two dashes.
#include <string_view>

#include "tests/fuzz/fuzz.hpp"

#define CAISSON_FUZZER(name) extern "C" int name(const uint8_t* data, size_t size);
#include "tests/fuzz/fuzzers.inc"
#undef CAISSON_FUZZER

namespace {

int (*chosen_fuzzer)(const uint8_t* data, size_t size) = nullptr;

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  const std::string_view first = *argc > 1 ? (*argv)[1] : "";
#define CAISSON_FUZZER(name) \
  if (first == "--fuzzer=" #name) chosen_fuzzer = name;
#include "tests/fuzz/fuzzers.inc"
#undef CAISSON_FUZZER
  if (chosen_fuzzer != nullptr) return 0;
  std::fputs("begin with --fuzzer=NAME, for a file tests/fuzz/NAME.cpp\n", stderr);
  std::exit(2);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  return chosen_fuzzer(data, size);
}
