// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/shelf.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/holes.hpp"
#include "core/archive/segment_writer.hpp"

namespace caisson::archive {

namespace {

constexpr char kOfAnotherHistory[] = "it has entries that the log has lost in a recovery";
constexpr size_t kSizesPerLook = 1024;
// The archive leaves this room to the other files of a node, or a fiftieth of a smaller disk.
constexpr uint64_t kReserveBytes = uint64_t{64} << 20;

}  // namespace

Shelf::Shelf(Catalog& catalog, Inventory inventory, Say say)
    : catalog_(catalog),
      log_(inventory.log.value_or(LogIdentity{})),
      say_(std::move(say)),
      left_(std::move(inventory)),
      all_(std::move(left_.segments)),
      serials_(all_.size()) {}

Result<void> Shelf::expect_room(uint64_t bytes) const {
  const Room room = folder().room();
  if (room.free_bytes >= std::min(kReserveBytes, room.capacity_bytes / 50) + bytes) return {};
  return fail(Code::no_space, "no room is left");
}

std::vector<Gap> Shelf::gaps(Position floor) const {
  std::vector<Gap> above = gaps_;
  std::erase_if(above, [&](const Gap& gap) { return gap.last.position <= floor; });
  return above;
}

uint64_t Shelf::bytes() const {
  uint64_t sum = 0;
  for (const Segment& segment : all_) sum += segment.summary.finished_bytes();
  return sum;
}

const Segment* Shelf::find(uint64_t serial) const {
  const auto found = std::find_if(all_.rbegin(), all_.rend(),
                                  [&](const Segment& each) { return each.serial == serial; });
  return found != all_.rend() ? &*found : nullptr;
}

void Shelf::forget(uint64_t serial) {
  std::erase_if(all_, [&](const Segment& each) { return each.serial == serial; });
}

// An earlier file that was set aside under this name stays, too.
Result<void> Shelf::set_aside(const std::string& name, const std::string& why) {
  const auto names = folder().names();
  if (!names) return tl::unexpected(names.error());
  std::string to = name + std::string(kAsideEnding);
  for (int number = 2; std::ranges::count(*names, to) != 0; ++number)
    to = formatted("{}.{}{}", name, number, kAsideEnding);
  auto renamed = folder().rename(name, to);
  if (!renamed) return renamed.error().code == Code::not_found ? Result<void>() : renamed;
  say_(formatted("{}/{} is set aside, because {}; delete it once it is not needed", folder().path(),
                 to, why));
  return folder().flush();
}

Result<void> Shelf::tidy(Position ring_trimmed) {
  for (; !left_.rubbish.empty(); left_.rubbish.pop_back()) {
    if (auto removed = folder().remove(left_.rubbish.back()); !removed) return removed;
  }
  for (; !left_.unreadable.empty(); left_.unreadable.pop_back()) {
    const auto& [name, why] = left_.unreadable.back();
    if (auto moved = set_aside(name, why.message); !moved) return moved;
    ++findings_;
  }
  for (Segment& segment : all_) {
    if (segment.finished) continue;
    auto finished =
        folder().open(segment.name(), Folder::Use::write).and_then([&](const auto& file) {
          return read_past_holes(*file, segment, ring_trimmed).and_then([&](Segment found) {
            return finish_abandoned(*file, log_, std::move(found));
          });
        });
    const Code code = finished ? Code::ok : finished.error().code;
    if (code == Code::not_found || code == Code::damaged) {
      segment.finished = segment.damaged = true;  // it is fetched anew
    } else if (!finished) {
      return tl::unexpected(finished.error());
    } else {
      if (finished->damaged && !segment.damaged) tell_damage(segment);
      segment = std::move(*finished);
      segment.points = nullptr;
    }
  }
  return {};
}

void Shelf::retrace() {
  if (!anchor_) return;
  Lineage lineage = trace(folder(), all_, *anchor_);
  for (const uint64_t serial : lineage.diverged) {
    // If this fails, the next trace finds the segment again.
    if (set_aside(find(serial)->name(), kOfAnotherHistory)) forget(serial);
  }
  proven_ = std::move(lineage.proven);
  gaps_ = gaps_of(proven_, *anchor_, {});
  catalog_.publish(proven_);
}

void Shelf::anchor_at(const log::Cursor& anchor) {
  anchor_ = anchor;
  retrace();
}

uint64_t Shelf::put_last(Segment segment) {
  if (segment.serial == 0) segment.serial = ++serials_;
  if (segment.finished && folder().keeps_entries()) segment.points = nullptr;
  const bool only_grows =
      !proven_.empty() && proven_.back().serial == segment.serial && proven_.back().end == anchor_;
  for (Segments* const list : {&all_, &proven_}) {
    if (!list->empty() && list->back().serial == segment.serial) {
      segment.damaged = segment.damaged || list->back().damaged;
      list->pop_back();
    }
    list->push_back(segment);
  }
  anchor_ = segment.end;
  if (!only_grows || segment.damaged) gaps_ = gaps_of(proven_, *anchor_, {});
  catalog_.publish_growth(segment);
  return segment.serial;
}

void Shelf::forget_last(const log::Cursor& before) {
  left_.rubbish.push_back(all_.back().name());
  all_.pop_back();
  anchor_at(before);
}

// The gap that ends with this segment, if it goes on before it, and no other segment is concerned.
Gap* Shelf::gap_with_room_for(const Segment& segment) {
  const auto gap = std::ranges::find(gaps_, segment.end, &Gap::last);
  if (gap == gaps_.end() || all_.size() != proven_.size()) return nullptr;
  const auto next = std::ranges::lower_bound(all_, gap->after.position, {}, &Segment::before);
  const bool alone = next != all_.end() && next->summary.before == segment.end;
  const log::Cursor& before = segment.summary.before;
  return alone && gap->after.position < before.position && gap->after.term <= before.term ? &*gap
                                                                                          : nullptr;
}

// A new member fetches thousands of segments, so their lineage is not traced anew for each.
Result<void> Shelf::put_fetched(Segment segment) {
  segment.serial = ++serials_;
  segment.points = nullptr;
  Gap* const gap = gap_with_room_for(segment);
  if (gap == nullptr) return replace_by(segment);
  const std::string name = segment.name();
  if (auto named = folder().rename(name + std::string(kFetchedEnding), name); !named) return named;
  gap->last = segment.summary.before;
  for (Segments* const list : {&all_, &proven_})
    list->insert(std::ranges::upper_bound(*list, segment.before(), {}, &Segment::before), segment);
  catalog_.publish_earlier(segment);
  return folder().flush();
}

Result<void> Shelf::replace_by(const Segment& segment) {
  std::vector<std::string> replaced;
  Segments kept;
  for (const Segment& other : all_) {
    const auto proven = std::ranges::lower_bound(proven_, other.before(), {}, &Segment::before);
    const bool known = proven != proven_.end() && proven->serial == other.serial;
    const Position end = known ? proven->end.position : other.end.position;
    const bool covered = other.before() >= segment.before() && end <= segment.end.position;
    if (!covered && other.before() != segment.before()) {
      kept.push_back(other);
    } else if (known) {
      replaced.push_back(other.name());
    } else if (auto moved = set_aside(other.name(), "it may be of another history"); !moved) {
      return moved;
    }
  }
  const std::string name = segment.name();
  if (auto named = folder().rename(name + std::string(kFetchedEnding), name); !named) return named;
  kept.insert(std::ranges::upper_bound(kept, segment.before(), {}, &Segment::before), segment);
  all_ = std::move(kept);
  retrace();
  // The old files go only once the new name is durable.
  Result<void> done = folder().flush();
  for (const std::string& old : replaced) {
    if (done && old != name) done = folder().remove(old);
  }
  return done;
}

Result<void> Shelf::drop_through(Position floor, uint64_t written) {
  const auto needed = std::ranges::find_if(all_, [&](const Segment& each) {
    return each.end.position > floor || each.serial == written;
  });
  if (needed == all_.begin()) return {};
  const Segments dropped(all_.begin(), needed);
  all_.erase(all_.begin(), needed);
  retrace();
  Result<void> done;
  for (const Segment& segment : dropped) {
    if (auto removed = folder().remove(segment.name()); !removed) done = removed;
  }
  return done;
}

Result<void> Shelf::set_aside_after(Position p) {
  for (; !all_.empty() && all_.back().before() >= p; all_.pop_back()) {
    if (auto moved = set_aside(all_.back().name(), "it does not fit the log"); !moved) return moved;
  }
  return {};
}

void Shelf::tell_damage(const Segment& segment) {
  ++findings_;
  say_(formatted("{}/{} is damaged or missing; it is fetched from a peer", folder().path(),
                 segment.name()));
}

void Shelf::note_damage(uint64_t serial, bool damaged) {
  const auto found = std::ranges::find(all_, serial, &Segment::serial);
  if (found == all_.end() || std::exchange(found->damaged, damaged) == damaged) return;
  if (damaged) tell_damage(*found);
  retrace();
}

void Shelf::look_at_sizes() {
  bool found = false;
  for (size_t left = std::min(kSizesPerLook, all_.size()); left != 0; --left) {
    Segment& each = all_[measured_++ % all_.size()];
    const auto bytes = folder().open(each.name(), Folder::Use::read).and_then([](const auto& file) {
      return file->bytes();
    });
    if (each.damaged || !bytes || *bytes >= each.summary.place_of(each.end.end)) continue;
    found = each.damaged = true;
    tell_damage(each);
  }
  if (found) retrace();
}

void Shelf::look_for_files() {
  auto names = folder().names();
  if (!names || !folder().keeps_entries()) return;
  std::ranges::sort(*names);
  const size_t gone = std::erase_if(
      all_, [&](const Segment& each) { return !std::ranges::binary_search(*names, each.name()); });
  if (gone == 0) return look_at_sizes();
  findings_ += gone;
  say_(formatted("{} segments are missing in {}; they are fetched from a peer", gone,
                 folder().path()));
  retrace();
}

}  // namespace caisson::archive
