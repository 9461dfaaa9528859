// SPDX-License-Identifier: BSD-3-Clause
// The floor of a state transfer, without any code of the log.
#pragma once

#include <filesystem>

#include "caisson/options.hpp"

namespace caisson::bench {

// Sends a file over TLS on loopback to a second thread, which writes it while the disk takes it,
// and flushes it. Returns the bytes per second.
Result<double> bare_copy_rate(const TlsOptions& tls, const std::filesystem::path& from,
                              const std::filesystem::path& to);

}  // namespace caisson::bench
