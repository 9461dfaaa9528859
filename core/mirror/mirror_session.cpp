// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirror_session.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/client/status_json.hpp"
#include "core/feed/copies.hpp"
#include "core/mirror/mirror_impl.hpp"

namespace caisson::mirror {

Result<void> MirrorSession::may_read(const engine::ReadableLog& readable) const {
  const auto& log = static_cast<const MirroredLog&>(readable);
  // It may not know yet that the certificate of a node or of another mirror was withdrawn.
  if (auto known = log.expect_present_rights(); !known && !mirror_.has_own_key(caller_))
    return known;
  if (caller_.of_node()) return {};
  if (log.readable() == Code::not_found) return fail(Code::not_found, log.why_unreadable({}));
  const auto readers = log.news().readers;
  if (!readers) {
    return fail(
        Code::no_quorum,
        "this mirror has reached no source yet, so it does not know who "
        "may read log '" +
            log.name() +
            "': its own log says why; start a source, or set sources or readers in its file");
  }
  const auto names = [&](const std::string& each) { return each == caller_.name() || each == "*"; };
  if (std::ranges::any_of(*readers, names)) return {};
  return fail(Code::denied,
              formatted("client {} may not read log '{}': add it to readers of that "
                        "[[log]], at the members or at this mirror, or use caisson access grant",
                        caller_.name(), log.name()));
}

template <class Matches>
MirroredLog* MirrorSession::find(uint64_t id, const Matches& matches) const {
  std::string names;
  for (const auto& log : mirror_.logs()) {
    names += (names.empty() ? "" : ", ") + log->name();
    if (!matches(log->options())) continue;
    const auto allowed = may_read(*log);
    if (!allowed) refuse(id, allowed.error());
    return allowed ? log.get() : nullptr;
  }
  refuse(id, {Code::not_found, "there is no such log; this mirror has: " + names});
  return nullptr;
}

engine::ReadableLog* MirrorSession::find_readable(uint64_t request, uint64_t log,
                                                  server::Right /*right*/) const {
  return find(request, [&](const LogOptions& each) { return each.id == log; });
}

template <class Other>
void MirrorSession::handle(uint64_t id, const Other& /*request*/) {
  refuse(id, {Code::unsupported, "a mirror serves only reads: connect to the members for this"});
}

void MirrorSession::handle_other(const protocol::Request& request) {
  std::visit([&](const auto& body) { handle(request.id, body); }, request.body);
}

// The client takes the leader of the condition as the sign that this mirror is up to date.
void MirrorSession::handle(uint64_t id, const protocol::OpenLog& request) {
  if (request.watch) return handle<protocol::OpenLog>(id, request);
  const auto* const log =
      find(id, [&](const LogOptions& each) { return each.name == request.name; });
  if (log == nullptr) return;
  const log::Cursor newest = feed::newest_of(log->state());
  protocol::LogOpened opened{.log = log->options().id,
                             .entry_bytes_max = config::kEntryBytesLimit,
                             .leader = {},
                             .term = newest.term,
                             .committed = newest.position,
                             .trimmed = log->dropped()};
  opened.details.condition.leader = log->news().leader;
  caller_.reply(id, std::move(opened));
}

void MirrorSession::handle(uint64_t id, const protocol::Tail& request) {
  const auto* const log = find(id, [&](const LogOptions& each) { return each.id == request.log; });
  if (log == nullptr) return;
  if (const Code code = log->readable(); code != Code::ok)
    return refuse(id, {code, log->why_unreadable({})});
  const log::Cursor newest = feed::newest_of(log->state());
  if (request.path == 0)
    return caller_.reply(id, protocol::TailIs{request.log, newest.position, newest.term});
  refuse(id,
         {Code::unsupported,
          "a mirror may be behind, so it has no linearizable reads: its marks say how far it is; "
          "or ask the members for a read point, and wait for that position here"});
}

void MirrorSession::handle(uint64_t id, const protocol::Status& /*request*/) {
  Result<void> allowed;
  for (const auto& log : mirror_.logs()) {
    if (allowed = may_read(*log); allowed)
      return caller_.reply(id, protocol::StatusIs{client::json_of(mirror_.status())});
  }
  refuse(id, allowed.error());
}

}  // namespace caisson::mirror
