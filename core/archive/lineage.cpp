// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/lineage.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/holes.hpp"
#include "core/archive/segment_reader.hpp"
#include "core/replication/term_jump.hpp"

namespace caisson::archive {

namespace {

// Adds one file to the inventory. An error ends the inventory.
Result<void> take_file(Folder& folder, const std::string& name, Inventory& found) {
  const std::string path = folder.path() + "/" + name;
  const auto file = folder.open(name, Folder::Use::read);
  if (!file && file.error().code == Code::not_found) return {};  // a running node has deleted it
  if (!file) return tl::unexpected(file.error());
  auto examined = examine(**file);
  if (!examined && examined.error().code == Code::wrong_version)
    return fail(Code::wrong_version, path + ": " + examined.error().message);
  if (examined && found.log.value_or(examined->log) != examined->log) {
    return fail(Code::wrong_cluster,
                path +
                    " belongs to another log or cluster: give each log an archive directory of "
                    "its own, and move the segments of an earlier cluster away");
  }
  // A file whose first entry is corrupt is no rubbish.
  if (examined && examined->segment.end == examined->segment.summary.before) {
    examined = read_past_holes(**file, examined->segment, examined->segment.before() + 1)
                   .map([&](Segment segment) {
                     return Examined{examined->log, std::move(segment), examined->file_bytes};
                   });
  }
  const bool empty = examined ? examined->segment.end == examined->segment.summary.before
                              : (*file)->bytes().value_or(UINT64_MAX) <= kLabelBytes;
  if (empty) {
    found.rubbish.push_back(name);
  } else if (!examined) {
    found.unreadable.emplace_back(name, examined.error());
  } else if (examined->segment.name() != name) {
    found.unreadable.emplace_back(
        name, Error{Code::damaged, "it was renamed from " + examined->segment.name()});
  } else {
    found.log = examined->log;
    examined->segment.serial = found.segments.size() + 1;
    found.segments.push_back(std::move(examined->segment));
  }
  return {};
}

// Committed entries of one log differ only if it was set back, and then its term has jumped (R65).
bool no_set_back_between(const log::Cursor& earlier, const log::Cursor& later) {
  return earlier.term <= later.term &&
         later.term.value - earlier.term.value < replication::kTermJump / 2;
}

}  // namespace

Result<Inventory> take_inventory(Folder& folder, std::optional<LogIdentity> log) {
  auto names = folder.names();
  if (!names) return tl::unexpected(names.error());
  std::ranges::sort(*names);
  Inventory found;
  found.log = log;
  for (const std::string& name : *names) {
    const std::string_view stem = std::string_view(name).substr(0, name.rfind('.'));
    if (name.ends_with(kFetchedEnding) && position_before(stem)) found.rubbish.push_back(name);
    if (!position_before(name)) continue;
    if (auto taken = take_file(folder, name, found); !taken) return tl::unexpected(taken.error());
  }
  return found;
}

Result<log::Cursor> cursor_at(Folder& folder, const Segments& segments, Position p) {
  const auto holder = std::find_if(segments.rbegin(), segments.rend(), [&](const Segment& each) {
    return each.before() <= p && p <= each.end.position;
  });
  if (holder == segments.rend())
    return fail(Code::not_found, formatted("no segment has entry {}", p));
  if (p == holder->end.position) return holder->end;
  if (p == holder->before()) return holder->summary.before;
  auto file = folder.open(holder->name(), Folder::Use::read);
  if (!file) return fail(Code::damaged, file.error().message);
  SegmentReader reader(std::move(*file), *holder);
  if (reader.seek(p) == Code::ok) return reader.cursor();
  return fail(Code::damaged, folder.path() + "/" + holder->name() + " is corrupt");
}

size_t read_bytes(Folder& folder, const Segments& segments, Offset at, std::span<std::byte> out) {
  const auto holder = std::find_if(segments.rbegin(), segments.rend(), [&](const Segment& each) {
    return each.summary.before.end <= at && at < each.end.end;
  });
  if (holder == segments.rend()) return 0;
  const auto file = folder.open(holder->name(), Folder::Use::read);
  size_t bytes = file ? std::min(out.size(), holder->end.end - at) : 0;
  while (bytes != 0 && !(*file)->read(holder->summary.place_of(at), out.first(bytes))) bytes /= 2;
  return bytes;
}

Lineage trace(Folder& folder, const Segments& segments, log::Cursor anchor) {
  Lineage lineage;
  for (size_t i = segments.size(); i-- > 0;) {
    Segment segment = segments[i];
    if (segment.before() >= anchor.position) continue;
    if (segment.end.position < anchor.position) {
      // It may be proven once the gap after it is filled.
      if (!no_set_back_between(segment.end, anchor)) break;
    } else {
      const auto there = cursor_at(folder, {segment}, anchor.position);
      if (there && *there != anchor) lineage.diverged.push_back(segment.serial);
      if (there != anchor) continue;
      segment.end = anchor;
    }
    anchor = segment.summary.before;
    lineage.proven.push_back(std::move(segment));
  }
  std::ranges::reverse(lineage.proven);
  return lineage;
}

std::vector<Gap> gaps_of(const Segments& proven, const log::Cursor& anchor, Position floor) {
  std::vector<Gap> gaps;
  log::Cursor next = anchor;
  const auto add = [&](const log::Cursor& after, const log::Cursor& last) {
    if (last.position > std::max(after.position, floor)) gaps.push_back({after, last});
  };
  for (size_t i = proven.size(); i-- > 0;) {
    add(proven[i].end, next);
    next = proven[i].summary.before;
    if (proven[i].damaged) add(next, proven[i].end);
  }
  add({}, next);
  return gaps;
}

}  // namespace caisson::archive
