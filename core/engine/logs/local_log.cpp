// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/logs/local_log.hpp"

#include "core/engine/appends/appender_impl.hpp"
#include "core/engine/readers/continuity.hpp"
#include "core/engine/readers/reader_hold_impl.hpp"
#include "core/engine/readers/subscription_impl.hpp"

namespace caisson::engine {

Result<std::unique_ptr<AnyAppender>> LocalLog::appender(const AppenderOptions& options) {
  if (options.forward) return at_leader_.appender(options);
  if (options.stop_at_refusal || options.compare_last != 0) {
    return fail(Code::unsupported,
                "stop_at_refusal and compare_last need a connection to the leader: set "
                "AppenderOptions::forward");
  }
  return AppenderImpl::open(log_, options, at_leader_.context().pending());
}

Result<std::unique_ptr<AnySubscription>> LocalLog::subscribe(Position from,
                                                             const SubscribeOptions& options) {
  return SubscriptionImpl::open(log_, from, options);
}

Result<std::unique_ptr<AnyHold>> LocalLog::hold(Position from, const HoldOptions& options) {
  return ReaderHoldImpl::open(log_, from, options);
}

Result<Token> LocalLog::await_near(Position position, uint64_t timeout_ns) {
  if (log_.wait_for(position, timeout_ns) == Code::closed || log_.closed())
    return fail(Code::closed, "the engine is closed");
  return committed_near(log_.state(), position);
}

Result<LogOverview> LocalLog::overview() {
  if (log_.closed()) return fail(Code::closed, "the engine is closed");
  return LogOverview{leadership(), marks(), members(), standbys()};
}

}  // namespace caisson::engine
