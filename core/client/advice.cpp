// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/advice.hpp"

#include "base/log_owner.hpp"
#include "base/text.hpp"
#include "core/client/handles.hpp"

namespace caisson::client {

std::string_view advice(Code code) {
  switch (code) {
    case Code::ok: return "the call has succeeded";
    case Code::again: return "there is no room now, and nothing was taken; repeat the call";
    case Code::not_leader:
      return "this replica does not lead; repeat the call at the leader, or through a client";
    case Code::fenced:
      return "another leader or writer has taken over, or the claim had expired; stop appending "
             "here, or make a new claim";
    case Code::closed: return "its engine or client is closed; open a new one";
    case Code::indefinite:
      return "the leader has lost its term, and the outcome of the append is open; wait for the "
             "second completion with the same tag";
    case Code::timed_out:
      return "the time has passed first; repeat the call with a longer timeout, or see caisson "
             "status";
    case Code::not_appended: return "the entry is not in the log; append it again";
    case Code::trimmed:
      return "a trim has dropped the position; begin at a later one, with a snapshot of your state";
    case Code::not_yet: return "the position is not committed here yet; wait for it";
    case Code::held: return "a replica or a reader still needs these entries; trim less, or later";
    case Code::no_quorum:
      return "too few voters can be reached, or the successor is not up to date; repeat the call "
             "once caisson status shows them in step";
    case Code::wrong_view: return "its members have changed; look at them, and decide again";
    case Code::revoked:
      return "entries that were delivered before their commit are not in the log; undo their "
             "effects";
    case Code::invalid:
      return "an argument is out of its range, or the change would leave no voter; correct it";
    case Code::too_large:
      return "a limit is exceeded; see docs/reference/limitations.md, and ask for less";
    case Code::unsupported:
      return "the call needs a replica in this process, or another configuration; see the comment "
             "on the call";
    case Code::exists:
      return "the replica is a voter already, and still has its region; remove it first";
    case Code::not_found:
      return "there is no such thing, or caisson wrote the entry for itself; check the name or "
             "number, or skip the position";
    case Code::wrong_cluster:
      return "it belongs to another cluster, log or replica; correct the address or the directory";
    case Code::wrong_version: return "a node is of another release; upgrade the older side";
    case Code::stale_stream: return "this stream was opened again elsewhere; stop using it here";
    case Code::broken_stream:
      return "an earlier append of the stream was refused or lost, so the stream has ended; open "
             "it again, with AppenderOptions::told if it has appended below `persisted`";
    case Code::aged_out:
      return "the stream is new, or the log has forgotten it; open it without `resume`";
    case Code::identity_reused:
      return "the log holds other bytes under this number or name; use another stream or name";
    case Code::denied:
      return "this client lacks the right; add it to readers, appenders or operators of the "
             "[[log]]";
    case Code::busy: return threads::kSecondCallerMessage;
    case Code::damaged:
      return "this copy of the entry is corrupt; read another replica, and see "
             "docs/operate/runbook.md";
    case Code::amnesia: return "the replica has lost its region; see docs/operate/runbook.md";
    case Code::no_space: return "memory or a device is full; free some";
    case Code::io:
      return "the operating system has reported a failure; check the limit on open files, and the "
             "kernel's log";
    case Code::internal: return "an invariant does not hold, which is a bug in caisson; report it";
    case Code::set_back:
      return "a restore, a takeover or a recovery has lost entries that this reader has seen; undo "
             "their effects, and read again from the first lost position";
  }
  return "the code is unknown to this library; upgrade it";
}

std::string why_held(const TrimHolder& holder) {
  if (holder.reader == kOwnerAsReader) {
    return "the log belongs to a recipe, a store or RocksDB, which trims it by itself, and this "
           "trim would destroy its state";
  }
  const std::string who = holder.replica == ReplicaId{} ? "the reader '" + holder.reader + "'"
                                                        : formatted("replica {}", holder.replica);
  return who + " still needs these entries; trim less, or later";
}

std::string why_not_opened(Code code) {
  if (code == Code::held) return "eight apologies wait for it; take them first";
  if (code == Code::timed_out) return "the log may be full, or lack a quorum; see caisson status";
  return std::string(advice(code));
}

std::string why_refused(const std::string& log, Code code, uint64_t entry_bytes_max) {
  std::string why = "log '" + log + "': ";
  switch (code) {
    case Code::unsupported:
      return why + "a batch or a claim cannot have a name; name a single append";
    case Code::too_large:
      return formatted(
          "{}an entry has at most {} bytes (log.entry_bytes_max), a name {}, and a batch at most "
          "{} entries and a limited size; append less at once",
          why, entry_bytes_max, kRequestNameBytesMax, engine::kBatchEntriesMax);
    case Code::no_space:
      return why +
             "its table of names is full: appends without a name let old names expire, and a lower "
             "log.name_entries makes new ones expire sooner. If this is its first name, an eighth "
             "of its ring must be free: trim it";
    case Code::identity_reused:
      return why + "it holds other bytes under this name; choose another name";
    case Code::stale_stream:
      return why + "this stream was opened again elsewhere; stop using this appender";
    case Code::fenced:
      return why +
             "another leader or writer has taken over, so this stream has ended, or its claim had "
             "expired. The log may hold entries that this writer has not seen: stop appending, "
             "unless you are meant to take over, and then read the log to its end first";
    case Code::aged_out:
      return why + "it has forgotten this stream, which was silent for long; open the stream again";
    case Code::wrong_view: return why + "its members have changed; look at them, and decide again";
    case Code::held:
      return why + "a standby is as far behind as it may be; see caisson member list";
    case Code::not_appended: return why + "the entry is not in the log; append it again";
    case Code::not_leader:
      return why +
             "the lead has moved, and another writer may have appended since; if this program is "
             "still the rightful writer, it may open the stream with AppenderOptions::resume";
    case Code::closed:
      return why +
             "its engine or client is closed; open the stream again with AppenderOptions::resume, "
             "to learn which appends the log holds";
    case Code::again: return why + "there is no room; take completions, or trim the log";
    case Code::timed_out:
      return why +
             "the append may still be committed; the log may be full, or lack a quorum: see "
             "caisson status";
    default: return why + std::string(advice(code));
  }
}

std::string why_set_back(Token seen) {
  return formatted(
      "the log no longer holds the entry of term {} at position {}, which this reader has seen. A "
      "restore, a takeover or a recovery has set the log back, or the log was made anew. Undo the "
      "effects of the lost entries, and read again from the first lost position, which that "
      "command has printed",
      seen.term, seen.position);
}

}  // namespace caisson::client
