// SPDX-License-Identifier: BSD-3-Clause
// Appends numbered entries of 64 KiB, and notes when each is committed, and when the last mirror
// delivers it.
#pragma once

#include <mutex>
#include <thread>

#include "bench/mirrors/mirrored_cluster.hpp"

namespace caisson::bench {

inline constexpr size_t kMirroredBytes = size_t{64} << 10;

class MirrorLoad {
 public:
  // `bytes_per_s` 0: as fast as the voters take them.
  static Result<std::unique_ptr<MirrorLoad>> start(MirroredCluster& cluster, double bytes_per_s);

  struct Times {
    std::vector<uint64_t> committed_ns;
    std::vector<uint64_t> arrived_ns;
  };
  // Fails if an append has failed, or the mirror has lost, repeated or changed an entry.
  Result<Times> times() const;
  // Waits for the first entry at the mirror, if there is one.
  Result<void> await_flow() const;

 private:
  MirrorLoad() = default;
  void append(const std::stop_token& stop, double bytes_per_s);
  void read(const std::stop_token& stop);
  void note_failure(Code code, const std::string& why);

  std::unique_ptr<Appender> appender_;
  std::unique_ptr<Subscription> subscription_;
  mutable std::mutex mutex_;  // guards the next two
  Times times_;
  std::optional<Error> failure_;
  std::vector<std::jthread> threads_;
};

// The bytes in a second of the entries with these times, from the first one after `since_ns` to the
// last one.
double rate_since(const std::vector<uint64_t>& times_ns, uint64_t since_ns);

}  // namespace caisson::bench
