// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/named_requests.hpp"

#include <algorithm>
#include <cstring>
#include <vector>

namespace caisson::replication {

namespace {

bool same_request(const log::FirstRequest& first, const SingleAppend& s) {
  return first.fingerprint == log::fingerprint_of(log::crc64_of(s.payload), s.payload.size());
}

// The answer to a repeat does not name its own entry. So its client could not wait for that entry
// later (Appender::make_durable).
SingleAppend at_least_persisted(SingleAppend s) {
  s.level = std::max(s.level, Durability::persisted);
  return s;
}

}  // namespace

NamedRequests::NamedRequests(Context& context, Term term, AppendQueue& queue, RingRoom& room,
                             Writer& writer, Appends& appends, const HandOver& hand_over)
    : c_(context),
      term_(term),
      queue_(queue),
      room_(room),
      writer_(writer),
      appends_(appends),
      hand_over_(hand_over),
      clock_(c_.state.names().recent().tick(), c_.options.name_tick_ns) {}

// Each new name brings its tick into the log. Without new names, an entry of its own does so when
// that frees room in the ring, and when the last name has expired.
uint32_t NamedRequests::poll(uint64_t now_ns) {
  if (!clock_.look(now_ns) || hand_over_.under_way()) return 0;
  const log::RecentNames& recent = c_.state.names().recent();
  const uint64_t left_bytes = recent.ring_bytes_at(clock_.tick());
  if (left_bytes != 0 &&
      room_.for_recent_names(left_bytes) == room_.for_recent_names(recent.ring_bytes()))
    return 0;
  const log::TickPayload payload{.tick = clock_.tick()};
  const Code code = writer_.write_own(log::Kind::noop, std::as_bytes(std::span(&payload, 1)));
  return code == Code::ok ? 1 : 0;  // else the next tick tries again
}

// The answer that the named request at `at` got, or will get. Empty: it is trimmed and forgotten.
std::optional<Token> NamedRequests::answer_at(Position at, std::string_view name) {
  const auto first = c_.state.names().find(name, c_.state.tail().position);
  if (first && first->token.position <= at) return first->token;
  writer_.fan_staging();
  const auto before = c_.state.cursor_at(Position{at.value - 1});
  if (!before) return std::nullopt;
  const log::EntryHeader header = log::load_header(c_.state.ring().at(before->end));
  if (header.kind != static_cast<uint8_t>(log::Kind::repeat)) return Token{Term{header.term}, at};
  log::RepeatPayload repeated{};
  std::memcpy(&repeated, c_.state.ring().at(before->end + log::kHeaderBytes), sizeof repeated);
  return Token{Term{repeated.term}, Position{repeated.position}};
}

// As Appends::retry(), for a request that its own stream sends again.
Code NamedRequests::retry(const SingleAppend& s, std::string_view name, uint32_t crc) {
  const auto verdict = c_.state.streams().judge(s.identity, crc, c_.state.tail().position);
  // A checkpoint keeps only a few entries of each stream, but every name.
  const auto first = c_.state.names().find(name, c_.state.tail().position);
  const bool too_old =
      verdict.code == Code::aged_out ||
      (verdict.code == Code::exists && c_.state.remembered_term_at(verdict.position) == Term{});
  if (too_old && first && first->token.position <= c_.state.trimmed() && same_request(*first, s)) {
    queue_.push_ready({s.tag, Code::ok, first->token.position, first->token.term});
    return Code::exists;
  }
  if (verdict.code != Code::exists) return appends_.retry(s);
  const auto answer = answer_at(verdict.position, name);
  if (!answer) return Code::aged_out;
  const Code code = appends_.retry(at_least_persisted(s));
  if (code == Code::exists) queue_.answer_with(s.tag, *answer);
  return code;
}

Code NamedRequests::write_first(const SingleAppend& s, std::string_view name) {
  const log::Cursor& tail = c_.state.tail();
  c_.state.names().forget(c_.state.committed());
  if (c_.state.names().count(tail.position) >= log::names_max(c_.state.ring().bytes()))
    return Code::no_space;
  const uint64_t position = tail.position.value + 2;
  std::vector<std::byte> record;
  log::put_name(
      {{position, term_.value, position + c_.options.name_entries, log::crc64_of(s.payload),
        static_cast<uint32_t>(s.payload.size()), static_cast<uint32_t>(name.size())},
       name},
      record);
  if (c_.state.format_level() >= log::kRecentNamesLevel) {
    const uint64_t bytes_max = log::recent_names_bytes_max(c_.state.ring().bytes());
    if (!c_.state.names().recent().admits(clock_.tick(), bytes_max)) return Code::again;
    log::put_tick(clock_.tick(), record);
  }
  const Offset end =
      tail.end + log::entry_bytes(record.size()) + log::entry_bytes(s.payload.size());
  // The first name needs more room than other appends. It is refused, because they would wait
  // behind it.
  const uint64_t headroom = room_.headroom_bytes(true);
  if (!room_.fits(end, headroom))
    return c_.state.names().used() || end + headroom <= c_.state.window_end() ? Code::again
                                                                              : Code::no_space;
  if (const Code code = room_.admit(end, 2); code != Code::ok) return code;
  const uint64_t headroom_before = room_.headroom_bytes();
  writer_.write(log::Kind::name, {}, record, false);
  if (room_.headroom_bytes() > headroom_before) room_.forget();
  writer_.write(log::Kind::data, s.identity, s.payload, true);
  appends_.enqueue(s);
  return Code::ok;
}

Code NamedRequests::submit(const SingleAppend& s, std::string_view name) {
  if (name.size() > kRequestNameBytesMax || s.identity.client == 0) return Code::invalid;
  writer_.end_run();
  if (s.payload.size() > c_.options.entry_bytes_max) return Code::too_large;
  const uint32_t crc = log::crc32c(log::kCrcSeed, s.payload.data(), s.payload.size());
  if (!c_.state.streams().is_next(s.identity)) {
    if (const Code code = retry(s, name, crc); code != Code::ok)
      return code == Code::exists ? Code::ok : code;
  }
  if (const Code code = appends_.admit(sizeof(log::RepeatPayload), 1); code != Code::ok)
    return code;
  if (!appends_.in_view(s.view)) return Code::wrong_view;
  if (!appends_.window_open(s.identity.client, 1)) return Code::again;
  const auto first = c_.state.names().find(name, c_.state.tail().position);
  if (!first) return write_first(s, name);
  if (!same_request(*first, s)) {
    // The name is free again if the first request is lost.
    return first->token.position > c_.state.committed() ? Code::again : Code::identity_reused;
  }
  const log::RepeatPayload repeated{first->token.position.value, first->token.term.value, crc, 0};
  queue_.answer_with(s.tag, first->token);
  writer_.write(log::Kind::repeat, s.identity, std::as_bytes(std::span(&repeated, 1)), true);
  appends_.enqueue(at_least_persisted(s));
  return Code::ok;
}

}  // namespace caisson::replication
