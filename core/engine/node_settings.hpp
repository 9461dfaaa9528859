// SPDX-License-Identifier: BSD-3-Clause
// The settings of a node that have to be equal on all nodes (R64). docs/reference/configuration.md
// lists them.
#pragma once

#include "caisson/options.hpp"
#include "core/engine/logs/log_table.hpp"
#include "core/links/settings.hpp"

namespace caisson::engine {

links::Settings settings_of(const EngineOptions& options, const LogTable& logs, ReplicaId peer,
                            bool has_catalogue);  // any thread

}  // namespace caisson::engine
