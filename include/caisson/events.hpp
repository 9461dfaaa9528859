// SPDX-License-Identifier: BSD-3-Clause
// Changes of a log's leader, members and health. See caisson.hpp for threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class EventSource;
struct HandleAccess;
}  // namespace engine

struct LogEvent {
  enum class Kind : uint8_t {
    leader = 1,     // `replica` leads `term`; replica 0: no leader is known
    view = 2,       // `view` is committed; see Log::members()
    suspected = 3,  // the failure detector suspects the node of `replica`, member or not
    recovered = 4,  // that suspicion has ended
    // Only the leader and clients get the following ones. When a leader loses its term, its reports
    // end with keeps_pace and standby_within_bound.
    slow = 5,  // `replica` is alive, but has been far behind for long
    keeps_pace = 6,
    standby_at_bound = 7,  // appends wait for the standby `replica`, or are refused
    standby_within_bound = 8,
  };
  Kind kind = Kind::leader;
  ReplicaId replica;
  Term term;
  View view;
  bool operator==(const LogEvent&) const = default;
};
std::string_view name(LogEvent::Kind kind);

// The first events describe the present: leader, view, and every problem. Later ones describe
// changes. A reader that falls more than 255 changes behind, or a client that changes its node,
// misses changes that were undone meanwhile. Its events still add up to the present. A client that
// no node has answered for a second reports `leader` with replica 0.
//
// Events are hints: a leader may be deposed before it hears of it. Only a token fences.
// One thread at a time may use this object, which must not outlive its Engine or Client.
class Events {
 public:
  ~Events();
  Events(const Events&) = delete;
  Events& operator=(const Events&) = delete;

  [[nodiscard]] Code next(LogEvent& out);                            // not_yet · closed
  [[nodiscard]] Code next_wait(LogEvent& out, uint64_t timeout_ns);  // timed_out · closed

  // These two are as those of a Subscription.
  std::string explain(Code code) const;
  Result<int> descriptor();

 private:
  friend class Log;
  friend struct engine::HandleAccess;
  explicit Events(std::unique_ptr<engine::EventSource> impl);
  std::unique_ptr<engine::EventSource> impl_;
};

}  // namespace caisson
