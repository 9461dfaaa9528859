// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/state/state_target.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/text.hpp"

namespace caisson::engine {

std::string_view name(StatePhase phase) {
  switch (phase) {
    case StatePhase::idle: return "idle";
    case StatePhase::asking: return "asking";
    case StatePhase::copying: return "copying";
    case StatePhase::pausing: return "pausing";
    case StatePhase::installed: return "installed";
  }
  return "idle";
}

StateTarget::StateTarget(StateLog& log, StateHook& hook, ReplicaId self, uint64_t seed,
                         StateSend send, StatePace& pace, const StateTargetOptions& options)
    : log_(log),
      hook_(hook),
      self_(self),
      send_(std::move(send)),
      pace_(pace),
      options_(options),
      nonce_(seed),
      pause_ns_(options.pause_min_ns) {}

void StateTarget::turn(uint64_t now_ns) {
  const Position wanted = log_.base_wanted();
  if (wanted == Position{}) {
    // The log has its base, or the application has named an installed state itself.
    if (report_.phase != StatePhase::idle) report_ = {};
    asked_ = false;
    pause_ns_ = options_.pause_min_ns;
    furthest_bytes_ = 0;
    if (release_ns_ == 0) release_ns_ = now_ns + options_.catch_up_ns;
    if (now_ns >= release_ns_ && !log_.fetches()) release_source();
    return;
  }
  release_ns_ = 0;
  report_.wanted = wanted;
  if (report_.phase == StatePhase::pausing && now_ns < resume_ns_) return;
  if (!engaged()) {
    const Position installed = hook_.installed();
    if (installed < wanted) return begin(now_ns);
    if (report_.phase != StatePhase::installed || report_.snapshot.position != installed)
      install(installed);
    return;
  }
  if (report_.phase == StatePhase::copying && report_.snapshot.position < wanted) {
    return pause(now_ns, {Code::trimmed,
                          "the others have trimmed beyond the state that was being "
                          "carried; it is begun anew"});
  }
  if (!asked_) {
    if (pace_.due(now_ns)) ask(now_ns);
  } else if (now_ns - asked_ns_ >= options_.answer_within_ns) {
    ask_again(now_ns,
              {Code::timed_out,
               formatted("replica {} does not answer when asked for the state", report_.peer)});
  } else {
    ask_ahead(now_ns);
  }
}

void StateTarget::begin(uint64_t now_ns) {
  const StatePart part = hook_.held();
  const bool useful = part.snapshot.identity != 0 && part.snapshot.position >= report_.wanted;
  ++report_.attempts;
  report_.phase = StatePhase::asking;
  report_.snapshot = useful ? part.snapshot : StateSnapshot{};
  report_.done_bytes = useful ? part.bytes : 0;
  report_.bytes_per_s = 0;
  // The leader has the most to do, so it is asked last.
  untried_ = log_.peers() - just(self_);
  report_.peer = {};
  next_source(now_ns, {Code::not_found, "no other replica is known"});
}

void StateTarget::next_source(uint64_t now_ns, const Error& why) {
  asked_ = false;
  asks_ = 0;
  ++nonce_;
  if (report_.peer.value != 0) report_.error = why;
  if (untried_.empty()) {
    if (report_.snapshot.identity != 0) {
      // No replica has the snapshot any more that was partly copied, so any other one will do.
      report_.snapshot = {};
      report_.done_bytes = 0;
      report_.phase = StatePhase::asking;
      report_.peer = {};
      untried_ = log_.peers() - just(self_);
      if (!untried_.empty()) return next_source(now_ns, why);
    }
    return pause(now_ns, why);
  }
  const ReplicaSet others = untried_ - just(log_.leader());
  const uint64_t bits = others.empty() ? untried_.bits : others.bits;
  report_.peer = ReplicaSet{bits}.lowest();
  untried_.remove(report_.peer);
  if (pace_.due(now_ns)) ask(now_ns);
}

control::StateFrame StateTarget::frame_to(ReplicaId source, control::StateKind kind) const {
  control::StateFrame frame;
  frame.log = log_.identity();
  frame.from = self_;
  frame.to = source;
  frame.kind = kind;
  return frame;
}

// Its hold would stop all appends once the ring is full (R70).
void StateTarget::release_source() {
  if (const ReplicaId source = std::exchange(holder_, {}); source != ReplicaId{})
    send_(source, frame_to(source, control::StateKind::done));
}

void StateTarget::ask(uint64_t now_ns) {
  asked_ = true;
  asked_ns_ = now_ns;
  ++asks_;
  asked_bytes_ = report_.done_bytes;
  send_ask(now_ns);
}

// After a loss, a single question is open until it has its answer.
void StateTarget::ask_ahead(uint64_t now_ns) {
  if (report_.phase != StatePhase::copying || asks_ > 1 ||
      report_.snapshot.bytes == kStateBytesUnknown)
    return;
  const uint64_t ahead_bytes = uint64_t{options_.pieces_ahead} * options_.piece_bytes;
  const uint64_t end = std::min(report_.snapshot.bytes, report_.done_bytes + ahead_bytes);
  while (asked_bytes_ < end && pace_.due(now_ns)) send_ask(now_ns);
}

void StateTarget::send_ask(uint64_t now_ns) {
  control::StateFrame frame = frame_to(report_.peer, control::StateKind::ask);
  frame.nonce = nonce_;
  frame.identity = report_.snapshot.identity;
  frame.position = report_.wanted;
  frame.offset = asked_bytes_;
  frame.bytes_max = std::min(options_.piece_bytes, control::kStateChunkBytesMax);
  asked_bytes_ += frame.bytes_max;
  if (asks_ == 1) pace_.spend(now_ns, frame.bytes_max);
  send_(report_.peer, frame);
}

void StateTarget::ask_again(uint64_t now_ns, const Error& why) {
  const bool copies = report_.peer == holder_ && !log_.suspected().has(holder_);
  if (asks_ >= (copies ? options_.asks_in_copy_max : options_.asks_max))
    return next_source(now_ns, why);
  report_.error = why;
  ask(now_ns);
}

void StateTarget::take_damaged(uint64_t now_ns) {
  if (!engaged() || !asked_) return;
  ask_again(now_ns, {Code::damaged, "a piece of the state arrived damaged"});
}

void StateTarget::take(const control::StateFrame& give, uint64_t now_ns) {
  if (!engaged() || !asked_ || give.from != report_.peer || give.nonce != nonce_) return;
  if (give.code != Code::ok) {
    return next_source(now_ns, {give.code, formatted("replica {} does not give the state ({})",
                                                     give.from, caisson::name(give.code))});
  }
  if (give.offset != report_.done_bytes) return;  // it came twice, or an earlier piece was lost
  if (holder_ != give.from) release_source();
  holder_ = give.from;
  if (!adopt(give, now_ns)) return;
  write(give, now_ns);
}

// True if the answer belongs to the snapshot that is being carried, or begins one.
bool StateTarget::adopt(const control::StateFrame& give, uint64_t now_ns) {
  const StateSnapshot theirs{give.identity, give.position, give.state_bytes};
  const StateSnapshot& ours = report_.snapshot;
  const bool begins = ours.identity == 0;
  const auto is_same = [](const StateSnapshot& a, const StateSnapshot& b) {
    return a.identity == b.identity && a.position == b.position && a.bytes == b.bytes;
  };
  if (theirs.position < report_.wanted || give.bytes.size() > options_.piece_bytes ||
      (!begins && !is_same(ours, theirs))) {
    next_source(now_ns,
                {Code::invalid,
                 formatted("replica {} gives another state than it was asked for", give.from)});
    return false;
  }
  if (report_.phase != StatePhase::copying) {
    // The source that was given up may be back, with the snapshot of which a part is here.
    const StatePart part = begins ? hook_.held() : StatePart{};
    if (part.bytes != 0 && part.bytes < theirs.bytes && is_same(part.snapshot, theirs) &&
        !resumed_) {
      resumed_ = true;
      report_.snapshot = theirs;
      report_.done_bytes = part.bytes;
      ask(now_ns);
      return false;
    }
    resumed_ = false;
    if (begins) {
      if (const auto begun = hook_.begin_writing(theirs); !begun) {
        pause(now_ns, begun.error());
        return false;
      }
      report_.snapshot = theirs;
    }
    report_.phase = StatePhase::copying;
    begun_ns_ = now_ns;
    begun_bytes_ = give.offset;
  }
  return true;
}

void StateTarget::write(const control::StateFrame& give, uint64_t now_ns) {
  if (!give.bytes.empty()) {
    if (const auto written = hook_.write(give.offset, give.bytes); !written) {
      return pause(now_ns, written.error());
    }
  }
  report_.done_bytes += give.bytes.size();
  // After a short piece, the open questions begin at the wrong offsets.
  asked_ = asked_bytes_ > report_.done_bytes && give.bytes.size() == options_.piece_bytes;
  asks_ = asked_ ? 1 : 0;
  asked_ns_ = now_ns;
  report_.error.reset();
  // A hook that fails at the same place each time must leave the log ever longer pauses.
  if (report_.done_bytes > furthest_bytes_ + options_.piece_bytes) {
    furthest_bytes_ = report_.done_bytes;
    pause_ns_ = options_.pause_min_ns;
  }
  const uint64_t took_us = std::max<uint64_t>((now_ns - begun_ns_) / 1000, 1);
  report_.bytes_per_s = (report_.done_bytes - begun_bytes_) * 1'000'000 / took_us;
  if (give.last) return finish(now_ns);
  if (!asked_ && pace_.due(now_ns)) ask(now_ns);
  if (asked_) ask_ahead(now_ns);
}

void StateTarget::finish(uint64_t now_ns) {
  send_(holder_, frame_to(holder_, control::StateKind::installing));
  if (const auto finished = hook_.finish(); !finished) return pause(now_ns, finished.error());
  const Position installed = hook_.installed();
  if (installed < report_.snapshot.position) {
    return pause(now_ns, {Code::internal,
                          "the application has finished a state that it does not hold: correct its "
                          "finish, or installed"});
  }
  install(installed);
}

void StateTarget::install(Position position) {
  asked_ = false;
  report_.phase = StatePhase::installed;
  report_.snapshot.position = position;
  log_.mark_installed(position);
}

void StateTarget::pause(uint64_t now_ns, const Error& why) {
  release_source();
  asked_ = false;
  report_.phase = StatePhase::pausing;
  report_.error = why;
  report_.bytes_per_s = 0;
  resume_ns_ = now_ns + pause_ns_;
  pause_ns_ = std::min(pause_ns_ * 2, options_.pause_max_ns);
}

}  // namespace caisson::engine
