// SPDX-License-Identifier: BSD-3-Clause
// Elections are rare, so the code for their messages is in no cache when one begins. It then takes
// several times as long. A node that waits for such a message runs that code in advance.
#pragma once

namespace caisson::control {

// Encodes and decodes a seal and its reply. False: one of them did not decode to its end.
bool rehearse_election();

}  // namespace caisson::control
