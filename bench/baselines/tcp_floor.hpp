// SPDX-License-Identifier: BSD-3-Clause
// The floors of `caisson bench tcp`: processes that move and flush the bytes of three replicas,
// without any code of the log.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>
#include <vector>

#include "bench/baselines/bare_file.hpp"
#include "bench/harness/samples.hpp"
#include "core/links/link_tls.hpp"

namespace caisson::bench {

enum class BareWay : uint8_t {
  round_trip,      // to two followers, until both have answered
  stream,          // to two receivers that never answer
  leader_flushes,  // sends to two followers, flushes, and waits until one of them has flushed
  three_flush,     // sends to three processes, and waits until two of them have flushed
  writers,         // three threads flush 1 MiB again and again; nothing is sent
};
std::string_view describe(BareWay way);

// The sum of all turns of one way.
struct BareTurns {
  BareWay way;
  uint64_t message_bytes;  // of one round trip, or of one write
  Samples latency;         // of round trips
  double bytes = 0;        // that have reached each replica
  double seconds = 0;

  double bytes_per_s() const { return bytes / seconds; }
};

class TcpFloor {
 public:
  // Without files, the floor uses only the network.
  TcpFloor() = default;
  // Makes one file for each replica in `directory`, and leaves their removal to the caller.
  Result<void> use_disk(const std::filesystem::path& directory, uint64_t file_bytes);
  Result<void> use_tls(const TlsOptions& options);

  // The ways that bound a log with so many entries outstanding. An entry has 2 MiB at most.
  std::vector<BareTurns> ways_for(uint64_t entry_bytes, uint32_t inflight) const;
  // Runs for about `run_ns`, and adds to `turns`. The clock stops when every replica has all bytes.
  Result<void> run(BareTurns& turns, uint64_t run_ns);

 private:
  Result<void> exchange(BareTurns& turns, uint64_t run_ns);
  Result<void> write(BareTurns& turns, uint64_t run_ns);

  links::TlsContext tls_;
  std::vector<std::unique_ptr<BareFile>> files_;  // the last one is the leader's
};

}  // namespace caisson::bench
