// SPDX-License-Identifier: BSD-3-Clause
// The readers of one log on this node. Each has a seat that keeps entries from being trimmed.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::engine {

// At most this many readers hold the trim point at a time (R45).
inline constexpr uint32_t kReadersMax = 1024;

class ReaderHolds {
 public:
  static constexpr uint64_t kNone =
      UINT64_MAX;  // as a position: the seat is free; as a time: never

  class Seat {
   public:
    Position nothing_above() const {
      return Position{nothing_above_.load(std::memory_order_acquire)};
    }
    // Nothing above this position is trimmed from now on. Called by the reader that has the seat.
    void move(Position nothing_above) {
      nothing_above_.store(nothing_above.value, std::memory_order_release);
    }
    // True: the reader cannot take its entries from an archive.
    void keep_in_ring(bool in_ring) { in_ring_.store(in_ring, std::memory_order_release); }
    // False: the seat has expired, and holds nothing any more.
    bool renew(uint64_t expires_ns);
    bool expired() const { return expires_ns_.load(std::memory_order_acquire) == kExpired; }

   private:
    friend class ReaderHolds;
    std::atomic<uint64_t> nothing_above_{kNone};
    // Only the poller sets it to kExpired, and it stays so while the seat is taken. A reader that
    // has renewed it in time therefore knows that nothing was trimmed.
    std::atomic<uint64_t> expires_ns_{kNone};
    std::atomic<bool> in_ring_{false};
  };
  struct Reader {
    std::string name;
    Position nothing_above;
    uint64_t expires_ns = kNone;
  };

  // ---- [any thread] ----
  // nullptr: all seats are taken.
  Seat* take(Position nothing_above, std::string_view name, uint64_t expires_ns = kNone);
  void give_back(Seat& seat);
  std::vector<Reader> readers() const;
  // The reader whose hold on `position` expires last.
  std::optional<Reader> reader_that_holds(Position position) const;

  // ---- Poller ----
  // The lowest positions above which readers hold entries.
  struct Lowest {
    Position anywhere{kNone};
    Position in_ring{kNone};
  };
  // Ends the holds that have expired. A reader that needs an entry through `gone` holds nothing.
  Lowest lowest(uint64_t now_ns, Position gone = {});

 private:
  static constexpr uint64_t kExpired = 0;
  static constexpr size_t kNameBytesMax = 47;

  std::atomic<uint32_t> used_{0};  // seats beyond were never taken
  std::array<Seat, kReadersMax> seats_;
  mutable std::mutex names_mutex_;
  std::array<std::string, kReadersMax> names_;  // guarded by names_mutex_
};

}  // namespace caisson::engine
