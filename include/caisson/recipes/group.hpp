// SPDX-License-Identifier: BSD-3-Clause
// Process groups with virtual synchrony. A group has a log of its own, and is known by its name.
// All members deliver the same views, and the same messages between two views. A sender delivers
// its own messages, too. state_machine.hpp lists the errors of every call. After timed_out of
// send(), call flush(), because a GroupProcess has no last_answer().
#pragma once

#include <vector>

#include "caisson/recipes/stamps.hpp"
#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

// The messages that are delivered before a message; see also GroupProcess::send(). Each order
// includes the ones above it. A message does not wait for causes in another group that the receiver
// gets as part of its state there.
enum class Order : uint8_t {
  fifo,    // the sender's earlier ones to the group
  causal,  // those that the sender had delivered or sent, in all groups that the receiver is in
  total,   // the total messages that precede it in the group's log
};

struct GroupMember {
  Lease id;  // new with every join
  std::string name;
  bool operator==(const GroupMember&) const = default;
  auto fields() { return std::tie(id, name); }
};

struct GroupEvent {
  enum class Kind : uint8_t {
    view,     // `members` are the group from now on, the oldest first
    message,  // `sender` has sent `bytes`
    // `bytes` replace the state of this joiner. They contain every message before the next view. A
    // joiner gets no state if no member has one.
    state,
    // This process is no member any more. It left, its lease ended, or it fell behind a trim.
    left,
  };
  Kind kind = Kind::view;
  std::string group;
  Position position;
  std::vector<GroupMember> members{};
  GroupMember sender{};
  Order order = Order::total;
  Stamp stamp{};  // its vector names only the members of the sender's view
  std::string bytes{};
};

struct GroupOptions {
  // The group removes a member whose lease was not renewed for so long. send() and flush() renew
  // it. next() does so after a third of this time, so a pause of two thirds can end the lease.
  uint64_t ttl_ns = 10'000'000'000;
  uint64_t timeout_ns = 10'000'000'000;  // of each call
  // Returns the state after all events that next() has returned, for a joiner. next() calls it.
  // Without this function, joiners get an empty state.
  std::function<std::string()> save{};
};

// One process in any number of groups. One thread at a time may use it, and must call next() often.
class GroupProcess {
 public:
  // The name stands in vector stamps (see Clock), and in views.
  explicit GroupProcess(std::string name);
  GroupProcess(GroupProcess&&) noexcept;
  GroupProcess& operator=(GroupProcess&&) noexcept;
  ~GroupProcess();  // the groups remove the member after its ttl_ns

  // exists: this process has joined the group, and next() has not returned `left` since.
  Result<GroupMember> join(Log& log, const GroupOptions& options = {});
  // leave(), send() and flush() fail with not_found for a group that this process is not in, and
  // with `fenced` if the group has removed it.
  Result<void> leave(std::string_view group);  // events follow until `left`
  // A fifo message is sent without waiting. It counts as a cause once it is delivered or flushed.
  // If the group has just removed this process, the message is dropped, and only flush() fails.
  Result<void> send(std::string_view group, std::string_view bytes, Order order = Order::total);
  // Returns once all messages of this process to the group are committed. Every member that stays
  // will deliver them.
  Result<void> flush(std::string_view group);

  Result<GroupEvent> next(uint64_t timeout_ns);  // timed_out · not_found: in no group
  Clock& clock();                                // to pass causes on to other logs, and from them

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace caisson::recipes
