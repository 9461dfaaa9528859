// SPDX-License-Identifier: BSD-3-Clause
// A set of replicas, written as their numbers.
#pragma once

#include <initializer_list>

#include "caisson/types.hpp"

namespace caisson {

inline ReplicaSet set_of(std::initializer_list<uint8_t> ids) {
  ReplicaSet set;
  for (const uint8_t id : ids) set.add(ReplicaId{id});
  return set;
}

}  // namespace caisson
