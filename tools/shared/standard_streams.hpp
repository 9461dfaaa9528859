// SPDX-License-Identifier: BSD-3-Clause
// Descriptors 0 to 2, which a program's parent may leave closed or non-blocking.
#pragma once

#include <string_view>

namespace caisson::tools {

// Call this first. It opens /dev/null on each of the descriptors 0 to 2 that is closed. Otherwise
// the next file or socket would take that number, and be read as input or written as output. If
// standard output or standard error is non-blocking, stdio then waits for its reader instead of
// dropping text.
void prepare_standard_streams();
// True if standard input is such a /dev/null, and not one that the user has chosen.
bool standard_input_was_closed();

// Writes all bytes, and waits while the descriptor takes no more. Returns 0 or errno.
int write_waiting(int fd, std::string_view bytes);

}  // namespace caisson::tools
