// SPDX-License-Identifier: BSD-3-Clause
// Errors of the operating system.
#pragma once

#include <cerrno>

#include "caisson/types.hpp"

namespace caisson {

// The Code for an errno of a call on a file. The caller's message names the file and the cure.
constexpr Code code_of_errno(int number) {
  switch (number) {
    case ENOENT:
    case ENOTDIR: return Code::not_found;
    case EEXIST: return Code::exists;
    case EACCES:
    case EPERM:
    case EROFS: return Code::denied;
    case ENOSPC:
    case EDQUOT: return Code::no_space;
    default: return Code::io;
  }
}

// For a file whose size the user has chosen, and which may exceed the limit on one file.
constexpr Code code_of_large_file(int number) {
  return number == EFBIG ? Code::no_space : code_of_errno(number);
}

}  // namespace caisson
