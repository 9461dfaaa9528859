// SPDX-License-Identifier: BSD-3-Clause
// The backend of logs if RDMA adapters connect the nodes.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/engine/log_backend.hpp"
#include "core/threads/placement.hpp"
#include "pmem/file_region.hpp"
#include "transport/verbs/device.hpp"

namespace caisson::engine {

// The options with which a node opens its adapter.
transport::verbs::DeviceOptions device_options(const VerbsOptions& verbs);

// The place of the adapter that a node would use. Codes of Device::open().
Result<AdapterSite> verbs_site(const EngineOptions& options, const Topology& topology);

// Opens the adapter. Codes of Device::open().
Result<NodeBackend> verbs_node_backend(const EngineOptions& options,
                                       std::function<void(const Error&)> tell);

}  // namespace caisson::engine
