// SPDX-License-Identifier: BSD-3-Clause
// A replicated state machine, on which the other recipes stand. docs/use/recipes.md is the manual.
//
// A recipe has a log of its own, which holds its commands and its snapshots. A *handle* keeps a
// copy of the state, and brings it up to date during its calls. It works on the Log of any replica
// or client, has no thread and no file, and must not outlive its Engine or Client. One thread at a
// time may use a handle.
//
// A command is *taken* once the handle has accepted it. It is applied later.
//
// Every call of a handle may fail with these errors:
//  - again: the command was not taken within Options::timeout_ns. The message says why.
//  - timed_out, of a command: it was taken, and its outcome is open. The handle sends it again in
//    its next calls. Do not repeat the command; call last_answer(). If the command starts a
//    lease, the position of the answer's token is that lease.
//  - timed_out, of open(), sync() or a query: the handle has not caught up. Repeat the call.
//  - aged_out: this command, or an earlier one of the handle, was applied once or never, and the
//    log has forgotten which.
//  - no_space: the state has outgrown an eighth of the ring, and the command may enlarge it.
//  - too_large: the command exceeds command_bytes_max().
//  - stale_stream: another handle was opened with the same Options::name.
//  - trimmed: the log was trimmed beyond its last snapshot. Or the command was applied, and its
//    answer of more than 256 bytes was lost in a trim, or with an earlier handle of this name.
//  - denied: the handle has Options::read_only, or the client lacks the right.
//  - set_back: a restore, a takeover or a recovery has lost commands that this handle has applied.
//    Open a new handle.
//  - wrong_version: a newer caisson has written to the log.
//  - no_quorum, closed, damaged: as Log returns them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "caisson/log.hpp"
#include "caisson/recipes/encoding.hpp"

namespace caisson::recipes {

class Driver;

// A lease is named by the position of the command that started it. After the log was set back, an
// old number may name another lease.
using Lease = Position;

// The only things beside its own state that a Machine may depend on.
class Context {
 public:
  virtual Token token() const = 0;  // of the entry that is being applied
  // Starts a lease. Once it was not renewed for `ttl_ns`, a handle appends an entry that calls
  // Machine::expire(). A new leader restarts the time in full. A command starts at most one lease.
  // The lease ends only if a handle that may write stays open for that time, and makes calls.
  virtual Lease start_lease(uint64_t ttl_ns) = 0;
  virtual bool renew_lease(Lease lease) = 0;  // false: it has ended
  virtual void end_lease(Lease lease) = 0;    // does not call Machine::expire()

 protected:
  ~Context() = default;
};

// The rules of a state. Equal commands must lead to equal states and answers in every process, so a
// Machine reads no clock, file or random source. It must not throw, or call its handle.
class Machine {
 public:
  virtual ~Machine() = default;
  // Returns the answer. An error undoes no change of the state. Any client of the log can append
  // any bytes, so refuse malformed commands.
  virtual Result<std::string> apply(std::string_view command, Context& context) = 0;
  virtual std::string save() const = 0;
  // Replaces the whole state. This may happen in open(), and in any call of a handle that has
  // fallen behind a trim. False: save() has not written these bytes.
  [[nodiscard]] virtual bool load(std::string_view saved) = 0;
  virtual void expire(Lease /*lease*/, Context& /*context*/) {}
  // False for commands that must get through when the state is too large, such as deletions. If a
  // state can grow much faster than its commands, apply() has to refuse commands before the state
  // reaches an eighth of the ring, because a snapshot needs room there.
  virtual bool may_grow(std::string_view /*command*/) const { return true; }
};

struct Answer {
  std::string bytes;
  Token token;  // of the entry that applied the command
};

struct Options {
  // Of each call. A call that writes a snapshot has this time anew for each part of the snapshot.
  uint64_t timeout_ns = 10'000'000'000;
  // Not empty: the handle succeeds the last one of this name, whose commands are refused from now
  // on. commands() and last_answer() say how far that one has got. The state keeps every name.
  std::string name{};
  bool read_only = false;  // true: the handle appends nothing, and trims nothing
};

// The calls that every recipe has.
class Handle {
 public:
  Handle(Handle&&) noexcept;
  Handle& operator=(Handle&&) noexcept;
  ~Handle();  // commands that are still outstanding may be applied or not

  // Applies every command that was committed before this call, and all commands of this handle.
  Result<void> sync();
  // Waits up to `timeout_ns` for new entries, and applies them. Also ends the leases that are due,
  // and trims the log up to its latest snapshot. On a follower, it trims only if this handle has
  // forwarded a command. A handle needs this call only to follow the log while it is otherwise
  // idle. no_quorum: see ClientOptions::no_quorum_after_ns.
  Result<void> poll(uint64_t timeout_ns = 0);
  // Returns once all commands of this handle are committed.
  Result<void> flush();
  // Waits until the last taken command is applied, and returns its answer. not_found: commands() is
  // 0.
  Result<Answer> last_answer();
  // Writes a snapshot, and trims the log. Handles do this by themselves as the ring fills.
  // held: the log could not be trimmed in time, or another handle is writing a snapshot · no_space:
  // the ring has no room for the snapshot.
  Result<void> snapshot();

  Position applied() const;   // the copy contains every entry through here
  uint64_t commands() const;  // that were taken from this handle, and earlier ones of its name
  size_t command_bytes_max() const;  // a 256th of the ring, if an entry can be so large
  Log& log() const;

 protected:
  // invalid: the log holds other data or another `kind` of recipe, its auto_apply is off, or its
  // entry_bytes_max is below 1024 · trimmed: the log was trimmed by force, beyond its last
  // snapshot.
  static Result<Handle> open(Log& log, std::string_view kind, std::shared_ptr<Machine> machine,
                             const Options& options);
  Result<Answer> submit(std::string_view command);
  Result<void> send(std::string_view command);  // waits for the commit, and not for the answer
  Result<void> post(std::string_view command);  // waits only for room
  // Follows the log until `done` returns true. False: the time has passed first.
  Result<bool> poll_until(const std::function<bool()>& done, uint64_t timeout_ns);
  // The error timed_out of such a wait. Its message is `news`, unless no leader answers.
  tl::unexpected<Error> nothing_came(const std::string& news) const;
  template <class Rules>
  Rules& rules() const {
    return static_cast<Rules&>(*machine_);
  }

 private:
  Handle(std::shared_ptr<Machine> machine, std::unique_ptr<Driver> driver);
  std::shared_ptr<Machine> machine_;
  std::unique_ptr<Driver> driver_;
};

// The handle of a Machine that you write. For a linearizable query, call sync(), and read the
// machine. The machine changes only during calls of its handle.
class StateMachine : public Handle {
 public:
  // `kind` names the rules, in 1 to 128 bytes. The first handle that writes fixes it for the log,
  // and handles of other kinds are refused. A `kind` that ends in '/' accepts every kind that
  // begins with it. `machine` is in its initial state.
  static Result<StateMachine> open(Log& log, std::string_view kind,
                                   std::shared_ptr<Machine> machine, const Options& options = {});
  // Applies the command exactly once, and returns the answer or the error of Machine::apply().
  using Handle::submit;
  // Applies the command exactly once, in order with the others of this handle, and drops its
  // answer. Up to 1024 commands are outstanding; see flush().
  using Handle::post;

 private:
  explicit StateMachine(Handle handle) : Handle(std::move(handle)) {}
};

}  // namespace caisson::recipes
