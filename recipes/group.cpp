// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/group.hpp"

#include "recipes/answers.hpp"
#include "recipes/deadline.hpp"
#include "recipes/rules/delivery.hpp"

namespace caisson::recipes {

class GroupProcess::Impl {
 public:
  explicit Impl(std::string name) : clock(name), name_(std::move(name)) {}

  Result<GroupMember> join(Log& log, const GroupOptions& options) {
    if (groups_.contains(log.name()))
      return fail(Code::exists,
                  "this process is in the group " + quote(log.name()) + ": leave it first");
    auto rules = std::make_shared<GroupRules>();
    auto handle =
        StateMachine::open(log, "process group", rules, {.timeout_ns = options.timeout_ns});
    if (!handle) return tl::unexpected(handle.error());
    rules->listening = true;
    const auto member = lease_of(
        handle->submit(encode(GroupCommand{GroupCommand::Op::join, {}, name_, options.ttl_ns})));
    if (!member) return tl::unexpected(member.error());
    groups_.emplace(log.name(),
                    Group{std::move(rules), std::move(*handle), options, *member, monotonic_ns()});
    delivery_.join(log.name(), *member);
    return GroupMember{*member, name_};
  }

  // Waits for the commit, which makes all earlier messages of this process a cause.
  Result<void> submit(std::string_view name, GroupCommand command) {
    const auto group = find(name);
    if (!group) return tl::unexpected(group.error());
    command.member = (*group)->member;
    const auto answer = (*group)->handle.submit(encode(command));
    if (answer) clock.observe(std::string(name), answer->token.position);
    return done(answer);
  }

  Result<void> send(std::string_view name, std::string_view bytes, Order order) {
    return find(name).and_then([&](Group* group) {
      GroupCommand command{GroupCommand::Op::send,
                           group->member,
                           bytes,
                           0,
                           order,
                           group->rules->among_members(clock.tick())};
      // A removed member waits, too, and gets its error.
      if (order != Order::fifo || !group->rules->has(group->member))
        return submit(name, std::move(command));
      return group->handle.post(encode(command));
    });
  }

  Result<GroupEvent> next(uint64_t timeout_ns) {
    Deadline deadline(timeout_ns);
    for (bool polled = false;; polled = true) {
      for (auto& [name, group] : groups_) {
        if (auto renewed = renew(group); !renewed) return tl::unexpected(renewed.error());
        delivery_.feed(name, group.rules->news, group.handle.applied());
      }
      if (auto news = delivery_.next()) return deliver(std::move(*news));
      if (groups_.empty()) return fail(Code::not_found, "this process is in no group: join one");
      if (polled && deadline.passed()) return fail(Code::timed_out, "no event has come");
      // A thread cannot wait for several logs at once.
      const uint64_t slice_ns = groups_.size() > 1 ? kMillisecondNs / 4 : kNoDeadline;
      for (auto& [name, group] : groups_) {
        const uint64_t wait_ns = std::min({deadline.left_ns(), slice_ns, group.options.ttl_ns / 6});
        if (auto waited = group.handle.poll(polled ? wait_ns : 0); !waited)
          return tl::unexpected(waited.error());
      }
    }
  }

  Clock clock;

 private:
  struct Group {
    std::shared_ptr<GroupRules> rules;
    StateMachine handle;
    GroupOptions options;
    Lease member;
    uint64_t renewed_ns = 0;
    Position owed_view{};  // not 0: `owed_state` has to go to the joiners of this view
    std::string owed_state{};
  };

  Result<Group*> find(std::string_view name) {
    const auto found = groups_.find(name);
    if (found != groups_.end()) return &found->second;
    return fail(Code::not_found, "this process is not in the group " + quote(name) + ": join it");
  }

  // Also sends a state that is owed. The group ignores the parts that it has already.
  static Result<void> renew(Group& group) {
    const size_t part_bytes = group.handle.command_bytes_max() - 64;
    for (size_t at = 0; group.owed_view == group.rules->view(); at += part_bytes) {
      const bool last = at + part_bytes >= group.owed_state.size();
      const std::string_view part = std::string_view(group.owed_state).substr(at, part_bytes);
      auto posted = group.handle.post(encode(GroupCommand{GroupCommand::Op::give_state,
                                                          group.member,
                                                          part,
                                                          at,
                                                          Order::total,
                                                          {},
                                                          group.owed_view,
                                                          last}));
      if (!posted) return posted;
      if (last) group.owed_view = {};
    }
    group.owed_state = {};
    if (monotonic_ns() - group.renewed_ns < group.options.ttl_ns / 3) return {};
    group.renewed_ns = monotonic_ns();
    return group.handle.post(encode(GroupCommand{GroupCommand::Op::renew, group.member}));
  }

  GroupEvent deliver(GroupNews news) {
    GroupEvent& event = news.event;
    Group& group = groups_.at(event.group);
    if (event.kind == GroupEvent::Kind::message) {
      clock.observe(event.group, event.position, event.stamp);
    } else if (event.kind == GroupEvent::Kind::left) {
      // A member that fell behind a trim is still in the view. Its lease ends if this fails.
      if (group.rules->has(group.member)) (void)submit(event.group, {GroupCommand::Op::leave});
      groups_.erase(event.group);
    } else if (news.donor == group.member && event.position == group.rules->view()) {
      group.owed_view = event.position;
      group.owed_state = group.options.save ? group.options.save() : std::string();
      (void)renew(group);  // the next call tries again
    }
    return std::move(event);
  }

  const std::string name_;
  std::map<std::string, Group, std::less<>> groups_;
  Delivery delivery_;
};

GroupProcess::GroupProcess(std::string name) : impl_(std::make_unique<Impl>(std::move(name))) {}
GroupProcess::GroupProcess(GroupProcess&&) noexcept = default;
GroupProcess& GroupProcess::operator=(GroupProcess&&) noexcept = default;
GroupProcess::~GroupProcess() = default;

Result<GroupMember> GroupProcess::join(Log& log, const GroupOptions& options) {
  return impl_->join(log, options);
}
Result<void> GroupProcess::leave(std::string_view group) {
  return impl_->submit(group, {GroupCommand::Op::leave});
}
Result<void> GroupProcess::send(std::string_view group, std::string_view bytes, Order order) {
  return impl_->send(group, bytes, order);
}
Result<void> GroupProcess::flush(std::string_view group) {
  return impl_->submit(group, {GroupCommand::Op::renew});
}
Result<GroupEvent> GroupProcess::next(uint64_t timeout_ns) { return impl_->next(timeout_ns); }
Clock& GroupProcess::clock() { return impl_->clock; }

}  // namespace caisson::recipes
