// SPDX-License-Identifier: BSD-3-Clause
// Decides which entries are too old, or too far from the tail, to be kept (R53). Pure: it goes by
// the time marks of the log, and reads no clock.
#pragma once

#include <span>

#include "base/log_owner.hpp"
#include "core/archive/outline.hpp"

namespace caisson::archive {

// 0: no limit.
struct Retention {
  uint64_t bytes = 0;
  uint64_t age_ns = 0;
  // `bytes` also counts without time marks, which only a leader can append.
  bool by_segments = false;
  bool any() const { return bytes != 0 || age_ns != 0; }
};

struct Expiry {
  Position through;  // may be trimmed; 0: nothing
  // The log belongs to a recipe or to RocksDB, whose only snapshot a trim might drop.
  bool refused = false;
};

// `segments` ascend. `latest` and `end` are the last committed mark and byte of the log.
Expiry expired(const Segments& segments, const Retention& retention, const log::TimeMark& latest,
               Offset end);

// As in base/recipe_record_format.hpp and recipes/rocksdb/rocksdb_format.hpp. Stored logs and
// backups may hold a state whose owner has never declared itself.
inline bool looks_like_state(const log::EntryHeader& header, std::span<const std::byte> payload) {
  return (payload.size() > 3 && payload[0] == std::byte{0xca} && payload[1] == std::byte{0x15}) ||
         header.client - kRocksDbClient <= 1;
}

// Single entries of other programs may look like state by chance.
bool holds_state(const Segments& segments);

}  // namespace caisson::archive
