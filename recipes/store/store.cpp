// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/store.hpp"

#include <algorithm>

#include "base/process_mark.hpp"
#include "base/text.hpp"
#include "recipes/checkpoint/file_scrubber.hpp"
#include "recipes/checkpoint/transfer.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "recipes/store/replayer.hpp"

namespace caisson::recipes {

struct Store::Parts {
  Parts(const StoreOptions& options, StoreMachine& machine)
      : shared{options, store::GuardedMachine(machine)} {}
  ~Parts() { close(); }

  Result<void> open_directory(const EngineOptions& node, uint64_t log_id);
  Result<void> start(const EngineOptions& node, uint64_t scrub_bytes_per_s);
  Result<void> expect_a_caller_that_may_wait() const;
  Result<void> read(const std::function<void()>& query, Position at_least, uint64_t deadline_ns);
  Result<Position> read_point(uint64_t deadline_ns) const;
  void close();

  // A forked child has none of the threads, and its parent goes on using the files.
  ProcessMark process;
  store::SharedParts shared;
  store::Proposer proposer{shared};
  store::Saver saver{shared};
  store::Replayer replayer{shared, proposer, saver};
  std::optional<FileScrubber> scrubber;
  std::once_flag closing;
};

Result<void> Store::Parts::open_directory(const EngineOptions& node, uint64_t log_id) {
  const StoreOptions& options = shared.options;
  const auto directory = absolute_directory(
      options.directory.empty() ? restored_directory(CheckpointKind::snapshot, node, options.log)
                                : options.directory,
      "StoreOptions::directory");
  if (!directory) return tl::unexpected(directory.error());
  return take_restored(CheckpointKind::snapshot, node, options.log, *directory)
      .and_then([&] {
        return store::SnapshotDirectory::open(*directory, {node.cluster, log_id}, shared.machine);
      })
      .map([&](auto opened) { shared.snapshots = std::move(opened); });
}

Result<void> Store::Parts::start(const EngineOptions& node, uint64_t scrub_bytes_per_s) try {
  auto opened = Engine::open(node);
  if (!opened) return tl::unexpected(opened.error());
  shared.engine = std::move(*opened);
  Result<void> done = shared.open_log();
  // The cluster is creating or enlarging the log, and needs this node for that.
  for (const uint64_t deadline_ns = deadline_in(shared.options.timeout_ns);
       !done && done.error().code == Code::again && !has_passed(deadline_ns);
       done = shared.open_log()) {
    std::this_thread::sleep_for(std::chrono::nanoseconds(store::kInterruptLookNs));
  }
  if (done) done = shared.snapshots->begin();
  if (done)
    done = note_directory(CheckpointKind::snapshot, node, shared.options.log,
                          shared.snapshots->directory());
  if (!done) return done;
  if (scrub_bytes_per_s != 0) scrubber.emplace(*shared.snapshots, scrub_bytes_per_s);
  proposer.start();
  saver.start();
  replayer.start();
  return {};
} catch (const std::system_error& error) {
  return fail(
      Code::io,
      formatted("cannot start a thread of the store ({}). Raise the limit on threads (ulimit -u)",
                error.what()));
}

Result<void> Store::Parts::expect_a_caller_that_may_wait() const {
  if (process.inherited()) return fail(Code::closed, kInheritedMessage);
  if (!store::InApplication::of(&shared.machine)) return {};
  return fail(Code::busy,
              "the machine, a query or a callback has called its own store, and would wait for "
              "itself. Make this call from another thread");
}

// A resize closes the log for a moment.
Result<Position> Store::Parts::read_point(uint64_t deadline_ns) const {
  for (;;) {
    auto point = shared.log().read_point(ReadPath::leader, time_left_ns(deadline_ns));
    if (point || point.error().code != Code::closed || shared.machine.closed() ||
        has_passed(deadline_ns))
      return point;
    std::this_thread::sleep_for(std::chrono::nanoseconds(store::kInterruptLookNs));
  }
}

Result<void> Store::Parts::read(const std::function<void()>& query, Position at_least,
                                uint64_t deadline_ns) {
  const store::GuardedMachine::Turn turn(shared.machine, std::max(at_least, kBeforeAllCommands),
                                         deadline_ns);
  if (turn.code() == Code::closed) return fail(Code::closed, "the store is closed");
  if (turn.code() != Code::ok)
    return fail(turn.code(), "the state was not ready in time: " + shared.why_behind());
  query();
  return {};
}

void Store::Parts::close() {
  std::call_once(closing, [this] {
    proposer.drain();
    shared.machine.close();
    if (shared.engine) (void)shared.engine->close_within(0);  // each command reports its own end
    replayer.stop();
    proposer.stop();
    saver.stop();
    scrubber.reset();
  });
}

Result<std::unique_ptr<Store>> Store::open(EngineOptions engine, StoreMachine& machine,
                                           const StoreOptions& options) {
  const auto log = std::ranges::find(engine.logs, options.log, &LogOptions::name);
  if (log == engine.logs.end()) {
    return fail(Code::not_found, "the configuration has no log '" + options.log +
                                     "'. Name one of its logs in StoreOptions::log, or add a "
                                     "[[log]] with this name and its id (caisson log list)");
  }
  if (engine.inline_poller) {
    return fail(Code::unsupported,
                "a store has several threads, and an inline poller allows only one. Set "
                "EngineOptions::inline_poller to false");
  }
  // The engine knows the cure, and no directory must be made where a disk is not mounted.
  if (!file_bytes(engine.directory)) {
    if (const auto refused = Engine::open(engine); !refused) return tl::unexpected(refused.error());
  }
  auto parts = std::make_unique<Parts>(options, machine);
  if (auto opened = parts->open_directory(engine, log->id); !opened)
    return tl::unexpected(opened.error());
  engine.server.enabled = true;
  log->auto_apply = false;
  log->state = std::make_shared<Transfer>(parts->shared.snapshots);
  if (auto started = parts->start(engine, log->scrub_bytes_per_s); !started)
    return tl::unexpected(started.error());
  return std::unique_ptr<Store>(new Store(std::move(parts)));
}

Result<std::unique_ptr<Store>> Store::open(const std::string& configuration_file,
                                           StoreMachine& machine, const StoreOptions& options) {
  return read_configuration(configuration_file).and_then([&](EngineOptions engine) {
    return open(std::move(engine), machine, options);
  });
}

Store::Store(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Store::~Store() {
  close();
  if (parts_->process.inherited()) {
    [[maybe_unused]] const Parts* const left = parts_.release();
  }
}

Result<Answer> Store::submit(std::string_view command) {
  return parts_->expect_a_caller_that_may_wait().and_then(
      [&] { return parts_->proposer.submit(command); });
}

Result<void> Store::submit_async(std::string_view command, Done done) {
  if (parts_->process.inherited()) return fail(Code::closed, kInheritedMessage);
  return parts_->proposer.submit_async(command, std::move(done));
}

Result<void> Store::read(const std::function<void()>& query) {
  const uint64_t deadline_ns = deadline_in(parts_->shared.options.timeout_ns);
  return parts_->expect_a_caller_that_may_wait()
      .and_then([&] { return parts_->read_point(deadline_ns); })
      .and_then([&](Position point) { return parts_->read(query, point, deadline_ns); });
}

Result<void> Store::read_stale(const std::function<void()>& query, Position at_least) {
  return parts_->expect_a_caller_that_may_wait().and_then([&] {
    return parts_->read(query, at_least, deadline_in(parts_->shared.options.timeout_ns));
  });
}

Result<Position> Store::snapshot() {
  const uint64_t deadline_ns = deadline_in(parts_->shared.options.timeout_ns);
  return read_stale([] {}).and_then([&] { return parts_->saver.save(deadline_ns); });
}

StoreStatus Store::status() const {
  if (parts_->process.inherited()) return {{}, {}, 0, Error{Code::closed, kInheritedMessage}};
  const auto saved = parts_->shared.snapshots->usable();
  const StateCondition now = parts_->shared.snapshots->condition();
  return {parts_->shared.machine.progress().applied.position, saved->position, saved->bytes(),
          now.apply_error ? now.apply_error : now.snapshot_error};
}

Engine& Store::engine() { return *parts_->shared.engine; }
Log& Store::log() { return parts_->shared.log(); }

void Store::close() {
  if (!parts_->process.inherited()) parts_->close();
}

}  // namespace caisson::recipes
