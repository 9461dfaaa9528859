// SPDX-License-Identifier: BSD-3-Clause
// A subscription in the process of a mirror; see Mirror::subscribe().
#pragma once

#include "core/client/handles.hpp"
#include "core/mirror/mirrored_log.hpp"

namespace caisson::mirror {

Result<std::unique_ptr<engine::AnySubscription>> subscribe_at(MirroredLog& log, Position from,
                                                              const SubscribeOptions& options);

}  // namespace caisson::mirror
