// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/named_requests.hpp"

#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/remote_log.hpp"

namespace caisson {

namespace {

// A subscription would need a connection of its own.
Result<EntryIdentity> identity_from_afar(engine::RemoteLog& log, Position position) {
  client::protocol::Read read;
  read.from = read.to = position;
  read.timeout_us = log.context().timeout_ns() / 1000;
  const auto found =
      log.call<client::protocol::Entries>(read, client::Needs::any_node, log.usual_deadline_ns());
  if (!found) return tl::unexpected(found.error());
  if (!found->entries.empty()) return found->entries.front().identity;
  const Code code = found->next > position ? Code::not_found : Code::not_yet;
  return fail(code, std::string(client::advice(code)));
}

Result<EntryIdentity> identity_in_ring(Log& log, Position position, uint64_t timeout_ns) {
  return log.subscribe(position).and_then([&](const auto& entries) -> Result<EntryIdentity> {
    Entry entry;
    const Code code = entries->next_wait(entry, timeout_ns);
    if (code != Code::ok) return fail(code, entries->explain(code));
    return entry.identity;
  });
}

}  // namespace

Result<bool> was_repeat(Log& log, const EntryIdentity& request, const Completion& done) {
  if (engine::HandleAccess::inherited(log)) return engine::refuse_inherited();
  return guarded([&]() -> Result<bool> {
    if (done.code != Code::ok || done.position == Position{})
      return fail(Code::invalid, "the append has not succeeded: ask only about one that has");
    engine::RemoteLog& remote = engine::HandleAccess::remote(log);
    const auto first = engine::HandleAccess::of_client(log)
                           ? identity_from_afar(remote, done.position)
                           : identity_in_ring(log, done.position, remote.context().timeout_ns());
    return first.map([&](const EntryIdentity& identity) { return identity != request; });
  });
}

}  // namespace caisson
