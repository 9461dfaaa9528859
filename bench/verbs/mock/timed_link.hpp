// SPDX-License-Identifier: BSD-3-Clause
// Holds work requests back until their packets have arrived. The adapter's mutex guards it.
#pragma once

#include <array>
#include <random>

#include "bench/verbs/mock/adapter.hpp"
#include "bench/verbs/mock/timing.hpp"

namespace caisson::mock {

class TimedLink {
 public:
  TimedLink(const LinkProfile& with, Clocks& by) : profile(with), clocks(by) {}

  // `alone`: the request has a doorbell of its own.
  void post(Pair& pair, const ibv_send_wr& request, bool alone, double now_ns);
  void advance(double now_ns);
  // The pair was reset or destroyed.
  void forget(const Pair& pair);
  PortUse& use_of(const ibv_device* device) { return ports_[device].use; }

  const LinkProfile profile;
  Clocks& clocks;

 private:
  static constexpr size_t kReadsAtOnce = 16;
  struct Work {
    Pair* pair;
    ibv_send_wr request;
    ibv_sge piece;
    std::array<char, kInlineBytesMax> inlined;
    uint32_t unsent_bytes;
    double ready_ns;
    double answered_ns;
  };
  struct Line {
    std::deque<Work> waiting;
    std::array<double, kReadsAtOnce> reads_end_ns{};
    size_t reads = 0;
    double resumes_ns = 0;   // after a loss
    double answered_ns = 0;  // all requests that have left, for a fence

    double ready_ns() const;
  };
  struct Port {
    std::deque<Line*> turns;  // the lines with waiting requests
    double free_ns = 0;
    PortUse use;
  };

  bool send_packet(Port& port, double now_ns);
  void let_arrive(Line& line, double sent_ns);

  std::map<const Pair*, Line> lines_;
  std::map<const ibv_device*, Port> ports_;
  std::multimap<double, Work> arrivals_;
  std::minstd_rand chance_;
};

// Null: requests of this thread take no time.
[[gnu::tls_model("initial-exec")]] inline thread_local TimedLink* timed_link = nullptr;

// Takes the time of a command to the firmware. Call it without the adapter's mutex.
void await_command(const ibv_context& context);

}  // namespace caisson::mock
