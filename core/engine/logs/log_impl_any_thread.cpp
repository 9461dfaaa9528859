// SPDX-License-Identifier: BSD-3-Clause
// The part of a log that other threads call: reads, waits, marks, and requests to the poller.
#include <algorithm>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/client/handles.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/logs/log_impl_await.hpp"
#include "core/log/view_entry.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kTimeWithinNs = 10'000'000'000;
// After a trim that a hold has refused or shortened.
constexpr uint64_t kRetainPauseNs = 100'000'000;

class LocalEvents final : public EventSource {
 public:
  explicit LocalEvents(const LogImpl& log) : log_(log), next_(log.conditions().latest()) {}

 private:
  Code await_condition(LogCondition& out, uint64_t timeout_ns) override {
    return log_.await([&] { return log_.conditions().read(next_, out); },
                      log_.poller().clock().deadline_ns(timeout_ns));
  }

  const LogImpl& log_;
  uint64_t next_;
};

}  // namespace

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
  return client::why_refused(name(), code, entry_bytes_max());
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

// A trim that would fail or change nothing anyway gets the answer of the replica.
LogOwner LogImpl::owner_in_the_way(Position through) const {
  const LogOwner owner = state_.membership().owner;
  const bool drops =
      replica().leading() != Term{} && through > trimmed() && through <= state_.committed();
  return drops && through > owner_guard_.free_through(owner) ? owner : LogOwner::undeclared;
}

Position LogImpl::trimmable() {
  // The cells of followers with an archive do not show the holds of their readers.
  const uint64_t deadline_ns = poller_.clock().deadline_ns(kTrimPatienceNs);
  while (state_.time_marks().trimmed() && ask_for_holds() == Code::again &&
         poller_.clock().now_ns() < deadline_ns)
    (void)await([] { return false; }, poller_.clock().deadline_ns(kTrimLookNs), Wait::to_its_end);
  Position through;
  LogOwner owner{};
  (void)poller_.call([&](uint64_t now_ns) {
    if (closed_.load(std::memory_order_relaxed)) return;
    (void)push_holds(now_ns);
    through = replica().trimmable();
    owner = state_.membership().owner;
  });
  if (owner == LogOwner::recipe && through > owner_guard_.free_through(owner))
    owner_guard_.find_snapshots(trimmed(), through);
  return std::min(through, std::max(trimmed(), owner_guard_.free_through(owner)));
}

