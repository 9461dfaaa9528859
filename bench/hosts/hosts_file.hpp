// SPDX-License-Identifier: BSD-3-Clause
// The machines of a cluster benchmark, and the way to run a command on them
// (docs/operate/measuring.md).
#pragma once

#include <chrono>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "base/shell_word.hpp"
#include "caisson/options.hpp"
#include "caisson/types.hpp"
#include "tools/shared/process.hpp"

namespace caisson::bench {

struct BenchHost {
  std::string name;            // the launcher's name for the machine
  std::string address;         // of its RDMA adapter; with DPDK, of its control links
  std::string device;          // for its ring; empty: a file
  std::string scratch_device;  // for writes without a log, which overwrite it; empty: a file
  DpdkOptions dpdk{};
  std::vector<int> cores{};  // none, or the one of its poller
  VerbsOptions verbs{};      // those of all hosts, and its own table
};

struct HostsFile {
  // The words of a command that runs a shell command on a host. {host} is replaced by the host's
  // name, and {command} by the shell command.
  std::vector<std::string> launcher{
      "ssh",    "-o",       "BatchMode=yes", "-oConnectTimeout=20", "-oServerAliveInterval=10",
      "{host}", "{command}"};
  std::string program = "caisson";        // path of caisson on the hosts
  std::string directory = "/tmp";         // a directory is made below it, and removed again
  uint16_t port = 7711;                   // the first port that hosts listen on
  FabricKind fabric = FabricKind::verbs;  // shm: all hosts are one machine
  PersistenceMode persistence = PersistenceMode::emulated;
  VerbsOptions verbs;  // the defaults of all hosts
  uint64_t round_trip_us = 1000;
  std::vector<std::string> bandwidth{"-D",
                                     "8"};  // how long ib_write_bw runs, and its other options
  std::vector<BenchHost> hosts;             // the first one leads
};

// too_large · invalid: the message names the line of `source`, the key and the remedy.
Result<HostsFile> parse_hosts(std::string_view text, std::string_view source);
// As above, from a file. Also not_found.
Result<HostsFile> load_hosts(const std::filesystem::path& path);

// True if a signal waits to end this process; see Undisturbed.
bool interruption_waits();

// A command that was started on a host.
class RemoteCommand {
 public:
  // `command` is run by a shell on the host.
  static Result<RemoteCommand> start(const HostsFile& hosts, const BenchHost& host,
                                     const std::string& command,
                                     const std::filesystem::path& errors);
  RemoteCommand(RemoteCommand&& other) noexcept;
  RemoteCommand& operator=(RemoteCommand&&) = delete;
  ~RemoteCommand();  // ends the launcher

  // Waits for the end of the command, and returns its output. timed_out · io: it failed, with its
  // last output · closed: an interruption has begun to wait meanwhile.
  Result<std::string> wait(std::chrono::milliseconds timeout);

 private:
  RemoteCommand(std::string host, tools::Spawned spawned, std::filesystem::path errors)
      : host_(std::move(host)), spawned_(std::move(spawned)), errors_(std::move(errors)) {}

  std::string host_;
  tools::Spawned spawned_;
  std::filesystem::path errors_;
};

// Starts the command, and waits for its end.
Result<std::string> run_on(const HostsFile& hosts, const BenchHost& host,
                           const std::string& command, std::chrono::milliseconds timeout,
                           const std::filesystem::path& errors);

}  // namespace caisson::bench
