// SPDX-License-Identifier: BSD-3-Clause
// Joins a Replay to a log: appends commands, waits for their answers, and ends leases.
#pragma once

#include "recipes/feed.hpp"
#include "recipes/room.hpp"
#include "recipes/sender.hpp"

namespace caisson::recipes {

class Driver {
 public:
  Driver(Log& log, std::string_view kind, Machine& machine, Options options, RingLimits limits);
  Result<void> start();

  Result<Answer> submit(std::string_view command);
  Result<void> send(std::string_view command);
  Result<void> post(std::string_view command);
  Result<void> flush();
  Result<void> sync();
  Result<void> poll(uint64_t timeout_ns);
  Result<Answer> last_answer();
  Result<void> snapshot();

  Log& log() const { return log_; }
  Result<void> contact() const { return feed_.contact(); }
  Position applied() const { return feed_.passed(); }
  uint64_t commands() const { return commands_; }
  size_t command_bytes_max() const { return room_.record_bytes_max(); }

 private:
  Result<void> admit(std::string_view command, Deadline& deadline, bool for_machine = true);
  Result<void> declare(Deadline& deadline);
  Result<void> own_log(Deadline& deadline);
  Result<void> send_and_follow(const Record& record, Deadline& deadline);
  Record next_command(std::string_view command);
  Result<void> confirm(Deadline& deadline);
  Result<void> settle(Deadline& deadline);
  Result<Answer> await_answer(Deadline& deadline);
  bool takes_renewals(Deadline& deadline);
  bool any_lease_due();
  void end_leases(Deadline& deadline);

  Log& log_;
  const std::string kind_;
  const Options options_;
  const bool embedded_;
  const uint64_t self_;
  Replay replay_;
  ReplayFeed feed_;
  Sender sender_;
  Room room_;
  LeaseTimer timer_;
  uint64_t commands_ = 0;
  uint64_t settled_ = 0;       // the caller knows the fate of the commands through this one
  uint32_t unread_sends_ = 0;  // in a row, since the handle has last followed the log
  Term term_;
  bool owns_log_;
};

}  // namespace caisson::recipes
