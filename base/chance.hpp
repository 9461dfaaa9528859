// SPDX-License-Identifier: BSD-3-Clause
// Random values from the kernel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "caisson/types.hpp"

namespace caisson {

// For keys and identities. io: the kernel gives none.
Result<void> random_bytes(std::span<std::byte> out);
// As random_bytes(). Never 0.
Result<uint64_t> random_id();
// For values that only have to differ, such as seeds. Without the kernel's help, it is made of the
// time and the number of this process. Never 0.
uint64_t random_word();

}  // namespace caisson
