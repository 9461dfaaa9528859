// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/coordination.hpp"

#include "base/text.hpp"
#include "recipes/answers.hpp"
#include "recipes/deadline.hpp"
#include "recipes/rules/coordination_rules.hpp"

namespace caisson::recipes {

namespace {

using Coordinate = CoordinationCommand;

// The first byte of a key says which kind of name it is.
std::string lock_key(std::string_view name) { return "l" + std::string(name); }
std::string election_key(std::string_view name) { return "e" + std::string(name); }
std::string contest_key(Contest contest, std::string_view name) {
  return contest == Contest::lock ? lock_key(name) : election_key(name);
}
std::string claim_key(std::string_view name) { return "c" + std::string(name); }
std::string ephemeral_key(std::string_view name) { return "p" + std::string(name); }
// The service has its length in front, so that its name may contain any byte.
std::string instance_key(std::string_view service, std::string_view instance) {
  return "s" + encode(service) + std::string(instance);
}

Holders instances_in(const CoordinationRules& rules, std::string_view service) {
  const std::string prefix = instance_key(service, {});
  return rules.holders(prefix, prefix.size());
}

}  // namespace

Result<Coordinator> Coordinator::open(Log& log, const Options& options) {
  return Handle::open(log, "coordination", std::make_shared<CoordinationRules>(), options)
      .map([](Handle handle) { return Coordinator(std::move(handle)); });
}

Result<Session> Coordinator::open_session(uint64_t ttl_ns) {
  return lease_of(submit(encode(Coordinate{.op = Coordinate::Op::open, .ttl_ns = ttl_ns})));
}
Result<void> Coordinator::renew(Session session) {
  return done(submit(encode(Coordinate{Coordinate::Op::renew, session})));
}
Result<void> Coordinator::close_session(Session session) {
  return done(submit(encode(Coordinate{Coordinate::Op::close, session})));
}

Result<Token> Coordinator::take(Session session, const std::string& key, std::string_view value) {
  if (session == Session{} && !key.starts_with(claim_key({}))) return session_ended(session);
  return decoded<Token>(submit(encode(Coordinate{Coordinate::Op::take, session, key, value})));
}

Result<void> Coordinator::drop(Session session, const std::string& key, std::string_view value) {
  return done(submit(encode(Coordinate{Coordinate::Op::drop, session, key, value})));
}

Result<std::optional<Holder>> Coordinator::holder(const std::string& key) {
  if (auto synced = sync(); !synced) return tl::unexpected(synced.error());
  return rules<CoordinationRules>().holder(key);
}

Result<Token> Coordinator::queue_for(Session session, const std::string& key,
                                     std::string_view value, uint64_t wait_ns, bool outlast) {
  const CoordinationRules& state = rules<CoordinationRules>();
  const auto holding = [&] { return state.holder(key).value_or(Holder{}).session; };
  const auto holds = [&] { return holding() == session; };
  const auto may_be_dead = [&, began = std::max(applied(), session)] {
    return outlast && state.heard(holding()) <= began &&
           state.ttl_ns(holding()) <= state.ttl_ns(session);
  };
  for (const uint64_t end_ns = deadline_in(wait_ns);;) {
    // A repetition keeps the place in the queue, and renews the session.
    auto token =
        decoded<Token>(submit(encode(Coordinate{Coordinate::Op::queue, session, key, value})));
    if (!token || *token != Token{}) return token;
    const bool overtime = has_passed(end_ns) && may_be_dead();
    const uint64_t slice_ns = std::min(overtime ? kNoDeadline : time_left_ns(end_ns),
                                       state.ttl_ns(session).value_or(0) / 3);
    const auto came = poll_until(
        [&] { return holds() || !state.ttl_ns(session) || (overtime && !may_be_dead()); },
        slice_ns);
    if (!came) return tl::unexpected(came.error());
    if (holds()) return state.holder(key)->token;
    if (state.ttl_ns(session) && has_passed(end_ns) && (!may_be_dead() || interrupted())) break;
  }
  const Session other = holding();
  if (auto dropped = drop(session, key); !dropped) return tl::unexpected(dropped.error());
  return fail(Code::busy, formatted("{} is held by session {}: wait longer, or try again",
                                    quote(key.substr(1)), other));
}

Result<Token> Coordinator::lock(Session session, std::string_view name, uint64_t wait_ns) {
  return queue_for(session, lock_key(name), {}, wait_ns);
}
Result<Token> Coordinator::lock_or_outlast(Session session, std::string_view name,
                                           uint64_t wait_ns) {
  return queue_for(session, lock_key(name), {}, wait_ns, true);
}
Result<void> Coordinator::unlock(Session session, std::string_view name) {
  return drop(session, lock_key(name));
}

Result<Token> Coordinator::campaign(Session session, std::string_view election,
                                    std::string_view value, uint64_t wait_ns) {
  return queue_for(session, election_key(election), value, wait_ns);
}
Result<void> Coordinator::resign(Session session, std::string_view election) {
  return drop(session, election_key(election));
}
Result<std::optional<Holder>> Coordinator::leader(std::string_view election) {
  return holder(election_key(election));
}
Result<Holder> Coordinator::await_leader(std::string_view election, Token after, uint64_t wait_ns) {
  const auto now = [&, key = election_key(election)] {
    return rules<CoordinationRules>().holder(key).value_or(Holder{});
  };
  const uint64_t end_ns = deadline_in(wait_ns);
  const auto came = sync().and_then(
      [&] { return poll_until([&] { return now().token > after; }, time_left_ns(end_ns)); });
  if (!came) return tl::unexpected(came.error());
  if (!*came) return nothing_came("election " + quote(election) + " has no new leader");
  return now();
}

Result<Standing> Coordinator::enqueue(Session session, Contest contest, std::string_view name,
                                      std::string_view value) {
  const std::string key = contest_key(contest, name);
  return done(submit(encode(Coordinate{Coordinate::Op::queue, session, key, value}))).map([&] {
    return standing(session, contest, name);
  });
}
Standing Coordinator::standing(Session session, Contest contest, std::string_view name) const {
  const CoordinationRules& state = rules<CoordinationRules>();
  const Holder first = state.holder(contest_key(contest, name)).value_or(Holder{});
  return {applied(), first, state.heard(first.session), state.ttl_ns(first.session).value_or(0),
          state.ttl_ns(session).has_value()};
}

Result<Token> Coordinator::claim(std::string_view name, std::string_view owner) {
  return take({}, claim_key(name), owner);
}
Result<void> Coordinator::release(std::string_view name, std::string_view owner) {
  return drop({}, claim_key(name), owner);
}
Result<std::optional<Holder>> Coordinator::claimant(std::string_view name) {
  return holder(claim_key(name));
}

Result<Token> Coordinator::set_ephemeral(Session session, std::string_view name,
                                         std::string_view value) {
  return take(session, ephemeral_key(name), value);
}
Result<void> Coordinator::erase_ephemeral(Session session, std::string_view name) {
  return drop(session, ephemeral_key(name));
}
Result<Holders> Coordinator::ephemerals(std::string_view prefix) {
  return sync().map([&] { return rules<CoordinationRules>().holders(ephemeral_key(prefix), 1); });
}

Result<Token> Coordinator::announce(Session session, std::string_view service,
                                    std::string_view instance, std::string_view address) {
  return take(session, instance_key(service, instance), address);
}
Result<void> Coordinator::withdraw(Session session, std::string_view service,
                                   std::string_view instance) {
  return drop(session, instance_key(service, instance));
}
Result<Holders> Coordinator::instances(std::string_view service) {
  return sync().map([&] { return instances_in(rules<CoordinationRules>(), service); });
}
Result<Holders> Coordinator::await_instances(std::string_view service, const Holders& known,
                                             uint64_t wait_ns) {
  const auto now = [&] { return instances_in(rules<CoordinationRules>(), service); };
  const uint64_t end_ns = deadline_in(wait_ns);
  const auto came = sync().and_then(
      [&] { return poll_until([&] { return now() != known; }, time_left_ns(end_ns)); });
  if (!came) return tl::unexpected(came.error());
  if (!*came) return nothing_came("service " + quote(service) + " has not changed");
  return now();
}

}  // namespace caisson::recipes
