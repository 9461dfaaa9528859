// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as the status of a node: an error, or a status that is read again as it was
// written.
#include <string_view>

#include "core/client/status_json.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using caisson::fuzz::require;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  require(client::log_part_of(text, "main").starts_with('{'), "the part of a log is an object");
  if (const auto mirror = client::decode_mirror_status(text))
    require(client::decode_mirror_status(client::json_of(*mirror)).has_value(),
            "that of a mirror can be read again");
  const auto status = client::decode_status(text);
  if (!status) return 0;
  const std::string written = client::json_of(*status);
  const auto again = client::decode_status(written);
  require(again && client::json_of(*again) == written, "a status can be written and read again");
  return 0;
}
