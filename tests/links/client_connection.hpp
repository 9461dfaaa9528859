// SPDX-License-Identifier: BSD-3-Clause
// A connection to one node on which a test sends and receives bare frames, as no client would.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "caisson/options.hpp"
#include "core/links/identity.hpp"

namespace caisson::links {

struct ClientConnectionOptions {
  std::string host;
  uint16_t port = 0;
  config::ClusterUuid cluster{};
  ReplicaId expected_node;   // 0: any node of the cluster
  TlsOptions tls;            // with a client's certificate, unless beside_node is set
  std::string name = "cli";  // only without TLS; otherwise the certificate names the client
  // This program runs beside a node, and `tls` may hold that node's certificate.
  bool beside_node = false;
  std::chrono::milliseconds timeout{5'000};
  // Set to true if the node refuses because it serves no clients, as a node that is embedded in an
  // application.
  bool* no_clients = nullptr;
  bool at_mirror = false;  // a mirror has to answer, and no node
  bool brief = false;  // a command that asks a few questions; a node that is full still takes it
};

// For one thread at a time, except wake(). Nothing runs in the background, so frames leave and
// arrive only during a call.
class ClientConnection {
 public:
  // closed: no node listens there, or it hung up · timed_out · denied: a certificate is not
  // accepted; the message says which one and why · wrong_cluster · wrong_version · not_found,
  // invalid, io: a certificate file.
  static Result<std::unique_ptr<ClientConnection>> connect(const ClientConnectionOptions& options);
  ~ClientConnection();
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  ReplicaId node() const;  // the node that answered

  // Queues a frame, and sends as much as possible at once. ok · closed · too_large. It does not
  // wait. Watch queued_bytes(), and call receive() or flush() when it grows.
  [[nodiscard]] Code send(std::string frame);
  size_t queued_bytes() const;

  // The next frame. timed_out: none came · again: wake() was called · closed. Frames that arrived
  // before a hang-up are returned first.
  Result<std::string> receive(std::chrono::microseconds timeout);

  // Waits until at most `queued_bytes_max` are queued. ok · timed_out · closed. Frames that arrive
  // meanwhile are kept for receive().
  [[nodiscard]] Code flush(size_t queued_bytes_max, std::chrono::microseconds timeout);

  void wake();  // any thread: ends a waiting receive()

 private:
  class Impl;
  explicit ClientConnection(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace caisson::links
