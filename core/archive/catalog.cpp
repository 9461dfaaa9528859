// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/catalog.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/retention.hpp"
#include "core/archive/segment_reader.hpp"

namespace caisson::archive {

namespace {

// `before` is the last mark before the segment. The log's own age never jumps.
bool clock_went_back(const log::TimeMark& before, const Summary& summary) {
  constexpr int64_t kDriftNs = 100'000'000;
  const log::TimeMark& last = summary.mark.mark;
  return summary.wall_max_ns > last.wall_ns ||
         __int128{last.wall_ns} - before.wall_ns + kDriftNs < __int128{last.age_ns} - before.age_ns;
}

}  // namespace

std::optional<Segment> Catalog::find(Position p) const {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::lower_bound(
      segments_, p, {}, [](const Segment& each) { return each.end.position; });
  if (found == segments_.end() || found->before() >= p) return std::nullopt;
  return *found;
}

std::optional<Segment> Catalog::find(Offset at) const {
  const std::lock_guard lock(mutex_);
  const auto found =
      std::ranges::upper_bound(segments_, at, {}, [](const Segment& each) { return each.end.end; });
  if (found == segments_.end() || found->summary.before.end > at) return std::nullopt;
  return *found;
}

std::optional<Position> Catalog::first_after(Position p) const {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::lower_bound(segments_, p, {}, &Segment::before);
  return found != segments_.end() ? std::optional(found->before() + 1) : std::nullopt;
}

void Catalog::report_damage(const Segment& segment) const {
  if (segment.damaged) return;
  {
    const std::lock_guard lock(mutex_);
    if (std::ranges::count(damaged_, segment.serial) != 0) return;
    damaged_.push_back(segment.serial);
    hopeless_.store(false);
  }
  on_damage_();
}

tl::unexpected<Error> Catalog::lacks(Position p) const {
  return fail(lack(), formatted("its archive lacks the time of entry {}: ask another replica", p));
}

Result<std::shared_ptr<const Points>> Catalog::index_of(const Segment& segment) const {
  auto points = folder_->open(segment.name(), Folder::Use::read).and_then([&](const auto& file) {
    return points_of(*file, segment);
  });
  if (points || (points.error().code != Code::damaged && points.error().code != Code::not_found))
    return points;
  report_damage(segment);
  return lacks(segment.before() + 1);
}

Result<Position> Catalog::mark_before(int64_t wall_ns, Position floor) const {
  Position mark = floor;
  Position covered = floor;  // no gap lies between `mark` and here
  Segment reaching;
  {
    const std::lock_guard lock(mutex_);
    for (const Segment& segment : segments_) {
      if (segment.end.position <= floor) continue;
      if (segment.summary.wall_max_ns >= wall_ns) {
        reaching = segment;
        break;
      }
      const Position last = std::min(segment.summary.mark.position, segment.end.position);
      if (segment.before() <= covered || last != Position{}) covered = segment.end.position;
      mark = std::max(mark, last);
    }
  }
  if (reaching.serial == 0) return fail(Code::not_found, "no time mark is that late");
  const auto points = index_of(reaching);
  if (!points) return tl::unexpected(points.error());
  for (const Point& point : **points) {
    if (point.after.is_mark == 0) continue;
    if (point.wall_ns >= wall_ns || point.after.position > reaching.end.position.value) break;
    mark = std::max(mark, Position{point.after.position});
  }
  if (covered < reaching.before() && mark <= reaching.before()) return lacks(covered + 1);
  return mark;
}

Result<Position> Catalog::last_mark_before(int64_t wall_ns, Position floor) const {
  Position mark = floor;
  Segments doubtful;  // they follow `mark`, and may have such a mark before their last one
  std::optional<Position> hidden;  // a gap after this position may have such a mark
  {
    const std::lock_guard lock(mutex_);
    log::TimeMark before;
    Position covered = floor;
    std::optional<Position> gap;  // since `before`
    for (const Segment& segment : segments_) {
      const log::PlacedMark& last = segment.summary.mark;
      if (segment.end.position <= floor) continue;
      if (segment.before() > covered) gap = covered;
      covered = segment.end.position;
      if (last.position == Position{}) continue;
      if (last.mark.wall_ns < wall_ns) {
        mark = std::max(mark, std::min(last.position, segment.end.position));
        doubtful.clear();
      } else if (doubtful.empty() || clock_went_back(before, segment.summary)) {
        doubtful.push_back(segment);
        if (gap) hidden = gap;
      }
      before = last.mark;
      gap.reset();
    }
  }
  if (doubtful.empty()) return fail(Code::not_found, "no time mark is that late");
  for (const Segment& segment : doubtful) {
    const auto points = index_of(segment);
    if (!points) return tl::unexpected(points.error());
    for (const Point& point : **points) {
      const Position at{point.after.position};
      if (point.after.is_mark != 0 && point.wall_ns < wall_ns && at <= segment.end.position)
        mark = std::max(mark, at);
    }
  }
  if (hidden >= mark) return lacks(*hidden + 1);
  return mark;
}

bool Catalog::holds_state() const {
  const std::lock_guard lock(mutex_);
  return archive::holds_state(segments_);
}

void Catalog::publish(Segments proven) {
  const std::lock_guard lock(mutex_);
  segments_.swap(proven);
}

void Catalog::publish_earlier(const Segment& segment) {
  const std::lock_guard lock(mutex_);
  segments_.insert(std::ranges::upper_bound(segments_, segment.before(), {}, &Segment::before),
                   segment);
}

void Catalog::publish_growth(const Segment& last) {
  const std::lock_guard lock(mutex_);
  if (!segments_.empty() && segments_.back().serial == last.serial) segments_.pop_back();
  segments_.push_back(last);
}

std::vector<uint64_t> Catalog::take_damaged() {
  const std::lock_guard lock(mutex_);
  return std::exchange(damaged_, {});
}

}  // namespace caisson::archive
