// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirror_session.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/client/advice.hpp"
#include "core/client/status_json.hpp"
#include "core/feed/copies.hpp"
#include "core/server/pages.hpp"

namespace caisson::engine {

namespace {

// The memory that a client can use is bounded by these.
constexpr size_t kMirrorInboxBytesMax = size_t{1} << 20;
constexpr size_t kMirrorOutboxBytesMax = size_t{4} << 20;
constexpr size_t kMirrorRequestsMax = 1024;  // reads and waits under way
// Nothing rings when a congestion ends, or when an archive has found its segments.
constexpr uint64_t kCongestionLookNs = 1'000'000;
constexpr uint64_t kReadingLookNs = 100'000'000;

uint64_t after_us(uint64_t now_ns, uint64_t timeout_us) {
  return timeout_us < (kNoDeadline - now_ns) / 1000 ? now_ns + timeout_us * 1000 : kNoDeadline;
}

size_t inbox_bytes_of(const std::string& frame) { return frame.size() + sizeof(std::string); }

std::string why_unread(const MirroredLog& log, Code code, const client::Read& asked) {
  if (log.readable() != Code::ok) return log.serves().error().message;
  if (code == Code::set_back) return why_set_back(asked.seen);
  if (code == Code::trimmed)
    return formatted("the oldest entry held is {}: begin there, or later", log.trimmed() + 1);
  return "this mirror's copy of the entry is corrupt or missing: read from another one, or a "
         "member";
}

}  // namespace

// ---- Links thread ----

void MirrorSession::on_frame(std::string frame) {
  {
    const std::lock_guard lock(mutex_);
    inbox_bytes_ += inbox_bytes_of(frame);
    inbox_.push_back(std::move(frame));
    if (inbox_bytes_ > kMirrorInboxBytesMax) channel_->pause_reading(true);
  }
  server_.ring();
}

void MirrorSession::on_closed(const Error& /*why*/) {
  over_ = true;
  server_.ring();
}

// ---- Server thread ----

bool MirrorSession::congested() const { return channel_->queued_bytes() > kMirrorOutboxBytesMax; }

void MirrorSession::reply(uint64_t id, client::ReplyBody body) const {
  // A client would wait for ever for a reply that is dropped.
  if (channel_->send(client::encode(client::Reply{id, std::move(body)})) != Code::ok)
    channel_->close();
}

void MirrorSession::refuse(uint64_t id, const Error& why) const {
  reply(id, client::Failed{why.code, why.message, {}});
}

Result<void> MirrorSession::may_read(const MirroredLog& log) const {
  if (channel_->of_node()) return {};
  const auto readers = log.news().readers;
  if (!readers) {
    return fail(Code::no_quorum,
                "this mirror has reached no source yet, so it does not know who "
                "may read log '" +
                    log.name() +
                    "': its own log says why; start a source, or set readers in its file");
  }
  const auto names = [&](const std::string& each) { return each == name_ || each == "*"; };
  if (std::ranges::any_of(*readers, names)) return {};
  return fail(Code::denied, formatted("client {} may not read log '{}': add it to readers of that "
                                      "[[log]], at the members or at this mirror",
                                      name_, log.name()));
}

template <class Matches>
const MirroredLog* MirrorSession::find(uint64_t id, const Matches& matches) const {
  std::string names;
  for (const auto& log : server_.logs()) {
    names += (names.empty() ? "" : ", ") + log->name();
    if (!matches(log->options())) continue;
    const auto allowed = may_read(*log);
    if (!allowed) refuse(id, allowed.error());
    return allowed ? log.get() : nullptr;
  }
  refuse(id, {Code::not_found, "there is no such log; this mirror has: " + names});
  return nullptr;
}

const MirroredLog* MirrorSession::find_for_waiting(uint64_t id, uint64_t log) const {
  if (readings_.size() + waits_.size() < kMirrorRequestsMax)
    return find(id, [&](const LogOptions& each) { return each.id == log; });
  refuse(id, {Code::again,
              formatted("too many reads and waits are under way on this connection; at most {}",
                        kMirrorRequestsMax)});
  return nullptr;
}

template <class Other>
void MirrorSession::handle(uint64_t id, const Other& /*request*/, uint64_t /*now_ns*/) {
  refuse(id, {Code::unsupported, "a mirror serves only reads: connect to the members for this"});
}

uint64_t MirrorSession::turn(uint64_t now_ns) {
  while (!congested()) {
    std::unique_lock lock(mutex_);
    if (inbox_.empty()) break;
    const std::string frame = std::move(inbox_.front());
    inbox_.pop_front();
    const bool paused = inbox_bytes_ > kMirrorInboxBytesMax;
    inbox_bytes_ -= inbox_bytes_of(frame);
    if (paused && inbox_bytes_ <= kMirrorInboxBytesMax) channel_->pause_reading(false);
    lock.unlock();
    if (const auto request = client::decode_request(std::as_bytes(std::span(frame)))) {
      std::visit([&](const auto& body) { handle(request->id, body, now_ns); }, request->body);
    } else {
      refuse(0, request.error());
    }
  }
  uint64_t due_ns = kNoDeadline;
  readings_.remove_if([&](Reading& reading) {
    const Page page = congested() ? Page::none : advance(reading, now_ns);
    due_ns = std::min({due_ns, page == Page::sent ? now_ns : now_ns + kReadingLookNs,
                       reading.deadline_ns > now_ns ? reading.deadline_ns : kNoDeadline});
    return page == Page::last;
  });
  waits_.remove_if([&](const Wait& wait) {
    due_ns = std::min(due_ns, wait.deadline_ns);
    return !congested() && answer(wait, now_ns);
  });
  return congested() ? now_ns + kCongestionLookNs : due_ns;
}

// The client takes the leader of the condition as the sign that this mirror is up to date.
void MirrorSession::handle(uint64_t id, const client::OpenLog& request, uint64_t now_ns) {
  if (request.watch) return handle<client::OpenLog>(id, request, now_ns);
  const auto* const log =
      find(id, [&](const LogOptions& each) { return each.name == request.name; });
  if (log == nullptr) return;
  const log::Cursor newest = feed::newest_of(log->state());
  client::LogOpened opened{.log = log->options().id,
                           .entry_bytes_max = kEntryBytesLimit,
                           .leader = {},
                           .term = newest.term,
                           .committed = newest.position,
                           .trimmed = log->trimmed()};
  opened.details.known = true;
  opened.details.condition.leader = log->news().leader;
  reply(id, std::move(opened));
}

void MirrorSession::handle(uint64_t id, const client::Read& request, uint64_t now_ns) {
  if (const auto* const log = find_for_waiting(id, request.log)) {
    readings_.push_back(
        {id, log, request, log->entries(request.from), after_us(now_ns, request.timeout_us)});
  }
}

void MirrorSession::handle(uint64_t id, const client::WaitFor& request, uint64_t now_ns) {
  if (const auto* const log = find_for_waiting(id, request.log))
    waits_.push_back({id, log, request.position, after_us(now_ns, request.timeout_us)});
}

void MirrorSession::handle(uint64_t id, const client::Tail& request, uint64_t /*now_ns*/) {
  const auto* const log = find(id, [&](const LogOptions& each) { return each.id == request.log; });
  if (log == nullptr) return;
  if (log->readable() != Code::ok)
    return refuse(id, {log->readable(), log->serves().error().message});
  const log::Cursor newest = feed::newest_of(log->state());
  if (request.wall_ns) {
    const auto first = log->position_at(*request.wall_ns, request.ends_span);
    if (!first) return refuse(id, first.error());
    return reply(id,
                 client::TailIs{request.log, Position{first->value - 1}, newest.term, false, true});
  }
  if (request.path == 0)
    return reply(id, client::TailIs{request.log, newest.position, newest.term});
  refuse(id,
         {Code::unsupported,
          "a mirror may be behind, so it has no linearizable reads: its marks say how far it is; "
          "or ask the members for a read point, and wait for that position here"});
}

void MirrorSession::handle(uint64_t id, const client::Status& /*request*/, uint64_t /*now_ns*/) {
  Result<void> allowed;
  for (const auto& log : server_.logs()) {
    if (allowed = may_read(*log); allowed)
      return reply(id, client::StatusIs{json_of(server_.status())});
  }
  refuse(id, allowed.error());
}

void MirrorSession::handle(uint64_t id, const client::Cancel& /*request*/, uint64_t /*now_ns*/) {
  readings_.remove_if([&](const Reading& reading) { return reading.request == id; });
  waits_.remove_if([&](const Wait& wait) { return wait.request == id; });
}

MirrorSession::Page MirrorSession::advance(Reading& reading, uint64_t now_ns) const {
  const MirroredLog& log = *reading.log;
  client::Entries entries;
  entries.log = reading.asked.log;
  const Position from = reading.source.passed() + 1;
  Code code = log.readable();
  if (code == Code::ok && !reading.continues) code = log.check_seen(reading.asked.seen);
  reading.continues = reading.continues || code == Code::ok;
  if (code == Code::ok) code = fill_page(reading.source, reading.asked, entries);
  // A right may end while a read waits. A source says so before it sends further entries.
  if (const auto allowed = entries.entries.empty() ? Result<void>{} : may_read(log); !allowed) {
    refuse(reading.request, allowed.error());
    return Page::last;
  }
  entries.next = reading.source.passed() + 1;
  if (reading.continues) entries.passed_term = reading.source.passed_term();
  entries.committed = log.state().committed();
  if (code != Code::ok && code != Code::not_yet && entries.entries.empty()) {
    refuse(reading.request,
           {code, formatted("log '{}', position {}: {}; {}", log.name(), entries.next, name(code),
                            why_unread(log, code, reading.asked))});
    return Page::last;
  }
  entries.last =
      is_last_page(reading.asked, entries, code, reading.sent, now_ns >= reading.deadline_ns);
  const bool progress = reading.asked.progress && (!reading.sent || entries.next != from);
  if (entries.entries.empty() && !entries.last && !progress) return Page::none;
  reading.sent = true;
  const Page page = entries.last ? Page::last : Page::sent;
  reply(reading.request, std::move(entries));
  return page;
}

// True: the request has its answer.
bool MirrorSession::answer(const Wait& wait, uint64_t now_ns) const {
  const MirroredLog& log = *wait.log;
  if (log.readable() != Code::ok) {
    refuse(wait.request, {log.readable(), log.serves().error().message});
    return true;
  }
  const Position committed = log.state().committed();
  if (committed < wait.position && now_ns < wait.deadline_ns) return false;
  Term term;  // stays 0 if the entry has left the ring
  (void)log.state().committed_term(wait.position, term);
  reply(wait.request,
        client::Waited{log.options().id, committed < wait.position ? Code::timed_out : Code::ok,
                       committed, term});
  return true;
}

}  // namespace caisson::engine
