// SPDX-License-Identifier: BSD-3-Clause
// Sizes, as people write them in files and on the command line: "4096", "500GB", "1.5 TiB", "64k".
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace caisson::config {

// Nothing: it is no size, has a part of a byte without a unit, or is too large.
std::optional<uint64_t> size_bytes_of(std::string_view text);

}  // namespace caisson::config
