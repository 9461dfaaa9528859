// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/orphan_source.hpp"

#include "base/text.hpp"

namespace caisson::client {

Result<bool> OrphanSource::walk(uint64_t record, OrphanPayloads payloads, const Visit& visit) {
  log::Cursor from;
  for (;;) {
    const auto got = page(record, from, payloads);
    if (!got) return tl::unexpected(got.error());
    for (const OrphanEntry& entry : got->entries) {
      const auto more = visit(entry);
      if (!more) return more;
      if (!*more) return true;
    }
    if (got->last) return !got->damaged;
    from = got->next;
  }
}

Result<RemoteOrphans> RemoteOrphans::open(engine::RemoteLog& log) {
  if (log.only() == ReplicaId{})
    return fail(Code::unsupported, "each replica has orphans of its own: use Client::open_log_at");
  return log
      .call<protocol::LogOpened>(protocol::OpenLog{log.name()}, Needs::any_node,
                                 log.usual_deadline_ns())
      .map([&](const protocol::LogOpened& said) { return RemoteOrphans(log, said.log); });
}

Result<Orphans> RemoteOrphans::records() {
  return log_
      .call<protocol::OrphanRecords>(protocol::OrphansOf{}, Needs::any_node,
                                     log_.usual_deadline_ns())
      .map([](protocol::OrphanRecords said) { return std::move(said.all); });
}

Result<replication::OrphanPage> RemoteOrphans::page(uint64_t record, const log::Cursor& from,
                                                    OrphanPayloads payloads) {
  const protocol::OrphansOf request{0, record, from, payloads == OrphanPayloads::copied};
  return log_.call<protocol::OrphanEntries>(request, Needs::any_node, log_.usual_deadline_ns())
      .map([](protocol::OrphanEntries said) {
        return replication::OrphanPage{std::move(said.entries), said.next, said.last, said.damaged};
      });
}

Result<void> RemoteOrphans::discard(uint64_t record) {
  const auto done = log_.call<protocol::Done>(protocol::DiscardOrphans{0, record}, Needs::any_node,
                                              log_.usual_deadline_ns());
  if (!done) return tl::unexpected(done.error());
  const std::string who = formatted("record {} of replica {}", record, replica());
  switch (done->code) {
    case Code::ok: return {};
    case Code::not_found:
      return fail(Code::not_found, who + " does not exist: it was resubmitted or discarded before");
    case Code::not_yet:
      return fail(Code::not_yet, who +
                                     " is undecided, because its entries may still be committed; "
                                     "repeat the command when the replica follows a leader");
    default: return fail(done->code, who + ": " + std::string(advice(done->code)));
  }
}

}  // namespace caisson::client