Code LogImpl::trim(Position position, TrimHolder& holder, uint64_t patience_ns, bool forced) {
  holder = {};
  Code code = Code::closed;
  ReplicaId held_by;
  bool held_here = false;
  LogOwner needed_by{};  // the owner, if it may need the entries
  bool searched = false;
  const uint64_t deadline_ns = poller_.clock().deadline_ns(patience_ns);
  for (;;) {
    code = Code::closed;
    const auto job = [&](uint64_t now_ns) {
      if (closed_.load(std::memory_order_relaxed)) return;
      needed_by = owner_in_the_way(position);
      // The search for a snapshot may show that a forced trim destroys nothing.
      const bool overrules = forced && (searched || needed_by != LogOwner::recipe);
      if (is_somebody(needed_by) && !overrules) {
        code = Code::held;
        return;
      }
      const Position reader = push_holds(now_ns);
      code = replica().trim(position, &held_by);
      const bool goes_on = code == Code::ok || code == Code::again;
      if (is_somebody(std::exchange(needed_by, {})) && goes_on) replica().give_up_owner();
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
    if (needed_by == LogOwner::recipe && !std::exchange(searched, true)) {
      owner_guard_.find_snapshots(position, position);
      continue;
    }
    if (code != Code::again || patience_ns == 0) break;
    // A checkpoint has to be committed first.
    const uint64_t look_again_ns = poller_.clock().deadline_ns(kTrimLookNs);
    (void)await([&] { return trimmed() >= position; }, look_again_ns, Wait::to_its_end);
    if (poller_.clock().now_ns() >= deadline_ns) break;
  }
  if (code != Code::held) return code;
  if (is_somebody(needed_by)) {
    holder = {{}, std::string(kOwnerAsReader), kNever};
  } else if (!held_here) {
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
        lag.replica, lag.entries, config::bytes_text(lag.bytes),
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

// ---- Linearizable reads, and reads that wait for a given position (R31) -------------------------

void LogImpl::read_point_here(ReadPath path, uint64_t timeout_ns, uint64_t now_ns,
                              OnReadPoint done) {
  if (closed_.load(std::memory_order_relaxed)) return done({0, Code::closed, {}});
  const uint64_t tag = ++read_tag_;
  const replication::ReadPoint point = replica().read_point(path, tag, timeout_ns, now_ns);
  if (point.code != Code::not_yet) return done(point);
  reading_.push_back({tag, std::move(done)});
}

void LogImpl::read_point(ReadPath path, uint64_t timeout_ns, OnReadPoint done) {
  if (poller_.runs_inline()) {
    return read_point_here(path, timeout_ns, poller_.look_at_clock(), std::move(done));
  }
  const auto shared = std::make_shared<OnReadPoint>(std::move(done));
  const bool posted =
      poller_.mailbox().post_function([this, path, timeout_ns, shared](uint64_t now_ns) {
        read_point_here(path, timeout_ns, now_ns, std::move(*shared));
      });
  if (!posted) (*shared)({0, Code::closed, {}});
}

void LogImpl::ask_for_end(uint64_t timeout_ns, const std::function<void(Position)>& done) {
  read_point(ReadPath::leader, timeout_ns, [done](const replication::ReadPoint& point) {
    if (point.code == Code::ok) done(point.position);
  });
}

uint32_t LogImpl::answer_reads() {
  std::array<replication::ReadPoint, 16> points;
  uint32_t total = 0;
  for (;;) {
    const size_t count = replica_->take_read_points(points);
    for (size_t i = 0; i < count; ++i) {
      const auto found =
          std::find_if(reading_.begin(), reading_.end(),
                       [&](const ReadingPoint& reading) { return reading.tag == points[i].tag; });
      if (found == reading_.end()) continue;
      const OnReadPoint done = std::move(found->done);
      reading_.erase(found);
      done(points[i]);
    }
    total += static_cast<uint32_t>(count);
    if (count < points.size()) return total;
  }
}

Result<Position> LogImpl::read_point_and_wait(ReadPath path, uint64_t timeout_ns) {
  struct Answer {
    std::atomic<bool> here{false};
    replication::ReadPoint point;
  } answer;
  // The callback holds one pointer, so it needs no memory of its own. Every read is answered, by
  // close() at the latest.
  const bool ran = poller_.call([&, to = &answer](uint64_t now_ns) {
    read_point_here(path, timeout_ns, now_ns, [to](const replication::ReadPoint& point) {
      to->point = point;
      to->here.store(true, std::memory_order_release);
    });
  });
  if (!ran) return fail(Code::closed, "the engine is closed");
  (void)await([&] { return answer.here.load(std::memory_order_acquire); }, kNever,
              Wait::to_its_end);
  if (answer.point.code == Code::ok) return answer.point.position;
  return fail(answer.point.code, why_unread(answer.point.code));
}

std::string LogImpl::why_unread(Code code) const {
  const std::string log = "log '" + name() + "': ";
  switch (code) {
    case Code::no_quorum:
      return log +
             "no replica could prove in time that it leads: look at the status of the voters, "
             "or read the entries that are here as stale";
    case Code::timed_out:
      return log +
             "the entries to be read have not arrived here in time: ask the leader, or allow more "
             "time";
    case Code::again: return log + "it is full, or has too many reads at a time: try again";
    default: return log + std::string(caisson::name(code));
  }
}

Code LogImpl::read_at_least(Position position, const ReadOptions& options,
                            std::vector<std::byte>& out, Token* token) const {
  if (state_.committed() < options.minimum) {
    const Code code = wait_for(options.minimum, options.timeout_ns);
    if (code != Code::ok) return code == Code::timed_out ? Code::not_yet : code;
  }
  return read(position, out, token);
}

// ---- Times, and trims by them (R53) -------------------------------------------------------------

std::string LogImpl::why_unreadable(Position position) const {
  if (closed()) return "this node is ending: read from another one";
  if (poisoned()) {
    return "this replica's region, or a page of it, is gone: read another one, and look at the "
           "status of this one";
  }
  if (position <= lacks_through()) {
    return formatted(
        "replica {} has no archive, and so lacks the entries through {}: read another replica, or "
        "begin at position {}",
        self_, lacks_through(), lacks_through() + 1);
  }
  const Position ring_trimmed = state().trimmed();
  if (position > ring_trimmed || options().archive.empty())
    return "this replica's copy of the entry is corrupt: read another replica";
  return formatted(
      "its segment is corrupt or missing, and no replica that answers has it: start one that has "
      "it, or read on from position {}",
      parts().archivist->catalog().first_after(position).value_or(ring_trimmed + 1));
}

Result<Position> position_by_time(const log::LogState& state, const archive::Catalog& catalog,
                                  Position floor, int64_t wall_ns, bool ends_span) {
  const log::PlacedMark latest = state.time_marks().committed();
  if (latest.position == Position{})
    return fail(Code::not_yet, "no leader has marked the time yet: give every voter an archive");
  if (wall_ns > std::max(wall_clock_ns(), ends_span ? 0 : latest.mark.wall_ns))
    return state.committed() + 1;
  auto mark = catalog.mark_before(wall_ns, floor);
  if (mark && ends_span) mark = catalog.last_mark_before(wall_ns, *mark);
  if (mark) return *mark + 1;
  if (mark.error().code != Code::not_found) return mark;
  if (latest.mark.wall_ns < wall_ns || latest.position <= floor)
    return std::max(latest.position, floor) + 1;
  return fail(Code::not_yet, "its archive has not reached that time: see caisson status");
}

Result<Position> LogImpl::position_at(int64_t wall_ns, bool ends_span) const {
  if (closed()) return fail(Code::closed, "the engine is closed");
  const Result<Position> found =
      parts_.archivist != nullptr
          ? position_by_time(state_, parts_.archivist->catalog(), trimmed(), wall_ns, ends_span)
          : fail(Code::unsupported,
                 "it knows no times: give it an archive, or retention_age or retention_bytes");
  if (found) return found;
  return fail(found.error().code,
              formatted("log '{}' at replica {}: {}", name(), self_, found.error().message));
}

Result<Position> LogImpl::position_at_and_wait(int64_t wall_ns) const {
  Result<Position> found;
  const auto known = [&] {
    found = position_at(wall_ns, false);
    return found || found.error().code != Code::not_yet;
  };
  (void)await(known, poller_.clock().deadline_ns(kTimeWithinNs));
  return found;
}

bool LogImpl::owner_allows_retention() const {
  const LogOwner owner = state_.membership().owner;
  return !refuses_retention(owner) && owner_guard_.free_through(owner) != Position{};
}

bool LogImpl::has_expired_entries() const {
  return parts_.archivist != nullptr && parts_.archivist->expired() > trimmed() &&
         owner_allows_retention();
}

void LogImpl::retain(uint64_t now_ns) {
  if (leading() != Term{} &&
      (!parts_.archivist->retains(replica_->retention()) || !owner_allows_retention()))
    return retention_trim_.reset();
  const Position expired = parts_.archivist->expired();
  const Position through = std::exchange(retention_trim_, std::nullopt).value_or(expired);
  if (through <= trimmed() || leading() == Term{} || now_ns < retain_ns_) return;
  const Code code = replica().trim(through, nullptr);
  if (code == Code::again) {
    retention_trim_ = through;
  } else if (const Position free = replica().trimmable();
             code == Code::held && trimmed() < free && free < through) {
    retention_trim_ = free;
  } else if (code != Code::ok || through < expired) {
    retain_ns_ = now_ns + kRetainPauseNs;
  }
}

// ---- Events in the same process (R51) -----------------------------------------------------------

Result<std::unique_ptr<EventSource>> LogImpl::events() const {
  if (closed()) return fail(Code::closed, "the engine is closed");
  return std::make_unique<LocalEvents>(*this);
}

// ---- Orphans (R15). The poller's thread reads them, one page a turn -----------------------------

Code LogImpl::orphan_records(Orphans& out) {
  out = {};
  bool open = false;
  const bool ran = poller_.call([&](uint64_t) {
    if (closed_.load(std::memory_order_relaxed)) return;
    open = true;
    const replication::SalvageArea& aside = replica().orphans();
    for (const auto& record : aside.records()) out.records.push_back(replication::describe(record));
    out.area_bytes = options_.salvage_bytes;
    out.room_bytes = aside.room_bytes();
    out.full = aside.full();
  });
  return ran && open ? Code::ok : Code::closed;
}

Code LogImpl::orphan_page(uint64_t record, const log::Cursor& from,
                          const replication::OrphanPageLimits& limits,
                          replication::OrphanPage& out) {
  Code code = Code::closed;
  const bool ran = poller_.call([&](uint64_t) {
    if (closed_.load(std::memory_order_relaxed)) return;
    const replication::SalvageRecord* const found = replica().orphans().find(record);
    code = found == nullptr ? Code::not_found : Code::ok;
    if (found == nullptr) return;
    const bool begins = from == log::Cursor{};
    out = replication::read_orphans(*found, begins ? found->before() : from, limits, state_,
                                    state_.committed());
  });
  return ran ? code : Code::closed;
}

Code LogImpl::discard_orphans(uint64_t record) {
  Code code = Code::closed;
  const bool ran = poller_.call([&](uint64_t now_ns) {
    if (closed_.load(std::memory_order_relaxed)) return;
    code = replica().discard_orphans(record);
    publish_now(now_ns);
  });
  // A disk follows later.
  for (Code written = Code::again; ran && code == Code::ok && written == Code::again;) {
    const auto look = [&](uint64_t) {
      call();
      written = closed()                 ? Code::closed
                : parts_.region->hangs() ? Code::timed_out
                                         : parts_.region->superblock_state();
    };
    if (!poller_.call(look)) return Code::closed;
    if (written != Code::again) return written;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return ran ? code : Code::closed;
}

Result<Orphans> LogImpl::orphans(OrphanPayloads payloads) {
  Orphans all;
  if (const Code code = orphan_records(all); code != Code::ok) {
    return fail(code, "log '" + name() + "' is closed");
  }
  replication::OrphanPageLimits limits;
  limits.payloads = payloads;
  for (OrphanRecord& record : all.records) {
    replication::OrphanPage page;
    while (!page.last) {
      const log::Cursor from = page.next;
      const Code code = orphan_page(record.id, from, limits, page);
      if (code == Code::not_found) {
        record.id = 0;
        break;
      }
      if (code != Code::ok) return fail(code, "log '" + name() + "' is closed");
      record.entries.insert(record.entries.end(), std::make_move_iterator(page.entries.begin()),
                            std::make_move_iterator(page.entries.end()));
      record.damaged |= page.damaged;
    }
  }
  // Leaves out records that another caller has discarded during this call.
  std::erase_if(all.records, [](const OrphanRecord& record) { return record.id == 0; });
  return all;
}

}  // namespace caisson::engine
