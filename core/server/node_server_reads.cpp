// SPDX-License-Identifier: BSD-3-Clause
// A client's reads. They copy committed entries from the ring or the archive, without asking the
// poller.
#include <algorithm>

#include "base/text.hpp"
#include "core/engine/archivist.hpp"
#include "core/log/view_entry.hpp"
#include "core/server/node_server_session.hpp"

namespace caisson::engine {

namespace {

// Room in a reply for everything beside its entries.
constexpr size_t kEnvelopeBytes = 1024;

size_t encoded_bytes(size_t payload_bytes, size_t entries) {
  return payload_bytes + entries * client::kEntryOverheadBytes + kEnvelopeBytes;
}

bool wanted(const client::Read& asked, const log::EntryView& entry) {
  const auto kind = static_cast<log::Kind>(entry.header.kind);
  if (kind != log::Kind::view || !asked.views) return kind == log::Kind::data;
  const auto view = log::decode_view(entry.payload);
  return view && !log::names_regions(entry.header, *view);
}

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
                           caller_->hint_of(*tail.log));
           }
           return true;
         }) != 0;
}

void ServerSession::find_time(uint64_t id, int64_t wall_ns, const LogImpl& log) {
  const auto first = log.position_at(wall_ns);
  if (!first) return caller_->fail(id, first.error().code, first.error().message);
  caller_->reply(id, client::TailIs{log.options().id, Position{first->value - 1},
                                    log.leadership().term, false, true});
}

// Adds the committed entries to the reply, as far as they fit. ok: the reply is full, or `to` is
// reached · not_yet: there are no more · trimmed, set_back, damaged.
Code ServerSession::gather(Reading& reading, client::Entries& entries) {
  if (const Code code = reading.continuity.check(*reading.log); code != Code::ok) return code;
  size_t payload_bytes = 0;
  while (entries.entries.size() < reading.asked.entries_max) {
    if (reading.asked.to.value != 0 && reading.next() > reading.asked.to) return Code::ok;
    log::EntryView view;
    if (const Code code = reading.source.peek(view); code != Code::ok) return code;
    if (wanted(reading.asked, view)) {
      const size_t with_it = payload_bytes + view.payload.size();
      const size_t count = entries.entries.size() + 1;
      if (count > 1 &&
          (with_it > reading.asked.bytes_max || encoded_bytes(with_it, count) > kFrameBytesMax)) {
        return Code::ok;
      }
      client::ReadEntry entry;
      entry.position = view.cursor.position;
      entry.term = Term{view.header.term};
      entry.kind = static_cast<log::Kind>(view.header.kind);
      entry.identity = {view.header.client, view.header.incarnation, view.header.sequence};
      entry.payload.assign(reinterpret_cast<const char*>(view.payload.data()), view.payload.size());
      if (const Code code = reading.source.confirm_copy(view); code != Code::ok) return code;
      payload_bytes = with_it;
      entries.entries.push_back(std::move(entry));
    }
    reading.source.pass(view);
  }
  return Code::ok;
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
    caller_->fail(reading.request, code, std::move(message));
    reading.done = true;
    return true;
  }
  const bool reached = reading.asked.to.value != 0 && reading.next() > reading.asked.to;
  const bool dry = code == Code::not_yet && !reading.asked.follow &&
                   ((reading.asked.to.value == 0 && (reading.sent || !entries.entries.empty())) ||
                    Clock::instance().now_ns() >= reading.deadline_ns);
  entries.last = reached || dry;
  if (code == Code::not_yet && !entries.last) reading.log->expect_entries();
  const bool progress = reading.asked.progress && (!reading.sent || reading.next() != from);
  if (entries.entries.empty() && !entries.last && !progress) return false;
  reading.sent = true;
  reading.done = entries.last;
  caller_->reply(reading.request, std::move(entries));
  return true;
}

}  // namespace caisson::engine
