// SPDX-License-Identifier: BSD-3-Clause
// The public calls throw nothing. These functions turn exceptions (memory, threads, open files)
// into errors.
#pragma once

#include <exception>
#include <new>
#include <string>
#include <system_error>

#include "caisson/types.hpp"
#include "core/links/open_files.hpp"

namespace caisson {

template <class Work>
auto guarded(Work&& work) -> decltype(work()) {
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return fail(Code::no_space, "out of memory; lower ring, window or stream limits");
  } catch (const std::system_error& error) {
    if (error.code().value() != EMFILE) return fail(Code::internal, error.what());
    return fail(Code::io, std::string(error.what()) + ": " + links::kOpenFilesCure);
  } catch (const std::exception& error) {
    return fail(Code::internal, error.what());
  }
}

template <class Work>
Code guarded_code(Work&& work) {
  const auto done = guarded([&]() -> Result<Code> { return work(); });
  return done ? *done : done.error().code;
}

// For calls that have no way to report an error.
template <class Work, class Value = std::invoke_result_t<Work>>
Value guarded_value(Work&& work, std::type_identity_t<Value> otherwise = {}) {
  try {
    return work();
  } catch (const std::exception&) {
    return otherwise;
  }
}

}  // namespace caisson
