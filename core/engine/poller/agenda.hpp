// SPDX-License-Identifier: BSD-3-Clause
// The logs of a poller with sockets, and when each one needs a turn. A quiet log gets none (R73).
// Thread: the poller's, except where marked.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

namespace caisson::engine {

class EndpointExchange;
class LogImpl;

class Agenda {
 public:
  static constexpr uint32_t kPlaces = 256;

  Agenda() {
    turned_.reserve(kPlaces);
    due_ns_.fill(UINT64_MAX);
  }

  // A log knows its place before it is added. A call for an empty place does no harm.
  uint32_t free_place() const;
  void add(uint32_t place, LogImpl& log, EndpointExchange& exchange);
  void remove(uint32_t place) { logs_[place] = {}; }

  // [any thread] The caller wakes the poller afterwards.
  void ring(uint32_t place) { rung_[place / 64].fetch_or(uint64_t{1} << place % 64); }
  void call(uint32_t place) { due_ns_[place] = 0; }
  void call_all() { due_ns_.fill(0); }

  // Gives a turn to each log that is due. Returns their work.
  uint32_t turn(uint64_t now_ns);
  // After their frames have left: notes when these logs are due again. True: one has news for
  // waiting threads.
  bool plan(uint64_t now_ns);
  uint64_t due_ns() const;

 private:
  struct Listed {
    LogImpl* log = nullptr;
    EndpointExchange* exchange = nullptr;
  };
  void patrol(uint64_t now_ns);

  std::array<std::atomic<uint64_t>, kPlaces / 64> rung_{};
  std::vector<Listed> logs_;
  std::vector<uint32_t> turned_;
  uint64_t patrolled_ns_ = 0;
  size_t patrolled_ = 0;  // count of visits
  size_t scrubbed_ = 0;
  std::array<uint64_t, kPlaces> due_ns_{};
};

}  // namespace caisson::engine
