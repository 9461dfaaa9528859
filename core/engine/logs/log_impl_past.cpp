// SPDX-License-Identifier: BSD-3-Clause
// The part of a log that knows times, and trims by them (R53).
#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/logs/log_impl_await.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kTimeWithinNs = 10'000'000'000;
// After a trim that a hold has refused or shortened.
constexpr uint64_t kRetainPauseNs = 100'000'000;

}  // namespace

std::string LogImpl::why_unreadable(Position position) const {
  if (closed()) return "this node is ending: read from another one";
  if (poisoned()) {
    return "this replica's region, or a page of it, is gone: read another one, and look at the "
           "status of this one";
  }
  const Position ring_trimmed = state().trimmed();
  if (position > ring_trimmed || options().archive.empty())
    return "this replica's copy of the entry is corrupt: read another replica";
  return formatted(
      "its segment is corrupt or missing, and no replica that answers has it: start one that has "
      "it, or read on from position {}",
      parts().archivist->catalog().first_after(position).value_or(ring_trimmed + 1));
}

Result<Position> position_by_time(const log::LogState& state, const archive::Catalog& catalog,
                                  Position floor, int64_t wall_ns, bool ends_span) {
  const log::PlacedMark latest = state.time_marks().committed();
  if (latest.position == Position{})
    return fail(Code::not_yet, "no leader has marked the time yet: give every voter an archive");
  if (wall_ns > std::max(wall_clock_ns(), ends_span ? 0 : latest.mark.wall_ns))
    return state.committed() + 1;
  auto mark = catalog.mark_before(wall_ns, floor);
  if (mark && ends_span) mark = catalog.last_mark_before(wall_ns, *mark);
  if (mark) return *mark + 1;
  if (mark.error().code != Code::not_found) return mark;
  if (latest.mark.wall_ns < wall_ns || latest.position <= floor)
    return std::max(latest.position, floor) + 1;
  return fail(Code::not_yet, "its archive has not reached that time: see caisson status");
}

Result<Position> LogImpl::position_at(int64_t wall_ns, bool ends_span) const {
  if (closed()) return fail(Code::closed, "the engine is closed");
  const Result<Position> found =
      parts_.archivist != nullptr
          ? position_by_time(state_, parts_.archivist->catalog(), trimmed(), wall_ns, ends_span)
          : fail(Code::unsupported,
                 "it knows no times: give it an archive, or retention_age or retention_bytes");
  if (found) return found;
  return fail(found.error().code,
              formatted("log '{}' at replica {}: {}", name(), self_, found.error().message));
}

Result<Position> LogImpl::position_at_and_wait(int64_t wall_ns) const {
  Result<Position> found;
  const auto known = [&] {
    found = position_at(wall_ns, false);
    return found || found.error().code != Code::not_yet;
  };
  (void)await(known, poller_.clock().deadline_ns(kTimeWithinNs));
  return found;
}

void LogImpl::retain(uint64_t now_ns) {
  if (leading() != Term{} && !parts_.archivist->retains(replica_->retention()))
    return retention_trim_.reset();
  const Position expired = parts_.archivist->expired();
  const Position through = std::exchange(retention_trim_, std::nullopt).value_or(expired);
  if (through <= trimmed() || leading() == Term{} || now_ns < retain_ns_) return;
  const Code code = replica().trim(through, nullptr);
  if (code == Code::again) {
    retention_trim_ = through;
  } else if (const Position free = replica().trimmable();
             code == Code::held && trimmed() < free && free < through) {
    retention_trim_ = free;
  } else if (code != Code::ok || through < expired) {
    retain_ns_ = now_ns + kRetainPauseNs;
  }
}

}  // namespace caisson::engine
