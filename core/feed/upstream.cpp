// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/upstream.hpp"

#include <algorithm>
#include <utility>

#include "base/name_hash.hpp"
#include "base/text.hpp"

namespace caisson::feed {

namespace {

// The next source is dialled after this time, also if the one before has not answered yet.
constexpr uint64_t kHeadStartNs = 250'000'000;
constexpr uint64_t kAnswerWithinNs = 5'000'000'000;
// The pause after a failure. It doubles so often: more if the mirror has a source meanwhile.
constexpr uint64_t kPauseNs = 250'000'000;
constexpr uint32_t kDoublingsInNeedMax = 2;
constexpr uint32_t kDoublingsMax = 5;
// A leader stays one for long.
constexpr uint64_t kLeaderPauseNs = 30'000'000'000;
// Two mirrors with one source are about as far, so a better source may be a little behind.
constexpr uint64_t kBehindBytesMax = uint64_t{1} << 20;
constexpr uint64_t kCyclePauseNs = 8'000'000'000;  // at most
constexpr uint64_t kBeatsInASilence = 4;
// A reader tells the mirror nothing when it moves on.
constexpr uint64_t kHeldLookNs = 1'000'000;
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

bool is_cut_off(const State& state) {
  return state.news.depth == 0 || state.news.depth >= kDepthMax;
}

}  // namespace

Upstream::Upstream(UpstreamOptions options, MirrorRing& store, const Roster& followers,
                   Wires& wires, RingReader* reader)
    : options_(std::move(options)),
      name_hash_(hash_of_name(options_.mirror)),
      store_(store),
      followers_(followers),
      wires_(wires),
      reader_(reader),
      ways_(options_.sources.size()) {}

// ---- Events ----

void Upstream::on_connected(size_t source, uint64_t now_ns) {
  ways_[source].phase = Way::Phase::asked;
  ways_[source].heard_ns = now_ns;
  ask(source, Want::look);
}

void Upstream::on_lost(size_t source, const Error& why, uint64_t now_ns) {
  leave(source, why.message, now_ns);
}

bool Upstream::on_frame(size_t source, const Frame& frame, uint64_t now_ns) {
  if (frame.prefix.ask != ways_[source].ask) return true;  // it answers an earlier question
  if (frame.prefix.kind == Kind::entries) return take_entries(source, frame, now_ns);
  if (frame.prefix.kind != Kind::state) return true;
  if (const auto state = decode_state(frame.body)) {
    if (state->cluster) options_.on_cluster_news(*state->cluster, state->news.path.empty());
    on_state(source, *state, now_ns);
  } else {
    leave(source, state.error().message, now_ns);
  }
  return true;
}

uint64_t Upstream::poll(uint64_t now_ns) {
  if (stopped_) return UINT64_MAX;
  // Silence proves nothing while this mirror does not listen.
  const bool paused = now_ns - std::exchange(polled_ns_, now_ns) > options_.suspect_after_ns / 2;
  held_for_long_ = held_ns_ != 0 && now_ns - held_ns_ > options_.suspect_after_ns;
  uint64_t due_ns = now_ns + options_.suspect_after_ns / (kBeatsInASilence - 1);
  for (size_t source = 0; source < ways_.size(); ++source) {
    Way& way = ways_[source];
    // The problem of a source that is not asked again would grow stale.
    if (!wants(source, now_ns)) way.problem.clear();
    if (way.phase != Way::Phase::asked && way.phase != Way::Phase::followed) continue;
    const bool followed = way.phase == Way::Phase::followed;
    if (paused || (followed && held_ns_ != 0 && reading_ != Reading::yes)) way.heard_ns = now_ns;
    const uint64_t patience_ns =
        std::max(options_.suspect_after_ns, followed ? 0 : kAnswerWithinNs);
    if (now_ns >= way.heard_ns + patience_ns) {
      leave(source,
            formatted("it was silent for {} ms: check its machine and the network",
                      patience_ns / 1'000'000),
            now_ns);
    } else {
      due_ns = std::min(due_ns, way.heard_ns + patience_ns);
    }
  }
  if (reading_ == Reading::yes) due_ns = std::min(due_ns, read_ring(now_ns));
  if (held_ns_ != 0) due_ns = std::min(due_ns, now_ns + kHeldLookNs);
  if (needs_another(now_ns)) choose_base();
  if (current_) due_ns = std::min(due_ns, report(now_ns));
  return stopped_ ? UINT64_MAX : std::min(due_ns, dial_next(now_ns));
}

// ---- The search ----

void Upstream::set_sources(const std::vector<std::string>& sources) {
  const auto kept =
      static_cast<size_t>(std::ranges::mismatch(sources, options_.sources).in1 - sources.begin());
  for (; ways_.size() > kept; ways_.pop_back()) release(ways_.size() - 1);
  ways_.resize(sources.size());
  options_.sources = sources;
  // No entry is skipped before all sources were asked anew.
  base_from_.reset();
  for (Way& way : ways_) way.tried = false;
}

// A source that has lost its own finds another one within the time that is waited here.
bool Upstream::needs_another(uint64_t now_ns) const {
  return !current_ || (cut_off_ns_ != 0 && now_ns - cut_off_ns_ >= 2 * options_.suspect_after_ns);
}

// The link of a leader is the one that limits the log.
bool Upstream::wants(size_t source, uint64_t now_ns) const {
  if (needs_another(now_ns) || said_->leads) return true;
  const ReplicaId led_as = ways_[source].led_as;
  return source < *current_ && (led_as == ReplicaId{} || led_as != said_->news.leader);
}

uint64_t Upstream::dial_next(uint64_t now_ns) {
  std::optional<size_t> next;
  uint64_t due_ns = UINT64_MAX;
  for (size_t source = 0; source < ways_.size(); ++source) {
    const Way& way = ways_[source];
    if (way.phase != Way::Phase::idle || !wants(source, now_ns)) continue;
    // A long pause was meant for a time in which this mirror has a source.
    const uint64_t at_ns =
        needs_another(now_ns)
            ? std::min(way.due_ns, way.left_ns + (kPauseNs << kDoublingsInNeedMax))
            : way.due_ns;
    due_ns = std::min(due_ns, std::max(at_ns, dial_at_ns_));
    const bool sounder = next && way.failures == 0 && ways_[*next].failures != 0;
    if (now_ns >= at_ns && (!next || sounder)) next = source;
  }
  if (!next || now_ns < dial_at_ns_) return due_ns;
  ways_[*next].phase = Way::Phase::dialling;
  wires_.dial(*next);
  return dial_at_ns_ = now_ns + kHeadStartNs;
}

void Upstream::ask(size_t source, Want want, std::string reader) {
  const Ask ask{want,
                options_.log,
                options_.log_name,
                store_.tail(),
                options_.keeps_past || !store_.unused(),
                options_.suspect_after_ns / kBeatsInASilence / 1000,
                std::move(reader)};
  wires_.send(source, encode(ways_[source].ask = ++asks_, ask));
}

void Upstream::on_state(size_t source, const State& state, uint64_t now_ns) {
  ways_[source].led_as = state.leads ? state.news.leader : ReplicaId{};
  if (state.verdict == Code::set_back) return on_other_history(source, state, now_ns);
  if (std::ranges::count(state.news.path, name_hash_) != 0) {
    // Both ends of a new cycle leave it at once, and must not come back at the same time.
    return leave(source, "it copies from this mirror, or from another one with its name", now_ns,
                 kPauseNs + (name_hash_ ^ now_ns) % kCyclePauseNs);
  }
  // Its further entries may be those that a takeover has given up.
  const bool doubtful = is_cut_off(state) && state.newest.position > store_.tail().position;
  if (doubtful && current_ != source && !is_last_resort(source))
    return leave(source, "it hears of no leader", now_ns);
  if (state.verdict != Code::ok && state.verdict != Code::not_yet && state.verdict != Code::trimmed)
    return leave(source, state.message, now_ns);
  // It has nothing for this mirror now. If it is a voter that a takeover has given up, it never
  // has.
  if (current_ != source && state.newest.term < store_.tail().term) {
    return leave(source,
                 formatted("it has come only to term {}, and this mirror to term {}",
                           state.newest.term, store_.tail().term),
                 now_ns);
  }
  if (state.verdict == Code::trimmed) return on_gap(source, state, now_ns);
  if (current_ != source) return consider(source, state, now_ns);
  take_news(state, now_ns);
  choose_how_to_copy(state, now_ns);
}

bool Upstream::is_last_resort(size_t source) const {
  return std::ranges::all_of(ways_, [&](const Way& way) {
    return way.tried || way.phase == Way::Phase::followed || &way == &ways_[source];
  });
}

void Upstream::consider(size_t source, const State& state, uint64_t now_ns) {
  const log::Cursor& tail = store_.tail();
  if (state.newest.end + kBehindBytesMax < tail.end)
    return leave(source, formatted("it has come only to entry {}", state.newest.position), now_ns);
  const bool in_need = needs_another(now_ns);
  const bool has_more =
      current_ && state.newest.position > std::max(tail.position, said_->newest.position);
  if (current_ && is_cut_off(state) && !(in_need && has_more))
    return leave(source, "it hears of no leader", now_ns);
  if (!in_need && state.leads) return leave(source, "", now_ns, kLeaderPauseNs);
  if (!wants(source, now_ns)) return release(source);
  follow(source, state, now_ns);
}

void Upstream::follow(size_t source, const State& state, uint64_t now_ns) {
  if (current_ != source) {
    if (current_) release(*current_);
    if (said_) ++changes_;
    options_.say(false, "copies from " + options_.sources[source]);
  }
  current_ = source;
  Way& way = ways_[source];
  way.phase = Way::Phase::followed;
  way.failures = 0;
  // The worse sources are not asked again, so their problems would grow stale.
  for (Way& worse : std::span(ways_).subspan(source)) worse.problem.clear();
  for (Way& each : ways_) each.oldest.reset();
  base_from_.reset();
  gap_.clear();
  cut_off_ns_ = reported_ns_ = 0;
  take_news(state, now_ns);
  ask(source, Want::send);
}

void Upstream::take_news(const State& state, uint64_t now_ns) {
  // A mirror that has just started may not know the readers yet.
  News told = state.news.readers || !said_ ? state.news : said_->news;
  store_.raise_format_level(state.format_level);
  said_ = state;
  said_->news.readers = std::move(told.readers);
  said_->news.readers_of_mirror = told.readers_of_mirror;
  ++states_;
  if (!is_cut_off(state)) {
    cut_off_ns_ = 0;
    has_heard_of_leader_ = true;
  } else if (cut_off_ns_ == 0) {
    cut_off_ns_ = now_ns;
    for (Way& way : ways_) way.tried = false;
  }
}

// ---- Ends ----

void Upstream::release(size_t source) {
  wires_.hang_up(source);
  ways_[source].phase = Way::Phase::idle;
  ways_[source].ask = 0;
  if (current_ != source) return;
  current_.reset();
  held_ns_ = 0;
  if (std::exchange(reading_, Reading::no) != Reading::no) reader_->end();
}

// An empty `why` is no problem of that source.
void Upstream::leave(size_t source, const std::string& why, uint64_t now_ns, uint64_t pause_ns) {
  if (current_ == source) {
    options_.say(true, formatted("has lost its source {}: {}", options_.sources[source], why));
    for (Way& other : ways_) {
      other.tried = false;
      other.oldest.reset();
      other.due_ns = std::min(other.due_ns, other.left_ns + kPauseNs);
    }
  } else if (!current_ && why != ways_[source].problem) {
    options_.say(true, formatted("cannot copy from {}: {}", options_.sources[source], why));
  }
  release(source);
  if (base_from_ == source) base_from_.reset();
  Way& way = ways_[source];
  way.problem = why;
  way.tried = true;
  way.oldest.reset();
  way.left_ns = now_ns;
  way.due_ns = now_ns + std::max(pause_ns, kPauseNs << std::min(way.failures, kDoublingsMax));
  if (!why.empty()) ++way.failures;
  dial_at_ns_ = 0;
}

void Upstream::stop(Error why) {
  options_.say(true, "has stopped: " + why.message);
  stopped_ = std::move(why);
  for (size_t source = 0; source < ways_.size(); ++source) {
    release(source);
    ways_[source].problem.clear();  // no source is asked again
  }
}

// ---- For others ----

bool Upstream::connected() const { return current_ && cut_off_ns_ == 0 && !held_for_long_; }

News Upstream::news() const {
  News news = said_ ? said_->news : News{};
  news.depth = connected() ? news.depth + 1 : 0;
  if (!connected()) news.leader = {};
  if (!current_ || news.path.size() == kDepthMax) news.path.clear();
  news.path.push_back(name_hash_);
  if (news.committed < store_.state().committed()) {
    news.committed = store_.state().committed();
    news.committed_end = store_.state().committed_end();
  }
  return news;
}

void Upstream::describe(monitoring::MirroredLogStatus& status) const {
  status.state = stopped_           ? "stopped"
                 : !current_        ? "searching"
                 : held_for_long_   ? "held"
                 : cut_off_ns_ != 0 ? "cut_off"
                                    : "following";
  status.fault = stopped_ ? stopped_->message : gap_;
  status.through = store_.state().committed();
  if (connected()) {
    const monitoring::MirrorLag lag = own_lag();
    status.behind_entries = lag.behind_entries;
    status.behind_bytes = lag.behind_bytes;
    status.depth = said_->news.depth;
  }
  status.copies_by = reading_ == Reading::yes ? "verbs" : "tcp";
  status.verbs_problem = verbs_problem_;
  status.copied_bytes = store_.copied_bytes();
  status.source_changes = changes_;
  status.skipped_entries = skipped_;
  for (size_t source = 0; source < ways_.size(); ++source)
    status.sources.push_back({options_.sources[source], current_ == source, ways_[source].problem});
}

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
