// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary text as a configuration: refused with a typed error that says why, or options that keep
// the rules and survive being written and read again.
#include <string>
#include <string_view>

#include "core/config/client_config.hpp"
#include "core/config/mirror_config.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using caisson::fuzz::require;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (config::is_client_config(text)) {
    const auto client = config::parse_client_config(text, "fuzz.toml", "/base");
    require(client ? !config::find_violation(*client)
                   : client.error().message.find_first_of("\n\r\x1b") == std::string::npos,
            "a client's file keeps the rules, or is refused on one plain line");
  }
  if (const auto mirror = config::parse_mirror_config(text, "fuzz.toml", "/base")) {
    const auto again = config::parse_mirror_config(config::to_toml(*mirror), "again.toml", "/base");
    require(again && config::to_toml(*again) == config::to_toml(*mirror),
            "a mirror's file can be written and read again");
  }
  const auto parsed = config::parse_config(text, "fuzz.toml", "/base");
  if (!parsed) {
    require(parsed.error().code != Code::ok && parsed.error().code != Code::internal,
            "a refusal is typed");
    require(!parsed.error().message.empty(), "a refusal says why");
    require(parsed.error().message.find_first_of("\n\r\x1b") == std::string::npos,
            "on one plain line");
    return 0;
  }
  require(config::check(*parsed).has_value(), "what is accepted keeps the rules");
  const std::string written = config::to_toml(*parsed);
  const auto again = config::parse_config(written, "again.toml", "/base");
  require(again.has_value(), "what was read can be written and read again");
  require(config::to_toml(*again) == written, "and says the same");
  return 0;
}
