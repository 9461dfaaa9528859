// SPDX-License-Identifier: BSD-3-Clause
// How long an adapter waits for an acknowledgement.
#pragma once

#include <cstdint>

namespace caisson::transport::verbs {

struct Patience {
  uint8_t ack_timeout = 12;  // 4.096 us * 2^n until an unacknowledged packet is sent again
  uint8_t retries = 6;       // retries until the connection fails; 7: rxe never gives up
};

// The patience for a network in which a message and its answer take at most this long. An
// acknowledgement may take eight times as long.
inline Patience patience_of(uint64_t round_trip_ns) {
  Patience patience;
  patience.ack_timeout = 8;  // a millisecond
  while (patience.ack_timeout < 22 &&
         (uint64_t{4096} << patience.ack_timeout) < 8 * round_trip_ns) {
    ++patience.ack_timeout;
  }
  return patience;
}

}  // namespace caisson::transport::verbs
