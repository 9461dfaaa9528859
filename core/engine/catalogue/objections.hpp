// SPDX-License-Identifier: BSD-3-Clause
// Before a change is agreed on, each running node says whether it could carry it out.
#pragma once

#include "core/catalogue/catalogue.hpp"
#include "core/engine/logs/log_table.hpp"

namespace caisson::engine {

// `reopens`: the caller accepts that applications lose their handles. Any thread.
Result<void> expect_feasible(const EngineOptions& file, const LogTable& logs,
                             const catalogue::Catalogue& now, const catalogue::Catalogue& next,
                             bool reopens);

}  // namespace caisson::engine
