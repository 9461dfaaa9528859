// SPDX-License-Identifier: BSD-3-Clause
#include "tools/entries/read_session.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/client/lasting_request.hpp"

namespace caisson::tools {

namespace {

// Nothing new for so long: let the reader see what there is.
constexpr uint64_t kFollowSilenceNs = 200'000'000;

}  // namespace

ReadSession::ReadSession(const Cluster& cluster, const ReadSessionOptions& options)
    : options_(options),
      client_(cluster, options.log, options.replica, Stay::lasting,
              options.replica == ReplicaId{} ? nanoseconds_of(options.timeout) : kNoDeadline),
      seen_(options.seen) {}

Result<void> ReadSession::await_position() {
  if (options_.wait_for == Position{}) return {};
  const auto waited =
      client_.call<protocol::Waited>(protocol::WaitFor{0, options_.wait_for}, options_.timeout);
  if (!waited) return tl::unexpected(waited.error());
  if (waited->code == Code::ok) return {};
  return fail(waited->code,
              formatted("position {} is not committed there: {} knows positions up to {}",
                        options_.wait_for, client_.who(), waited->committed));
}

Result<void> ReadSession::apply_times() {
  const uint64_t deadline_ns = deadline_in(nanoseconds_of(options_.timeout));
  const auto first_at = [&](int64_t wall_ns, bool ends_span = false) {
    return client_.log().position_at(wall_ns, deadline_ns, ends_span);
  };
  Result<void> done;
  if (options_.since_ns) done = first_at(*options_.since_ns).map([&](Position p) { next_ = p; });
  if (!done || !options_.until_ns) return done;
  return first_at(*options_.until_ns, true).map([&](Position p) {
    limit_ = std::min(limit_, Position{p.value - 1});
  });
}

// Fixes the last position to read. A read that moves to another node still ends there.
Result<void> ReadSession::begin() {
  const bool named = options_.replica != ReplicaId{};
  const auto awaited =
      client_.reach(named ? kCallTimeout : options_.timeout).and_then([&](const auto&) {
        return await_position();
      });
  if (!awaited) return awaited;
  const uint64_t since_ns = monotonic_ns();
  const auto path = options_.linearizable;
  const auto tail =
      client_.call<protocol::TailIs>(protocol::Tail{0, path ? static_cast<uint32_t>(*path) : 0},
                                     path ? options_.timeout : kCallTimeout);
  if (!tail) return tl::unexpected(tail.error());
  const auto now = client_.reach(kCallTimeout);
  if (!now) return tl::unexpected(now.error());
  next_ = options_.from.value != 0 ? options_.from : now->log.trimmed + 1;
  if (next_ <= now->log.trimmed) {
    return fail(Code::trimmed,
                formatted("position {} is trimmed; the first one that the log holds is {}", next_,
                          now->log.trimmed.value + 1));
  }
  if (options_.history && tail->linearizable) options_.history->read(tail->position, since_ns);
  limit_ = options_.follow ? options_.to : std::min(options_.to, tail->position);
  return apply_times();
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
Result<void> ReadSession::confirm_seen() {
  if (seen_.position == Position{}) return {};
  protocol::Read read;
  read.from = read.to = seen_.position;
  read.timeout_us = nanoseconds_of(kCallTimeout) / 1000;
  read.seen = seen_;
  const auto found = client_.call<protocol::Entries>(read, 2 * kCallTimeout);
  // The node compares the entry first, also if it is the last trimmed one.
  if (!found && found.error().code != Code::trimmed) return tl::unexpected(found.error());
  if (!found || found->next > seen_.position) return {};
  return fail(
      Code::not_yet,
      formatted("{} has not committed position {} yet: ask the leader, or repeat the command",
                client_.who(), seen_.position));
}

Result<void> ReadSession::deliver(const TakeEntry& take, const Pause& pause) {
  client::LastingRequest request(client_.log(), client::Needs::leader, [&] {
    protocol::Read read;
    read.from = next_;
    read.to = limit_.value == UINT64_MAX ? Position{} : limit_;
    read.follow = options_.follow;
    read.seen = seen_;
    read.timeout_us = nanoseconds_of(kCallTimeout) / 1000;
    return read;
  });
  for (auto moved = Clock::now();;) {
    const Position before = next_;
    const auto page = request.next<protocol::Entries>(deadline_in(kFollowSilenceNs));
    if (request.link().turned_away())
      return tl::unexpected(client_.worded(request.link().failure()));
    if (!page && page.error().code != Code::timed_out) {
      if (!request.link().answered()) return tl::unexpected(page.error());
      return fail(page.error().code,
                  client_.who(request.link().node()) + ": " + page.error().message);
    }
    auto more = page ? take_entries(*page, take) : true;
    if (more && *more && options_.follow) more = pause();
    if (!more || !*more) return more.map([](bool) {});
    if (page && page->last) request.renew();
    if (next_ > before || request.link().receives()) moved = Clock::now();
    if (!options_.follow && Clock::now() - moved > options_.timeout) {
      if (auto contact = request.contact(); !contact) return contact;
      return fail(Code::timed_out,
                  formatted("no further entry arrived for {} s; the next position is {}",
                            options_.timeout.count() / 1000, next_));
    }
  }
}

Result<void> ReadSession::run(const TakeEntry& take, const Pause& pause) {
  for (const auto began = Clock::now();;) {
    if (auto begun = begin(); !begun) return begun;
    const Position first = next_;
    auto done = next_ > limit_ ? confirm_seen() : deliver(take, pause);
    // A retention may pass the oldest entry before the read has got it.
    const bool overtaken = !done && done.error().code == Code::trimmed && next_ == first &&
                           options_.from == Position{} && seen_.position == Position{};
    if (!overtaken || Clock::now() - began > options_.timeout) return done;
  }
}

}  // namespace caisson::tools
