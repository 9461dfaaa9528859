// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/view_changer.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

// The absent voters whose demotion has begun, and must not go on (R62). Another voter may have
// failed since, perhaps the leader that began it. The joint view would then commit nothing, even
// with a majority of the present voters. A voter that leads is no longer absent, either.
ReplicaSet demotions_to_withdraw(const Context& context, const Followers& followers) {
  log::Membership next = context.membership();
  const ReplicaSet demoted = next.leaving & next.away;
  next.voters = next.voters - demoted;
  ReplicaSet present = just(context.options.self);
  for_each(followers.in_step(), [&](ReplicaId id) {
    if (!context.detector.suspected(id)) present.add(id);
  });
  const bool goes_on = !demoted.has(context.options.self) && next.commits(present);
  return goes_on ? ReplicaSet{} : demoted;
}

}  // namespace

ViewChanger::ViewChanger(Context& context, Follower& own, Followers& followers,
                         CommitCounter& counter, StandbyLimit& standbys, RingRoom& room,
                         Writer& writer)
    : c_(context),
      own_(own),
      followers_(followers),
      counter_(counter),
      standbys_(standbys),
      room_(room),
      writer_(writer),
      copies_(context, followers),
      owner_(context.membership().owner) {
  // The owner may have declared itself to an earlier leader, or below the format level.
  for (const uint64_t client : {kRecipeClient, kStoreClient, kRocksDbClient}) {
    const bool opened = c_.state.streams().find(client).incarnation != 0;
    if (opened && owner_ == LogOwner::undeclared) note_stream(client);
  }
  follow_view();
  await_regions(c_.membership().joining - c_.membership().away);
}

void ViewChanger::follow_view() {
  const log::Membership& view = c_.membership();
  unsettled_ = !view.settled() || !view.voters.has(c_.options.self) || view.open();
  followers_.follow_view();
  counter_.follow_view();
  standbys_.follow_view();
  writer_.follow_view();
  room_.forget();
}

bool ViewChanger::note_region(ReplicaId from, uint64_t birth) {
  const log::Membership& view = c_.membership();
  const bool named = view.members().has(from) && birth == view.births[from.value];
  births_[from.value] = birth;
  unnamed_ = named ? unnamed_ - just(from) : unnamed_ | just(from);
  return named;
}

// A client cannot make a log demand a program that not even its leader runs.
void ViewChanger::note_stream(uint64_t client) {
  const LogOwner declared = owner_declared_by(client);
  const bool credible = c_.options.has_application || !runs_on_replicas(declared);
  if (is_somebody(declared) && credible && !is_somebody(owner_)) owner_ = declared;
}

// The view keeps its number, so that appends and reads see no change.
uint32_t ViewChanger::put_owner() {
  if (!records_facts() || !may_change() || c_.membership().joint()) return 0;
  log::Membership next = c_.membership();
  next.owner = owner_;
  return put_view(next) == Code::ok ? 1 : 0;
}

Code ViewChanger::append_view(log::Membership next) {
  const log::Membership& now = c_.membership();
  next.view = View{now.view.value + 1};
  if (records_facts()) {
    if (next.voters_meant == 0) next.voters_meant = now.meant_voters();
    // An even number of voters survives no more failures than the odd one below it. It is the usual
    // step between an admission and a removal, so it sets no new standard.
    const auto odd = static_cast<uint8_t>((next.voters.count() - 1) | 1);
    if (next.voters != now.voters) next.voters_meant = std::max(next.voters_meant, odd);
  }
  return put_view(next);
}

Code ViewChanger::put_view(const log::Membership& next) {
  CAISSON_INVARIANT(may_change(),
                    "a view is appended only after the one before has committed (P18)");
  CAISSON_INVARIANT(
      next.voters == c_.membership().voters || next.outgoing == c_.membership().voters,
      "the voters change only by way of a joint view (P18)");
  CAISSON_INVARIANT(records_facts() || (next.owner == c_.membership().owner &&
                                        next.voters_meant == c_.membership().voters_meant),
                    "the facts of a log change only once the format level has risen (P28)");
  if (!consistent(next)) return Code::invalid;
  const Code code = writer_.write_own(log::Kind::view, log::encode_view(next));
  if (code != Code::ok) return code;
  follow_view();
  own_.publish();  // the view may name this region by another id now
  return Code::ok;
}

