// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/catalog.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/segment_reader.hpp"

namespace caisson::archive {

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

Result<Position> Catalog::mark_before(int64_t wall_ns, Position floor) const {
  const auto lacks = [&](Position p) {
    return fail(lack(),
                formatted("its archive lacks the time of entry {}: ask another replica", p));
  };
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
  const auto points =
      folder_->open(reaching.name(), Folder::Use::read).and_then([&](const auto& file) {
        return points_of(*file, reaching);
      });
  if (!points) {
    if (points.error().code != Code::damaged && points.error().code != Code::not_found)
      return tl::unexpected(points.error());
    report_damage(reaching);
    return lacks(reaching.before() + 1);
  }
  for (const Point& point : **points) {
    if (point.after.is_mark == 0) continue;
    if (point.wall_ns >= wall_ns || point.after.position > reaching.end.position.value) break;
    mark = std::max(mark, Position{point.after.position});
  }
  if (covered < reaching.before() && mark <= reaching.before()) return lacks(covered + 1);
  return mark;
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
