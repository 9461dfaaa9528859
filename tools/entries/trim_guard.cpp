// SPDX-License-Identifier: BSD-3-Clause
#include "tools/entries/trim_guard.hpp"

#include "base/snapshot_finder.hpp"
#include "base/text.hpp"
#include "tools/entries/read_session.hpp"

namespace caisson::tools {

namespace {

using recipes::Record;

// The log of a recipe begins with a record, unless a trim has ended among foreign entries.
constexpr uint64_t kFirstEntries = 16;
// A trim is the cure for old entries that cannot be read, so it does not wait long for them.
constexpr std::chrono::seconds kFirstEntriesWithin{3};

std::optional<Record> record_of(const protocol::ReadEntry& entry) {
  Record record;
  return read_record(entry.payload, record) == Code::ok ? std::optional(record) : std::nullopt;
}

Result<void> read_while(const Cluster& cluster, const ReadSessionOptions& options,
                        const TakeEntry& take) {
  return ReadSession(cluster, options).run(take, [] { return true; });
}

bool drops_records(const Cluster& cluster, ReadSessionOptions options, Position through) {
  options.to = through;
  options.timeout = kFirstEntriesWithin;
  bool found = false;
  uint64_t seen = 0;
  (void)read_while(cluster, options, [&](const protocol::ReadEntry& entry) {
    found = record_of(entry).has_value();
    return !found && ++seen < kFirstEntries;
  });
  return found;
}

}  // namespace

Result<void> expect_snapshot_after(const Cluster& cluster, const std::string& log,
                                   Position through) {
  ReadSessionOptions options;
  options.log = log;
  if (!drops_records(cluster, options, through)) return {};
  recipes::SnapshotFinder finder;
  auto read = read_while(cluster, options, [&](const protocol::ReadEntry& entry) {
    finder.take(entry.identity.client, entry.payload);
    return finder.latest() <= through;
  });
  if (!read || finder.latest() > through) return read;
  return fail(Code::held, formatted("log '{}' belongs to a map, a lock or another recipe, which "
                                    "trims it by itself. No snapshot follows position {}, so this "
                                    "trim would destroy its state. To do that, add --force",
                                    log, through));
}

}  // namespace caisson::tools
