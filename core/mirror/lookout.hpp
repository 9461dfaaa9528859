// SPDX-License-Identifier: BSD-3-Clause
// Fetches the news of the cluster while a log takes no frames from its sources, because it is held
// or has stopped (R52). It asks one source each second, in turn. For the thread of the Feeder.
#pragma once

#include "caisson/options.hpp"
#include "core/mirror/known_cluster.hpp"
#include "core/mirror/source_wires.hpp"

namespace caisson::mirror {

class Lookout final : private feed::WireListener {
 public:
  Lookout(KnownCluster& cluster, DialQueue& dials, std::function<void()> wake)
      : cluster_(cluster), wires_({}, dials, std::move(wake)) {}

  void await(std::vector<pollfd>& polled) const { wires_.await(polled); }
  // `log` is such a log, and stays valid. `polled` is what await() has added. Returns the time of
  // the next turn.
  uint64_t turn(const LogOptions& log, std::span<const pollfd> polled, uint64_t now_ns);
  void rest();  // hangs up

 private:
  void on_connected(size_t source, uint64_t now_ns) override;
  void on_lost(size_t source, const Error& /*why*/, uint64_t /*now_ns*/) override {
    end_question(source);
  }
  void on_bytes(size_t /*source*/, uint64_t /*now_ns*/) override {}
  bool on_frame(size_t source, const feed::Frame& frame, uint64_t now_ns) override;
  void end_question(size_t source);

  KnownCluster& cluster_;
  SourceWires wires_;  // has no addresses at rest
  const LogOptions* log_ = nullptr;
  std::vector<uint64_t> awaited_until_ns_;  // the answer of each source; 0: none is awaited
  size_t next_ = 0;
  uint64_t ask_at_ns_ = 0;
};

}  // namespace caisson::mirror
