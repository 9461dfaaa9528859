// SPDX-License-Identifier: BSD-3-Clause
// The rules by which one process delivers the events of its groups. This class is pure.
//
// A message waits for its causes, which were all committed before it. Waiting therefore never forms
// a cycle. No message passes a view, so all members deliver the same messages between two views.
#pragma once

#include <map>

#include "recipes/rules/group_rules.hpp"

namespace caisson::recipes {

class Delivery {
 public:
  void join(const std::string& group, Lease member) { groups_[group] = {member}; }
  // Takes the news of a group in their order. `passed`: no later news lie at or below it.
  void feed(const std::string& group, std::deque<GroupNews>& news, Position passed);
  // The next event that may be delivered. After `left`, the group is forgotten.
  std::optional<GroupNews> next();

 private:
  struct Inbox {
    Lease member;
    std::deque<GroupNews> queue{};
    Position passed{};
    bool stateless = false;  // nothing is delivered before the state has come
    bool left = false;
    std::string state{};
  };
  static void take(Inbox& inbox, GroupNews news);
  bool causes_delivered(const Stamp& stamp) const;
  std::optional<size_t> first_deliverable(const Inbox& inbox) const;

  std::map<std::string, Inbox> groups_;
  std::string served_;  // the group of the last event, so that the groups take turns
};

}  // namespace caisson::recipes