// True if this follower may lose its vote. At least `voters_min` voters must be left, and those in
// step must be able to commit without it, in the old view and in the new one.
bool ViewChanger::may_demote(const log::Membership& now, ReplicaId id) const {
  log::Membership next = now;
  next.voters.remove(id);
  const ReplicaSet rest = (followers_.in_step() | just(c_.options.self)) - just(id);
  return now.settled() && now.voters.has(id) &&
         static_cast<uint32_t>(next.voters.count()) >= std::max(1U, c_.options.voters_min) &&
         now.commits(rest) && next.commits(rest);
}

// True if the voters that `view` intends can commit with those of `able` that are alive.
bool ViewChanger::keeps_a_quorum(log::Membership view, ReplicaSet able) const {
  view.voters = (view.voters | view.joining) - view.leaving;
  for_each(able - view.joining - just(c_.options.self), [&](ReplicaId id) {
    if (c_.detector.suspected(id) || (has_new_region(id) && !followers_.attached(id)))
      able.remove(id);
  });
  return view.commits(able);
}

void ViewChanger::demote(ReplicaId id, Why why) {
  if (why == Why::absent) withdraw_removal_that_needs(id);
  log::Membership next = c_.membership();
  const bool returns = why == Why::absent && (next.joining & next.away).has(id);
  if (!may_change() || !(returns || may_demote(next, id))) return;
  next.joining.remove(id);
  if (!returns) next.leaving.add(id);
  next.learners.add(id);
  if (why == Why::absent) next.away.add(id);
  (void)append_view(next);
}

// No demotion begins while a removal waits. If the removal waits for the very voter that fills the
// ring, it would stop a sound majority (R72).
void ViewChanger::withdraw_removal_that_needs(ReplicaId id) {
  const log::Membership& now = c_.membership();
  const ReplicaSet removed = now.leaving - now.learners;
  if (removed.empty() || !may_change() || !standing_still_.has(id)) return;
  log::Membership next = now;
  next.leaving = now.leaving - removed;
  if (!keeps_a_quorum(now, now.members() - just(id)) && may_demote(next, id))
    (void)append_view(next);  // if it fails, the next look tries again
}

// Checks that these replicas have lost their regions. ok: each has announced another region than
// the admitted one. exists: one still has its region · not_found: one has sent no `Hello`.
Code ViewChanger::expect_memory_lost(ReplicaSet replicas) const {
  const log::Membership& now = c_.membership();
  Code code = Code::ok;
  for_each(replicas, [&](ReplicaId id) {
    if (unnamed_.has(id) && births_[id.value] != now.births[id.value]) return;
    const bool heard = id == c_.options.self || followers_.attached(id) || unnamed_.has(id);
    if (code != Code::exists) code = heard ? Code::exists : Code::not_found;
  });
  return code;
}

// A voter that is dead or lacks something is no copy, so the log loses nothing if it leaves.
Code ViewChanger::expect_copies(const MemberChange& change, const log::Membership& next) const {
  const log::Membership& now = c_.membership();
  const ReplicaSet promoted = (next.joining - now.joining) | (next.standbys - now.standbys);
  if (!(promoted & copies_.unfit()).empty()) return Code::unsupported;
  const ReplicaSet removed = ((change.remove - change.add) & now.members()) - now.leaving;
  const bool too_few = records_facts() && next.future_voters().count() < next.meant_voters();
  if (too_few && copies_.any_is_sound((removed & now.voters) - standing_still_))
    return Code::invalid;
  return !change.accept_loss && copies_.takes_only_copy(removed) ? Code::held : Code::ok;
}

