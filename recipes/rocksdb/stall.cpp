// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/stall.hpp"

#include <string>

#include "base/text.hpp"

namespace caisson::recipes::rocks {

namespace {

constexpr uint64_t kSecondNs = 1'000'000'000;

// The first events of a log describe the present.
ReplicaSet suspected_replicas(Log& log) {
  ReplicaSet suspected;
  const auto events = log.events();
  for (LogEvent event; events && (*events)->next(event) == Code::ok;) {
    if (event.kind == LogEvent::Kind::suspected) suspected.add(event.replica);
    if (event.kind == LogEvent::Kind::recovered) suspected.remove(event.replica);
  }
  return suspected;
}

// Only a replica that does not answer is worth removing.
std::string cause_and_remedy(const TrimHolder& holder, ReplicaSet suspected) {
  const std::string replica = formatted("replica {}", holder.replica);
  if (suspected.has(holder.replica)) {
    return replica +
           " does not answer. Start it. If it is gone for good, remove it from the members with "
           "Log::change_members(). The command `caisson member remove` does the same, and needs "
           "server.enabled in node.toml";
  }
  if (holder.replica.value != 0) {
    return replica +
           " lacks a newer checkpoint, or keeps entries for a transfer or a reader. That replica "
           "runs. After an admission, wait until the transfer has ended, and 10 s more. Otherwise "
           "see RocksReplica::status() there";
  }
  const std::string reader = "the reader '" + holder.reader + "' of this replica holds entries. ";
  if (holder.expires_in_ns == UINT64_MAX) return reader + "Let that reader go on, or end it";
  return formatted("{}Wait for its hold, which ends in {} s unless it is renewed", reader,
                   holder.expires_in_ns / kSecondNs + 1);
}

}  // namespace

Error explain_stall(Log& log) {
  const std::string stalled = "log '" + log.name() + "' took no append in time";
  const ReplicaSet suspected = suspected_replicas(log);
  const Members members = log.members();
  if ((members.voters - suspected).count() < static_cast<int>(members.commit_quorum)) {
    return {Code::timed_out, stalled +
                                 ", because too few voters answer. Start a quorum of them, and "
                                 "open the database again"};
  }
  // The first entry that cannot be trimmed names the holder that is furthest behind.
  TrimHolder holder;
  if (log.trim(log.trimmable() + 1, holder) != Code::held) {
    return {Code::timed_out,
            stalled + ". See the status of the replicas, and open the database again"};
  }
  return {Code::held, stalled + ", and cannot be trimmed, because " +
                          cause_and_remedy(holder, suspected) +
                          ". Then open the database again. Until then an open database still "
                          "serves reads, and so does one with RocksOpenOptions::read_only"};
}

}  // namespace caisson::recipes::rocks
