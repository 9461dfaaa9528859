// SPDX-License-Identifier: BSD-3-Clause
// The events of a log in its own process (R51).
#include "core/engine/log_impl_await.hpp"

namespace caisson::engine {

namespace {

class LocalEvents final : public EventSource {
 public:
  explicit LocalEvents(const LogImpl& log) : log_(log), next_(log.conditions().latest()) {}

 private:
  Code await_condition(LogCondition& out, uint64_t deadline_ns) override {
    return log_.await([&] { return log_.conditions().read(next_, out); }, deadline_ns);
  }

  const LogImpl& log_;
  uint64_t next_;
};

}  // namespace

Result<std::unique_ptr<EventSource>> LogImpl::events() const {
  if (closed()) return fail(Code::closed, "the engine is closed");
  return std::make_unique<LocalEvents>(*this);
}

void LogImpl::note_condition() {
  LogCondition now;
  if (led_ != Term{}) {
    now = {self_, led_, {}, {}, slow_, at_bound_};
  } else if (last_status_.leader != self_ && last_status_.leader != ReplicaId{}) {
    now.leader = last_status_.leader;
    now.term = last_status_.term;
  }
  now.view = state_.view_at(state_.committed()).membership.view;
  now.suspected = poller_.suspected_by_node();
  if (conditions_.note(now)) poller_.waiting_room().wake_all();
}

}  // namespace caisson::engine
