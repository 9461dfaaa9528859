// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/opened_stream.hpp"

namespace caisson::replication {

OpenedStream stream_as_opened(const log::LogState& state, uint64_t client, Position session) {
  const auto stream = state.streams().find(client);
  OpenedStream opened{stream.incarnation, stream.last_sequence, state.streams().apologies(client)};
  log::EntryView entry;
  if (session.value != 0 && state.read(session, entry) == Code::ok &&
      entry.header.kind == static_cast<uint8_t>(log::Kind::session) &&
      entry.header.client == client) {
    opened.incarnation = entry.header.incarnation;
    opened.last_sequence = entry.header.sequence;
  }
  return opened;
}

}  // namespace caisson::replication
