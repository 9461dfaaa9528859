// SPDX-License-Identifier: BSD-3-Clause
// The backend of logs if DPDK ports connect the nodes: the message fabric, with a carrier for each
// poller.
#pragma once

#include "core/engine/log_backend.hpp"
#include "core/threads/placement.hpp"

namespace caisson::engine {

// The place of the node's first port. It does not start DPDK.
AdapterSite dpdk_site(const EngineOptions& options, const Topology& topology);

// Opens the ports. Codes of dpdk::open_device().
Result<NodeBackend> dpdk_node_backend(const EngineOptions& options, const AdapterSite& site,
                                      const Placement& placement,
                                      std::function<void(const Error&)> tell);

}  // namespace caisson::engine