Code ViewChanger::change(const MemberChange& change) {
  const log::Membership& now = c_.membership();
  if (change.view.value != 0 && change.view != now.view) return Code::wrong_view;
  if (const ReplicaSet both = change.add & change.remove; !both.empty()) {
    // A replica that is added and removed at once has a new region for its lost one. A lost region
    // with a vote has to leave before the new one may join. poll() sees to that.
    const ReplicaSet lost = both & now.electors();
    if (const Code code = expect_memory_lost(lost); code != Code::ok) return code;
    MemberChange first = change;
    first.add = change.add - lost;
    first.remove = change.remove - (both - lost);
    first.accept_loss = change.accept_loss || change.remove == both;
    const ReplicaSet asked = returning_;
    const Code code = this->change(first);
    returning_ = code == Code::ok ? returning_ | lost : asked;
    return code;
  }
  log::Membership next = now;
  next.joining = (now.joining | change.add) - change.remove - now.electors();
  next.learners = (now.learners | change.learn) - change.remove - change.add;
  next.leaving = (now.leaving | (change.remove & now.voters)) - change.add;
  next.standbys = ((now.standbys - change.learn) | change.standby) & next.learners;
  next.away = (now.away & (next.learners | next.joining)) - change.learn - next.standbys;
  // The bounds are those of the leader's configuration. Admitting a standby again renews them.
  if (!change.standby.empty()) next.standby_bounds = c_.options.standby_bounds;
  if (next.standbys.empty()) next.standby_bounds = {};
  if (!(change.learn & (now.electors() | now.joining)).empty()) return Code::exists;
  if (((change.add | change.learn) & change.remove).bits != 0) return Code::invalid;
  if (!(change.standby - next.standbys).empty()) return Code::invalid;
  if (((now.voters | next.joining) - next.leaving).empty()) return Code::invalid;
  Code code = Code::ok;
  for_each((change.add | change.learn) - now.electors(), [&](ReplicaId id) {
    // The view may name a region that was recreated since. The same request, made again, admits the
    // region that sent the latest `Hello`.
    const bool there = births_[id.value] == 0 || followers_.attached(id);
    if (now.members().has(id) && there) return;
    // A replica is admitted only after its `Hello`, because the region id in it counts from now on.
    if (births_[id.value] == 0) code = Code::not_found;
    next.births[id.value] = births_[id.value];
  });
  if (code != Code::ok) return code;
  for_each(change.remove - now.voters, [&](ReplicaId id) { next.births[id.value] = 0; });
  returning_ = returning_ - change.remove;
  next.view = now.view;
  if (const auto left = static_cast<uint8_t>(next.future_voters().count());
      change.fewer_voters && records_facts() && left < now.meant_voters())
    next.voters_meant = left;
  const ReplicaSet unseen = (change.add | change.learn) - (followers_.attached() & now.members());
  if (next == now) {
    await_regions(unseen);
    return Code::ok;
  }
  // One change at a time. An earlier one may still be amended until it is joint.
  if (now.joint() || !may_change()) return Code::again;
  const bool removes = !(next.leaving - now.leaving).empty();
  const ReplicaSet able = next.members() - (standing_still_ & now.voters);
  if (removes && !keeps_a_quorum(next, able)) return Code::no_quorum;
  if (const Code kept = expect_copies(change, next); kept != Code::ok) return kept;
  for_each(change.standby, [&](ReplicaId id) {
    const bool is_one = now.standbys.has(id) && now.births[id.value] == next.births[id.value];
    if (!is_one && !standbys_.keeps_up(id)) code = Code::not_yet;
  });
  if (code == Code::ok) code = append_view(next);
  if (code == Code::ok) await_regions(unseen);
  return code;
}

void ViewChanger::await_regions(ReplicaSet replicas) {
  if (replicas.empty()) return;
  awaited_ = awaited_ | replicas;
  awaited_end_ = c_.state.tail().end;
}

