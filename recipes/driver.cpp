// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/driver.hpp"

#include "base/chance.hpp"
#include "base/log_owner.hpp"
#include "base/text.hpp"

namespace caisson::recipes {

namespace {

// Entries are cheaper to read in runs than one by one. After so many commands without an answer, a
// handle on a replica therefore reads them. A client ends its subscription instead, because its
// node would send each entry by itself.
constexpr uint32_t kUnreadSendsMax = 128;
constexpr int kExpiriesAtOnce = 64;
// A log that keeps an entry waiting for so long may have kept renewals waiting, too. An idle handle
// prevents a trim for a fifth of this time.
constexpr uint64_t kRenewalPatienceNs = 1000 * kMillisecondNs;

// The error of a wait that came before the command was taken.
tl::unexpected<Error> not_taken(const Error& error) {
  return fail(is_passing(error.code) ? Code::again : error.code, error.message);
}

// The error of a wait that came afterwards. No code may ask the caller to repeat the command.
tl::unexpected<Error> after_taking(const Error& error) {
  const bool passes =
      is_passing(error.code) || error.code == Code::too_large || error.code == Code::io;
  return fail(passes ? Code::timed_out : error.code, error.message);
}

}  // namespace

Driver::Driver(Log& log, std::string_view kind, Machine& machine, Options options,
               RingLimits limits)
    : log_(log),
      kind_(kind),
      options_(std::move(options)),
      embedded_(log.hold(Position{0}).has_value()),
      self_(random_word()),
      replay_(machine, kind_, self_),
      feed_(log, replay_),
      sender_(log, self_),
      room_(log, limits, machine, replay_, feed_, sender_),
      timer_(static_cast<uint8_t>(self_ >> 59)),
      owns_log_(limits.owned) {}

Result<void> Driver::start() {
  if (auto synced = sync(); !synced) return synced;
  // A stored log gets its guard even from a handle that only reads. That may lack the right.
  if (Deadline soon(std::min(kRenewalPatienceNs, options_.timeout_ns));
      replay_.declared() && !options_.read_only && !owns_log_)
    (void)own_log(soon);
  if (options_.name.empty()) return {};
  Deadline deadline(options_.timeout_ns);
  return admit(options_.name, deadline, false)
      .and_then([&] {
        return send_and_follow({Record::Kind::attach, 0, 0, 0, options_.name}, deadline);
      })
      .map([&] { commands_ = replay_.own().number; });
}

Result<void> Driver::send_and_follow(const Record& record, Deadline& deadline) {
  return sender_.make_ready(deadline)
      .and_then([&] { return sender_.send(record, feed_.passed(), deadline); })
      .and_then([&] { return feed_.follow_to(sender_.committed(), deadline); });
}

// Another recipe may take the empty log at the same time. The replay then refuses the log, before
// this handle has appended a command.
Result<void> Driver::declare(Deadline& deadline) {
  if (auto synced = sync(); !synced || replay_.declared()) return synced;
  return send_and_follow({Record::Kind::declare, 0, 0, 0, kind_}, deadline);
}

// The opening of this stream tells the nodes that only a snapshot allows a trim.
Result<void> Driver::own_log(Deadline& deadline) {
  return open_stream(log_, {.client = kRecipeClient, .outstanding_max = 1}, deadline)
      .map([&](const auto&) { owns_log_ = true; });
}

Result<void> Driver::admit(std::string_view command, Deadline& deadline, bool for_machine) {
  if (feed_.refused()) [[unlikely]]
    return tl::unexpected(*feed_.refused());
  if (options_.read_only) [[unlikely]] {
    return of_log(log_, {Code::denied, "this handle was opened with Options::read_only"});
  }
  if (command.size() > command_bytes_max()) [[unlikely]] {
    return of_log(log_, {Code::too_large, formatted("a command of {} bytes exceeds the limit of "
                                                    "{}: split it, or use a log with a larger ring",
                                                    command.size(), command_bytes_max())});
  }
  if (!replay_.declared()) [[unlikely]] {
    if (auto declared = declare(deadline); !declared) return not_taken(declared.error());
  }
  if (term_ != replay_.term()) [[unlikely]] {
    term_ = replay_.term();
    sender_.reconsider();
  }
  if (sender_.in_doubt()) [[unlikely]] {
    if (auto settled = settle(deadline); !settled) return not_taken(settled.error());
  }
  if (auto room = room_.make(command, for_machine, deadline); !room) return not_taken(room.error());
  if (!owns_log_) [[unlikely]] {
    if (auto owned = own_log(deadline); !owned) return not_taken(owned.error());
  }
  end_leases(deadline);
  if (auto ready = sender_.make_ready(deadline); !ready) return not_taken(ready.error());
  return {};
}

// True if a renewal would get through now. The entry that proves it changes nothing. It also lets
// the renewals pass that have waited, and shows the present term.
bool Driver::takes_renewals(Deadline& deadline) {
  Deadline for_room(std::min(kRenewalPatienceNs, options_.timeout_ns));
  return room_.has_room(for_room) &&
         send_and_follow({Record::Kind::declare, 0, 0, 0, kind_}, deadline);
}

bool Driver::any_lease_due() {
  timer_.update(replay_.leases(), replay_.term(), monotonic_ns());
  return timer_.next_due_ns() <= monotonic_ns();
}

// A failure needs no report, because the timers of all handles go on.
void Driver::end_leases(Deadline& deadline) {
  Leases& leases = replay_.leases();
  if (options_.read_only) return leases.changed.clear();
  if (leases.running.empty() && leases.changed.empty() && !leases.all_changed) return;
  if (!any_lease_due() || !feed_.drain() || !any_lease_due()) return;  // it may bring a renewal
  const bool was_crowded = room_.was_crowded_lately();
  const uint64_t asked_ns = monotonic_ns();
  const bool takes = takes_renewals(deadline);
  if (!any_lease_due()) return;
  if (!takes) return timer_.suspend(leases, monotonic_ns());
  const bool doubt = was_crowded || monotonic_ns() - asked_ns >= kRenewalPatienceNs;
  // Between two runs, the handle learns of the leases that other handles have ended.
  for (int count = kExpiriesAtOnce; count == kExpiriesAtOnce && any_lease_due();) {
    for (count = 0; count < kExpiriesAtOnce; ++count) {
      const auto proposal = timer_.take_due(leases, monotonic_ns(), doubt);
      if (!proposal || !sender_.make_ready(deadline)) break;
      sender_.post(*proposal, feed_.passed());
    }
    if (!room_.catch_up(deadline)) return;
  }
}

Record Driver::next_command(std::string_view command) {
  return {Record::Kind::command, ++commands_, 0, options_.name.empty() ? 0u : 1u, command};
}

// Returns once this handle has seen that its last command was applied, and so all before it.
Result<void> Driver::confirm(Deadline& deadline) {
  if (const auto done = room_.catch_up(deadline); !done) return after_taking(done.error());
  sender_.end_doubt();
  if (replay_.own().number == commands_) return {};
  if (!options_.name.empty()) {
    return of_log(log_, {Code::stale_stream,
                         "another handle was opened with this Options::name: stop using this one"});
  }
  return of_log(log_, {Code::aged_out,
                       "the log has forgotten whether a command of this handle was applied: look "
                       "at the state, or give the handle an Options::name"});
}

// The first attempt of an unnamed handle is always applied, so its commit is enough.
Result<void> Driver::settle(Deadline& deadline) {
  if (auto flushed = sender_.flush(deadline); !flushed) return flushed;
  if (commands_ == settled_) sender_.end_doubt();
  const auto done = commands_ != settled_ && (sender_.in_doubt() || !options_.name.empty())
                        ? confirm(deadline)
                        : Result<void>();
  if (done || done.error().code == Code::aged_out) settled_ = commands_;
  return done;
}

Result<Answer> Driver::await_answer(Deadline& deadline) {
  unread_sends_ = 0;
  if (auto confirmed = confirm(deadline); !confirmed) return tl::unexpected(confirmed.error());
  settled_ = commands_;
  const LastCommand& own = replay_.own();
  if (own.code != Code::ok) return fail(own.code, own.answer);
  return Answer{own.answer, own.token};
}

Result<Answer> Driver::submit(std::string_view command) {
  Deadline deadline(options_.timeout_ns);
  auto done = admit(command, deadline);
  if (done) done = sender_.send(next_command(command), feed_.passed(), deadline);
  if (!done) return tl::unexpected(done.error());
  return await_answer(deadline);
}

Result<Answer> Driver::last_answer() {
  if (commands_ == 0) return of_log(log_, {Code::not_found, "this handle has no command yet"});
  Deadline deadline(options_.timeout_ns);
  return await_answer(deadline);
}

Result<void> Driver::send(std::string_view command) {
  Deadline deadline(options_.timeout_ns);
  if (auto admitted = admit(command, deadline); !admitted) return admitted;
  if (auto sent = sender_.send(next_command(command), feed_.passed(), deadline); !sent) return sent;
  if (++unread_sends_ == kUnreadSendsMax && options_.name.empty()) {
    unread_sends_ = 0;
    if (!embedded_) {
      feed_.rest();
    } else if (auto drained = feed_.drain(); !drained) {
      return after_taking(drained.error());
    }
  }
  return settle(deadline);
}

Result<void> Driver::post(std::string_view command) {
  Deadline deadline(options_.timeout_ns);
  if (auto admitted = admit(command, deadline); !admitted) return admitted;
  sender_.post(next_command(command), feed_.passed());
  if (sender_.refused()) [[unlikely]]
    return tl::unexpected(*sender_.refused());
  return {};
}

Result<void> Driver::flush() {
  Deadline deadline(options_.timeout_ns);
  return settle(deadline);
}

Result<void> Driver::sync() {
  Deadline deadline(options_.timeout_ns);
  unread_sends_ = 0;
  end_leases(deadline);
  if (auto flushed = sender_.flush(deadline); !flushed) return flushed;
  auto point = log_.read_point(ReadPath::leader, deadline.left_ns());
  // A replica that knows no leader says so before the time is up.
  while (!point && is_passing(point.error().code) && !deadline.passed()) {
    pause(log_, deadline);
    point = log_.read_point(ReadPath::leader, deadline.left_ns());
  }
  if (!point) return tl::unexpected(point.error());
  if (auto followed = feed_.follow_to(*point, deadline); !followed) return followed;
  end_leases(deadline);
  return {};
}

Result<void> Driver::poll(uint64_t timeout_ns) {
  Deadline deadline(options_.timeout_ns);
  unread_sends_ = 0;
  end_leases(deadline);
  if (auto flushed = sender_.flush(deadline); !flushed) return flushed;
  const uint64_t now_ns = monotonic_ns();
  const uint64_t due_ns = replay_.leases().running.empty() ? kNoDeadline : timer_.next_due_ns();
  if (auto drained = feed_.drain(std::min(timeout_ns, due_ns - std::min(due_ns, now_ns))); !drained)
    return drained;
  if (feed_.unanswered()) return feed_.contact();
  Deadline afterwards(options_.timeout_ns);
  // A handle that polls rarely would otherwise never reach the leases that have begun since.
  if (feed_.is_behind()) {
    const auto followed = feed_.follow_to(log_.tail(), afterwards);
    if (!followed && !is_passing(followed.error().code)) return followed;
  }
  end_leases(afterwards);
  if (!options_.read_only) room_.trim_if_cheap();
  return {};
}

Result<void> Driver::snapshot() {
  Deadline deadline(options_.timeout_ns);
  if (options_.read_only) return admit({}, deadline);
  return sync().and_then(
      [&] { return replay_.declared() ? room_.snapshot(deadline) : Result<void>{}; });
}

}  // namespace caisson::recipes
