// SPDX-License-Identifier: BSD-3-Clause
// caisson takes no encrypted keys. Without a callback, OpenSSL would ask for their pass phrase on
// the terminal, and wait for the answer.
#pragma once

#include <string>

#include "base/shell_word.hpp"
#include "caisson/types.hpp"

namespace caisson::links {

// The callback for every PEM file. `asked` is null, or a bool that is set.
inline int refuse_pass_phrase(char*, int, int, void* asked) {
  if (asked != nullptr) *static_cast<bool*>(asked) = true;
  return 0;
}

inline tl::unexpected<Error> refuse_encrypted_key(const std::string& path) {
  return fail(Code::invalid,
              path +
                  ": the key is encrypted, and caisson asks for no pass phrase. Put a decrypted "
                  "copy in its place, which only its user may read. This command makes one: "
                  "openssl pkey -in " +
                  shell_word(path) + " -out " + shell_word(path + ".plain"));
}

}  // namespace caisson::links