// A region may be lost after its last `Hello`, so an admission may name one that never answers.
// Being attached proves too little, because a departed replica stays so for a while.
uint32_t ViewChanger::follow_admission(ReplicaId id) {
  if (!awaited_.has(id)) return 0;
  const log::Membership& now = c_.membership();
  const ReplicaSet voteless = (now.joining | now.learners) - now.standbys - now.electors();
  const bool attached = followers_.attached(id);
  if (!voteless.has(id) || (attached && followers_[id].validated_end >= awaited_end_)) {
    awaited_.remove(id);
    return 0;
  }
  const bool announced = !attached && has_new_region(id) && births_[id.value] != 0;
  if (!announced || now.joint() || !may_change()) return 0;
  log::Membership next = now;
  next.births[id.value] = births_[id.value];
  if (append_view(next) != Code::ok) return 0;
  await_regions(just(id));
  return 1;
}

// True if the joining replicas are in step, and have persisted the log through our trim point and
// through the view that names them (R25). They need these entries before they have a vote, because
// a voter is never given a new base. Later trims wait until the joining replicas have applied the
// entries.
bool ViewChanger::caught_up(ReplicaSet joining) const {
  if (!(joining - followers_.in_step()).empty()) return false;
  return (joining - holders_of_the_view()).empty();
}

// The attached replicas that have persisted the log through our trim point and the latest view.
ReplicaSet ViewChanger::holders_of_the_view() const {
  Offset needed = c_.state.trim_cursor().end;
  if (const auto named = c_.state.cursor_at(c_.state.view_position())) {
    needed = std::max(needed, named->end);
  }
  ReplicaSet holders;
  for_each(followers_.attached(), [&](ReplicaId id) {
    const bool own = id == c_.options.self;
    if ((own ? counter_.own_persisted() : followers_[id].persisted) >= needed) holders.add(id);
  });
  return holders;
}

// A log that was founded by release 0.1.0 names no regions. This leader names them once every
// voter is attached and has told its region id. The view keeps its number, so that appends and
// reads see no change.
uint32_t ViewChanger::name_regions() {
  const log::Membership& now = c_.membership();
  const auto region_id = [&](ReplicaId id) {
    return id == c_.options.self ? c_.durable.superblock().region_id : followers_[id].region_id;
  };
  bool all = now.open() && (now.voters - followers_.attached()).empty();
  for_each(now.voters, [&](ReplicaId id) { all = all && region_id(id) != 0; });
  if (!all) return 0;
  log::Membership next = now;
  for_each(now.voters, [&](ReplicaId id) {
    if (next.births[id.value] == 0) next.births[id.value] = region_id(id);
  });
  return put_view(next) == Code::ok ? 1 : 0;
}

uint32_t ViewChanger::poll() {
  const log::Membership& now = c_.membership();
  if (!may_change()) return 0;
  if (now.settled()) return name_regions();
  log::Membership next = now;
  if (now.joint()) {
    for_each(now.outgoing - now.voters - now.learners,
             [&](ReplicaId id) { next.births[id.value] = 0; });
    next.outgoing = {};
    for_each(returning_ & (now.outgoing - now.voters - now.learners), [&](ReplicaId id) {
      if (expect_memory_lost(just(id)) != Code::ok) return;
      next.joining.add(id);
      next.births[id.value] = births_[id.value];
    });
  } else if (const ReplicaSet kept = demotions_to_withdraw(c_, followers_); !kept.empty()) {
    next.leaving = now.leaving - kept;
    next.learners = now.learners - kept;
    next.away = now.away - kept;
  } else {
    // A joining replica gets its vote only once it holds all that the others hold (R25).
    if (!caught_up(now.joining) || !(now.joining & copies_.unfit()).empty()) return 0;
    // A joint view cannot be taken back, so it would stop the log (R72). A voter whose disk hangs
    // is alive, so only those count that have persisted the view that announces the change.
    if (!keeps_a_quorum(now, holders_of_the_view())) return 0;
    next.outgoing = now.voters;
    next.voters = (now.voters | now.joining) - now.leaving;
    next.away = now.away - now.joining;
    next.joining = next.leaving = {};
  }
  const bool left = now.joint();
  if (append_view(next) != Code::ok) return 0;
  if (left) returning_ = {};
  if (left) await_regions(next.joining);
  return 1;
}

}  // namespace caisson::replication
