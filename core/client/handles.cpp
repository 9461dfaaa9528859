// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/handles.hpp"

#include "base/chance.hpp"
#include "base/text.hpp"
#include "core/log/anonymous_client.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

uint64_t random_client() { return log::anonymous_client(random_word()); }

std::string why_refused(const std::string& log, Code code, uint64_t entry_bytes_max,
                        ReplicaSet without_names) {
  std::string why = "log '" + log + "': ";
  switch (code) {
    case Code::unsupported:
      if (without_names.empty())
        return why + "a batch or a claim cannot have a name; name a single append";
      for_each(without_names, [&](ReplicaId id) {
        why += formatted("replica {} has not said that it reads named requests; ", id);
      });
      return why + "start it with this release, or remove it";
    case Code::too_large:
      return formatted(
          "{}an entry has at most {} bytes (log.entry_bytes_max), a name {}, and a batch at most "
          "{} entries and a limited size; append less at once",
          why, entry_bytes_max, kRequestNameBytesMax, kBatchEntriesMax);
    case Code::no_space:
      return why +
             "its table of names is full: appends without a name let old names expire, and a lower "
             "log.name_entries makes new ones expire sooner. If this is its first name, an eighth "
             "of its ring must be free: trim it";
    case Code::identity_reused:
      return why + "it holds other bytes under this name; choose another name";
    case Code::stale_stream:
      return why + "this stream was opened again elsewhere; stop using this appender";
    case Code::broken_stream:
      return why +
             "an acknowledged append was lost; open the stream again with AppenderOptions::told";
    case Code::aged_out:
      return why + "it has forgotten this stream, which was silent for long; open the stream again";
    case Code::wrong_view: return why + "its members have changed; look at them, and decide again";
    case Code::held:
      return why + "a standby is as far behind as it may be; see caisson member list";
    case Code::not_appended: return why + "the entry is not in the log; append it again";
    case Code::not_leader:
      return why + "the lead has moved; open the stream again with AppenderOptions::resume";
    case Code::closed:
      return why +
             "its engine or client is closed; open the stream again with AppenderOptions::resume, "
             "to learn which appends the log holds";
    case Code::again: return why + "there is no room; take completions, or trim the log";
    case Code::timed_out:
      return why +
             "the append may still be committed; the log may be full, or lack a quorum: see "
             "caisson status";
    default: return why + std::string(name(code));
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

}  // namespace caisson::engine
