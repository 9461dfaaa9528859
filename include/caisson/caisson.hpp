// SPDX-License-Identifier: BSD-3-Clause
// caisson: a replicated, durable, ordered log. This is the whole C++ API.
//
// Threads. An Engine and a Log may be used from any thread. An Appender, a Subscription and a Claim
// belong to one thread at a time; a call of a second thread does nothing, and returns `busy`. (On
// an engine, two calls that begin in the same instant may escape that check.) With
// EngineOptions::inline_poller every call, Engine::poll() included, comes from one and the same
// thread. An InterruptScope ends the waits of its thread.
//
// Fork. A child cannot use the objects that it inherits. Their calls return `closed`, or an empty
// value, and their destructors free nothing. The child may connect a Client of its own. The rings
// of an Engine are not mapped in the child (MADV_DONTFORK). The child shares its locks and sockets,
// so the replica cannot be opened again, even after close(), until the child ends or calls exec.
//
// Exit. A program may end with objects that are open, and may use them in global destructors.
// exit() waits up to 1 s for outstanding appends. It does not run an inline poller, so close such
// an engine first.
//
// Signals. The engine's threads take no signal that is sent to the process. Opening an engine
// installs a handler for SIGBUS, which the kernel raises when a page of persistent memory is lost.
// The handler passes faults at other addresses on to the handler that was there before. A
// thread that reads entries must not block SIGBUS, because the kernel then ends the process at a
// lost page.
//
// Order. Entries are ordered within one log only.
//
// Errors. Nothing here throws; errors are values. Each call lists the codes that it may return, and
// Code (types.hpp) says what to do about each.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "caisson/appender.hpp"
#include "caisson/client.hpp"
#include "caisson/events.hpp"
#include "caisson/hold.hpp"
#include "caisson/interrupt.hpp"
#include "caisson/log.hpp"
#include "caisson/members.hpp"
#include "caisson/mirror.hpp"
#include "caisson/options.hpp"
#include "caisson/orphans.hpp"
#include "caisson/state_transfer.hpp"
#include "caisson/status.hpp"
#include "caisson/subscription.hpp"
#include "caisson/types.hpp"
#include "caisson/version.hpp"

namespace caisson {

namespace engine {
class EngineImpl;
struct EngineAccess;
struct HandleAccess;
}  // namespace engine

class Engine {
 public:
  // Creates the regions of a new replica, all of them or none. This happens once, when the cluster
  // is made. exists: there is a region already · amnesia: the replica may have run before,
  // and must not start with empty regions · busy: another process runs it · invalid · unsupported:
  // this machine does not offer the configured persistence · denied · no_space · io.
  //
  // For a spare, and with Creation::joining, it creates only the regions that are missing. They are
  // empty and have no vote until they are admitted (Log::change_members). A replica that lost its
  // regions comes back in this way: the others first remove it, and then admit its new region
  // id. exists: no region is missing.
  enum class Creation : uint8_t { founding, joining };
  static Result<void> create(const EngineOptions& options, Creation creation = Creation::founding);
  static Result<void> create(const std::string& configuration_file,
                             Creation creation = Creation::founding);

  // Opens the regions of a replica, and runs it. If a process that ran this replica was killed, the
  // call waits until that process is gone, up to 10 s. busy: another process runs this replica
  // · amnesia: its region is missing · invalid · not_found: the configuration file, or a file
  // of [tls] · unsupported: the configured fabric or persistence · denied · no_space ·
  // wrong_cluster · wrong_version · damaged · io.
  static Result<std::unique_ptr<Engine>> open(const EngineOptions& options);
  static Result<std::unique_ptr<Engine>> open(const std::string& configuration_file);
  ~Engine();  // closes
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  // The log of that name. It belongs to the Engine, and is valid as long as the Engine exists.
  // not_found: the message lists the logs that exist · closed.
  Result<Log*> open_log(std::string_view name);

  // With EngineOptions::inline_poller: runs one turn of the engine. Returns how much was done.
  uint32_t poll();

  // Waits until this replica knows a leader for every log. ok or timed_out.
  [[nodiscard]] Code wait_ready(uint64_t timeout_ns);

  // The nodes that the failure detector of this engine suspects now. A suspected node may
  // still run. Log::events() reports the changes.
  ReplicaSet suspected() const;

  // The state of this node: cores, NUMA nodes, persistence, fabric, logs. closed: in the
  // child of a fork.
  Result<monitoring::NodeStatus> status() const;
  // The same as a JSON object; "{}" in place of an error.
  std::string status_json() const;
  // The metrics of this node in the text format of Prometheus (docs/operate/monitoring.md). Any
  // thread may call it, also with an inline poller, and it never waits for a poller. closed.
  Result<std::string> metrics() const;

  // Waits up to timeout_ns for the asynchronous appends that are outstanding. Then it stops
  // serving, persists cursors and releases locks. The replica may be opened again, also by another
  // process. The remaining appends complete as closed, and all later calls return `closed`. Entries
  // that subscriptions have delivered stay mapped until the Engine is destroyed. The codes are
  // those of Client::close_within().
  [[nodiscard]] Code close_within(uint64_t timeout_ns);
  // As close_within(), with 1 s.
  void close();

 private:
  friend struct engine::EngineAccess;
  friend struct engine::HandleAccess;
  explicit Engine(std::unique_ptr<engine::EngineImpl> impl);
  std::unique_ptr<engine::EngineImpl> impl_;
};

// Reads a configuration file (docs/reference/configuration.md). An application can then add options
// that a file cannot hold, such as a state hook. invalid: the message names line and key ·
// not_found · denied.
Result<EngineOptions> read_configuration(const std::string& file);

// The version of the linked library. CAISSON_VERSION is that of the headers.
std::string_view version();

}  // namespace caisson