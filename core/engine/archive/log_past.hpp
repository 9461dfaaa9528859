// SPDX-License-Identifier: BSD-3-Clause
// The entries of a log that have left the ring of this replica: those that its archive has, and
// those that the user has dropped.
#pragma once

#include <atomic>

#include "core/log/log_state.hpp"

namespace caisson::archive {
class Catalog;
}  // namespace caisson::archive

namespace caisson::engine {

class LogPast {
 public:
  // `archive` is null if the replica has none.
  LogPast(const log::LogState& state, const archive::Catalog* archive)
      : state_(state), archive_(archive) {}

  // ---- [any thread] ----
  const archive::Catalog* archive() const { return archive_; }
  // Readers get `trimmed` through here.
  Position trimmed() const {
    if (const uint64_t own = own_.load(std::memory_order_acquire); own != kNotMarked)
      return Position{own};
    return archive_ != nullptr ? dropped() : std::max(dropped(), state_.trimmed());
  }
  // The user's trim point, as far as this replica has followed it.
  Position dropped() const {
    const Position ring = state_.trimmed();
    const auto marked = state_.time_marks().trimmed();
    if (!marked) return ring;
    const uint64_t followed = dropped_.load(std::memory_order_acquire);
    return followed != kNotMarked ? Position{followed} : *marked;
  }
  // Not 0: the log has entries through here that this replica lacks, because it has no archive.
  Position lacks_through() const {
    const Position ring = state_.trimmed();
    const auto marked = state_.time_marks().trimmed();
    return archive_ == nullptr && marked && *marked < ring ? ring : Position{};
  }

  // ---- Poller ----
  // Follows the user's trim point as far as the readers allow, which hold all above `held`. False:
  // the log has no archives.
  bool follow(Position held) {
    const auto marked = state_.time_marks().trimmed();
    if (!marked) return false;
    const uint64_t followed = dropped_.load(std::memory_order_relaxed);
    const Position before =
        followed != kNotMarked ? Position{followed} : std::min(*marked, state_.trimmed());
    dropped_.store(std::max(before, std::min(*marked, held)).value, std::memory_order_release);
    return true;
  }
  // For a mirror, which follows no trim point of the user.
  void drop_through(Position p) { own_.store(p.value, std::memory_order_release); }

 private:
  static constexpr uint64_t kNotMarked = UINT64_MAX;

  const log::LogState& state_;
  const archive::Catalog* const archive_;
  std::atomic<uint64_t> dropped_{kNotMarked};
  std::atomic<uint64_t> own_{kNotMarked};
};

// The first position at or after a time, as Log::position_at(). `catalog` knows the time marks, and
// no entry through `floor` is held. With `ends_span`, no later entry has an earlier time, even
// if a clock has gone back. not_yet: ask again soon.
Result<Position> position_by_time(const log::LogState& state, const archive::Catalog& catalog,
                                  Position floor, int64_t wall_ns, bool ends_span);

}  // namespace caisson::engine
