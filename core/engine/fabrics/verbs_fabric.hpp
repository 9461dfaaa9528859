// SPDX-License-Identifier: BSD-3-Clause
// The fabric of nodes that RDMA adapters connect.
#pragma once

#include "caisson/options.hpp"
#include "transport/verbs/device.hpp"

namespace caisson::engine {

// The options with which a node opens its adapter.
transport::verbs::DeviceOptions device_options(const VerbsOptions& verbs);

}  // namespace caisson::engine
