// SPDX-License-Identifier: BSD-3-Clause
// The events of a log in its own process (R51).
#include "core/engine/logs/log_impl_await.hpp"

namespace caisson::engine {

namespace {

class LocalEvents final : public EventSource {
 public:
  explicit LocalEvents(const LogImpl& log) : log_(log), next_(log.conditions().latest()) {}

 private:
  Code await_condition(LogCondition& out, uint64_t timeout_ns) override {
    return log_.await([&] { return log_.conditions().read(next_, out); },
                      log_.poller().clock().deadline_ns(timeout_ns));
  }

  const LogImpl& log_;
  uint64_t next_;
};

}  // namespace

Result<std::unique_ptr<EventSource>> LogImpl::events() const {
  if (closed()) return fail(Code::closed, "the engine is closed");
  return std::make_unique<LocalEvents>(*this);
}

}  // namespace caisson::engine
