// SPDX-License-Identifier: BSD-3-Clause
// Keys and values, which are any bytes, in the output and the arguments of commands.
#pragma once

#include <string>
#include <string_view>

#include "tools/shared/command.hpp"

namespace caisson::tools {

// One field of a line. Backslashes, control characters and bytes that are no UTF-8 are escaped so
// that bash's `printf %b` restores them.
std::string as_field(std::string_view bytes);
// Undoes as_field(). False: the text has a backslash that begins no escape.
[[nodiscard]] bool restore_field(std::string& text);
inline constexpr const char* kBadEscape =
    R"(--escaped: a backslash begins no escape: write \\, \n, or \x and two hexadecimal digits)";
void add_escaped(CLI::App* command, bool& escaped);
// Adds the bytes as `name` if they are UTF-8, else as `name`_base64.
void add_bytes_field(Json& object, const std::string& name, std::string_view bytes);

}  // namespace caisson::tools
