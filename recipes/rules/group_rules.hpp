// SPDX-License-Identifier: BSD-3-Clause
// The rules of one process group: its views, and the transfer of a state to joiners. Messages are
// not part of the replicated state. They pass to the member that this copy belongs to.
#pragma once

#include <deque>

#include "caisson/recipes/group.hpp"

namespace caisson::recipes {

struct GroupCommand {
  enum class Op : uint8_t { join = 1, leave, renew, send, give_state };
  Op op = Op::renew;
  Lease member{};
  std::string_view bytes{};  // the joiner's name, the message, or a part of the state
  uint64_t number = 0;       // the joiner's ttl_ns, or the offset of the part
  Order order = Order::total;
  Stamp stamp{};
  Position view{};  // at which the state was saved
  bool last = false;
  auto fields() { return std::tie(op, member, bytes, number, order, stamp, view, last); }
};

// An event, with what a member needs to know for the state transfer.
struct GroupNews {
  GroupEvent event;
  std::vector<Lease> stateless{};  // of a view: the members that wait for a state
  Lease donor{};                   // of a view: the member that has to give it
  bool last = false;               // of a part of the state
};

class GroupRules final : public Machine {
 public:
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease lease, Context& context) override;
  std::string save() const override { return encode(members_, stateless_, view_, given_); }
  bool load(std::string_view saved) override;
  bool may_grow(std::string_view command) const override;

  Position view() const { return view_; }
  bool has(Lease member) const;
  // Without the processes that are no members, so that stamps do not grow with every restart.
  Stamp among_members(Stamp stamp) const;
  // Not replicated. A `left` event stands for messages that a snapshot has skipped.
  std::deque<GroupNews> news;
  bool listening = false;

 private:
  void change_view(Position position);
  void give_state(const GroupCommand& command, Position position);
  Lease donor() const;

  std::vector<GroupMember> members_;
  std::vector<Lease> stateless_;
  Position view_;
  uint64_t given_ = 0;  // bytes of the state of this view
};

}  // namespace caisson::recipes
