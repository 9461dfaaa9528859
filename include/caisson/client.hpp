// SPDX-License-Identifier: BSD-3-Clause
// A client: uses the logs of a cluster from a program that runs no replica (R48).
//
// A Log of a client has the calls, types and codes of an embedded one. Each call goes to the
// leader, and to the next leader if that one fails. Reads go to a follower while there is no
// leader. These things differ:
//  - Appends are sent again until their outcome is known, so no completion says `indefinite`.
//    AppenderOptions::forward has the details.
//  - tail(), marks(), members(), standbys(), leadership() and token() take a round trip. If no node
//    answers, they return the last answer, without a leader.
//  - A subscription delivers copies. It keeps only those entries from being trimmed that its node
//    has yet to send, and only while it is read at least every 10 s, or hold_ttl_ns if that is
//    less.
//  - Calls that concern the memory of one replica answer `unsupported`: claim(), hold(),
//    mark_applied(), orphans(), discard_orphans() and speculative subscriptions.
//  - Every call may also fail as connect() does, or answer `denied` (LogOptions::rights).
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/log.hpp"
#include "caisson/options.hpp"
#include "caisson/types.hpp"

namespace caisson {

struct ClientOptions {
  // Nodes of the cluster, as "host:port" or "[IPv6 address]:port". One that answers is enough,
  // because it names the others when a log is opened.
  std::vector<std::string> addresses;
  TlsOptions tls{};  // the files are read again for new connections, so they may be renewed
  std::array<uint8_t, 16> cluster{};  // all 0: the one that the certificate names
  std::string name = "client";  // only without TLS; otherwise the certificate names the client
  // How long connect() waits, and every call that has no timeout of its own.
  uint64_t timeout_ns = 10'000'000'000;
};

// Any thread may use a Client and its logs. Appenders, subscriptions and events have a connection
// each, and must not outlive their Client. See caisson.hpp for fork and exit.
class Client {
 public:
  // Returns once a node has accepted this client. The message of an error says what happened at
  // each address. no_quorum: no node answered in time · denied: a certificate is refused, or the
  // nodes serve no clients · wrong_cluster · wrong_version · invalid · not_found: a file or a host.
  static Result<std::unique_ptr<Client>> connect(const ClientOptions& options);
  // The file is that of a client, or of a node on this machine (docs/configuration.md).
  static Result<std::unique_ptr<Client>> connect(const std::string& configuration_file);
  ~Client();  // closes
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // The log belongs to the Client. not_found: the message lists the logs that exist.
  Result<Log*> open_log(std::string_view name);

  // Waits up to timeout_ns for the asynchronous appends that are outstanding, and drops the rest.
  // Then it ends the calls that wait in other threads. They, and all later ones, return `closed`.
  //  - ok: no append was dropped. An append that failed before the call has its completion.
  //  - timed_out: this call or the destructor of an Appender has dropped appends. The log may hold
  //    some of them; open their stream again with `resume`.
  //  - The code of a completion: an append failed during the call, or after its Appender had ended.
  [[nodiscard]] Code close_within(uint64_t timeout_ns);
  // As close_within(), with 1 s.
  void close();

 private:
  friend struct engine::HandleAccess;
  struct Impl;
  explicit Client(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// invalid: the message names line and key · not_found · denied.
Result<ClientOptions> read_client_configuration(const std::string& file);

}  // namespace caisson
