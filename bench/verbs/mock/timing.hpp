// SPDX-License-Identifier: BSD-3-Clause
// Puts time into the mock adapter, for a program that links it. Each device then has a port, which
// its connections share packet by packet. Every figure that comes of this is *modelled*.
#pragma once

#include <cstdint>
#include <string>

namespace caisson::mock {

// docs/reference/benchmarks.md has the sources.
struct LinkProfile {
  double gbit = 100;
  double post_ns = 100;  // of the processor, for a doorbell; assumed
  double poll_ns = 20;   // the same for a look at completions; assumed
  // These three, with the wire twice, add up to Mu's 1.3 µs. The split is assumed.
  double push_ns = 250;
  double wire_ns = 350;
  double report_ns = 350;
  double fetch_ns = 600;        // over PCIe; gives the 1.9 µs of ib_read_lat on a ConnectX-5
  double command_ns = 300'000;  // to create, change, query or destroy a queue pair; assumed
  uint32_t loses_one_in = 0;    // of the packets of requests, on average; 0: none
  double repeat_ns = 200e6;     // until a loss that no later packet shows is noticed; assumed
};

// The clock of the modelled core that calls the adapter.
class Clocks {
 public:
  virtual ~Clocks() = default;
  // Stops that clock, and returns its time.
  virtual double enter() = 0;
  // Moves it on by `cost_ns`, and lets it run again.
  virtual void leave(double cost_ns) = 0;
};

struct PortUse {
  double busy_ns = 0;
  uint64_t lost = 0;  // packets
  uint64_t commands = 0;
};

// From now on, only this thread uses queue pairs.
void begin_timing(const LinkProfile& profile, Clocks& clocks);
// Carries out at once what is under way.
void end_timing();
// Since begin_timing().
PortUse use_of(const std::string& device);

}  // namespace caisson::mock
