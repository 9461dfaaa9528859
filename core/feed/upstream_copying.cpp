// SPDX-License-Identifier: BSD-3-Clause
// How a mirror takes entries, goes on if no source has its next one, and reports how far it is.
#include <algorithm>
#include <utility>

#include "base/text.hpp"
#include "core/feed/upstream.hpp"

namespace caisson::feed {

namespace {

// A mirror that is overtaken twice within this time would never catch up from the oldest entry.
constexpr uint64_t kOvertakenAgainNs = 10'000'000'000;
// After a one-sided read has failed, the source sends for so long.
constexpr uint64_t kReadAgainNs = 10'000'000'000;
// Heartbeats come over TCP, so they do not show that the reads work.
constexpr uint64_t kReadStallsAfterNs = 3'000'000'000;
constexpr uint64_t kBaseAfterNs = 100'000'000;  // between two questions for a base
// The reports of followers are passed on at once, unless the last one has just left.
constexpr uint64_t kReportEveryNs = 1'000'000'000;
constexpr uint64_t kReportPauseNs = 300'000'000;

}  // namespace

// ---- Entries ----

bool Upstream::take_entries(size_t source, const Frame& frame, uint64_t now_ns) {
  if (current_ != source) return true;
  const log::Stretch stretch{Offset{frame.prefix.first}, frame.body};
  const Code code = store_.take(stretch);
  if (code == Code::damaged || (code == Code::ok && store_.tail().end != stretch.end())) {
    leave(source,
          formatted("its entry {} does not continue the chain of this mirror",
                    store_.tail().position + 1),
          now_ns);
    return true;
  }
  return note_taken(code, now_ns);
}

// False: the store is held.
bool Upstream::note_taken(Code code, uint64_t now_ns) {
  if (code == Code::too_large) {
    stop({code, formatted("the entry or batch after position {} does not fit into its ring: raise "
                          "ring_bytes to that of the log, and start the mirror again",
                          store_.state().committed())});
  }
  if (code != Code::held) {
    held_ns_ = 0;
  } else if (held_ns_ == 0) {
    held_ns_ = now_ns;
  }
  return code != Code::held;
}

// A log that was set back goes on in a higher term than its lost entries have (R65). A source with
// a lower one has lost entries itself.
void Upstream::on_other_history(size_t source, const State& state, uint64_t now_ns) {
  const log::Cursor& tail = store_.tail();
  if (state.newest.term <= tail.term)
    return leave(source, "it has another history, which is no newer than this mirror's", now_ns);
  take_news(state, now_ns);  // it may not know yet which clients may read
  stop(
      {Code::set_back,
       formatted("the log at {} lacks entry {} of term {}, which this mirror holds, because it was "
                 "set back by a takeover, a recovery or a restore: {}start the mirror again",
                 options_.sources[source], tail.position, tail.term,
                 options_.keeps_past ? "move its archive away, and " : "")});
}

// ---- Gaps ----

void Upstream::on_gap(size_t source, const State& state, uint64_t now_ns) {
  const Position next = store_.tail().position + 1;
  if (state.oldest.position < next)
    return leave(source, formatted("it lacks entry {}", next), now_ns);
  // A new mirror without an archive begins wherever its source does.
  const bool begins = store_.unused() && !options_.keeps_past;
  const bool may_rebase = current_ == source || needs_another(now_ns);
  if (may_rebase && (begins || base_from_ == source)) {
    const bool again = rebased_ns_ != 0 && now_ns - rebased_ns_ < kOvertakenAgainNs;
    const log::Cursor base = again && !options_.keeps_past ? state.newest : state.oldest;
    const bool skips = !store_.unused();
    options_.before_rebase(base.position);
    if (store_.rebase(base)) {
      rebased_ns_ = now_ns;
      if (skips) {
        skipped_ += base.position.value + 1 - next.value;
        options_.say(true, formatted("skips the entries {} to {}, which no source has", next,
                                     base.position));
      }
      if (std::exchange(reading_, Reading::no) != Reading::no) reader_->end();
      return follow(source, state, now_ns);
    }
  }
  if (!current_) take_news(state, now_ns);  // it may not know yet which clients may read
  leave(source, formatted("it no longer has entry {}", next), now_ns);
  ways_[source].oldest = state.oldest.position;
}

// Acts once all sources were asked, and some have said that they lack the next entry.
void Upstream::choose_base() {
  const auto asked = [](const Way& way) { return way.tried || way.phase == Way::Phase::followed; };
  if (!std::ranges::all_of(ways_, asked)) return;
  const auto best = std::ranges::min_element(
      ways_, {}, [](const Way& way) { return way.oldest.value_or(Position{UINT64_MAX}); });
  if (!best->oldest) return;
  if (options_.keeps_past && !store_.unused()) {
    const bool known = !gap_.empty();
    gap_ = formatted(
        "no source has the entries {} to {}, and its archive must have no gap: start a source that "
        "has them, or move its archive away, and start the mirror again",
        store_.tail().position + 1, *best->oldest);
    if (!known) options_.say(true, gap_);
  } else if (!base_from_) {
    base_from_ = static_cast<size_t>(best - ways_.begin());
    best->due_ns = std::min(best->due_ns, best->left_ns + kBaseAfterNs);
  }
}

// ---- One-sided reads ----

// The source sends until the mirror is close enough not to be overtaken.
void Upstream::choose_how_to_copy(const State& state, uint64_t now_ns) {
  if (reading_ == Reading::asked) {
    if (state.verdict != Code::ok) return stop_reading(verbs_problem_, now_ns);
    if (!state.message.empty()) return stop_reading("at the source: " + state.message, now_ns);
    if (state.exposure.empty()) return;
    if (const auto begun = reader_->begin(state.exposure); !begun)
      return stop_reading(begun.error().message, now_ns);
    reading_ = Reading::yes;
    read_well_ns_ = now_ns;
    verbs_problem_.clear();
  }
  if (reader_ == nullptr || reading_ != Reading::no || now_ns < read_again_ns_) return;
  if (state.exposable_bytes == 0) {
    verbs_problem_ = "its source has no RDMA adapter";
    return;
  }
  if (state.verdict != Code::ok || store_.tail().end + state.exposable_bytes / 4 < state.newest.end)
    return;
  reading_ = Reading::asked;
  if (auto half = reader_->prepare()) {
    ask(*current_, Want::expose, std::move(*half));
  } else {
    stop_reading(half.error().message, now_ns);
  }
}

uint64_t Upstream::read_ring(uint64_t now_ns) {
  const Position before = store_.tail().position;
  const auto due_ns = reader_->poll(store_, now_ns);
  const Code code = due_ns ? Code::ok : due_ns.error().code;
  if (code != Code::ok && code != Code::held && code != Code::too_large) {
    stop_reading(due_ns.error().message, now_ns);
    return UINT64_MAX;
  }
  if (code != Code::ok || store_.tail().position != before || before >= said_->newest.position)
    read_well_ns_ = now_ns;
  if (now_ns - read_well_ns_ > kReadStallsAfterNs) {
    stop_reading("its reads bring no entries: check the adapters", now_ns);
    return UINT64_MAX;
  }
  note_taken(code, now_ns);
  return due_ns.value_or(UINT64_MAX);
}

void Upstream::stop_reading(const std::string& why, uint64_t now_ns) {
  reader_->end();
  reading_ = Reading::no;
  held_ns_ = 0;
  read_again_ns_ = now_ns + kReadAgainNs;
  if (why != verbs_problem_) options_.say(true, "copies over TCP, not by RDMA: " + why);
  verbs_problem_ = why;
  ask(*current_, Want::send);
}

// ---- Reports ----

monitoring::MirrorLag Upstream::own_lag() const {
  const log::LogState& own = store_.state();
  const News log = news();
  return {options_.mirror,
          options_.sources[*current_],
          own.committed(),
          log.committed - own.committed(),
          log.committed_end - std::min(log.committed_end, own.committed_end()),
          0};
}

// A mirror that does not know its lag says nothing of itself, so that its last report grows old.
uint64_t Upstream::report(uint64_t now_ns) {
  const uint64_t reports = followers_.reports();
  const uint64_t pause_ns = reports != reports_passed_ ? kReportPauseNs : kReportEveryNs;
  // A little early, a report shares the wake-up of a heartbeat.
  if (reported_ns_ != 0 && now_ns < reported_ns_ + pause_ns * 4 / 5) return reported_ns_ + pause_ns;
  reported_ns_ = now_ns;
  reports_passed_ = reports;
  Report rows = followers_.rows(now_ns);
  std::erase_if(rows, [&](const auto& row) { return row.name == options_.mirror; });
  rows.resize(std::min(rows.size(), kMirrorsListedMax - 1));
  if (connected()) rows.push_back(own_lag());
  wires_.send(*current_, encode(rows));
  return now_ns + kReportEveryNs;
}

}  // namespace caisson::feed
