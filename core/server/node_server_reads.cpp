// SPDX-License-Identifier: BSD-3-Clause
// A client's reads. They copy committed entries from the ring or the archive, without asking the
// poller.
#include <algorithm>

#include "base/text.hpp"
#include "core/engine/archivist.hpp"
#include "core/server/node_server_session.hpp"
#include "core/server/pages.hpp"

namespace caisson::engine {

namespace {

std::string why_damaged(const LogImpl& log, Position p) {
  if (log.poisoned()) {
    return "this replica's region, or a page of it, is gone: read another one, and look at the "
           "status of this one";
  }
  const Position ring_trimmed = log.state().trimmed();
  if (p > ring_trimmed || log.options().archive.empty())
    return "this replica's copy of the entry is corrupt: read another replica";
  return formatted(
      "its segment is corrupt or missing, and no replica that answers has it: start one that has "
      "it, or read on from position {}",
      log.parts().archivist->catalog().first_after(p).value_or(ring_trimmed + 1));
}

// A term tells the client to look for another node (core/client/refusals.hpp).
client::LeaderHint hint_if_withdrawn(const LogImpl& log) {
  return {{}, log.poisoned() ? log.published().promised : Term{}, {}, 0};
}

}  // namespace

void ServerSession::make_sure(uint64_t id, const client::Tail& request, LogImpl& log) {
  if (crowded(id)) return;
  auto outcome = std::make_shared<TailWait::Outcome>();
  tails_.push_back({id, &log, outcome});
  const uint64_t timeout_ns =
      request.timeout_us > UINT64_MAX / 1000 ? kNever : request.timeout_us * 1000;
  auto path = static_cast<ReadPath>(request.path);
  // The path `log` commits an entry, so a reader could fill the ring with it.
  if (path == ReadPath::log && !caller_->may(log, Right::append)) path = ReadPath::leader;
  log.read_point(path, timeout_ns, [outcome](const replication::ReadPoint& point) {
    outcome->point = point;
    outcome->done.store(true, std::memory_order_release);
  });
}

bool ServerSession::check_tails() {
  return std::erase_if(tails_, [&](const TailWait& tail) {
           if (!tail.outcome->done.load(std::memory_order_acquire)) return false;
           const replication::ReadPoint& point = tail.outcome->point;
           if (point.code == Code::ok) {
             caller_->reply(tail.request, client::TailIs{tail.log->options().id, point.position,
                                                         tail.log->leadership().term, true});
           } else {
             caller_->fail(tail.request, point.code, tail.log->why_unread(point.code),
                           point.code == Code::damaged ? hint_if_withdrawn(*tail.log)
                                                       : caller_->hint_of(*tail.log));
           }
           return true;
         }) != 0;
}

void ServerSession::find_time(uint64_t id, int64_t wall_ns, bool ends_span, const LogImpl& log) {
  const auto first = log.position_at(wall_ns, ends_span);
  if (!first) return caller_->fail(id, first.error().code, first.error().message);
  caller_->reply(id, client::TailIs{log.options().id, Position{first->value - 1},
                                    log.leadership().term, false, true});
}

// As fill_page(), or set_back.
Code ServerSession::gather(Reading& reading, client::Entries& entries) {
  if (const Code code = reading.continuity.check(*reading.log); code != Code::ok) return code;
  return fill_page(reading.source, reading.asked, entries);
}

uint64_t ServerSession::hold_ns(const Reading& reading) {
  const uint64_t asked_ns = std::min(reading.asked.hold_ttl_us, kReaderTtlMaxNs / 1000) * 1000;
  return asked_ns != 0 ? asked_ns : kReaderTtlNs;
}

// Keeps the entries that the reading has yet to send. A log has a limited number of seats for that.
// A reader without a seat gets an error if its entries are trimmed.
void ServerSession::hold(Reading& reading) {
  const uint64_t end_ns = Clock::instance().now_ns() + hold_ns(reading);
  const Position before = reading.source.passed();
  if (reading.seat != nullptr) {
    reading.seat->move(before);
    if (reading.seat->renew(end_ns)) return;
  }
  ReaderHolds& holds = reading.log->holds();
  reading.seat = {holds.take(before, "client " + caller_->name(), end_ns), {&holds}};
}

bool ServerSession::advance(Reading& reading) {
  if (caller_->congested()) return false;
  if (reading.seat != nullptr) hold(reading);
  client::Entries entries;
  entries.log = reading.asked.log;
  const Position from = reading.next();
  const Code code = reading.log->closed() ? Code::closed : gather(reading, entries);
  entries.next = reading.next();
  // The reader would take this term for that of the entry that it has seen.
  if (reading.continuity.decided()) entries.passed_term = reading.source.passed_term();
  entries.committed = reading.log->state().committed();
  if (code != Code::ok && code != Code::not_yet && entries.entries.empty()) {
    std::string message = formatted("log '{}', position {}: {}", reading.log->name(),
                                    reading.next(), caisson::name(code));
    if (code == Code::trimmed) {
      message += formatted("; the oldest entry held is {}", reading.log->trimmed().value + 1);
    }
    if (code == Code::set_back) message += "; " + why_set_back(reading.asked.seen);
    if (code == Code::damaged) message += "; " + why_damaged(*reading.log, reading.next());
    if (code == Code::trimmed) message += ": begin there, or later";
    if (code == Code::closed) message += "; this node is ending: read from another one";
    caller_->fail(reading.request, code, std::move(message), hint_if_withdrawn(*reading.log));
    reading.done = true;
    return true;
  }
  entries.last = is_last_page(reading.asked, entries, code, reading.sent,
                              Clock::instance().now_ns() >= reading.deadline_ns);
  if (code == Code::not_yet && !entries.last) reading.log->expect_entries();
  const bool progress = reading.asked.progress && (!reading.sent || reading.next() != from);
  if (entries.entries.empty() && !entries.last && !progress) return false;
  reading.sent = true;
  reading.done = entries.last;
  caller_->reply(reading.request, std::move(entries));
  return true;
}

}  // namespace caisson::engine
