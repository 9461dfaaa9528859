// SPDX-License-Identifier: BSD-3-Clause
// Fault::reorders: the adapter behaves as one with adaptive routing may. Of the requests under way,
// the last one arrives first, unless it is fenced or touches the bytes of an earlier write.
// Requests still complete in their order, and a mark or a message only after all earlier writes. A
// write that has arrived stays in the target's adapter until a later read, mark or message of its
// connection pushes it out, or until the network is idle. Call all functions with the adapter's
// mutex held.
#pragma once

#include "bench/verbs/mock/adapter.hpp"

namespace caisson::mock {

inline bool reorders() { return adapter().fault == Fault::reorders; }

// Takes a request in place of execute(). It does not arrive before `arrives_ns`.
void send_on_any_path(Pair& pair, const ibv_send_wr& request, const Due& due, double arrives_ns);
// Lets one request of each connection arrive. Each look at completions calls this.
void let_one_arrive(double now_ns);
// The writes that `target` holds reach memory.
void place_writes(Pair& target);

}  // namespace caisson::mock
