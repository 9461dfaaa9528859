// SPDX-License-Identifier: BSD-3-Clause
// The part of a log that other threads call: reads, waits, marks, and requests to the poller.
#include <algorithm>

#include "base/text.hpp"
#include "core/client/handles.hpp"
#include "core/config/config.hpp"
#include "core/engine/logs/log_impl_await.hpp"
#include "core/log/view_entry.hpp"

namespace caisson::engine {

replication::ReplicaStatus LogImpl::replica_status() const {
  return poller_.runs_inline() ? replica().status() : reporter_.status();
}

Leadership LogImpl::leadership() const {
  const Term led = poller_.runs_inline() ? replica_->leading() : leading();
  if (led != Term{} && !closed()) return {self_, led, true};
  return leadership(Term{}, replica_status());
}

Leadership LogImpl::leadership(Term led, const replication::ReplicaStatus& now) const {
  if (led != Term{} && !closed()) return {self_, led, true};
  // The status also names this replica when it is elected but does not serve yet, or no longer
  // serves.
  return {now.leader == self_ ? ReplicaId{} : now.leader, now.term, false};
}

std::string LogImpl::why_refused(Code code) const {
  return engine::why_refused(name(), code, entry_bytes_max(), published().without_names);
}

Marks LogImpl::marks() const { return completed(replica_status().marks); }

Marks LogImpl::completed(Marks marks) const {
  marks.committed = state_.committed();
  marks.trimmed = trimmed();
  for (Position* const mark : {&marks.submitted, &marks.replicated, &marks.persisted})
    *mark = std::max(*mark, marks.committed);
  return marks;
}

Code LogImpl::read(Position position, std::vector<std::byte>& out, Token* token) const {
  if (closed()) return Code::closed;
  if (position == Position{}) return Code::not_found;
  EntrySource source = entries(position);
  log::EntryView view;
  if (const Code code = source.peek(view); code != Code::ok) return code;
  if (view.header.kind != static_cast<uint8_t>(log::Kind::data)) return Code::not_found;
  out.assign(view.payload.begin(), view.payload.end());
  if (const Code code = source.confirm_copy(view); code != Code::ok) return code;
  if (token != nullptr) *token = {Term{view.header.term}, position};
  return Code::ok;
}

Code LogImpl::wait_for(Position position, uint64_t timeout_ns) const {
  return await([&] { return state_.committed() >= position; },
               poller_.clock().deadline_ns(timeout_ns));
}

Code LogImpl::await_leader(uint64_t deadline_ns) const {
  return await([&] { return leadership().leader.value != 0; }, deadline_ns);
}

Code LogImpl::ask_for_holds() {
  Code code = Code::closed;
  (void)poller_.call([&](uint64_t) {
    if (!closed()) code = replica().ask_for_holds();
  });
  return code;
}

Position LogImpl::trimmable() {
  // The cells of followers with an archive do not show the holds of their readers.
  const uint64_t deadline_ns = poller_.clock().deadline_ns(kTrimPatienceNs);
  while (state_.time_marks().trimmed() && ask_for_holds() == Code::again &&
         poller_.clock().now_ns() < deadline_ns)
    (void)await([] { return false; }, poller_.clock().deadline_ns(kTrimLookNs), Wait::to_its_end);
  Position through;
  (void)poller_.call([&](uint64_t now_ns) {
    if (closed_.load(std::memory_order_relaxed)) return;
    (void)push_holds(now_ns);
    through = replica().trimmable();
  });
  return through;
}

Code LogImpl::trim(Position position, TrimHolder& holder, uint64_t patience_ns) {
  holder = {};
  Code code = Code::closed;
  ReplicaId held_by;
  bool held_here = false;
  const uint64_t deadline_ns = poller_.clock().deadline_ns(patience_ns);
  do {
    code = Code::closed;
    const auto job = [&](uint64_t now_ns) {
      if (closed_.load(std::memory_order_relaxed)) return;
      const Position reader = push_holds(now_ns);
      code = replica().trim(position, &held_by);
      // The replica counts the holds of its readers as its own. The caller gets the name of the
      // reader.
      held_here = held_by == self_ && reader < position;
    };
    // Mail would make the poller take the appends back from their borrowers.
    const bool borrowed = poller_.lends() && poller_.borrow_turn(*this, [&] {
      job(poller_.now_ns());
      return false;
    });
    if (!borrowed && !poller_.call(job)) return Code::closed;
    if (code != Code::again || patience_ns == 0) break;
    // A checkpoint has to be committed first.
    const uint64_t look_again_ns = poller_.clock().deadline_ns(kTrimLookNs);
    (void)await([&] { return trimmed() >= position; }, look_again_ns, Wait::to_its_end);
  } while (poller_.clock().now_ns() < deadline_ns);
  if (code != Code::held) return code;
  if (!held_here) {
    holder.replica = held_by;
  } else if (const auto reader = holds_.reader_that_holds(position)) {
    holder.reader = reader->name;
    const uint64_t now_ns = poller_.clock().now_ns();
    holder.expires_in_ns = reader->expires_ns == kNever  ? kNever
                           : reader->expires_ns > now_ns ? reader->expires_ns - now_ns
                                                         : 0;
  }
  return code;
}

// ---- Members ----

Members LogImpl::members() const {
  const replication::ReplicaStatus now = replica_status();
  return members_of(now.membership, now.view_position, now.view_position <= state_.committed());
}

Followers LogImpl::followers() const {
  Followers followers = reporter_.followers();
  if (poller_.runs_inline())
    followers.count = static_cast<uint32_t>(replica().peers(followers.all));
  return followers;
}

std::vector<StandbyLag> LogImpl::standbys() const {
  std::vector<StandbyLag> all;
  const Followers followers = this->followers();
  for (uint32_t i = 0; i < followers.count; ++i) {
    const replication::PeerStatus& peer = followers.all[i];
    if (!peer.standby) continue;
    const auto& lag = peer.lag;
    const uint64_t ms = lag.ns == UINT64_MAX ? UINT64_MAX : lag.ns / 1'000'000;
    all.push_back({peer.id, peer.attached, lag.held, lag.bytes, lag.entries, ms, lag.at_bound});
  }
  return all;
}

std::string LogImpl::standby_text() const {
  for (const StandbyLag& lag : standbys()) {
    if (!lag.at_bound) continue;
    return formatted(
        "standby {} lacks {} entries ({}{}), and may not be farther behind; find out what delays "
        "it, or remove it: caisson member remove",
        lag.replica, lag.entries, bytes_text(lag.bytes),
        lag.ms == UINT64_MAX ? "" : formatted(", {} ms", lag.ms));
  }
  return "a standby is as far behind as it may be; see caisson member list";
}

Code LogImpl::change_members(const MemberChange& change, bool* settled) {
  Code code = Code::closed;
  const bool ran = poller_.call([&](uint64_t now_ns) {
    if (closed_.load(std::memory_order_relaxed)) return;
    code = replica().change_members(change);
    // The caller sees the result in the status at once.
    publish_now(now_ns);
    if (settled != nullptr) *settled = members().settled();
  });
  return ran ? code : Code::closed;
}

Code LogImpl::change_members_and_wait(const MemberChange& change, uint64_t timeout_ns) {
  const uint64_t deadline_ns = poller_.clock().deadline_ns(timeout_ns);
  MemberChange asked = change;
  bool taken = false;
  for (;;) {
    // A repeated request returns ok if nothing is left to change.
    bool settled = false;
    Code code = change_members(asked, &settled);
    // `exists` after an accepted request: the replica that had lost its region has its vote again.
    if (code == Code::exists && taken) code = Code::ok;
    taken = taken || code == Code::ok;
    // not_yet: a future standby still has to catch up.
    if (code != Code::ok && code != Code::again && code != Code::not_yet) return code;
    if (code == Code::ok) asked.view = View{};  // another view is in force from now on
    if (code == Code::ok && settled) return Code::ok;
    const uint64_t look_again_ns =
        std::min(deadline_ns, poller_.clock().deadline_ns(kChangeLookNs));
    const Code waited = await([&] { return members().settled(); }, look_again_ns);
    if (waited == Code::closed) return Code::closed;
    if (poller_.clock().now_ns() >= deadline_ns || interrupted()) return Code::timed_out;
  }
}

Code LogImpl::hand_over(ReplicaId to) {
  Code code = Code::closed;
  const bool ran = poller_.call([&](uint64_t now_ns) {
    if (closed_.load(std::memory_order_relaxed)) return;
    code = replica().hand_over(to, now_ns);
  });
  return ran ? code : Code::closed;
}

Code LogImpl::hand_over_and_wait(ReplicaId to, uint64_t timeout_ns) {
  const uint64_t deadline_ns = poller_.clock().deadline_ns(timeout_ns);
  const Term led = leadership().term;
  if (to == self_ && leadership().is_self) return Code::ok;
  if (const Code code = hand_over(to); code != Code::ok) return code;
  const auto replaced = [&] { return !leadership().is_self || leadership().term != led; };
  // An attempt lapses if `to` is slow just then, or has only just started.
  constexpr uint64_t kAgainNs = 500'000'000;
  for (;; (void)hand_over(to)) {
    const uint64_t until_ns = std::min(deadline_ns, poller_.clock().deadline_ns(kAgainNs));
    const Code code = await(replaced, until_ns);
    if (code != Code::timed_out || until_ns == deadline_ns || interrupted()) return code;
  }
}

ReaderHolds::Seat* LogImpl::hold_for_client(Position nothing_above, const std::string& name,
                                            uint64_t expires_ns) {
  ReaderHolds::Seat* const seat = holds_.take(nothing_above, "client " + name, expires_ns);
  if (has_agenda()) wake_sleeper();
  return seat;
}

void LogImpl::expect_entries() const {
  if (leading() == Term{}) poller_.await_entries();
}

Code LogImpl::mark_applied(Position position) {
  if (closed()) return Code::closed;
  if (options_.auto_apply) return Code::unsupported;
  if (position > state_.committed()) return Code::not_yet;
  uint64_t wish = applied_wish_.load(std::memory_order_relaxed);
  while (wish < position.value &&
         !applied_wish_.compare_exchange_weak(wish, position.value, std::memory_order_relaxed)) {
  }
  wake_sleeper();
  return Code::ok;
}

void LogImpl::mark_installed(Position position) {
  poller_.mailbox().post_function([this, position](uint64_t) {
    if (!closed_.load(std::memory_order_relaxed)) replica().mark_installed(position);
  });
}

void LogImpl::set_application_stalled(bool stalled) {
  poller_.mailbox().post_function([this, stalled](uint64_t) {
    if (!closed_.load(std::memory_order_relaxed)) replica().set_application_stalled(stalled);
  });
}

}  // namespace caisson::engine
