// SPDX-License-Identifier: BSD-3-Clause
// Finds out why a leader's append has not ended in time.
#pragma once

#include "caisson/log.hpp"

namespace caisson::recipes::rocks {

// held: a replica or a reader prevents the trim of the ring · timed_out. The message has the cause
// and its remedy.
Error explain_stall(Log& log);

}  // namespace caisson::recipes::rocks
