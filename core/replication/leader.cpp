// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader.hpp"

#include <algorithm>
#include <cstring>

#include "core/log/run_writer.hpp"
#include "core/replication/leader_writing.hpp"

namespace caisson::replication {

Leader::Leader(Context& context, Follower& follower, Mender& mender)
    : c_(context),
      follower_(follower),
      mender_(mender),
      queue_(context.options.outstanding_max),
      records_(context.options.outstanding_max),
      run_payload_max_(std::min<uint64_t>(context.options.entry_bytes_max, kStagedPayloadMax)) {}

// ---- Terms ----

void Leader::begin(Term term, uint64_t nonce, uint64_t now_ns) {
  active_ = true;
  term_ = term;
  nonce_ = nonce;
  staged_ = 0;
  fanned_end_ = handed_end_ = own_placed_ = own_persisted_ = c_.state.tail().end;
  limit_ = room_end_ = fanned_end_;
  standby_now_ns_ = now_ns;
  milestones_.begin();
  in_sync_ = {};
  peers_ = {};
  followers_ = departed_ = returning_ = anew_ = {};
  births_ = {};
  successor_ = last_successor_ = ReplicaId{};
  follow_view();
  // The candidate has just sent `Seal` to every peer, so it is not repeated at once.
  for (Peer& peer : peers_) peer.retry_ns = now_ns + c_.options.retry_ns;
  follower_.set_leading(true);
  record_head_ = record_tail_ = record_replicated_ = 0;
  committed_cursor_ = {};
  replicated_ = c_.state.committed();
  marks_ = {};
  claim_open_ = false;
  run_left_ = 0;
  trim_to_ = c_.state.trimmed();
  trim_wish_ = Position{0};
  told_committed_ = told_trim_ = Position{0};
  told_ = {};
  posted_ns_ = alive_ns_ = now_ns;
  begun_ns_ = now_ns;
  headroom_bytes_ = headroom(c_.state.names().used());
  tend_ns_ = tended_ns_ = 0;
  mend_ns_ = 0;
  rotten_ = false;
  catch_up_allowance_ = 0;
  allowed_ns_ = now_ns;
  allowed_end_ = fanned_end_;
  trim_holder_ = ReplicaId{};
}

Code Leader::start() {
  const log::TermStartPayload payload{c_.random.next(), c_.state.tail().position.value,
                                      c_.state.tail().term.value, view_, 0};
  return append_own(log::Kind::term_start, std::as_bytes(std::span(&payload, 1)));
}

Code Leader::append_own(log::Kind kind, std::span<const std::span<const std::byte>> parts) {
  run_left_ = 0;
  // The bytes after the tail are lent to an application, or belong to the rest of a batch.
  if (claim_open_ || c_.state.tail() != c_.state.batch_tail()) return Code::again;
  uint64_t bytes = 0;
  for (const auto part : parts) bytes += log::entry_bytes(part.size());
  if (!room_for(c_.state.tail().end + bytes, 0)) return Code::again;
  for (size_t i = 0; i < parts.size(); ++i) {
    log::EntryHeader header = next_header(kind, parts[i].size(), i + 1 == parts.size());
    write_entry(header, parts[i]);
  }
  flush();
  return Code::ok;
}

void Leader::step_down() {
  if (!active_) return;
  active_ = false;
  run_left_ = 0;
  for_each(followers_, [&](ReplicaId id) { c_.endpoint.detach(id); });
  in_sync_ = {};
  c_.endpoint.revoke_claims();
  claim_open_ = false;
  fan_staging();
  c_.endpoint.complete_through({}, true, fanned_end_);
  follower_.set_leading(false);
  queue_.step_down(term_, marks_);
  if (rotten_) (void)follower_.confess();
}

// ---- Placing ----

inline void Leader::fan(std::span<const std::byte> entries) {
  c_.endpoint.fan_out(in_sync_, fanned_end_, entries.data(), entries.size());
  fanned_end_ = fanned_end_ + entries.size();
  ++posts_;
}

void Leader::fan_staging() {
  if (staged_ == 0) return;
  fan({staging_, staged_});
  staged_ = 0;
}

void Leader::flush() {
  if (!active_) return;
  fan_staging();
  if (fanned_end_ == handed_end_ || c_.state.tail() != c_.state.batch_tail()) return;
  if (record_tail_ - record_head_ == records_.size()) return;
  c_.endpoint.complete_through(in_sync_, true, fanned_end_);
  handed_end_ = fanned_end_;
  for_each(in_sync_, [&](ReplicaId id) { peers_[id.value].posted = fanned_end_; });
  const log::Cursor& tail = c_.state.tail();
  // Field by field. The compiler would build the whole on the stack and read it in larger pieces,
  // which waits for the stores to the rings.
  Record& last = record(record_tail_++);
  last.end = tail.end;
  last.position = tail.position;
  last.chain = tail.chain;
}

// ---- Admission ----

Offset Leader::room_of(const Peer& peer) const {
  const Offset by_head = peer.head + c_.state.ring().bytes();
  const Offset by_validation = peer.validated_end + c_.options.unvalidated_bytes_max;
  return std::min(by_head, by_validation);
}

void Leader::refresh_limit() {
  room_end_ = c_.state.window_end();
  for_each(in_sync_, [&](ReplicaId id) {
    Peer& peer = peers_[id.value];
    (void)read_cell(id, peer);
    room_end_ = std::min(room_end_, room_of(peer));
  });
  limit_ = room_end_;
  if (standbys_.empty()) return;
  const Offset end = standby_end();
  if (end < limit_ && limit_ - end > headroom_bytes_) limit_ = end + headroom_bytes_;
}

bool Leader::room_for(Offset end, uint64_t headroom) {
  if (end + headroom <= room_end_) return true;
  refresh_limit();
  return end + headroom <= room_end_;
}

// Returns ok if the log may grow to `end` by appends of clients.
Code Leader::admit_end(Offset end, uint32_t entries) {
  if (end + headroom_bytes_ <= limit_) return Code::ok;
  refresh_limit();
  return end + headroom_bytes_ <= room_end_ ? ask_standbys(end, entries) : Code::again;
}

Code Leader::admit(uint64_t payload_bytes, uint32_t entries) {
  run_left_ = 0;
  if (!serving()) return Code::not_leader;
  if (payload_bytes > c_.options.entry_bytes_max) return Code::too_large;
  if (claim_open_ || successor_.value != 0 ||
      queue_.waiting() + entries > c_.options.outstanding_max)
    return Code::again;
  const Offset end = c_.state.tail().end + log::entry_bytes(payload_bytes);
  return admit_end(end, entries);
}

Code Leader::repeat(const SingleAppend& s) {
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
  if (reached && s.level != Durability::all) {
    queue_.push_ready({s.tag, Code::ok, verdict.position, c_.state.term_at(verdict.position)});
  } else {
    fan_staging();  // cursor_at() reads the ring
    const auto cursor = c_.state.cursor_at(verdict.position);
    const Offset end = cursor.has_value() ? cursor->end : c_.state.tail().end;
    queue_.push_duplicate(s.level, s.tag, verdict.position, end);
  }
  return Code::exists;
}

// Answers a retry that has met `refusal` before it was compared with the log.
Code Leader::recognise(const SingleAppend& s, Code refusal) {
  const bool unjudged =
      refusal == Code::again || refusal == Code::held || refusal == Code::wrong_view;
  if (!unjudged || !serving() || c_.state.streams().is_next(s.identity)) return refusal;
  const Code code = repeat(s);
  return code == Code::exists ? Code::ok : code == Code::stale_stream ? code : refusal;
}

// Makes all checks of a submission. exists: an earlier append of the same entry resolves it.
Code Leader::begin_run(const SingleAppend& s) {
  if (const Code code = admit(s.payload.size(), 1); code != Code::ok) {
    // A retry of an entry in the log adds nothing that a standby could miss, so it is not held.
    const bool known = code == Code::held && s.identity.client != 0 && repeat(s) == Code::exists;
    return known ? Code::exists : code;
  }
  if (s.view.value != 0 && s.view.value != view_) return Code::wrong_view;
  const uint64_t client = s.identity.client;
  if (client == 0) return Code::ok;
  const bool next = c_.state.streams().is_next(s.identity);
  if (!next) {
    if (const Code code = repeat(s); code != Code::ok) return code;
  }
  if (next && window_open(client, batch_max())) {
    run_next_ = s.identity;
    const uint64_t room = c_.options.outstanding_max - queue_.waiting();
    run_left_ = static_cast<uint32_t>(std::min<uint64_t>(batch_max(), room));
    return Code::ok;
  }
  // For the entries of a batch, admit_batch() has checked that they can be rolled back.
  const bool single = s.batch_end && c_.state.tail().position == c_.state.batch_tail().position;
  return single && !window_open(client, 1) ? Code::again : Code::ok;
}

// True if the checks of the last begin_run() hold for this submission, too.
inline bool Leader::continues_run(const SingleAppend& s, uint64_t payload_max) const {
  const Offset end = c_.state.tail().end + log::entry_bytes(s.payload.size());
  return run_left_ != 0 && s.identity == run_next_ && s.view.value == 0 &&
         s.payload.size() <= payload_max && end + headroom_bytes_ <= limit_;
}

// Appends the next entries of the run. The flags say which of them end a batch.
inline void Leader::write_run(const Payloads& payloads, bool each_ends, bool last_ends) {
  log::RunWriter run(c_.state, view_, run_next_);
  for (const auto& payload : payloads) {
    run.write(staging_ + staged_, payload,
              each_ends || (last_ends && &payload == &payloads.back()));
    staged_ += log::entry_bytes(payload.size());
    if (staged_ >= kFanBytes) fan_staging();
  }
  run.finish(last_ends);
  if (queue_.waiting() == 0 && last_ends) fan_staging();
  run_left_ -= static_cast<uint32_t>(payloads.size());
  run_next_.sequence += payloads.size();
}

Code Leader::submit_one(const SingleAppend& s) {
  if (continues_run(s, run_payload_max_)) [[likely]] {
    write_run({&s.payload, 1}, false, s.batch_end);
  } else if (continues_run(s, c_.options.entry_bytes_max)) {
    write_large_in_run(s.payload, s.batch_end);
  } else {
    if (const Code code = begin_run(s); code != Code::ok) {
      return code == Code::exists ? Code::ok : code;
    }
    log::EntryHeader header = next_header(log::Kind::data, s.payload.size(), s.batch_end);
    header.client = s.identity.client;
    header.sequence = s.identity.sequence;
    header.incarnation = s.identity.incarnation;
    write_entry(header, s.payload);
    if (run_left_ != 0) {
      --run_left_;
      ++run_next_.sequence;
    }
  }
  if (s.resolves) enqueue(s);
  return Code::ok;
}

uint32_t Leader::room(const EntryIdentity& next, uint64_t payload_bytes) const {
  const Offset end = c_.state.tail().end + headroom_bytes_;
  if (next != run_next_ || end >= limit_ || payload_bytes > run_payload_max_) return 0;
  return static_cast<uint32_t>(
      std::min<uint64_t>(run_left_, (limit_ - end) / log::entry_bytes(payload_bytes)));
}

// Takes the singles from index `from` on that need no new checks, and returns their number.
uint32_t Leader::submit_run(const Submission& s, uint32_t from) {
  const SingleAppend first = append_of(s, from);
  if (s.level != Durability::persisted || !continues_run(first, run_payload_max_)) return 0;
  const Payloads rest = s.payloads.subspan(from);
  const size_t most = std::min<size_t>(rest.size(), run_left_);
  Offset end = c_.state.tail().end + headroom_bytes_;
  uint32_t count = 0;
  for (; count < most && rest[count].size() <= run_payload_max_; ++count) {
    end = end + log::entry_bytes(rest[count].size());
    if (end > limit_) break;
  }
  const Position position = c_.state.tail().position + 1;
  write_run(rest.first(count), true, true);
  queue_.push_run(first.tag, position, count);
  return count;
}

Taken Leader::submit(const Submission& s) {
  if (s.grouping != Grouping::singles) return submit_batch(s);
  if (!s.name.empty()) [[unlikely]] {
    const Code code = submit_named(append_of(s, 0), s.name);
    return {code == Code::ok ? 1U : 0U, code};
  }
  uint32_t taken = 0;
  while (taken < s.payloads.size()) {
    if (const uint32_t count = submit_run(s, taken); count != 0) {
      taken += count;
      continue;
    }
    const SingleAppend one = append_of(s, taken);
    Code code = submit_one(one);
    if (code != Code::ok && s.may_be_retry) code = recognise(one, code);
    if (code != Code::ok) return {taken, code};
    ++taken;
  }
  return {taken};
}

Taken Leader::submit_batch(const Submission& batch) {
  uint64_t bytes = 0;
  bool small = true;
  for (const auto& payload : batch.payloads) {
    if (payload.size() > c_.options.entry_bytes_max) return {0, Code::too_large};
    bytes += payload.size();
    small = small && payload.size() <= run_payload_max_;
  }
  const auto count = static_cast<uint32_t>(batch.payloads.size());
  const bool once = batch.grouping == Grouping::batch_resolved_once;
  const Code admitted = admit_batch(batch.identity.client, count, bytes);
  // admit_batch() has made all other checks of begin_run() for the whole batch.
  const bool in_view = batch.view.value == 0 || batch.view.value == view_;
  const bool usual = admitted == Code::ok && once && small;
  if (usual && in_view && c_.state.streams().is_next(batch.identity)) [[likely]] {
    run_next_ = batch.identity;
    run_left_ = count;
    write_run(batch.payloads, false, true);
    enqueue(append_of(batch, 0));
    return {count};
  }
  for (uint32_t i = 0; i < count; ++i) {
    SingleAppend one = append_of(batch, i);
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

Taken Leader::submit_now(const Submission& submission, uint64_t now_ns) {
  const SingleAppend s = append_of(submission, 0);
  // The usual append enters the queue only if it does not commit at once.
  const bool named = !submission.name.empty();
  const bool usual = s.level == Durability::persisted && queue_.waiting() == 0 && !named &&
                     continues_run(s, run_payload_max_);
  if (usual) [[likely]] {
    write_run({&s.payload, 1}, true, true);
  } else if (const Taken taken = submit(submission); taken.count == 0 || named) {
    return taken;
  }
  const bool sound = !c_.region.poisoned();
  if (sound) [[likely]] {
    flush();
    reap(now_ns);
    if (c_.options.commit_idle_ns == 0) tell_commit(now_ns);  // the next turn may be far away
  }
  Position done;
  if (!usual) {
    if (sound) done = queue_.take_only(s.level, s.tag, marks_);
  } else if (marks_.committed == c_.state.tail().position) [[likely]] {
    done = marks_.committed;
  } else {
    enqueue(s);
  }
  return {1, Code::ok, {term_, done}};
}

// ok: the next `count` entries of `client` are not refused with `again`.
Code Leader::admit_batch(uint64_t client, uint32_t count, uint64_t payload_bytes) {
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
  return admit_end(c_.state.tail().end + bytes, count);
}

Code Leader::open_stream(const StreamOpening& opening, uint64_t tag) {
  const auto [client, resume, told_incarnation, told_sequence] = opening;
  if (const Code code = admit(sizeof(log::SessionPayload), 1); code != Code::ok) return code;
  log::StreamTable& streams = c_.state.streams();
  const auto now = streams.find(client);
  // No client can have reached this incarnation, and the next one would overflow.
  if (client == 0 || told_incarnation > kIncarnationMax) return Code::invalid;
  if (now.incarnation == 0 && streams.full()) {
    // The table is full. The next checkpoint forgets the streams that have been silent longest, if
    // all their entries are committed.
    if (!c_.state.checkpoint_pending() && write_checkpoint() == Code::too_large) {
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
  log::EntryHeader header = next_header(log::Kind::session, sizeof payload, true);
  const uint32_t before = now.incarnation == 0 ? streams.floor() : now.incarnation;
  header.incarnation = std::max(before, told_incarnation) + 1;
  header.sequence = resume ? now.last_sequence : 0;
  append_for(client, header, std::as_bytes(std::span(&payload, 1)), tag);
  return Code::ok;
}

Code Leader::take_apologies(uint64_t client, Position through, uint64_t tag) {
  if (const Code code = admit(sizeof(log::ReceiptPayload), 1); code != Code::ok) return code;
  if (client == 0) return Code::invalid;
  const log::ReceiptPayload payload{through.value};
  const log::EntryHeader header = next_header(log::Kind::receipt, sizeof payload, true);
  append_for(client, header, std::as_bytes(std::span(&payload, 1)), tag);
  return Code::ok;
}

// Appends an entry of the engine itself for a request of a client.
void Leader::append_for(uint64_t client, log::EntryHeader header,
                        std::span<const std::byte> payload, uint64_t tag) {
  header.client = client;
  write_entry(header, payload);
  queue_.push(Durability::persisted, tag, c_.state.tail().position, c_.state.tail().end);
}

// ---- Counting ----

Offset Leader::reached_by(ReplicaSet set, uint32_t count, Offset Peer::*mark, Offset own) const {
  // Finds the count-th highest mark of the set. Insertion is fast enough for so few.
  uint64_t highest[kReplicaIdMax + 1];  // not cleared, because only kept marks are read
  uint32_t kept = 0;
  if (set.has(c_.options.self)) highest[kept++] = own.value;
  set.remove(c_.options.self);
  for_each(set, [&](ReplicaId id) {
    const uint64_t value = (peers_[id.value].*mark).value;
    uint32_t i = kept++;
    for (; i > 0 && highest[i - 1] < value; --i) highest[i] = highest[i - 1];
    highest[i] = value;
  });
  return Offset{kept >= count ? highest[count - 1] : 0};
}

// In a joint view, both the voters and the outgoing ones have to agree.
Offset Leader::reached_by_quorum(Offset Peer::*mark, Offset own) const {
  const Offset reached = reached_by(voters_, commit_voters_, mark, own);
  if (outgoing_.empty()) [[likely]]
    return reached;
  return std::min(reached, reached_by(outgoing_, commit_outgoing_, mark, own));
}

uint32_t Leader::reap(uint64_t now_ns) {
  const size_t count = c_.endpoint.poll(completions_);
  for (size_t i = 0; i < count; ++i) {
    const transport::Completion& done = completions_[i];
    if (done.target == c_.options.self) {
      // A page of the region was lost. Bytes that went to the page put in its place do not last
      // (R44).
      if (c_.region.poisoned()) continue;
      own_placed_ = std::max(own_placed_, std::min(done.placed_through, handed_end_));
      own_persisted_ = std::max(own_persisted_, std::min(done.persisted_through, handed_end_));
      continue;
    }
    Peer& peer = peers_[done.target.value];
    if (peer.phase != Phase::attached) continue;
    if (done.code != Code::ok) {
      unseal(done.target, peer, now_ns);
      continue;
    }
    peer.placed = std::max(peer.placed, done.placed_through);
    peer.persisted = std::max(peer.persisted, done.persisted_through);
  }
  if (count > 0) advance();
  return static_cast<uint32_t>(count);
}

bool Leader::held_by(ReplicaSet set) const {
  bool held = true;
  for_each(set - just(c_.options.self),
           [&](ReplicaId id) { held = held && peers_[id.value].persisted >= fanned_end_; });
  return held;
}

void Leader::advance() {
  const ReplicaSet all = voters_ | outgoing_;
  // In the common case every voter has persisted all bytes that were sent. Counting then gives the
  // same marks, but takes longer.
  const bool everywhere = all.has(c_.options.self) && own_persisted_ >= fanned_end_ && held_by(all);
  const Offset persisted =
      everywhere ? fanned_end_ : reached_by_quorum(&Peer::persisted, own_persisted_);
  const Offset placed = everywhere ? fanned_end_ : reached_by_quorum(&Peer::placed, own_placed_);
  const uint64_t head = record_head_;
  while (record_head_ != record_tail_ && record(record_head_).end <= persisted) {
    ++record_head_;
  }
  if (record_head_ != head) {
    // The first record of a term ends after its term-start entry, so older entries are never
    // counted alone (P8, H6).
    const Record& last = record(record_head_ - 1);
    committed_cursor_.position = last.position;  // field by field, as in flush()
    committed_cursor_.end = last.end;
    committed_cursor_.term = term_;
    committed_cursor_.chain = last.chain;
    c_.state.commit(last.position, last.end);
    marks_.committed = last.position;
  }
  record_replicated_ = std::max(record_replicated_, record_head_);
  while (record_replicated_ != record_tail_ && record(record_replicated_).end <= placed) {
    ++record_replicated_;
  }
  if (record_replicated_ > 0) {
    replicated_ = std::max(replicated_, record(record_replicated_ - 1).position);
  }
  marks_.replicated_end = placed;
  marks_.own_end = own_persisted_;
  marks_.all_end = everywhere ? fanned_end_
                              : reached_by(all, static_cast<uint32_t>(all.count()),
                                           &Peer::persisted, own_persisted_);
}

uint32_t Leader::tell_commit(uint64_t now_ns) {
  if (posts_ != posts_seen_) {
    posts_seen_ = posts_;
    posted_ns_ = now_ns;
  }
  // Also tells the trim point before the first commit, because a follower may have no room for the
  // term-start entry until it has trimmed.
  if (committed_cursor_.position.value == 0 && trim_to_.value == 0) return 0;
  transport::ReplicaSet listeners;
  for_each(followers_, [&](ReplicaId id) {
    if (peers_[id.value].phase == Phase::attached) listeners.add(id);
  });
  if (told_committed_ == committed_cursor_.position && told_trim_ == trim_to_ &&
      (listeners.bits & ~told_.bits) == 0) {
    return 0;
  }
  // While appends flow, their headers tell the commit mark, and no commit cell is needed.
  if (now_ns - posted_ns_ < c_.options.commit_idle_ns && told_trim_ == trim_to_) return 0;
  c_.endpoint.write_commit_cell(
      listeners, {term_, committed_cursor_.position, committed_cursor_.chain, trim_to_});
  told_committed_ = committed_cursor_.position;
  told_trim_ = trim_to_;
  told_ = listeners;
  return 1;
}

uint32_t Leader::poll(uint64_t now_ns) {
  flush();
  const Position before = c_.state.committed();
  uint32_t work = reap(now_ns);
  if (c_.state.committed() != before) {
    ++work;
    alive_ns_ = now_ns;
  }
  if (!standbys_.empty()) [[unlikely]]
    watch_standbys(now_ns);
  work += tell_commit(now_ns);
  if (expire_claim(now_ns)) ++work;
  if (unsettled_) [[unlikely]]
    work += advance_view() + retire(now_ns);
  if (trim_wish_.value != 0) [[unlikely]]
    work += trim_as_wished();
  if (successor_.value != 0) work += pass_on(now_ns);
  return work + tend(now_ns);
}

}  // namespace caisson::replication
