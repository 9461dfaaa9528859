// SPDX-License-Identifier: BSD-3-Clause
// Counts refused connections for the node's log file. A port scanner, a health check or a peer with
// an old certificate comes again and again, and must not fill the file with its refusals.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::links {

// For one thread.
class Refusals {
 public:
  static constexpr auto kPeriod = std::chrono::minutes(1);
  static constexpr size_t kReasonsMax = 32;  // of a period; the others are counted together

  // `who`: the address with its port, as `why` names it. True: the reason is new, and has to be
  // reported now. False: it was counted.
  bool note(const std::string& who, const Error& why);
  // The counts since the last call, one line for each reason. Empty: there were none. All reasons
  // are then forgotten, so that the next refusal is reported at once.
  std::vector<Error> sum_up();

 private:
  struct Counted {
    Code code = Code::ok;
    uint64_t times = 0;
  };
  std::map<std::string, Counted> reasons_;  // by message, without the port
  uint64_t others_ = 0;
};

}  // namespace caisson::links
