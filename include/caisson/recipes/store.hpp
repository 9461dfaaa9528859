// SPDX-License-Identifier: BSD-3-Clause
// A replicated state machine of any size. You write apply, save and load; docs/use/store.md shows
// how. Link caisson::caisson.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "caisson/caisson.hpp"
#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

// The state of one replica. A Store makes these calls and its queries one at a time, on various
// threads, and begins with load(). They must not call the Store.
//
// Each of them throws if it cannot do its work. The health of the log then shows the exception's
// text, and the Store tries again with growing pauses. After apply() has thrown, it loads the last
// snapshot first. No command is ever skipped.
class StoreMachine {
 public:
  // The part of a save that runs beside apply() and queries, on the thread that has called save().
  using Rest = std::function<void()>;

  virtual ~StoreMachine() = default;

  // Carries out a committed command, and returns its answer. Equal commands must lead to equal
  // states on all replicas. Every entry that any client appends to the log is a command, so answer
  // a malformed one with an error, and do not throw. Nothing has to be made durable here.
  virtual Result<std::string> apply(std::string_view command, Token token) = 0;

  // Writes the present state into the empty `directory`, as files in any format. Commands wait for
  // this call. A large state therefore only pins its present version here, and returns a function
  // that writes it. The Store flushes the files. A file that never changes may be a hard link.
  virtual Rest save(const std::filesystem::path& directory) = 0;

  // Replaces the whole state by the files that a save() of any replica has written. An empty
  // directory stands for the initial state. The files are verified, and the directory is gone after
  // the call. Copy them, or link those that you never change.
  virtual void load(const std::filesystem::path& directory) = 0;
};

struct StoreOptions {
  std::string log = "main";
  // For the snapshots, and for nothing else. It needs room for two. Empty: snapshot/LOG in the
  // node's data directory.
  std::string directory{};
  uint64_t timeout_ns = 10'000'000'000;  // of each command and query, from its call
  // A snapshot follows after so many bytes of the log. 0: a quarter of the ring, or the size of the
  // last snapshot if that is more. Without an archive, it is a quarter of the ring at most.
  uint64_t snapshot_after_bytes = 0;
  // false: the entries before a snapshot stay, until a retention or an operator trims them.
  bool trims = true;
};

struct StoreStatus {
  Position applied;   // the machine has all commands through here; 0: it has no state now
  Position snapshot;  // this replica durably holds the state at this position
  uint64_t snapshot_bytes = 0;
  std::optional<Error> error;  // why commands are not applied, or else why snapshots fail
};

// One replica: an engine, and threads that apply commands, keep snapshots and trim the log. Every
// member of the log runs one. Any thread may use it, whether its replica leads or not.
//
// A command is applied at most once, also over failovers. Beside the errors of apply(), it may get:
//  - again: it could not be sent in time, and is never applied. The message says why.
//  - timed_out, closed: it may be applied or not, now or later.
//  - too_large: it exceeds LogOptions::entry_bytes_max.
//  - busy: the call came from the machine, a query or a callback, and would wait for itself.
class Store {
 public:
  using Done = std::function<void(Result<Answer> answer)>;

  // Opens the engine, whose regions have to exist (Engine::create). It sets `server.enabled`, and
  // `auto_apply` and `state` of the log. The call waits neither for a leader nor for load().
  // `machine` must outlive the Store. not_found: the options list no such log · unsupported: an
  // inline poller · exists: the directory holds other files · busy · wrong_cluster · wrong_version
  // · the errors of Engine::open().
  static Result<std::unique_ptr<Store>> open(EngineOptions engine, StoreMachine& machine,
                                             const StoreOptions& options = {});
  static Result<std::unique_ptr<Store>> open(const std::string& configuration_file,
                                             StoreMachine& machine,
                                             const StoreOptions& options = {});
  ~Store();  // closes
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // Returns the answer of this replica's apply(). A quorum has then persisted the command.
  Result<Answer> submit(std::string_view command);
  // Waits only while 4,096 commands or 16 MiB are outstanding. After ok, `done` is called once, on
  // any thread; it must be quick, and must not throw. Commands are applied in the order of the
  // calls.
  Result<void> submit_async(std::string_view command, Done done);

  // Runs `query` on this thread, once the machine has every command that was answered anywhere
  // before this call. Commands wait for it, and its exceptions reach the caller. no_quorum ·
  // timed_out · again · busy · closed.
  Result<void> read(const std::function<void()>& query);
  // The same without a word with other replicas, so the state may be old. It includes `at_least`.
  Result<void> read_stale(const std::function<void()>& query, Position at_least = {});

  // Saves a snapshot now, and returns its position. That shortens the next start. No time limit
  // ends a save, or the wait for an earlier one.
  Result<Position> snapshot();

  StoreStatus status() const;
  Engine& engine();
  Log& log();  // for members, events and hand_over(); ask again after a resize

  // Waits up to 1 s for outstanding commands, and for the end of the machine's running calls. Later
  // calls return `closed`, as do all calls in the child of a fork. Not from the machine or a
  // callback.
  void close();

 private:
  struct Parts;
  explicit Store(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace caisson::recipes
