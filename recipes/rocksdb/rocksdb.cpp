// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/rocksdb.hpp"

#include <algorithm>
#include <atomic>

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "recipes/checkpoint/file_scrubber.hpp"
#include "recipes/checkpoint/transfer.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "recipes/rocksdb/applier.hpp"
#include "recipes/rocksdb/database.hpp"
#include "recipes/rocksdb/import.hpp"
#include "recipes/rocksdb/process.hpp"

namespace caisson::recipes {

struct RocksReplica::Parts {
  Result<void> expect_usable_checkpoint() const;
  Result<void> await_files(uint64_t timeout_ns) const;
  Result<void> check_out(const RocksOpenOptions& options, rocks::RecordWriter& writer,
                         Position opening) const;

  // A forked child has none of the threads, and its parent goes on using the files.
  rocks::ForkMark process;
  std::shared_ptr<rocks::CheckpointStore> store;
  std::unique_ptr<Engine> engine;
  Log* log = nullptr;
  ReplicaId self;
  uint32_t entry_bytes_max = 0;
  std::unique_ptr<rocks::Applier> applier;
  std::optional<FileScrubber> scrubber;
  std::atomic<bool> database_is_open{false};
};

// A replica that fails here must not run, because it could take the lead and never open the
// database. If its log is behind the checkpoint, the Applier compares the two later.
Result<void> RocksReplica::Parts::expect_usable_checkpoint() const {
  // A transfer raises the checkpoint before the trim point, so the trim point is read first.
  const Position trimmed = log->marks().trimmed;
  const Token last = store->checkpoint()->token();
  if (trimmed > last.position && log->members().voters == just(self))
    return rocks::checkpoint_too_old(*store, *log);
  const auto entries = log->subscribe(last.position + 1, {.seen = last});
  if (entries || entries.error().code != Code::set_back) return {};
  return rocks::checkpoint_of_another_history(*store, *log);
}

// A replica that has lost its files is fetching those of another one, and cannot lead until then.
Result<void> RocksReplica::Parts::await_files(uint64_t timeout_ns) const {
  constexpr uint64_t kLookNs = 20'000'000;
  for (const uint64_t deadline_ns = deadline_in(timeout_ns);;) {
    const Position trimmed = log->marks().trimmed;
    if (trimmed <= store->covered()) return {};
    if (has_passed(deadline_ns))
      return fail(Code::not_leader, rocks::checkpoint_too_old(*store, *log).value().message);
    if (log->wait_for(Position{UINT64_MAX}, kLookNs) == Code::closed)
      return fail(Code::closed, "the engine is closed");
  }
}

// Builds the directory of the database as the log has it at `opening`, after an import if one is
// due.
Result<void> RocksReplica::Parts::check_out(const RocksOpenOptions& options,
                                            rocks::RecordWriter& writer, Position opening) const {
  if (auto saved = applier->await_checkpoint(opening); !saved) return saved;
  const Listing present = *store->checkpoint();
  const auto imported = rocks::import_if_due(options, present, writer);
  if (!imported) return tl::unexpected(imported.error());
  Result<void> done = *imported ? applier->await_checkpoint(log->tail()) : Result<void>{};
  if (done) done = store->check_out();
  if (!done && store->damage()) rocks::give_up_the_lead(*log);
  return done;
}

Result<std::unique_ptr<RocksReplica>> RocksReplica::open(EngineOptions engine,
                                                         const RocksReplicaOptions& options) {
  const auto log = std::ranges::find(engine.logs, options.log, &LogOptions::name);
  if (log == engine.logs.end()) {
    return fail(Code::not_found, "the configuration has no log '" + options.log +
                                     "'. Name one of its logs in RocksReplicaOptions::log");
  }
  if (engine.inline_poller) {
    return fail(Code::unsupported,
                "RocksDB writes from several threads, and an inline poller allows only one. Set "
                "EngineOptions::inline_poller to false");
  }
  if (log->entry_bytes_max != 0 && log->entry_bytes_max < rocks::kEntryBytesMin) {
    return fail(Code::invalid, formatted("entry_bytes_max of log '{}' is too small for the records "
                                         "of RocksDB. Set it to {} or more",
                                         log->name, rocks::kEntryBytesMin));
  }
  if (log->retention_bytes != 0 || log->retention_age_ms != 0) {
    return fail(Code::invalid, "the retention of log '" + log->name +
                                   "' would drop entries that RocksDB needs. Remove "
                                   "retention_bytes and retention_age from the configuration, or "
                                   "set them to none (caisson log set)");
  }
  auto store =
      absolute_directory(options.directory, "RocksReplicaOptions::directory")
          .and_then([&](const std::string& directory) {
            return take_restored(CheckpointKind::rocksdb, engine, log->name, directory)
                .and_then([&] {
                  return rocks::CheckpointStore::open(directory, {engine.cluster, log->id});
                });
          });
  if (!store) return tl::unexpected(store.error());

  auto parts = std::make_unique<Parts>();
  parts->store = std::move(*store);
  // The default of the engine is above the largest record.
  parts->entry_bytes_max = log->entry_bytes_max != 0 ? log->entry_bytes_max : UINT32_MAX;
  log->auto_apply = false;
  log->state = std::make_shared<Transfer>(parts->store);
  auto opened = Engine::open(engine);
  if (!opened) return tl::unexpected(opened.error());
  parts->engine = std::move(*opened);
  const auto found = parts->engine->open_log(options.log);
  if (!found) return tl::unexpected(found.error());
  parts->log = *found;
  parts->self = engine.replica;
  Result<void> usable = parts->expect_usable_checkpoint();
  if (usable)
    usable = note_directory(CheckpointKind::rocksdb, engine, log->name, parts->store->directory());
  if (!usable) return tl::unexpected(usable.error());
  if (log->scrub_bytes_per_s != 0) parts->scrubber.emplace(*parts->store, log->scrub_bytes_per_s);
  parts->applier = std::make_unique<rocks::Applier>(*parts->log, *parts->store, log->ring_bytes);
  return std::unique_ptr<RocksReplica>(new RocksReplica(std::move(parts)));
}

RocksReplica::RocksReplica(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
RocksReplica::~RocksReplica() {
  if (parts_->process.inherited()) rocks::keep_for_ever(parts_.release());
}

Result<std::unique_ptr<RocksDatabase>> RocksReplica::open_database(
    const RocksOpenOptions& options) {
  if (parts_->process.inherited()) return tl::unexpected(rocks::error_in_a_child());
  if (auto allowed = rocks::check_options(options); !allowed) {
    return tl::unexpected(allowed.error());
  }
  if (auto whole = parts_->await_files(options.lead_timeout_ns); !whole)
    return tl::unexpected(whole.error());
  if (parts_->database_is_open.exchange(true)) {
    return fail(Code::busy,
                "this replica has the database open already. Destroy that RocksDatabase first");
  }
  auto database =
      std::make_unique<RocksDatabase::Parts>(log(), *parts_->store, parts_->database_is_open);
  database->writer = std::make_shared<rocks::RecordWriter>(log(), parts_->entry_bytes_max,
                                                           options.write_timeout_ns);
  const auto opening = options.read_only
                           ? database->writer->open_for_reading(options.lead_timeout_ns)
                           : database->writer->open(options.lead_timeout_ns);
  if (!opening) return tl::unexpected(opening.error());
  const auto ready = parts_->check_out(options, *database->writer, *opening);
  if (!ready) return database->writer->stop(ready.error());
  const auto status = database->open(options, parts_->store->directory() + "/info");
  if (auto usable = database->writer->check(); !usable) return tl::unexpected(usable.error());
  if (!status.ok()) return tl::unexpected(rocks::error_of_opening(status));
  return std::unique_ptr<RocksDatabase>(new RocksDatabase(std::move(database)));
}

Engine& RocksReplica::engine() { return *parts_->engine; }
Log& RocksReplica::log() { return *parts_->log; }

RocksStatus RocksReplica::status() const {
  if (parts_->process.inherited()) return {.checkpoint = {}, .error = rocks::error_in_a_child()};
  const auto listing = parts_->store->checkpoint();
  const auto error = parts_->applier->error();
  return {listing->position, listing->files.size(), listing->bytes(),
          error ? error : parts_->store->damage()};
}

}  // namespace caisson::recipes
