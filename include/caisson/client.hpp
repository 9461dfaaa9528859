// SPDX-License-Identifier: BSD-3-Clause
// A client: uses the logs of a cluster from a program that runs no replica.
//
// A Log of a client has the calls, types and codes of an embedded one. Each call goes to the
// leader, and to the next leader if that one fails. Reads go to a follower while there is no
// leader. These things differ:
//  - Appends are sent again until their outcome is known, so no completion says `indefinite`.
//    AppenderOptions::forward has the details.
//  - tail(), marks(), members(), standbys(), leadership() and token() take a round trip. If no node
//    answers, they return the last answer, without a leader. ask_overview() fails instead.
//  - A subscription delivers copies. It keeps only those entries from being trimmed that its node
//    has yet to send, and only while it is read at least every 10 s, or hold_ttl_ns if that is
//    less.
//  - Calls that concern the memory of one replica answer `unsupported`: claim(), hold(),
//    mark_applied() and speculative subscriptions. orphans() and discard_orphans() need
//    Client::open_log_at().
//  - For a client that may not append, read_point() takes the path `leader` in place of `log`.
//  - Every call may also fail as connect() does, or answer `denied` (LogOptions::rights).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/catalogue.hpp"
#include "caisson/interrupt.hpp"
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
  // How long connect() waits, and every call that cannot be given a timeout. An append has its own
  // (AppendOptions::timeout_ns), whose default is to wait for ever.
  uint64_t timeout_ns = 10'000'000'000;
  // Tells "no leader answers" from "nothing has happened". Once no leader has answered for so long,
  // subscriptions, events, wait_for() and the watches of recipes return no_quorum in place of
  // timed_out and not_yet. A longer wait then ends after this time. They stay usable, and go on
  // when a leader is back. 2 s is above a usual failover. kNoDeadline: never.
  uint64_t no_quorum_after_ns = kNoDeadline;
  // Gets a line whenever a connection is made, falls silent or ends. Any thread that uses the
  // client may call it, and so may the client's own. It must not throw, or call caisson.
  std::function<void(std::string_view line)> on_log{};
  // true: `addresses` are those of mirrors (caisson/mirror.hpp). The client can then only read, and
  // what it reads may be stale.
  bool mirrors = false;
};

// The connections of a client, as it knows them without asking a node.
struct ClientState {
  struct Connection {
    std::string log;  // empty: no log is open yet
    std::string address;
    ReplicaId replica;
    bool leads = false;
    // Since the node's last bytes. A connection on which no call waits asks for none, so it does
    // not notice a node that is frozen or cut off.
    uint64_t silent_ns = 0;
  };
  std::vector<Connection>
      connections;             // without those that have ended, or that leave a call waiting
  uint64_t reconnections = 0;  // connections that have replaced an earlier one
  std::string last_problem;    // empty: there was none
  bool connected() const { return !connections.empty(); }
};

struct Resubmitted {
  uint64_t entries = 0;   // of clients, in the record
  uint64_t appended = 0;  // by this call; earlier calls appended the others
  Position first;         // of those appended; 0: none
  Position last;
};

// Any thread may use a Client and its logs. Appenders, subscriptions and events have a connection
// each, and must not outlive their Client. See caisson.hpp for fork and exit.
class Client {
 public:
  // Returns once a node has accepted this client. The message of an error says what happened at
  // each address. no_quorum: no node answered in time · denied: a certificate is refused, or the
  // nodes serve no clients · wrong_cluster · wrong_version · invalid · not_found: a file or a host.
  static Result<std::unique_ptr<Client>> connect(const ClientOptions& options);
  // The file is that of a client, or of a node on this machine (docs/reference/configuration.md).
  static Result<std::unique_ptr<Client>> connect(const std::string& configuration_file);
  ~Client();  // closes
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // The log belongs to the Client. not_found: the message lists the logs that exist.
  Result<Log*> open_log(std::string_view name);
  // The log as one replica has it: every call goes to that replica, whether it leads or not. Its
  // reads may be stale. A call fails with no_quorum as soon as the replica cannot be reached, and
  // appender() is `unsupported`. not_found: the cluster has no such replica.
  Result<Log*> open_log_at(std::string_view name, ReplicaId replica);

  // Appends the entries of a record of that replica's orphans, and then discards the record. Each
  // entry is appended at most once, however often the call is repeated, and keeps its name and its
  // batch. exists: the log has some of them again, or may have, and `again` is false · unsupported:
  // they are of a recipe or of RocksDB · identity_reused: the log has other bytes under a name ·
  // damaged: also if the record ends within a batch · not_found · the errors of an append.
  Result<Resubmitted> resubmit_orphans(std::string_view log, ReplicaId replica, uint64_t record,
                                       bool again = false);

  // The logs of the cluster, with the removed ones that can be brought back.
  Result<std::vector<LogListing>> list_logs();
  // These need an administrator, or the certificate of a node, and a majority of the nodes. They
  // return once each node that runs has carried out the change. denied · no_quorum · timed_out: the
  // change may go on · invalid · not_found · wrong_version: a node has to be upgraded first.
  //
  // The new log takes appends. exists · no_space: it does not fit on a node · too_large: there are
  // 256 logs.
  Result<Changed> create_log(std::string_view name, const LogSettings& settings = {});
  Result<Changed> set_retention(std::string_view log, const RetentionChange& change);  // held
  // A ring can only grow. Clients wait for a moment. But the handles of an Engine answer `closed`,
  // and its application has to open the log again. busy: one has it open, and `reopen` is false.
  Result<Changed> resize_log(std::string_view name, uint64_t ring_bytes, bool reopen = false);
  // The log can be brought back for a day, unless `for_good`. Its handles answer not_found, or
  // `closed` at an Engine. They never lead to a later log of the same name: open that anew.
  Result<Changed> remove_log(std::string_view name, bool for_good = false);
  Result<Changed> restore_log(std::string_view name);  // exists: another log has its name

  ClientState state() const;  // does not wait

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
