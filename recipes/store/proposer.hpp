// SPDX-License-Identifier: BSD-3-Clause
// Appends the commands of all threads in one stream, and hands each caller its answer.
//
// A command stays in the window until this replica has applied it. After any failure the stream is
// opened anew, which shuts the old one out. Once the machine has reached a read point from after
// that, the commands that are left are certainly not in the log, and are sent again.
#pragma once

#include <deque>
#include <vector>

#include "base/chance.hpp"
#include "recipes/store/shared_parts.hpp"
#include "recipes/store/waiting.hpp"

namespace caisson::recipes::store {

class Proposer {
 public:
  // The answer to an entry of client().
  struct Outcome {
    uint64_t sequence;
    Token token;
    Result<std::string> answer;
  };

  explicit Proposer(SharedParts& shared) : shared_(shared) {}
  void start();

  // ---- Callers ----
  Result<Answer> submit(std::string_view command);
  Result<void> submit_async(std::string_view command, Store::Done done);
  // Takes no more commands, and waits a moment for the outstanding ones.
  void drain();
  // Ends these. The engine is closed.
  void stop();

  // ---- The thread that applies ----
  uint64_t client() const { return client_; }
  // Entries are committed, so the log can take further commands while these are applied.
  void refill();
  // Takes all outcomes through `applied`.
  void deliver(std::vector<Outcome>& outcomes, Position applied);
  // The machine goes on after this position, whatever it had reached.
  void skip_to(Position position);
  // No command is sent until the machine has caught up.
  void hold_back();

 private:
  struct Command {
    std::string bytes;
    Store::Done done;
    uint64_t deadline_ns;
  };
  using Calls = std::vector<std::pair<Store::Done, Result<Answer>>>;

  Result<void> take(Command command, bool awaited);
  uint64_t tend();
  void expire();
  void reopen(uint64_t deadline_ns);
  void make(Calls& calls) const;
  // These need mutex_.
  void hand_over();
  void collect();
  void fail_stream(Code code);
  void end_first(Result<Answer> answer, Calls& calls);

  SharedParts& shared_;
  const uint64_t client_ = random_word();

  std::mutex mutex_;  // guards the rest
  std::condition_variable room_;
  std::deque<Command> window_;
  uint64_t window_bytes_ = 0;
  size_t handed_ = 0;            // so many of the window were appended
  uint64_t first_sequence_ = 1;  // of the first of these
  Position handed_after_;        // their entries lie after this position
  Position applied_;
  std::unique_ptr<Appender> stream_;
  bool forwards_ = false;
  bool failed_ = true;
  std::optional<Position> barrier_;  // the new stream waits until this is applied
  std::string trouble_;              // of the stream; empty: none
  uint64_t taken_ = 0;               // commands since the thread's last look
  bool rests_ = true;                // the thread has to be woken
  bool closed_ = false;
  Worker worker_;
};

}  // namespace caisson::recipes::store
