// SPDX-License-Identifier: BSD-3-Clause
// The drivers, firmware and rights that a port needs, and that a machine or a process lacks. The
// doctor lists them. The module asks only after DPDK has failed, because DPDK seldom names a cause.
#pragma once

#include <vector>

#include "caisson/options.hpp"
#include "transport/dpdk/machine.hpp"

namespace caisson::transport::dpdk {

struct Lack {
  Code code = Code::not_found;  // denied: a right is missing
  std::string found;            // "its driver is not installed"
  std::string cure;
};

// `port` is an entry of `options.ports`.
std::vector<Lack> lacks_of(const Machine& machine, const std::string& port,
                           const DpdkOptions& options);

// The capabilities that the port needs, "CAP_NET_RAW and CAP_NET_ADMIN". Empty: none.
std::string capabilities_for(const Machine& machine, const std::string& port);

// The error for a failure of DPDK with one of `ports`: the first lack, or else `otherwise`.
Error explained(const Machine& machine, const std::vector<std::string>& ports,
                const DpdkOptions& options, Error otherwise);

}  // namespace caisson::transport::dpdk
