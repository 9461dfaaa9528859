// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/store/shared_parts.hpp"

#include "base/text.hpp"

namespace caisson::recipes::store {

Result<void> SharedParts::open_log() {
  const auto opened = engine->open_log(options.log);
  const auto status = opened ? (*opened)->status() : tl::unexpected(opened.error());
  if (!status) return tl::unexpected(status.error());
  if (const uint64_t id = snapshots->checkpoint()->log.log; status->id != id) {
    return fail(Code::wrong_cluster, formatted("log '{}' has the id {} in the cluster, and {} in "
                                               "this node's options. Correct them, and restart",
                                               options.log, status->id, id));
  }
  ring_bytes = status->ring_bytes;
  command_bytes_max = status->entry_bytes_max;
  archives = status->archive.has_value();
  handle = *opened;
  return {};
}

std::string SharedParts::why_behind() const {
  const auto error = snapshots->condition().apply_error;
  // `again` is only a lag, of which the lines below say more.
  if (error && error->code != Code::again) return error->message;
  if (log().leadership().leader == ReplicaId{})
    return "this replica knows no leader. Start the other voters, or admit it; see caisson status";
  const Position applied = machine.progress().applied.position;
  const Position tail = log().tail();
  if (applied >= tail)
    return "the log may be full or lack a quorum, or a call of the machine takes long. See caisson "
           "status";
  return formatted("this replica has applied {} of {} entries. Wait, or use another one", applied,
                   tail);
}

}  // namespace caisson::recipes::store
