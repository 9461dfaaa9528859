// SPDX-License-Identifier: BSD-3-Clause
// The system's users.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

namespace caisson {

// Empty: the system knows no user with this id.
std::optional<std::string> name_of_user(uid_t id);

}  // namespace caisson
