// SPDX-License-Identifier: BSD-3-Clause
// The stream that appends orphans again (R15).
#pragma once

#include <cstdint>
#include <cstring>

#include "caisson/types.hpp"

namespace caisson::replication {

// The number of the client whose stream resubmits orphans. It is computed from their origin: the
// leader of `term` appended the first of them at `first`. Every replica that kept them thus uses
// the same stream, so that each entry is appended once.
inline uint64_t resubmission_client(const LogIdentity& log, Term term, Position first) {
  const auto mix = [](uint64_t hash, uint64_t word) {
    hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
    hash = (hash ^ (hash >> 32)) * 0xd6e8feb86659fd93u;
    return hash ^ (hash >> 29);
  };
  uint64_t sum = 0x6f727068616e73;  // "orphans"
  for (size_t i = 0; i < log.cluster.size(); i += 8) {
    uint64_t word = 0;
    std::memcpy(&word, log.cluster.data() + i, sizeof word);
    sum = mix(sum, word);
  }
  sum = mix(mix(mix(sum, log.log), term.value), first.value);
  return sum == 0 ? 1 : sum;
}

}  // namespace caisson::replication
