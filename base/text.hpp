// SPDX-License-Identifier: BSD-3-Clause
// Messages, in the syntax of fmt. The compiler checks each pattern against its arguments. Only
// text.cpp compiles fmt itself, which would take seconds in every other file.
#pragma once

#include <fmt/core.h>

#include <concepts>
#include <string>
#include <utility>

namespace caisson {

namespace text_detail {

// A Position, a Term, a ReplicaId and their like are shown as their number.
template <class T>
const auto& shown(const T& argument) {
  if constexpr (requires { requires std::integral<decltype(T::value)>; }) {
    return argument.value;
  } else {
    return argument;
  }
}

std::string render(fmt::string_view pattern, fmt::format_args arguments);

}  // namespace text_detail

template <class... T>
std::string formatted(
    fmt::format_string<decltype(text_detail::shown(std::declval<const T&>()))...> pattern,
    const T&... arguments) {
  return text_detail::render(pattern, fmt::make_format_args(text_detail::shown(arguments)...));
}

}  // namespace caisson
