// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/recent_names.hpp"

#include <algorithm>
#include <cstring>
#include <ranges>

#include "base/invariant.hpp"
#include "core/log/checkpoint_format.hpp"
#include "core/log/entry_format.hpp"

namespace caisson::log {

namespace {

constexpr size_t kGroupFrontBytes = sizeof(CheckpointHeader) + sizeof(RecentPart);
// A part has at most 32 KiB, like the other parts of a checkpoint.
constexpr size_t kGroupNamesMax = ((size_t{32} << 10) - kGroupFrontBytes) / sizeof(RecentRecord);

constexpr uint64_t group_bytes(size_t names) {
  return names == 0 ? 0 : entry_bytes(kGroupFrontBytes + names * sizeof(RecentRecord));
}

constexpr uint64_t ticks_between(uint64_t earlier, uint64_t later) {
  return later - std::min(earlier, later);
}

}  // namespace

std::optional<FirstRequest> RecentNames::find(const NameDigest& digest) const {
  const auto [first, end] = by_digest_.equal_range(digest);
  const auto latest = std::max_element(first, end, [](const auto& a, const auto& b) {
    return a.second.token.position < b.second.token.position;
  });
  return latest == end ? std::nullopt : std::optional(latest->second);
}

std::deque<RecentNames::Group>::const_iterator RecentNames::first_alive(uint64_t tick) const {
  return std::ranges::find_if(groups_, [&](const Group& group) {
    return ticks_between(group.common.tick, tick) < kNameTicks;
  });
}

uint64_t RecentNames::ring_bytes_at(uint64_t tick) const {
  uint64_t bytes = ring_bytes_;
  for (const Group& expired : std::ranges::subrange(groups_.begin(), first_alive(tick)))
    bytes -= group_bytes(expired.records.size());
  return bytes;
}

bool RecentNames::admits(uint64_t tick, uint64_t bytes_max) const {
  const uint64_t half = bytes_max / 2;
  uint64_t bytes = group_bytes(1);  // of the new name, and of all from `group` on
  for (const Group& group :
       std::ranges::subrange(first_alive(tick), groups_.end()) | std::views::reverse) {
    bytes += group_bytes(group.records.size());
    const uint64_t ticks = std::min(ticks_between(group.common.tick, tick), kNameTicks - 1) + 1;
    if (bytes > half + half * ticks / kNameTicks) return false;
  }
  return true;
}

void RecentNames::index(const Group& group, const RecentRecord& record) {
  by_digest_.emplace(
      record.digest,
      FirstRequest{{Term{group.common.term}, group.position_of(record)}, record.fingerprint});
}

void RecentNames::unindex(const Group& group, const RecentRecord& record) {
  const auto [first, end] = by_digest_.equal_range(record.digest);
  const auto found = std::find_if(first, end, [&](const auto& each) {
    return each.second.token.position == group.position_of(record);
  });
  CAISSON_INVARIANT(found != end, "the index has every recent name");
  by_digest_.erase(found);
}

void RecentNames::advance(uint64_t tick) {
  tick_ = tick;
  for (auto expired = first_alive(tick) - groups_.cbegin(); expired > 0; --expired) {
    const Group& oldest = groups_.front();
    for (const RecentRecord& record : oldest.records) unindex(oldest, record);
    ring_bytes_ -= group_bytes(oldest.records.size());
    groups_.pop_front();
  }
}

void RecentNames::add(const NameDigest& digest, const FirstRequest& request) {
  const uint64_t position = request.token.position.value;
  const RecentPart common{.position_high = static_cast<uint32_t>(position >> 32),
                          .term = request.token.term.value,
                          .tick = tick_};
  const auto takes_it = [&](const Group& last) {
    return last.records.size() < kGroupNamesMax && last.common.tick == common.tick &&
           last.common.term == common.term && last.common.position_high == common.position_high;
  };
  if (groups_.empty() || !takes_it(groups_.back())) groups_.push_back({common, {}});
  Group& group = groups_.back();
  ring_bytes_ += group_bytes(group.records.size() + 1) - group_bytes(group.records.size());
  group.records.push_back({digest, static_cast<uint32_t>(position), request.fingerprint});
  index(group, group.records.back());
}

void RecentNames::rollback(Position tail) {
  while (!groups_.empty()) {
    Group& group = groups_.back();
    // The name entry stands before its request.
    if (group.position_of(group.records.back()) <= tail + 1) {
      // The next leader may not know of the later ticks, and count on from an earlier one.
      tick_ = group.common.tick;
      return;
    }
    unindex(group, group.records.back());
    ring_bytes_ -= group_bytes(group.records.size()) - group_bytes(group.records.size() - 1);
    group.records.pop_back();
    if (group.records.empty()) groups_.pop_back();
  }
}

std::vector<std::vector<std::byte>> RecentNames::carry(size_t header_bytes) const {
  std::vector<std::vector<std::byte>> parts;
  const auto put = [&](RecentPart common, std::span<const RecentRecord> records) {
    common.log_tick = tick_;
    std::vector<std::byte>& part = parts.emplace_back(header_bytes + sizeof common);
    std::memcpy(part.data() + header_bytes, &common, sizeof common);
    const auto bytes = std::as_bytes(records);
    part.insert(part.end(), bytes.begin(), bytes.end());
  };
  for (const Group& group : groups_ | std::views::reverse) put(group.common, group.records);
  if (parts.empty() && tick_ != 0) put({}, {});
  return parts;
}

void RecentNames::take_over(std::span<const std::byte> part) {
  Group group;
  if (part.size() < sizeof group.common) return;
  std::memcpy(&group.common, part.data(), sizeof group.common);
  if (group.common.mark != kRecentMark) return;
  advance(group.common.log_tick);
  const Position oldest =
      empty() ? Position{UINT64_MAX} : groups_.front().position_of(groups_.front().records.front());
  for (part = part.subspan(sizeof group.common); part.size() >= sizeof(RecentRecord);
       part = part.subspan(sizeof(RecentRecord))) {
    RecentRecord record;
    std::memcpy(&record, part.data(), sizeof record);
    if (group.position_of(record) >= oldest) break;
    group.records.push_back(record);
    index(group, record);
  }
  ring_bytes_ += group_bytes(group.records.size());
  if (!group.records.empty()) groups_.push_front(std::move(group));
}

}  // namespace caisson::log
