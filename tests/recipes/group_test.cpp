// SPDX-License-Identifier: BSD-3-Clause
// Process groups.
#include "recipes/rules/delivery.hpp"
#include "tests/recipes/site.hpp"

namespace caisson::recipes {
namespace {

std::string text_of(const GroupEvent& event) {
  std::string text = event.kind == GroupEvent::Kind::left ? "left" : event.bytes;
  for (const GroupMember& member : event.members) text += "+" + member.name;
  return text;
}

std::vector<std::string> next_events(GroupProcess& process, size_t count) {
  std::vector<std::string> events;
  while (events.size() < count) events.push_back(text_of(must(process.next(kPatienceNs))));
  return events;
}

TEST(Group, JoinerGetsTheStateOfItsViewAndThenTheSameEvents) {
  Site site;
  const std::string state(10'000, 's');  // in three parts
  GroupProcess ada("ada"), bob("bob");
  must(ada.join(site.at_leader(), {kLongNs, kPatienceNs, [&] { return std::string(state); }}));
  expect_error(ada.join(site.at_leader()), Code::exists, "leave it first");
  must(ada.send("main", "before"));
  must(bob.join(site.of_client(), {kLongNs, kPatienceNs}));
  must(bob.send("main", "early", Order::fifo));
  must(bob.flush("main"));
  EXPECT_EQ(bob.next(kMsNs).error().code, Code::timed_out);
  EXPECT_THAT(next_events(ada, 4), ElementsAre("+ada", "before", "+ada+bob", "early"));
  must(ada.send("main", "last", Order::causal));
  must(ada.leave("main"));
  expect_error(ada.send("main", "too late"), Code::fenced, "join again");
  EXPECT_THAT(next_events(bob, 5), ElementsAre(state, "+ada+bob", "early", "last", "+bob"));
  EXPECT_THAT(next_events(ada, 2), ElementsAre("last", "left"));
  expect_error(ada.flush("main"), Code::not_found, "join it");
}

TEST(Group, NextMemberGivesTheStateIfTheOldestFallsSilent) {
  Site site;
  GroupProcess ada("ada"), bob("bob"), eve("eve");
  must(ada.join(site.at_leader(), {kSecondNs, kPatienceNs, [] { return "of ada"; }}));
  must(bob.join(site.at_leader(), {kLongNs, kPatienceNs, [] { return "of bob"; }}));
  next_events(ada, 2);
  must(ada.flush("main"));
  must(eve.join(site.at_leader(), {kLongNs, kPatienceNs}));
  must(eve.send("main", "in the state"));
  EXPECT_THAT(next_events(bob, 5),
              ElementsAre("of ada", "+ada+bob", "+ada+bob+eve", "in the state", "+bob+eve"));
  must(bob.flush("main"));
  EXPECT_THAT(next_events(eve, 2), ElementsAre("of bob", "+bob+eve"));
  EXPECT_THAT(next_events(ada, 3), ElementsAre("+ada+bob+eve", "in the state", "left"));
}

TEST(Group, MemberBehindATrimLeavesInsteadOfSkippingMessages) {
  Site site;
  GroupProcess ada("ada"), bob("bob");
  must(ada.join(site.at_leader(), {kLongNs, kPatienceNs}));
  must(bob.join(site.at_leader(), {kLongNs, kPatienceNs}));
  next_events(ada, 2);
  must(ada.flush("main"));
  next_events(bob, 2);
  for (int i = 0; i < 500; ++i) must(ada.send("main", std::string(3000, 'x')));
  ASSERT_THAT(next_events(bob, 1), ElementsAre("left"));
  EXPECT_EQ(next_events(ada, 501).back(), "+ada");
}

TEST(Group, MessageWaitsForItsCausesInAnotherGroupAsItsOrderSays) {
  const GroupMember self{Lease{1}, "self"};
  Delivery delivery;
  std::deque<GroupNews> news;
  const auto view = [&](uint64_t at) {
    news.push_back({{GroupEvent::Kind::view, {}, Position{at}, {self}}});
  };
  const auto message = [&](uint64_t at, uint64_t sender, Order order, uint64_t cause,
                           const char* text) {
    news.push_back({{GroupEvent::Kind::message,
                     {},
                     Position{at},
                     {},
                     {Lease{sender}, {}},
                     order,
                     {0, {}, {{"a", Position{cause}}}},
                     text}});
  };
  const auto delivered = [&](const std::string& group, uint64_t passed) {
    delivery.feed(group, news, Position{passed});
    std::vector<std::string> events;
    while (const auto next = delivery.next()) events.push_back(text_of(next->event));
    return events;
  };
  for (const char* const group : {"a", "b"}) {
    delivery.join(group, self.id);
    view(1);
    EXPECT_THAT(delivered(group, 1), ElementsAre("+self"));
  }
  message(2, 20, Order::total, 5, "effect");
  message(3, 20, Order::fifo, 0, "same sender");
  message(4, 21, Order::total, 0, "total");
  message(5, 22, Order::causal, 0, "concurrent");
  message(6, 23, Order::fifo, 5, "fifo");
  view(7);
  message(8, 24, Order::fifo, 0, "next view");
  EXPECT_THAT(delivered("b", 8), ElementsAre("concurrent", "fifo"));
  message(5, 25, Order::fifo, 0, "cause");
  EXPECT_THAT(delivered("a", 5),
              ElementsAre("cause", "effect", "same sender", "total", "+self", "next view"));
}

}  // namespace
}  // namespace caisson::recipes
