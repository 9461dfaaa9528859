// SPDX-License-Identifier: BSD-3-Clause
// Every message that advises a command with a path in it quotes the path with this function, so
// that the command works when it is pasted.
#pragma once

#include <string>
#include <string_view>

namespace caisson {

// `text` as one word for a POSIX shell: as it is if no character of it means something to a shell
// or could end the command in a sentence, else in single quotes.
std::string shell_word(std::string_view text);

}  // namespace caisson
