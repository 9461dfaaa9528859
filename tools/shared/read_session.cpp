// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/read_session.hpp"

#include <algorithm>
#include <thread>

#include "base/clock.hpp"
#include "base/text.hpp"

namespace caisson::tools {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kAnswerTimeout{10'000};
constexpr milliseconds kFollowSilence{
    200};  // nothing new for so long: let the reader see what there is

uint64_t microseconds_of(milliseconds time) { return static_cast<uint64_t>(time.count()) * 1000; }

// True for errors after which another replica may still serve the read.
bool passing(Code code) {
  return code == Code::closed || code == Code::not_leader || code == Code::fenced ||
         code == Code::no_quorum;
}

}  // namespace

Result<NodeLink*> ReadSession::connect() {
  if (options_.replica.value != 0) return links_.node(options_.replica, kCallTimeout);
  return links_.leader(Clock::now() + options_.timeout);
}

Result<Position> ReadSession::last_before(NodeLink& link, int64_t wall_ns) const {
  for (const auto deadline = Clock::now() + options_.timeout;;
       std::this_thread::sleep_for(milliseconds(10))) {
    const auto last =
        link.call<protocol::TailIs>(protocol::Tail{link.log(), 0, 0, wall_ns}, kCallTimeout);
    if (last && last->by_time) return last->position;
    if (last) return fail(Code::unsupported, link.who() + " cannot read by time: upgrade it");
    if (last.error().code != Code::not_yet || Clock::now() >= deadline)
      return tl::unexpected(last.error());
  }
}

Result<void> ReadSession::apply_times(NodeLink& link) {
  Result<void> done;
  if (options_.since_ns)
    done = last_before(link, *options_.since_ns).map([&](Position p) { next_ = p + 1; });
  if (!done || !options_.until_ns) return done;
  return last_before(link, *options_.until_ns).map([&](Position p) {
    limit_ = std::min(limit_, p);
  });
}

// Fixes the last position to read, once. A read that moves to another node then still ends at the
// same place.
Result<void> ReadSession::begin(NodeLink& link) {
  if (begun_) return {};
  if (options_.wait_for.value != 0) {
    const auto waited = link.call<protocol::Waited>(
        protocol::WaitFor{link.log(), options_.wait_for, microseconds_of(options_.timeout)},
        options_.timeout + kCallTimeout);
    if (!waited) return tl::unexpected(waited.error());
    if (waited->code != Code::ok) {
      return fail(waited->code,
                  formatted("position {} is not committed there: {} knows positions up to {}",
                            options_.wait_for, link.who(), waited->committed));
    }
  }
  protocol::Tail ask{link.log()};
  auto patience = kCallTimeout;
  if (options_.linearizable.has_value()) {
    ask.path = static_cast<uint32_t>(*options_.linearizable);
    ask.timeout_us = microseconds_of(options_.timeout);
    patience += options_.timeout;
  }
  const uint64_t since_ns = monotonic_ns();
  const auto tail = link.call<protocol::TailIs>(ask, patience);
  if (!tail) return tl::unexpected(tail.error());
  const auto log = link.open_log(options_.log, kCallTimeout);
  if (!log) return tl::unexpected(log.error());
  next_ = options_.from.value != 0 ? options_.from : log->trimmed + 1;
  if (next_ <= log->trimmed) {
    return fail(Code::trimmed,
                formatted("position {} is trimmed; the first one that the log holds is {}", next_,
                          log->trimmed.value + 1));
  }
  // A node of an older version ignores `path`, and its answer lacks `linearizable`.
  if (options_.linearizable.has_value() && !tail->linearizable) {
    return fail(Code::unsupported, link.who() + " has no linearizable reads: upgrade it");
  }
  if (options_.history && tail->linearizable) options_.history->read(tail->position, since_ns);
  limit_ = options_.follow ? options_.to : std::min(options_.to, tail->position);
  if (auto timed = apply_times(link); !timed) return timed;
  begun_ = true;
  return {};
}

// The positions between the delivered entries hold entries of the engine's own.
void ReadSession::note_hidden(Position end) {
  if (options_.history == nullptr) return;
  for (Position p = next_; p < end && p <= limit_; p = p + 1) options_.history->hidden(p);
}

Result<bool> ReadSession::take_entries(const protocol::Entries& entries, const TakeEntry& take) {
  for (const protocol::ReadEntry& entry : entries.entries) {
    if (entry.position < next_) continue;
    note_hidden(entry.position);
    if (entry.position > limit_) return false;
    if (options_.history) {
      options_.history->delivered(entry.position, entry.term, entry.identity, entry.payload);
    }
    const auto taken = take(entry);
    if (!taken) return taken;
    next_ = entry.position + 1;
    if (!*taken) return false;
  }
  note_hidden(entries.next);
  next_ = std::max(next_, entries.next);
  seen_ = entries.seen(seen_);
  return next_ <= limit_;
}

// A read with nothing to deliver must not pass for one that is up to date.
Result<void> ReadSession::confirm_seen(NodeLink& link) {
  if (seen_.position == Position{}) return {};
  protocol::Read read;
  read.log = link.log();
  read.from = read.to = seen_.position;
  read.timeout_us = microseconds_of(kCallTimeout);
  read.seen = seen_;
  const auto found = link.call<protocol::Entries>(read, kAnswerTimeout);
  // The node compares the entry first, also if it is the last trimmed one.
  if (!found && found.error().code != Code::trimmed) return tl::unexpected(found.error());
  if (!found || found->next > seen_.position) return {};
  return fail(
      Code::not_yet,
      formatted("{} has not committed position {} yet: ask the leader, or repeat the command",
                link.who(), seen_.position));
}

Result<bool> ReadSession::read_from(NodeLink& link, const TakeEntry& take, const Pause& pause) {
  if (const auto begun = begin(link); !begun) return tl::unexpected(begun.error());
  if (next_ > limit_) return confirm_seen(link).map([] { return false; });
  protocol::Read read;
  read.log = link.log();
  read.from = next_;
  read.to = limit_.value == UINT64_MAX ? Position{} : limit_;
  read.follow = options_.follow;
  read.seen = seen_;
  read.timeout_us = microseconds_of(kCallTimeout);
  const uint64_t id = link.send(read);
  if (id == 0) return fail(Code::closed, link.who() + " has closed the connection");
  for (;;) {
    const auto reply = link.receive(options_.follow ? kFollowSilence : kAnswerTimeout);
    if (!reply && reply.error().code == Code::timed_out && options_.follow) {
      const auto goes_on = pause();
      if (!goes_on || !*goes_on) return goes_on;
      continue;
    }
    if (!reply && reply.error().code == Code::again) continue;
    if (!reply) return tl::unexpected(reply.error());
    if (reply->id != id) continue;
    if (const auto* failed = std::get_if<protocol::Failed>(&reply->body)) {
      return fail(failed->code, link.who() + ": " + failed->message);
    }
    const auto* entries = std::get_if<protocol::Entries>(&reply->body);
    if (entries == nullptr) return fail(Code::internal, link.who() + " answered without entries");
    const auto more = take_entries(*entries, take);
    if (!more || !*more) return more;
    if (options_.follow) {
      const auto goes_on = pause();
      if (!goes_on || !*goes_on) return goes_on;
    }
    if (entries->last) return true;
  }
}

Result<void> ReadSession::run(const TakeEntry& take, const Pause& pause) {
  auto stuck_since = Clock::now();
  Position reached = next_;
  for (;;) {
    const auto link = connect();
    if (!link) return tl::unexpected(link.error());
    const ReplicaId node = (*link)->node();
    const auto more = read_from(**link, take, pause);
    if (more && !*more) return {};
    if (next_ > reached) {
      reached = next_;
      stuck_since = Clock::now();
    }
    if (!more) {
      links_.drop(node);
      const bool elsewhere = options_.replica.value == 0 && passing(more.error().code);
      if (!elsewhere) return tl::unexpected(more.error());
    }
    if (Clock::now() - stuck_since > options_.timeout && !options_.follow) {
      return fail(Code::timed_out,
                  formatted("no further entry arrived for {} s; the next position is {}",
                            options_.timeout.count() / 1000, next_));
    }
  }
}

}  // namespace caisson::tools
