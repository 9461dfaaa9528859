// SPDX-License-Identifier: BSD-3-Clause
// The metrics of a node (R59). Their names and labels are released; docs/operate/monitoring.md
// lists them.
#pragma once

#include <string>

#include "core/metrics/reading.hpp"

namespace caisson::metrics {

inline constexpr char kContentType[] = "text/plain; version=0.0.4; charset=utf-8";

// Names every family, also one without a series.
std::string text_of(const Reading& reading);

}  // namespace caisson::metrics
