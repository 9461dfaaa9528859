// SPDX-License-Identifier: BSD-3-Clause
// Whether this program is built with a sanitizer, and so runs many times slower.
#pragma once

namespace caisson::test {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kSanitized = true;
#elif defined(__has_feature)
inline constexpr bool kSanitized =
    __has_feature(address_sanitizer) + __has_feature(thread_sanitizer) != 0;
#else
inline constexpr bool kSanitized = false;
#endif

}  // namespace caisson::test
