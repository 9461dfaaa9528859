// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/coordination_rules.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

namespace {

auto place_in(auto& queue, Session session, std::string_view owner) {
  return std::ranges::find_if(queue, [&](const Holder& each) {
    return each.session == session && (session != Session{} || each.value == owner);
  });
}

}  // namespace

tl::unexpected<Error> session_ended(Session session) {
  return fail(Code::fenced,
              formatted("session {} has ended, and holds nothing: open a new one", session));
}

Result<std::string> CoordinationRules::apply(std::string_view bytes, Context& context) {
  using Op = CoordinationCommand::Op;
  CoordinationCommand command;
  if (!decode(bytes, command)) return malformed("a coordinator");
  if (command.op == Op::open) {
    sessions_[context.start_lease(command.ttl_ns)].ttl_ns = command.ttl_ns;
    return std::string();
  }
  const bool of_claim =
      command.session == Session{} && (command.op == Op::take || command.op == Op::drop);
  if (!of_claim && !context.renew_lease(command.session)) {
    if (command.op == Op::close) return std::string();
    return session_ended(command.session);
  }
  if (!of_claim) sessions_[command.session].heard = context.token().position;
  switch (command.op) {
    case Op::renew: return std::string();
    case Op::close:
      context.end_lease(command.session);
      expire(command.session, context);
      return std::string();
    case Op::take:
    case Op::queue: return take(command, context.token());
    case Op::drop:
      if (!of_claim) sessions_[command.session].keys.erase(std::string(command.key));
      drop(std::string(command.key), command.session, command.value, context.token());
      return std::string();
    default: return malformed("a coordinator");
  }
}

Result<std::string> CoordinationRules::take(const CoordinationCommand& command, Token now) {
  std::vector<Holder>& queue = queues_[std::string(command.key)];
  auto place = place_in(queue, command.session, command.value);
  if (place == queue.end()) {
    if (!queue.empty() && command.op == CoordinationCommand::Op::take) {
      return fail(Code::exists, "the name is held by " + quote(queue.front().value));
    }
    place = queue.insert(queue.end(), {{}, queue.empty() ? now : Token{}, command.session});
    if (command.session != Session{}) sessions_[command.session].keys.emplace(command.key);
  }
  place->value = command.value;
  return encode(place->token);
}

void CoordinationRules::drop(const std::string& key, Session session, std::string_view owner,
                             Token now) {
  const auto found = queues_.find(key);
  if (found == queues_.end()) return;
  std::vector<Holder>& queue = found->second;
  const auto place = place_in(queue, session, owner);
  if (place == queue.end()) return;
  const bool held = place == queue.begin();
  queue.erase(place);
  if (queue.empty()) {
    queues_.erase(found);
  } else if (held) {
    queue.front().token = now;
  }
}

void CoordinationRules::expire(Lease lease, Context& context) {
  const auto session = sessions_.extract(lease);
  if (!session) return;
  for (const std::string& key : session.mapped().keys) drop(key, lease, {}, context.token());
}

bool CoordinationRules::may_grow(std::string_view bytes) const {
  using Op = CoordinationCommand::Op;
  CoordinationCommand command;
  if (!decode(bytes, command) || command.op == Op::open) return true;
  if (command.op == Op::renew || command.op == Op::close || command.op == Op::drop) return false;
  // A waiter repeats its command to renew its session.
  const auto found = queues_.find(std::string(command.key));
  if (found == queues_.end()) return true;
  const auto place = place_in(found->second, command.session, command.value);
  return place == found->second.end() || command.value.size() > place->value.size();
}

std::optional<Holder> CoordinationRules::holder(const std::string& key) const {
  const auto found = queues_.find(key);
  if (found == queues_.end() || found->second.empty()) return std::nullopt;
  return found->second.front();
}

Holders CoordinationRules::holders(const std::string& prefix, size_t hidden) const {
  Holders found;
  for (auto at = queues_.lower_bound(prefix); at != queues_.end() && at->first.starts_with(prefix);
       ++at) {
    if (!at->second.empty()) found[at->first.substr(hidden)] = at->second.front();
  }
  return found;
}

std::optional<uint64_t> CoordinationRules::ttl_ns(Session session) const {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return std::nullopt;
  return found->second.ttl_ns;
}

Position CoordinationRules::heard(Session session) const {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? Position{} : found->second.heard;
}

}  // namespace caisson::recipes
