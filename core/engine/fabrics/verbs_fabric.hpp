// SPDX-License-Identifier: BSD-3-Clause
// The fabric of nodes that RDMA adapters connect.
#pragma once

#include "caisson/options.hpp"
#include "transport/verbs/verbs_endpoint.hpp"

namespace caisson::engine {

// The options with which a node opens its adapter.
transport::verbs::DeviceOptions device_options(const VerbsOptions& verbs);
// Those of its endpoints, without a device and a wake channel.
transport::verbs::VerbsOptions endpoint_options(const EngineOptions& options);

}  // namespace caisson::engine
