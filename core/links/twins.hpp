// SPDX-License-Identifier: BSD-3-Clause
// Notices two processes that run as the same replica, such as a replaced machine that has come
// back. The newest connection of a peer counts, so the two would take the link from each other for
// ever. A process that has ended never greets again, so a return proves that both run. From then
// on, only the one at the configured address is admitted. Safety does not rest on this, but on
// region ids (P17).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace caisson::links {

// For one peer.
class Twins {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // A refused process dials again at least twice a second.
  static constexpr std::chrono::seconds kGoneAfter{2};

  // `process` has greeted from `host`. `dialled` is the one that this node's own link reaches; 0:
  // none.
  bool admit(uint64_t process, const std::string& host, uint64_t dialled, Time now) {
    if (process == 0) return true;
    if (process != latest_ && process != earlier_) both_run_ = false;
    both_run_ = both_run_ || process == earlier_;
    if (both_run_ && dialled != process && (dialled == latest_ || dialled == earlier_)) {
      refused_host_ = host;
      refused_at_ = now;
      return false;
    }
    if (process != latest_) earlier_ = std::exchange(latest_, process);
    return true;
  }

  // The host of a process that was refused lately; empty: none.
  std::string refused(Time now) const {
    return now - refused_at_ < kGoneAfter ? refused_host_ : "";
  }

 private:
  uint64_t latest_ = 0;
  uint64_t earlier_ = 0;
  bool both_run_ = false;
  std::string refused_host_;
  Time refused_at_{};
};

}  // namespace caisson::links
