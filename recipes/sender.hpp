// SPDX-License-Identifier: BSD-3-Clause
// Appends the records of one handle, in order and at least once, through any replica or client. A
// command that is sent again says so, and the Replay applies it once.
#pragma once

#include <deque>

#include "base/recipe_record_format.hpp"
#include "caisson/log.hpp"
#include "recipes/deadline.hpp"

namespace caisson::recipes {

// True if the same call may succeed later.
inline bool is_passing(Code code) {
  return code < Code::invalid && code != Code::closed && code != Code::trimmed;
}

// Opens a stream at the leader: directly if this replica leads, and else by forwarding.
Result<std::unique_ptr<Appender>> open_stream(Log& log, AppenderOptions options, Deadline& deadline,
                                              bool* forwards = nullptr);
// Waits a moment. An engine with an inline poller runs meanwhile.
void pause(const Log& log, Deadline& deadline);

class Sender {
 public:
  static constexpr size_t kOutstandingMax = 1024;

  Sender(Log& log, uint64_t client) : log_(log), client_(client) {}

  // Waits until the stream is open, and has room for a record. After an error nothing is taken.
  Result<void> make_ready(Deadline& deadline);
  // post() and send() keep the record until it is committed, also after an error. Precondition:
  // make_ready(). `known` is a committed position.
  void post(const Record& record, Position known);
  Result<void> send(const Record& record, Position known, Deadline& deadline);
  // Returns once all records are committed. timed_out: they stay taken.
  Result<void> flush(Deadline& deadline) { return wait_for_room(0, deadline); }

  // Set once the stream has ended for good. Its remaining records are not committed by this sender.
  const std::optional<Error>& refused() const { return refused_; }
  size_t outstanding() const { return window_.size(); }
  Position committed() const { return committed_; }  // of the last committed record
  // True once a record had to be sent again. The log may refuse commands from then on, until the
  // caller has seen their fate, and calls end_doubt().
  bool in_doubt() const { return doubt_since_.has_value(); }
  void end_doubt() { doubt_since_.reset(); }
  bool forwards() const { return forwards_; }
  // Gives up forwarding if this replica has become the leader.
  void reconsider();

 private:
  struct Waiting {
    Record record;
    std::string bytes;
    Position known;
  };
  Result<void> wait_for_room(size_t outstanding_max, Deadline& deadline);
  Result<void> reopen(Deadline& deadline);
  void hand_over();
  void collect(uint64_t wait_ns);
  void fail_stream(Code code);

  Log& log_;
  const uint64_t client_;
  std::unique_ptr<Appender> appender_;
  bool forwards_ = false;
  bool failed_ = false;           // the stream has to be opened again
  std::optional<Error> refused_;  // for good
  std::deque<Waiting> window_;
  size_t handed_ = 0;  // so many of the window are with the appender
  Position committed_;
  std::optional<Position> doubt_since_;  // lies before the first attempt of every record in doubt
  std::string encoded_;
};

}  // namespace caisson::recipes
