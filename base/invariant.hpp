// SPDX-License-Identifier: BSD-3-Clause
// The one assertion of the libraries. It is on in every build, because a replica that goes on with
// a broken invariant may lose entries, while its peers can do without one that has stopped.
#pragma once

namespace caisson {

// Writes `line` to the standard error stream, and aborts the process.
[[noreturn, gnu::cold]] void abort_on_broken_invariant(const char* line) noexcept;

}  // namespace caisson

// `condition` takes constant time, and has no effect. It must hold whatever a peer, a medium or a
// user supplies, because their faults get typed errors. `rule` is a literal, in plain words.
// The whole line is one literal, so that a check costs its caller little code.
#define CAISSON_INVARIANT(condition, rule)                    \
  ((condition) ? void()                                       \
               : ::caisson::abort_on_broken_invariant(        \
                     "caisson: broken invariant at " __FILE__ \
                     ":" CAISSON_TEXT_OF(__LINE__) ": " rule " (" #condition ")\n"))

#define CAISSON_TEXT_OF(macro) CAISSON_QUOTED(macro)
#define CAISSON_QUOTED(word) #word
