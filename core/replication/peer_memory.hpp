// SPDX-License-Identifier: BSD-3-Clause
// Remembers how far a peer's region had come, so that an older copy of it is recognised (P27).
#pragma once

#include "core/control/messages.hpp"
#include "core/log/remembered.hpp"

namespace caisson::replication {

// `known` describes the sender of the message. The values in the message are persistent there.
void learn(log::Remembered& known, const control::Message& message);

}  // namespace caisson::replication
