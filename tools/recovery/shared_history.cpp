// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recovery/shared_history.hpp"

#include <algorithm>

namespace caisson::tools {

namespace {

Result<bool> has_entry(LogClient& member, Token entry) {
  protocol::Read read;
  read.from = read.to = entry.position;
  read.timeout_us = nanoseconds_of(kCallTimeout) / 1000;
  read.seen = entry;
  const auto found = member.call<protocol::Entries>(read, 2 * kCallTimeout);
  if (!found && found.error().code == Code::set_back) return false;
  if (!found) return tl::unexpected(found.error());
  if (found->next > entry.position) return true;
  return fail(Code::not_yet, member.who() + " still fetches old entries: repeat the command later");
}

}  // namespace

// Logs that share an entry share all earlier ones (P14).
Result<Position> last_shared(const log::LogState& own, LogClient& member, const LogStatus& theirs) {
  const Position first = std::max(own.trimmed(), theirs.marks.trimmed + 1);
  Position unknown = first;
  Position other = std::min(own.tail().position, theirs.marks.committed) + 1;
  while (unknown < other) {
    const Position middle = unknown + (other - unknown) / 2;
    const auto same = has_entry(member, {own.term_at(middle), middle});
    if (!same) return tl::unexpected(same.error());
    if (*same) {
      unknown = middle + 1;
    } else {
      other = middle;
    }
  }
  const Position last{unknown.value - 1};
  return unknown != first ? last : std::min(last, own.trimmed());
}

}  // namespace caisson::tools
