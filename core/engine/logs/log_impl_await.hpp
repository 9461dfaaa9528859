// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include "base/deadline.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/poller/poller.hpp"

namespace caisson::engine {

template <class Done>
Code LogImpl::await(Done&& done, uint64_t deadline_ns, Wait wait) const {
  threads::Waiter waiter(poller_.waiting_room(), deadline_ns);
  for (uint64_t worked_ns = 0;;) {
    if (done()) return Code::ok;
    if (closed()) return done() ? Code::ok : Code::closed;
    if (wait == Wait::interruptible && interrupted()) return Code::timed_out;
    if (poller_.runs_inline()) {
      const bool worked = poller_.turn() != 0;
      if (worked || worked_ns == 0) worked_ns = poller_.now_ns();
      if (!worked && !poller_.spins_for_peers(poller_.now_ns() - worked_ns)) threads::give_way();
      if (poller_.now_ns() >= deadline_ns) return done() ? Code::ok : Code::timed_out;
    } else {
      expect_entries();
      if (!waiter.step()) return done() ? Code::ok : Code::timed_out;
    }
  }
}

}  // namespace caisson::engine
