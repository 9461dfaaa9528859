// SPDX-License-Identifier: BSD-3-Clause
// Adds, removes and breaks devices of the mock adapter. A test that has it preloaded finds these
// functions with dlsym().
#pragma once

#include <cstddef>

namespace caisson::mock {

// Ways in which all devices break their contract. Only writes of more than a cache line are harmed.
enum class Fault {
  none,
  late_writes,  // a write arrives after its queue pair was destroyed, and the adapter drained once
  torn_writes,  // the middle of a write is missing when later requests complete
  torn_unmarked_writes,  // the same, but not for writes with a mark
  reused_numbers,        // any queue pair that listens to the sender takes its packets
  no_events,
  slow_commands,
  no_connections,  // no further queue pair begins to listen
  // This one keeps the contract, and uses all that it allows; see disorder.hpp. Set it before the
  // connections are made.
  reorders,
};

}  // namespace caisson::mock

extern "C" {

void caisson_mock_break(caisson::mock::Fault fault);
void caisson_mock_plug(const char* name);
// As Linux removes a device whose driver can take it from its users (ib_uverbs_remove_one). Each
// open context gets IBV_EVENT_DEVICE_FATAL. Its queue pairs fall silent, and cannot be changed or
// destroyed. Its GID returns at another index.
void caisson_mock_unplug(const char* name);
// As a switch port with too small an MTU: larger requests from or to the device are lost. 0 ends
// that.
void caisson_mock_narrow(const char* name, unsigned bytes_max);
// Counts the open contexts of removed devices, and the keys and queue pairs of closed contexts.
size_t caisson_mock_leftovers();
}
