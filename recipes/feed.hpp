// SPDX-License-Identifier: BSD-3-Clause
// Reads a log into a Replay, over trims and lost connections.
#pragma once

#include "recipes/deadline.hpp"
#include "recipes/rules/replay.hpp"

namespace caisson::recipes {

// The error, with the name of the log in front of its message.
tl::unexpected<Error> of_log(const Log& log, const Error& error);

class ReplayFeed {
 public:
  ReplayFeed(Log& log, Replay& replay) : log_(log), replay_(replay) {}

  // Every entry through here is applied. The position is above Replay::applied() if entries of the
  // engine follow the last record.
  Position passed() const { return replay_.seeking() ? replay_.applied() : read_; }
  // Applies the entries that have arrived, at most a few thousand. Waits up to `wait_ns` for the
  // first one.
  Result<void> drain(uint64_t wait_ns = 0);
  Result<bool> step(uint64_t wait_ns);  // as drain(), for one entry; false: none came
  Result<void> follow_to(Position position, Deadline& deadline);  // timed_out
  // True if drain() has stopped at its limit, or within the search for a snapshot.
  bool is_behind() const { return has_ahead_ || replay_.seeking(); }
  Result<void> contact() const;  // as Subscription::contact()
  // True if the last wait has ended with no_quorum (ClientOptions::no_quorum_after_ns).
  bool unanswered() const { return unanswered_; }
  // Ends the subscription until the next call.
  void rest();
  // Why the feed takes no further entry, for good.
  const std::optional<Error>& refused() const { return refused_; }

 private:
  Result<void> subscribe();
  Result<bool> without_entry(Code code);
  tl::unexpected<Error> refuse(const Error& why);
  tl::unexpected<Error> refuse_as_set_back();

  Log& log_;
  Replay& replay_;
  std::unique_ptr<Subscription> subscription_;
  Position read_{1};  // the replay has got all entries through here; the first is the engine's own
  Token seen_;        // by the last subscription
  Entry ahead_;       // delivered, and not fed yet
  bool has_ahead_ = false;
  bool unanswered_ = false;
  std::string copy_;
  std::optional<Error> refused_;
};

}  // namespace caisson::recipes
