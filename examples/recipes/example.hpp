// SPDX-License-Identifier: BSD-3-Clause
// The shared parts of the examples. Each example gets a Client. The Log of an embedded Engine works
// in the same way.
#pragma once

#include <caisson/client.hpp>
#include <cstdlib>
#include <iostream>

inline constexpr uint64_t kSecond_ns = 1'000'000'000;

// Ends the program at an error.
template <class T>
T must(caisson::Result<T> result) {
  if (!result) {
    std::cerr << name(result.error().code) << ": " << result.error().message << '\n';
    std::exit(1);
  }
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

namespace example {
void state_machine(caisson::Client& client);
void map(caisson::Client& client);
void coordination(caisson::Client& client);
void escrow(caisson::Client& client);
void reservations(caisson::Client& client);
void ledger(caisson::Client& client);
void apologies(caisson::Client& client);
void process_pair(caisson::Client& client);
void resilient(caisson::Client& client);
void stamps(caisson::Client& client);
void transactions(caisson::Client& client);
void group(caisson::Client& client);
}  // namespace example
