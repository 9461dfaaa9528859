// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/logs/owner_guard.hpp"

#include "base/snapshot_finder.hpp"
#include "base/unheld_read.hpp"

namespace caisson::engine {

// A replica that runs a store or RocksDB holds the entries after its state by itself. One that does
// not run the program cannot know where that state ends.
Position OwnerGuard::free_through(LogOwner owner) const {
  if (owner == LogOwner::recipe) return Position{std::max<uint64_t>(snapshot_.load(), 1) - 1};
  const bool blind = runs_on_replicas(owner) && log_.options().state == nullptr;
  return Position{blind ? 0 : UINT64_MAX};
}

void OwnerGuard::find_snapshots(Position after, Position enough) {
  const Position tail = log_.state().committed();
  EntrySource source = log_.entries(std::max(after, free_through(LogOwner::recipe)) + 1);
  recipes::SnapshotFinder finder;
  std::string payload;
  while (source.passed() < tail && finder.latest() <= enough) {
    [[maybe_unused]] const UnheldRead unheld;
    log::EntryView entry;
    if (source.peek(entry) != Code::ok) break;
    payload.assign(reinterpret_cast<const char*>(entry.payload.data()), entry.payload.size());
    if (source.confirm_copy(entry) != Code::ok) break;
    if (entry.header.kind == static_cast<uint8_t>(log::Kind::data))
      finder.take(entry.header.client, payload);
    source.pass(entry);
  }
  uint64_t known = snapshot_.load();
  while (known < finder.latest().value &&
         !snapshot_.compare_exchange_weak(known, finder.latest().value)) {
  }
}

}  // namespace caisson::engine
