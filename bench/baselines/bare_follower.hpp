// SPDX-License-Identifier: BSD-3-Clause
// A follower's side of the bare loop. Its thread runs on the core of the node's poller, and pauses
// as that does, so that a follower burdens its machine alike under the loop and under the engine.
#pragma once

#include <thread>

#include "bench/baselines/bare_file.hpp"
#include "bench/verbs/bare_half.hpp"
#include "bench/verbs/bare_loop.hpp"
#include "caisson/options.hpp"

namespace caisson::bench {

class BareFollower {
 public:
  // `scratch` is as the path of BareTarget::open(). `core`: -1 for any.
  Result<transport::verbs::BareHalf> connect(const EngineOptions& node, const std::string& scratch,
                                             bool on_device, int core,
                                             const transport::verbs::BareHalf& theirs);

 private:
  void serve(const std::stop_token& stop, Persistence persistence, int core);

  std::unique_ptr<transport::verbs::BareTarget> target_;
  std::unique_ptr<BareFile> disk_;
  std::jthread thread_;
};

}  // namespace caisson::bench
