// SPDX-License-Identifier: BSD-3-Clause
#include "base/users.hpp"

#include <pwd.h>

#include <array>

namespace caisson {

std::optional<std::string> name_of_user(uid_t id) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> texts{};
  (void)::getpwuid_r(id, &entry, texts.data(), texts.size(), &found);
  if (found == nullptr) return std::nullopt;
  return found->pw_name;
}

}  // namespace caisson
