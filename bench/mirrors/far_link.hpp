// SPDX-License-Identifier: BSD-3-Clause
// The way to another site: a thread that carries packets between two tun devices, late and with
// losses. It needs no netem in the kernel.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

#include "caisson/types.hpp"

namespace caisson::bench {

// Makes a tun device in the network of the calling thread. It lasts as long as the descriptor.
Result<int> open_tun(const std::string& name);

class FarLink {
 public:
  // Each holds in both directions.
  struct Quality {
    uint64_t delay_ns = 50'000'000;
    double loss = 0.01;
  };
  // Takes over both descriptors.
  FarLink(std::array<int, 2> ends, const Quality& quality);
  ~FarLink();
  FarLink(const FarLink&) = delete;
  FarLink& operator=(const FarLink&) = delete;

  // While it is cut, all packets are lost, also those on their way.
  void cut(bool is_cut) { cut_ = is_cut; }
  uint64_t lost() const { return lost_; }  // by chance

 private:
  void run(const std::stop_token& stop);

  const std::array<int, 2> ends_;
  const Quality quality_;
  std::atomic<bool> cut_{false};
  std::atomic<uint64_t> lost_{0};
  std::jthread thread_;
};

}  // namespace caisson::bench
