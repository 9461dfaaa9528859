// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/group_rules.hpp"

#include <algorithm>

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

bool GroupRules::has(Lease member) const {
  return std::ranges::contains(members_, member, &GroupMember::id);
}

Stamp GroupRules::among_members(Stamp stamp) const {
  std::erase_if(stamp.vector, [&](const auto& each) {
    return !std::ranges::contains(members_, each.first, &GroupMember::name);
  });
  return stamp;
}

// The oldest member never waits for a state, even if all older ones left before they gave one.
Lease GroupRules::donor() const {
  return stateless_.empty() || members_.empty() ? Lease{} : members_.front().id;
}

void GroupRules::change_view(Position position) {
  if (!members_.empty()) std::erase(stateless_, members_.front().id);
  view_ = position;
  given_ = 0;
  if (listening)
    news.push_back({{GroupEvent::Kind::view, {}, position, members_}, stateless_, donor()});
}

void GroupRules::expire(Lease lease, Context& context) {
  std::erase_if(members_, [&](const GroupMember& each) { return each.id == lease; });
  std::erase(stateless_, lease);
  change_view(context.token().position);
}

// A transfer that a new view interrupts begins again at that view.
void GroupRules::give_state(const GroupCommand& command, Position position) {
  if (command.member != donor() || command.view != view_ || command.number != given_) return;
  given_ += command.bytes.size();
  if (command.last) stateless_.clear();
  if (!listening) return;
  news.push_back({.event = {GroupEvent::Kind::state, {}, position}, .last = command.last});
  news.back().event.bytes = command.bytes;
}

Result<std::string> GroupRules::apply(std::string_view bytes, Context& context) {
  using Op = GroupCommand::Op;
  GroupCommand command;
  if (!decode(bytes, command) || command.op < Op::join || command.op > Op::give_state ||
      command.order > Order::total) {
    return malformed("a process group");
  }
  const Position position = context.token().position;
  if (command.op == Op::join) {
    members_.push_back({context.start_lease(command.number), std::string(command.bytes)});
    stateless_.push_back(position);
    change_view(position);
    return std::string();
  }
  const auto sender = std::ranges::find(members_, command.member, &GroupMember::id);
  if (sender == members_.end())
    return fail(Code::fenced, "the group has removed this member: take its events, and join again");
  context.renew_lease(command.member);
  if (command.op == Op::leave) {
    context.end_lease(command.member);
    expire(command.member, context);
  } else if (command.op == Op::give_state) {
    give_state(command, position);
  } else if (command.op == Op::send && listening) {
    news.push_back({{GroupEvent::Kind::message,
                     {},
                     position,
                     {},
                     *sender,
                     command.order,
                     std::move(command.stamp),
                     std::string(command.bytes)}});
  }
  return std::string();
}

bool GroupRules::load(std::string_view saved) {
  if (listening) news.push_back({{GroupEvent::Kind::left, {}, {}}});
  return decode(saved, members_, stateless_, view_, given_);
}

bool GroupRules::may_grow(std::string_view bytes) const {
  GroupCommand command;
  return !decode(bytes, command) || command.op == GroupCommand::Op::join;
}

}  // namespace caisson::recipes
