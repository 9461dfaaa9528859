// SPDX-License-Identifier: BSD-3-Clause
// How a leader takes named requests (R49). The first request with a name is a batch of two entries:
// the name, and the request. A later one becomes a repeat entry, which readers do not see. That
// entry uses up the sequence number of the request, so that its stream has no gap. It also follows
// the first request in the log, so it reaches a durability level only after that one.
#include <cstring>

#include "core/replication/leader_writing.hpp"

namespace caisson::replication {

namespace {

bool same_request(const log::NameRecord& first, const SingleAppend& s) {
  return first.payload_bytes == s.payload.size() && first.payload_crc64 == log::crc64_of(s.payload);
}

// The answer to a repeat does not name its own entry. So its client could not wait for that entry
// later (Appender::make_durable).
SingleAppend at_least_persisted(SingleAppend s) {
  s.level = std::max(s.level, Durability::persisted);
  return s;
}

}  // namespace

// Room for two checkpoints of the names, as there is for the streams.
uint64_t Leader::headroom(bool with_names) const {
  return kHeadroomBytes + checkpoint_bytes_max() * (with_names ? 2 : 1);
}

// A node takes an entry of an unknown kind for the end of its log. So the first name is written
// only after every member has said that it reads names. From then on no other node is admitted or
// attached, and later leaders need not ask again.
ReplicaSet Leader::without_names() const {
  if (c_.state.names().used()) return {};
  return (c_.membership().members() | c_.state.possible_voters()) - c_.reads_names -
         just(c_.options.self);
}

// A node that was taken back to a release without names must neither lead nor vote. A leader still
// takes its reply, to report it.
bool Leader::heeds(ReplicaId from, const control::Message& message) const {
  if (!c_.state.names().used() || c_.reads_names.has(from)) return true;
  return !std::holds_alternative<control::Seal>(message) &&
         (active_ || !std::holds_alternative<control::SealReply>(message));
}

Code Leader::expect_names_readable() const {
  const ReplicaSet missing = without_names();
  if (missing.empty()) return Code::ok;
  // A member may not have answered this leader's seal yet.
  const bool early =
      (missing & attached()).empty() && tend_ns_ < begun_ns_ + c_.options.quorum_patience_ns;
  return early ? Code::again : Code::unsupported;
}

// The answer that the named request at `at` got, or will get. Empty: it is trimmed and forgotten.
std::optional<Token> Leader::answer_at(Position at, std::string_view name) {
  const log::NameRecord* const first = c_.state.names().find(name, c_.state.tail().position);
  if (first != nullptr && first->position <= at.value)
    return Token{Term{first->term}, Position{first->position}};
  fan_staging();
  const auto before = c_.state.cursor_at(Position{at.value - 1});
  if (!before) return std::nullopt;
  const log::EntryHeader header = log::load_header(c_.state.ring().at(before->end));
  if (header.kind != static_cast<uint8_t>(log::Kind::repeat)) return Token{Term{header.term}, at};
  log::RepeatPayload repeated{};
  std::memcpy(&repeated, c_.state.ring().at(before->end + log::kHeaderBytes), sizeof repeated);
  return Token{Term{repeated.term}, Position{repeated.position}};
}

// As repeat(), for a request that its own stream sends again.
Code Leader::retry_named(const SingleAppend& s, std::string_view name, uint32_t crc) {
  const auto verdict = c_.state.streams().judge(s.identity, crc, c_.state.tail().position);
  // A checkpoint keeps only a few entries of each stream, but every name.
  const log::NameRecord* const first = c_.state.names().find(name, c_.state.tail().position);
  if (verdict.code == Code::aged_out && first != nullptr &&
      first->position <= c_.state.trimmed().value && same_request(*first, s)) {
    queue_.push_ready({s.tag, Code::ok, Position{first->position}, Term{first->term}});
    return Code::exists;
  }
  if (verdict.code != Code::exists) return repeat(s);
  const auto answer = answer_at(verdict.position, name);
  if (!answer) return Code::aged_out;
  const Code code = repeat(at_least_persisted(s));
  if (code == Code::exists) answers_[s.tag] = *answer;
  return code;
}

void Leader::write_request(log::Kind kind, const SingleAppend& s,
                           std::span<const std::byte> payload) {
  log::EntryHeader header = next_header(kind, payload.size(), true);
  header.client = s.identity.client;
  header.sequence = s.identity.sequence;
  header.incarnation = s.identity.incarnation;
  write_entry(header, payload);
  enqueue(s);
}

Code Leader::write_first(const SingleAppend& s, std::string_view name) {
  const log::Cursor& tail = c_.state.tail();
  if (const Code code = expect_names_readable(); code != Code::ok) return code;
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
  const Offset end =
      tail.end + log::entry_bytes(record.size()) + log::entry_bytes(s.payload.size());
  // The first name needs more room than other appends. It is refused, because they would wait
  // behind it.
  if (!room_for(end, headroom(true)))
    return c_.state.names().used() || end + headroom(true) <= c_.state.window_end()
               ? Code::again
               : Code::no_space;
  if (const Code code = admit_end(end, 2); code != Code::ok) return code;
  if (std::exchange(headroom_bytes_, headroom(true)) != headroom(true)) limit_ = Offset{0};
  log::EntryHeader header = next_header(log::Kind::name, record.size(), false);
  write_entry(header, record);
  write_request(log::Kind::data, s, s.payload);
  return Code::ok;
}

Code Leader::submit_named(const SingleAppend& s, std::string_view name) {
  if (name.empty() || name.size() > kRequestNameBytesMax || s.identity.client == 0)
    return Code::invalid;
  run_left_ = 0;
  if (!serving()) return Code::not_leader;
  if (s.payload.size() > c_.options.entry_bytes_max) return Code::too_large;
  const uint32_t crc = log::crc32c(log::kCrcSeed, s.payload.data(), s.payload.size());
  if (!c_.state.streams().is_next(s.identity)) {
    if (const Code code = retry_named(s, name, crc); code != Code::ok)
      return code == Code::exists ? Code::ok : code;
  }
  if (const Code code = admit(sizeof(log::RepeatPayload), 1); code != Code::ok) return code;
  if (s.view.value != 0 && s.view.value != view_) return Code::wrong_view;
  if (!window_open(s.identity.client, 1)) return Code::again;
  const log::NameRecord* const first = c_.state.names().find(name, c_.state.tail().position);
  if (first == nullptr) return write_first(s, name);
  if (!same_request(*first, s)) {
    // The name is free again if the first request is lost.
    return first->position > c_.state.committed().value ? Code::again : Code::identity_reused;
  }
  const log::RepeatPayload repeated{first->position, first->term, crc, 0};
  answers_[s.tag] = {Term{first->term}, Position{first->position}};
  write_request(log::Kind::repeat, at_least_persisted(s), std::as_bytes(std::span(&repeated, 1)));
  return Code::ok;
}

void Leader::answer_repeats(std::span<Resolution> resolved) {
  for (Resolution& each : resolved) {
    const auto answer = answers_.find(each.tag);
    if (answer == answers_.end() || each.code == Code::indefinite) continue;
    if (each.code == Code::ok) {
      each.position = answer->second.position;
      each.term = answer->second.term;
    }
    answers_.erase(answer);
  }
}

}  // namespace caisson::replication
