// SPDX-License-Identifier: BSD-3-Clause
// The floor of a chain of mirrors: relays that only decrypt and encrypt.
#pragma once

#include "bench/mirrors/made_network.hpp"
#include "caisson/options.hpp"

namespace caisson::bench {

// The bytes in a second that each relay of a chain carries, in pieces of 64 KiB, as fast as the
// processors allow. The host `first` sends, and the relays are threads on the hosts after it.
Result<double> bare_relay_rate(const MadeNetwork& network, const TlsOptions& tls, size_t first,
                               size_t relays, double seconds);

}  // namespace caisson::bench
