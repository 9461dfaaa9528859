// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as the file of a mark: nothing, or a mark that would be written just so.
#include <algorithm>

#include "core/engine/files/mark_format.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using caisson::fuzz::require;
  const auto found = engine::newest_mark(fuzz::as_bytes(data, size));
  if (!found) return 0;
  require(found->generation != 0, "a mark has a generation");
  require(engine::decode_mark(engine::encode(*found)) == found,
          "what was read can be written and read again");
  return 0;
}
