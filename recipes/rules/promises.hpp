// SPDX-License-Identifier: BSD-3-Clause
// The rules of apologies: which acknowledged payloads may still be lost, and which of them are.
#pragma once

#include <vector>

#include "caisson/recipes/apologies.hpp"
#include "caisson/recipes/encoding.hpp"

namespace caisson::recipes {

// A promise is an acknowledged payload that may still be lost. All promises belong to one
// incarnation of the stream, or to the ones that a forwarding stream has begun by itself.
struct Promises {
  struct Promise {
    uint32_t incarnation = 0;
    uint64_t sequence = 0;
    std::string payload;
    auto fields() { return std::tie(incarnation, sequence, payload); }
  };
  std::string log;
  uint64_t client = 0;
  std::vector<Promise> open;
  auto fields() { return std::tie(log, client, open); }

  EntryIdentity identity(const Promise& promise) const {
    return {client, promise.incarnation, promise.sequence};
  }
  // For AppenderOptions::told.
  EntryIdentity told() const { return open.empty() ? EntryIdentity{} : identity(open.back()); }

  // An apology may also cover appends that were never acknowledged.
  std::vector<LostAppend> lost(std::span<const Apology> apologies) const {
    std::vector<LostAppend> found;
    for (const Promise& promise : open) {
      for (const Apology& apology : apologies) {
        if (apology.incarnation != promise.incarnation ||
            promise.sequence < apology.first_sequence || promise.sequence > apology.last_sequence) {
          continue;
        }
        found.push_back({identity(promise), promise.payload, true});
        break;
      }
    }
    return found;
  }
};

}  // namespace caisson::recipes
