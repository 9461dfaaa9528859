// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/delivery.hpp"

#include <algorithm>
#include <set>

namespace caisson::recipes {

namespace {

// A message behind so many waiting ones waits, too, so that a search stays short.
constexpr size_t kOvertakenMax = 256;

}  // namespace

void Delivery::take(Inbox& inbox, GroupNews news) {
  using Kind = GroupEvent::Kind;
  GroupEvent& event = news.event;
  // A snapshot before the own join has skipped nothing that this member needs.
  if (event.kind == Kind::left ? inbox.passed < inbox.member : event.position < inbox.member)
    return;
  inbox.passed = std::max(inbox.passed, event.position);
  if (event.kind == Kind::view &&
      !std::ranges::contains(event.members, inbox.member, &GroupMember::id)) {
    event = {Kind::left, {}, event.position};
  }
  if (event.kind == Kind::state) {
    if (inbox.stateless) inbox.state += event.bytes;
    if (!news.last || !std::exchange(inbox.stateless, false)) return;
    // The state belongs before its view, which is the first event of the queue.
    event.position = inbox.queue.front().event.position;
    event.bytes = std::exchange(inbox.state, {});
    return inbox.queue.push_front(std::move(news));
  }
  if (event.kind != Kind::message) {
    if (inbox.stateless) inbox.queue.clear();  // the state of the new view will contain these
    inbox.state.clear();
    inbox.stateless = std::ranges::contains(news.stateless, inbox.member);
    inbox.left = event.kind == Kind::left;
    if (inbox.left) event.position = inbox.passed;
  }
  inbox.queue.push_back(std::move(news));
}

void Delivery::feed(const std::string& group, std::deque<GroupNews>& news, Position passed) {
  Inbox& inbox = groups_.at(group);
  for (; !news.empty(); news.pop_front()) {
    // No message may wait for itself, or for a later one.
    GroupEvent& event = news.front().event;
    if (const auto own = event.stamp.causes.find(group); own != event.stamp.causes.end())
      own->second = std::min(own->second, Position{event.position.value - 1});
    if (!inbox.left) take(inbox, std::move(news.front()));
  }
  // The view of the own join was skipped, too.
  if (inbox.passed < inbox.member && passed >= inbox.member) {
    inbox.passed = inbox.member;
    take(inbox, {{GroupEvent::Kind::left, {}, {}}});
  }
  if (!inbox.left) inbox.passed = passed;
}

bool Delivery::causes_delivered(const Stamp& stamp) const {
  return std::ranges::all_of(stamp.causes, [&](const auto& cause) {
    const auto found = groups_.find(cause.first);
    if (found == groups_.end()) return true;
    const Inbox& inbox = found->second;
    return inbox.queue.empty() ? cause.second <= inbox.passed
                               : cause.second < inbox.queue.front().event.position;
  });
}

std::optional<size_t> Delivery::first_deliverable(const Inbox& inbox) const {
  if (inbox.stateless) return std::nullopt;
  std::set<Lease> waiting_senders;
  bool total_waits = false;
  for (size_t i = 0; i < std::min(inbox.queue.size(), kOvertakenMax); ++i) {
    const GroupEvent& event = inbox.queue[i].event;
    if (event.kind != GroupEvent::Kind::message) return i == 0 ? std::optional(i) : std::nullopt;
    const bool waits = waiting_senders.contains(event.sender.id) ||
                       (event.order != Order::fifo && !causes_delivered(event.stamp)) ||
                       (event.order == Order::total && total_waits);
    if (!waits) return i;
    waiting_senders.insert(event.sender.id);
    total_waits |= event.order == Order::total;
  }
  return std::nullopt;
}

std::optional<GroupNews> Delivery::next() {
  auto group = groups_.upper_bound(served_);
  for (size_t turn = 0; turn < groups_.size(); ++turn, ++group) {
    if (group == groups_.end()) group = groups_.begin();
    const auto index = first_deliverable(group->second);
    if (!index) continue;
    std::deque<GroupNews>& queue = group->second.queue;
    const auto at = queue.begin() + static_cast<ptrdiff_t>(*index);
    GroupNews news = std::move(*at);
    queue.erase(at);
    news.event.group = served_ = group->first;
    if (news.event.kind == GroupEvent::Kind::left) groups_.erase(group);
    return news;
  }
  return std::nullopt;
}

}  // namespace caisson::recipes
