// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/history_trimmer.hpp"

#include <algorithm>

namespace caisson::replication {

namespace {

// In units of retry_ns: the wait for answers, and the time after the question in which they count.
constexpr uint64_t kAnswerRetries = 10;
constexpr uint64_t kAnswerLifeRetries = 20;

}  // namespace

HistoryTrimmer::HistoryTrimmer(Context& context, Term term, Follower& own,
                               const Followers& followers, Trimmer& trimmer, TimeMarker& marker)
    : c_(context),
      term_(term),
      own_(own),
      followers_(followers),
      trimmer_(trimmer),
      marker_(marker) {}

// A follower that does not answer may have a reader anywhere in its archive. The cell of one
// without an archive shows all of its holds.
Trimmer::Holder HistoryTrimmer::holder() const {
  Trimmer::Holder holding = trimmer_.holder(c_.history_free(), answered_);
  for_each(answered_ & trimmer_.waited_for(), [&](ReplicaId id) {
    if (free_[id.value] < holding.applied) holding = {id, free_[id.value]};
  });
  const ReplicaSet detached =
      trimmer_.waited_for() - followers_.attached() - c_.membership().joining;
  const ReplicaSet unheard = silent_ | ((c_.archives & followers_.attached()) - answered_);
  for_each(detached | (unheard & trimmer_.waited_for()), [&](ReplicaId id) {
    if (marker_.trimmed() < holding.applied) holding = {id, marker_.trimmed()};
  });
  return holding;
}

Position HistoryTrimmer::trimmable() const {
  return std::max(marker_.trimmed(), std::min(c_.state.committed(), holder().applied));
}

Code HistoryTrimmer::ask_for_holds() {
  const bool unsaved = c_.durable.superblock().applied < c_.applied;
  if (asking_ == Asking::no && unsaved) (void)own_.save_progress(Follower::Wait::never);
  if (asking_ == Asking::no) asking_ = Asking::due;
  return asking_ == Asking::over ? Code::ok : Code::again;
}

Code HistoryTrimmer::trim(Position p, ReplicaId* held_by) {
  if (p > c_.state.committed()) return Code::not_yet;
  if (p <= std::max(wish_, marker_.trimmed())) {
    return p <= c_.state.time_marks().trimmed().value_or(Position{}) ? Code::ok : Code::again;
  }
  if (const Code code = ask_for_holds(); code != Code::ok) return code;
  asking_ = Asking::no;
  if (p > c_.durable.superblock().applied && p <= c_.applied) return Code::again;
  if (const Trimmer::Holder holding = holder(); holding.applied < p) {
    trimmer_.note_limit(holding.id);
    if (held_by != nullptr) *held_by = holding.id;
    return Code::held;
  }
  wish_ = p;
  return Code::again;
}

void HistoryTrimmer::on_answer(ReplicaId from, const control::Holds& answer) {
  if (asking_ != Asking::sent || answer.term != term_ || answer.nonce != nonce_) return;
  silent_.remove(from);
  answered_.add(from);
  free_[from.value] = *answer.free;
}

void HistoryTrimmer::ask(uint64_t now_ns) {
  if (asking_ == Asking::due) {
    asking_ = Asking::sent;
    ++nonce_;
    asked_ns_ = repeat_ns_ = now_ns;
    silent_ = trimmer_.waited_for() & c_.archives & followers_.attached();
    answered_ = {};
  }
  const uint64_t retry_ns = c_.toward(silent_ | answered_, c_.options.retry_ns);
  const uint64_t retries = (now_ns - asked_ns_) / retry_ns;
  if (asking_ == Asking::over) {
    if (retries >= kAnswerLifeRetries) asking_ = Asking::no;
  } else if (silent_.empty() || retries >= kAnswerRetries) {
    asking_ = Asking::over;
  } else if (now_ns >= repeat_ns_) {
    repeat_ns_ = now_ns + retry_ns;
    for_each(silent_, [&](ReplicaId id) { c_.outbox.send(id, control::Holds{term_, nonce_}); });
  }
}

bool HistoryTrimmer::all_voters_archive() const {
  const ReplicaSet others = c_.state.possible_voters() - just(c_.options.self);
  return c_.options.archives && (others - c_.archives).empty();
}

Position HistoryTrimmer::wanted_of_rings() const {
  const auto dropped = c_.state.time_marks().trimmed();
  if (!dropped) return {};
  const uint64_t used_bytes = c_.state.tail().end - c_.state.trim_cursor().end;
  const bool crowded = used_bytes >= c_.state.ring().bytes() / 2;
  return crowded && all_voters_archive() ? c_.state.committed() : *dropped;
}

uint64_t HistoryTrimmer::due_ns() const {
  if (asking_ != Asking::no) return 0;
  return rings_put_off_ && wanted_of_rings() > c_.state.trimmed() ? rings_due_ns_ : UINT64_MAX;
}

uint32_t HistoryTrimmer::trim_rings() {
  const Position wanted = wanted_of_rings();
  const Position before = c_.state.trimmed();
  if (wanted <= before || trimmer_.waits()) return 0;
  (void)trimmer_.trim(std::min(wanted, trimmer_.trimmable()), nullptr);  // else at the next look
  return c_.state.trimmed() != before ? 1 : 0;
}

uint32_t HistoryTrimmer::poll(uint64_t now_ns) {
  uint32_t work = 0;
  if (asking_ != Asking::no) ask(now_ns);
  if (wish_.value != 0 && marker_.mark_trim(wish_, now_ns) != 0) {
    wish_ = {};
    ++work;
  }
  rings_put_off_ = now_ns < rings_due_ns_;
  if (rings_put_off_) return work;
  rings_due_ns_ = now_ns + c_.options.retry_ns / 10;
  return work + trim_rings();
}

}  // namespace caisson::replication
