// SPDX-License-Identifier: BSD-3-Clause
// Keys and values, which are any bytes, in the output of commands.
#pragma once

#include <string>
#include <string_view>

#include "tools/shared/command.hpp"

namespace caisson::tools {

// One field of a line. Backslashes, control characters and bytes that are no UTF-8 are escaped so
// that bash's `printf %b` restores them.
std::string as_field(std::string_view bytes);
// Adds the bytes as `name` if they are UTF-8, else as `name`_base64.
void add_bytes_field(Json& object, const std::string& name, std::string_view bytes);

}  // namespace caisson::tools
