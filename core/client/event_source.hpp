// SPDX-License-Identifier: BSD-3-Clause
// Events are the differences between one condition of a log and the next.
#pragma once

#include <deque>

#include "caisson/events.hpp"
#include "core/client/handles.hpp"

namespace caisson::engine {

struct LogCondition {
  ReplicaId leader;  // 0: none is known
  Term term;         // of that leader
  View view;         // the last committed one
  ReplicaSet suspected;
  ReplicaSet slow;
  ReplicaSet at_bound;
  bool operator==(const LogCondition&) const = default;
};

class EventSource {
 public:
  virtual ~EventSource() = default;
  // timed_out · closed, or another code of await_condition().
  Code next(LogEvent& out, uint64_t timeout_ns);
  // These two are as those of AnySubscription.
  virtual std::string explain(Code /*code*/) const { return {}; }
  virtual Result<int> descriptor() { return has_no_descriptor(); }
  threads::OneCaller& caller() { return caller_; }
  bool inherited() const { return process_.inherited(); }

 protected:
  // The next condition; at first the present one.
  virtual Code await_condition(LogCondition& out, uint64_t timeout_ns) = 0;

 private:
  void compare(const LogCondition& now);

  ProcessMark process_;
  threads::OneCaller caller_{threads::OneCaller::Check::exact};
  LogCondition known_;
  std::deque<LogEvent> ready_;
};

}  // namespace caisson::engine
