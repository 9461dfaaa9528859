// SPDX-License-Identifier: BSD-3-Clause
// A client's reads. They copy committed entries from the ring or the archive, without asking a
// poller.
#include <algorithm>

#include "base/text.hpp"
#include "core/client/handles.hpp"
#include "core/server/pages.hpp"
#include "core/server/session.hpp"
#include "core/threads/clock.hpp"

namespace caisson::server {

namespace {

constexpr uint64_t kReaderTtlNs = 10'000'000'000;
constexpr uint64_t kReaderTtlMaxNs = 12'000'000'000;
constexpr uint64_t kMissingEntriesLookNs = 10'000'000;  // while an archive fetches them

}  // namespace

void Session::begin_reading(uint64_t id, const protocol::Read& request) {
  engine::ReadableLog* const log = find_readable(id, request.log, Right::read);
  if (log == nullptr || crowded(id)) return;
  readings_.push_back({id, log, request, log->entries(request.from),
                       engine::Continuity(request.seen), deadline_after_us(request.timeout_us)});
  hold(readings_.back());
}

bool Session::read_rings() {
  bool worked = false;
  for (Reading& reading : readings_) {
    if (reading.done || reading.archived()) continue;
    (void)reading.continuity.check(*reading.log);  // advance() reports its verdict
    if (!reading.archived()) worked |= advance(reading);
  }
  std::erase_if(readings_, [](const Reading& reading) { return reading.done; });
  return worked;
}

void Session::leave_for_archives() {
  if (searches_.empty() && (std::ranges::none_of(readings_, &Reading::archived) ||
                            threads::FastClock::instance().now_ns() < archives_due_ns_))
    return;
  if (!old_reads_) {
    old_reads_.emplace(server_->crew(), Crew::Kind::old_read, [this](SocketEvents) {
      if (away_.load()) read_archives();
      return Crew::kUntilRung;
    });
  }
  away_.store(true);
  old_reads_->ring();
}

void Session::read_archives() {
  for (const auto& [id, log, asked, term] : std::exchange(searches_, {})) {
    const Result<Position> first =
        log->readable() == Code::ok ? log->position_at(asked.wall_ns.value_or(0), asked.ends_span)
                                    : fail(log->readable(), log->why_unreadable({}));
    if (first) {
      client_->reply(id, protocol::TailIs{asked.log, Position{first->value - 1}, term, false});
    } else {
      client_->fail(id, first.error().code, first.error().message);
    }
  }
  bool worked = false;
  for (Reading& reading : readings_) {
    if (reading.archived()) worked |= advance(reading);
  }
  archives_due_ns_ = worked || client_->congested() || readings_.empty()
                         ? 0
                         : threads::FastClock::instance().now_ns() + kMissingEntriesLookNs;
  away_.store(false);
  server_->ring();
}

uint64_t Session::hold_ns(const Reading& reading) {
  const uint64_t asked_ns = std::min(reading.asked.hold_ttl_us, kReaderTtlMaxNs / 1000) * 1000;
  return asked_ns != 0 ? asked_ns : kReaderTtlNs;
}

// Keeps the entries that the reading has yet to send. A log has a limited number of seats for that.
// A reader without a seat gets an error if its entries are trimmed.
void Session::hold(Reading& reading) const {
  const uint64_t end_ns = threads::FastClock::instance().now_ns() + hold_ns(reading);
  const Position before = reading.source.passed();
  if (reading.seat != nullptr) {
    reading.seat->move(before);
    if (reading.seat->renew(end_ns)) return;
  }
  reading.seat = {reading.log->hold_for_client(before, client_->name(), end_ns),
                  {&reading.log->holds()}};
}

void Session::refuse(Reading& reading, Code code) const {
  const engine::ReadableLog& log = *reading.log;
  if (code == Code::trimmed && log.lacks(reading.next())) code = Code::damaged;
  std::string message = formatted("log '{}', position {}: {}", log.options().name, reading.next(),
                                  caisson::name(code));
  if (code == Code::damaged || log.readable() != Code::ok) {
    message += "; " + log.why_unreadable(reading.next());
  } else if (code == Code::trimmed) {
    message += formatted("; the oldest entry held is {}: begin there, or later", log.trimmed() + 1);
  } else if (code == Code::set_back) {
    message += "; " + client::why_set_back(reading.asked.seen);
  }
  // A term tells the client to look for another node (core/client/refusals.hpp).
  client_->fail(reading.request, code, std::move(message), {{}, log.withdrawn_in(), {}, 0});
  reading.done = true;
}

bool Session::advance(Reading& reading) const {
  if (client_->congested()) return false;
  if (reading.seat != nullptr) hold(reading);
  protocol::Entries entries;
  entries.log = reading.asked.log;
  const Position from = reading.next();
  Code code = reading.log->readable();
  if (code == Code::ok) code = reading.continuity.check(*reading.log);
  if (code == Code::ok) code = fill_page(reading.source, reading.asked, entries);
  // The source of a mirror tells the end of a right before it sends further entries.
  if (const auto allowed = entries.entries.empty() ? Result<void>{} : may_read(*reading.log);
      !allowed) {
    client_->fail(reading.request, allowed.error().code, allowed.error().message);
    reading.done = true;
    return true;
  }
  entries.next = reading.next();
  // The reader would take this term for that of the entry that it has seen.
  if (reading.continuity.decided()) entries.passed_term = reading.source.passed_term();
  entries.committed = reading.log->state().committed();
  if (code != Code::ok && code != Code::not_yet && entries.entries.empty()) {
    refuse(reading, code);
    return true;
  }
  entries.last = is_last_page(reading.asked, entries, code, reading.sent,
                              threads::FastClock::instance().now_ns() >= reading.deadline_ns);
  if (code == Code::not_yet && !entries.last) reading.log->expect_entries();
  const bool progress = reading.asked.progress && (!reading.sent || reading.next() != from);
  if (entries.entries.empty() && !entries.last && !progress) return false;
  reading.sent = true;
  reading.done = entries.last;
  client_->reply(reading.request, std::move(entries));
  return true;
}

}  // namespace caisson::server
