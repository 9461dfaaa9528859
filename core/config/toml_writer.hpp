// SPDX-License-Identifier: BSD-3-Clause
// Writes values of configuration files.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace caisson::config {

std::string toml_string(std::string_view text);
std::string toml_bytes(uint64_t bytes);
std::string toml_words(const std::vector<std::string>& words);  // empty for an empty list

}  // namespace caisson::config
