// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/recovery/stopped_log.hpp"

#include "core/archive/stored.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/log/superblock_format.hpp"
#include "core/replication/replica_options.hpp"
#include "pmem/file_region.hpp"

namespace caisson::engine {

Result<StoppedLog> StoppedLog::open(const EngineOptions& options, const LogOptions& log) {
  auto region = pmem::FileRegion::open_read_only(region_path(options.directory, log.name));
  if (!region) return tl::unexpected(region.error());
  const auto superblock = (*region)->read_superblock().and_then(log::decode_superblock);
  if (!superblock) return tl::unexpected(superblock.error());
  const replication::ReplicaOptions usual;
  auto state = std::make_unique<log::LogState>(
      superblock->identity, log::Ring((*region)->ring_data(), (*region)->geometry().ring_bytes),
      usual.streams_max, usual.stream_window);
  state->reset(superblock->trim, {superblock->view_position, superblock->membership});
  state->take_on();
  return StoppedLog{std::move(*region), std::move(state)};
}

Result<std::optional<LackingPast>> lacking_past(const EngineOptions& options,
                                                const LogOptions& log) {
  const auto stopped = StoppedLog::open(options, log);
  if (!stopped) return tl::unexpected(stopped.error());
  const log::TimeMark mark = stopped->state->time_marks().latest().mark;
  if (mark.archived == 0) return std::nullopt;
  const log::Cursor& ring = stopped->state->trim_cursor();
  const auto stored = archive::StoredArchive::open(log.archive, {options.cluster, log.id}, ring);
  const Position through = stored ? stored->before().position : ring.position;
  if (through.value <= mark.trimmed) return std::nullopt;
  return LackingPast{Position{mark.trimmed + 1}, through};
}

}  // namespace caisson::engine
