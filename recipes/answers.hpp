// SPDX-License-Identifier: BSD-3-Clause
// Turns the answer to a command into the result of a call.
#pragma once

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

inline Result<void> done(const Result<Answer>& answer) {
  if (!answer) return tl::unexpected(answer.error());
  return {};
}

template <class T>
Result<T> decoded(const Result<Answer>& answer) {
  if (!answer) return tl::unexpected(answer.error());
  T value{};
  if (!decode(answer->bytes, value))
    return fail(Code::invalid, "the last command of this handle has another kind of answer");
  return value;
}

// A command that starts a lease is answered by its own position.
inline Result<Lease> lease_of(const Result<Answer>& answer) {
  if (!answer) return tl::unexpected(answer.error());
  return answer->token.position;
}

}  // namespace caisson::recipes
