// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/appends.hpp"

#include <algorithm>
#include <ranges>
#include <string>

namespace caisson::replication {

namespace {

// Every leader that has served has an entry in the log. The terms before the ring are not known, so
// they count as those of other replicas.
Term first_unbroken_term(const log::LogState& state, Term term) {
  for (const log::TermRun& run : state.terms() | std::views::reverse) {
    if (owner(run.term) != owner(term)) return term;
    term = run.term;
  }
  const Term trimmed = state.trim_cursor().term;
  return owner(trimmed) == owner(term) ? trimmed : term;
}

}  // namespace

Appends::Appends(Context& context, Term term, AppendQueue& queue, CommitCounter& counter,
                 const StandbyLimit& standbys, RingRoom& room, Writer& writer, Trimmer& trimmer,
                 const HandOver& hand_over)
    : c_(context),
      term_(term),
      leads_since_(first_unbroken_term(context.state, term)),
      queue_(queue),
      counter_(counter),
      standbys_(standbys),
      room_(room),
      writer_(writer),
      trimmer_(trimmer),
      hand_over_(hand_over),
      staged_payload_max_(
          std::min<uint64_t>(context.options.entry_bytes_max, Writer::kStagedPayloadMax)) {}

void Appends::enqueue(const SingleAppend& s) {
  const log::Cursor& tail = c_.state.tail();
  if (s.level == Durability::volatile_) [[unlikely]] {
    queue_.push_ready({s.tag, Code::ok, tail.position, term_});
  } else {
    queue_.push(s.level, s.tag, tail.position, tail.end + s.following_bytes);
  }
}

Code Appends::admit(uint64_t payload_bytes, uint32_t entries) {
  writer_.end_run();
  if (!counter_.serving()) return Code::not_leader;
  if (payload_bytes > c_.options.entry_bytes_max) return Code::too_large;
  if (writer_.claim_open() || hand_over_.under_way() ||
      queue_.waiting() + entries > c_.options.outstanding_max)
    return Code::again;
  const Offset end = c_.state.tail().end + log::entry_bytes(payload_bytes);
  return room_.admit(end, entries);
}

// The end of the batch that has the entry at `p`; the tail if that entry cannot be read.
Offset Appends::end_of_batch_at(Position p) {
  if (walked_.first <= p && p <= walked_.last) return walked_.end;
  const Offset tail = c_.state.tail().end;
  const auto before = c_.state.cursor_at(Position{p.value - 1});
  Offset at = before.has_value() ? before->end : tail;
  for (Position last = p; at < tail; last = last + 1) {
    const log::EntryHeader header = log::load_header(c_.state.ring().at(at));
    if (!log::header_sound(header)) break;
    at = at + log::entry_bytes(header.payload_bytes);
    if ((header.flags & log::kFlagBatchEnd) == 0) continue;
    walked_ = {p, last, std::min(at, tail)};
    return walked_.end;
  }
  return tail;
}

Code Appends::retry(const SingleAppend& s) {
  // Wait until this client's newest session entry is committed. It may still be rolled back, so it
  // must not decide about an append. The table can roll back only one session per client.
  if (c_.state.streams().session_position(s.identity.client) > c_.state.committed()) {
    return Code::again;
  }
  const uint32_t crc = log::crc32c(log::kCrcSeed, s.payload.data(), s.payload.size());
  const auto verdict = c_.state.streams().judge(s.identity, crc, c_.state.tail().position);
  if (verdict.code != Code::exists || !s.resolves) return verdict.code;
  // A retry is never appended again. It waits for the fate of the original entry (P20).
  const bool reached = verdict.position <= c_.state.committed() || s.level == Durability::volatile_;
  const Token original{c_.state.remembered_term_at(verdict.position), verdict.position};
  // A position without its term is no token. It would not show a set-back to a reader.
  if (original.term == Term{}) return Code::aged_out;
  if (reached && s.level != Durability::all) {
    queue_.push_ready({s.tag, Code::ok, original.position, original.term});
  } else {
    writer_.fan_staging();  // end_of_batch_at() reads the ring
    const bool waits_for_commit = s.level == Durability::persisted;
    const Offset end = waits_for_commit ? Offset{} : end_of_batch_at(verdict.position);
    queue_.push_duplicate(s.level, s.tag, original, end);
  }
  return Code::exists;
}

// Answers a retry that has met `refusal` before it was compared with the log.
Code Appends::recognise(const SingleAppend& s, Code refusal) {
  const bool unjudged =
      refusal == Code::again || refusal == Code::held || refusal == Code::wrong_view;
  if (!unjudged || !counter_.serving() || c_.state.streams().is_next(s.identity)) return refusal;
  const Code code = retry(s);
  return code == Code::exists ? Code::ok : code == Code::stale_stream ? code : refusal;
}

// Makes all checks of an append, and begins a run after it if it can. exists: an earlier append of
// the same entry resolves it.
Code Appends::check(const SingleAppend& s) {
  if (const Code code = admit(s.payload.size(), 1); code != Code::ok) {
    // A retry of an entry in the log adds nothing that a standby could miss, so it is not held.
    const bool known = code == Code::held && s.identity.client != 0 && retry(s) == Code::exists;
    return known ? Code::exists : code;
  }
  if (!in_view(s.view)) return Code::wrong_view;
  const uint64_t client = s.identity.client;
  if (client == 0) return Code::ok;
  const bool next = c_.state.streams().is_next(s.identity);
  if (!next) {
    if (const Code code = retry(s); code != Code::ok) return code;
  }
  if (next && window_open(client, batch_max())) {
    const uint64_t room = c_.options.outstanding_max - queue_.waiting();
    writer_.begin_run({client, s.identity.incarnation, s.identity.sequence + 1},
                      static_cast<uint32_t>(std::min<uint64_t>(batch_max(), room)) - 1);
    return Code::ok;
  }
  // For the entries of a batch, admit_batch() has checked that they can be rolled back.
  const bool single = s.batch_end && c_.state.tail().position == c_.state.batch_tail().position;
  return single && !window_open(client, 1) ? Code::again : Code::ok;
}

// True if the last check() holds for this append, too.
inline bool Appends::continues_run(const SingleAppend& s, uint64_t payload_max) const {
  const Offset end = c_.state.tail().end + log::entry_bytes(s.payload.size());
  return writer_.run_left(s.identity) != 0 && s.view.value == 0 &&
         s.payload.size() <= payload_max && end <= room_.sure_end();
}

Code Appends::submit_one(const SingleAppend& s) {
  if (continues_run(s, staged_payload_max_)) [[likely]] {
    writer_.write_run({&s.payload, 1}, false, s.batch_end);
  } else if (continues_run(s, c_.options.entry_bytes_max)) {
    writer_.write_large_in_run(s.payload, s.batch_end);
  } else {
    if (const Code code = check(s); code != Code::ok) {
      return code == Code::exists ? Code::ok : code;
    }
    writer_.write(log::Kind::data, s.identity, s.payload, s.batch_end);
  }
  if (s.resolves) enqueue(s);
  writer_.stream();
  return Code::ok;
}

uint32_t Appends::room(const EntryIdentity& next, uint64_t payload_bytes) const {
  const Offset end = c_.state.tail().end;
  if (end >= room_.sure_end() || payload_bytes > staged_payload_max_) return 0;
  const uint64_t fit = (room_.sure_end() - end) / log::entry_bytes(payload_bytes);
  return static_cast<uint32_t>(std::min<uint64_t>(writer_.run_left(next), fit));
}

// Takes the singles from index `from` on that need no new checks, and returns their number.
uint32_t Appends::submit_run(const Submission& s, uint32_t from) {
  const SingleAppend first = SingleAppend::of(s, from);
  if (s.level != Durability::persisted || !continues_run(first, staged_payload_max_)) return 0;
  const Payloads rest = s.payloads.subspan(from);
  const size_t most = std::min<size_t>(rest.size(), writer_.run_left(first.identity));
  Offset end = c_.state.tail().end;
  uint32_t count = 0;
  for (; count < most && rest[count].size() <= staged_payload_max_; ++count) {
    end = end + log::entry_bytes(rest[count].size());
    if (end > room_.sure_end()) break;
  }
  const Position position = c_.state.tail().position + 1;
  writer_.write_run(rest.first(count), true, true);
  queue_.push_run(first.tag, position, count);
  writer_.stream();
  return count;
}

Taken Appends::submit(const Submission& s) {
  if (s.grouping != Grouping::singles) return submit_batch(s);
  uint32_t taken = 0;
  while (taken < s.payloads.size()) {
    if (const uint32_t count = submit_run(s, taken); count != 0) {
      taken += count;
      continue;
    }
    const SingleAppend one = SingleAppend::of(s, taken);
    Code code = submit_one(one);
    if (code != Code::ok && s.may_be_retry) code = recognise(one, code);
    if (code != Code::ok) return {taken, code};
    ++taken;
  }
  return {taken};
}

Taken Appends::submit_batch(const Submission& batch) {
  uint64_t bytes = 0;
  bool small = true;
  for (const auto& payload : batch.payloads) {
    if (payload.size() > c_.options.entry_bytes_max) return {0, Code::too_large};
    bytes += payload.size();
    small = small && payload.size() <= staged_payload_max_;
  }
  const auto count = static_cast<uint32_t>(batch.payloads.size());
  const bool once = batch.grouping == Grouping::batch_resolved_once;
  const Code admitted = admit_batch(batch.identity.client, count, bytes);
  // admit_batch() has made all other checks of check() for the whole batch.
  const bool usual = admitted == Code::ok && once && small;
  if (usual && in_view(batch.view) && c_.state.streams().is_next(batch.identity)) [[likely]] {
    writer_.begin_run(batch.identity, count);
    writer_.write_run(batch.payloads, false, true);
    enqueue(SingleAppend::of(batch, 0));
    writer_.stream();
    return {count};
  }
  uint64_t following_bytes = 0;
  for (const auto& payload : batch.payloads) following_bytes += log::entry_bytes(payload.size());
  for (uint32_t i = 0; i < count; ++i) {
    SingleAppend one = SingleAppend::of(batch, i);
    following_bytes -= log::entry_bytes(one.payload.size());
    one.following_bytes = following_bytes;
    one.batch_end = i + 1 == count;
    one.resolves = one.batch_end || !once;
    if (once) one.tag = batch.tag;
    // Of new entries, only the first can be refused, because all have the same view.
    Code code = admitted == Code::ok ? submit_one(one) : admitted;
    if (code != Code::ok && batch.may_be_retry) code = recognise(one, code);
    if (code != Code::ok) return {i, code};
  }
  return {count};
}

Taken Appends::submit_now(const Submission& submission, uint64_t now_ns) {
  const SingleAppend s = SingleAppend::of(submission, 0);
  // The usual append enters the queue only if it does not commit at once.
  const bool usual = s.level == Durability::persisted && queue_.waiting() == 0 &&
                     continues_run(s, staged_payload_max_);
  if (usual) [[likely]] {
    writer_.write_run({&s.payload, 1}, true, true);
  } else if (const Taken taken = submit(submission); taken.count == 0) {
    return taken;
  }
  const bool sound = !c_.region.poisoned();
  if (sound) [[likely]] {
    writer_.flush();
    counter_.take_completions(now_ns);
    for (uint32_t looks = s.level == Durability::persisted ? c_.options.commit_looks : 0;
         looks != 0 && counter_.marks().committed != c_.state.tail().position; --looks) {
      counter_.take_completions(now_ns);
    }
  }
  Position done;
  if (!usual) {
    if (sound) done = queue_.take_only(s.level, s.tag, counter_.marks());
  } else if (counter_.marks().committed == c_.state.tail().position) [[likely]] {
    done = counter_.marks().committed;
  } else {
    enqueue(s);
  }
  return {1, Code::ok, {term_, done}};
}

// ok: the next `count` entries of `client` are not refused with `again`.
Code Appends::admit_batch(uint64_t client, uint32_t count, uint64_t payload_bytes) {
  // Each entry may need a header and one line of padding.
  const uint64_t bytes =
      payload_bytes + uint64_t{count} * (log::kHeaderBytes + log::kEntryAlignBytes);
  if (bytes > c_.state.ring().bytes() / 4 ||
      count > std::min(batch_max(), c_.options.outstanding_max)) {
    return Code::too_large;
  }
  if (const Code code = admit(0, count); code != Code::ok) return code;
  const log::StreamTable& streams = c_.state.streams();
  if (streams.window_full(client, c_.state.committed(), count) ||
      streams.session_position(client) > c_.state.committed()) {
    return Code::again;
  }
  return room_.admit(c_.state.tail().end + bytes, count);
}

Code Appends::open_stream(const StreamOpening& opening, uint64_t tag) {
  const auto [client, resume, told_incarnation, told_sequence] = opening;
  if (const Code code = admit(sizeof(log::SessionPayload), 1); code != Code::ok) return code;
  log::StreamTable& streams = c_.state.streams();
  const auto now = streams.find(client);
  // No client can have reached this incarnation, and the next one would overflow.
  constexpr uint32_t kIncarnationMax = 1U << 31;
  if (client == 0 || told_incarnation > kIncarnationMax) return Code::invalid;
  if (now.incarnation == 0 && streams.full()) {
    // The table is full. The next checkpoint forgets the streams that have been silent longest, if
    // all their entries are committed.
    if (!c_.state.checkpoint_pending() && trimmer_.write_checkpoint() == Code::too_large) {
      return Code::too_large;
    }
    return Code::again;
  }
  // The entries of an unknown client may have been forgotten, so it cannot resume.
  if (now.incarnation == 0 && resume && streams.may_have_forgotten(client)) return Code::aged_out;
  // Only one uncommitted session per client, because the table can roll back only the last one.
  if (streams.session_position(client) > c_.state.committed()) return Code::again;
  log::SessionPayload payload{};
  payload.previous_last_sequence = now.last_sequence;
  payload.previous_incarnation = now.incarnation;
  payload.resume = resume ? 1 : 0;
  if (const Code code = streams.missing(client, told_incarnation, told_sequence, payload);
      code != Code::ok) {
    return code;
  }
  const uint32_t before = now.incarnation == 0 ? streams.floor() : now.incarnation;
  const EntryIdentity session{client, std::max(before, told_incarnation) + 1,
                              resume ? now.last_sequence : 0};
  write_for(session, log::Kind::session, std::as_bytes(std::span(&payload, 1)), tag);
  return Code::ok;
}

Code Appends::take_apologies(uint64_t client, Position through, uint64_t tag) {
  if (const Code code = admit(sizeof(log::ReceiptPayload), 1); code != Code::ok) return code;
  if (client == 0) return Code::invalid;
  const log::ReceiptPayload payload{through.value};
  write_for({client, 0, 0}, log::Kind::receipt, std::as_bytes(std::span(&payload, 1)), tag);
  return Code::ok;
}

// Appends an entry of the engine itself for a request of a client.
void Appends::write_for(const EntryIdentity& identity, log::Kind kind, Payload payload,
                        uint64_t tag) {
  writer_.write(kind, identity, payload, true);
  queue_.push(Durability::persisted, tag, c_.state.tail().position, c_.state.tail().end);
}

Result<Claim> Appends::claim(uint32_t payload_bytes, uint64_t now_ns) {
  if (const Code code = admit(payload_bytes, 1); code != Code::ok) return refused_claim(code);
  return writer_.open_claim(payload_bytes, now_ns);
}

Code Appends::submit_claim(const Claim& claim, const Submission& submission) {
  const SingleAppend s = SingleAppend::of(submission, 0);
  if (!writer_.is_open(claim) || fences(submission)) return Code::fenced;
  if (s.payload.size() > writer_.claimed_bytes()) return Code::too_large;
  if (!window_open(s.identity.client, 1)) return Code::again;
  // The standbys may have fallen behind while the claim was open.
  const Offset claimed_end = c_.state.tail().end + log::entry_bytes(s.payload.size());
  if (const Code code = standbys_.ask(claimed_end, 1); code != Code::ok) return code;
  if (!in_view(s.view) || (s.identity.client != 0 && !c_.state.streams().is_next(s.identity))) {
    writer_.withdraw_claim();
    return in_view(s.view) ? Code::broken_stream : Code::wrong_view;
  }
  writer_.write_claimed(s.identity, s.payload.size());
  enqueue(s);
  writer_.stream();
  return Code::ok;
}

}  // namespace caisson::replication
