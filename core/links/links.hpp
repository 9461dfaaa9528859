// SPDX-License-Identifier: BSD-3-Clause
// Control links of a node: one thread, one listening port, mutual TLS 1.3.
//
// Each node dials every peer, and sends only on the connection that it dialled. It receives on
// those that it accepted. With one connection for each direction, two nodes that dial each other at
// the same time need no rule for which connection stays. Each side notices by itself that its
// sending half is gone. A restarted peer that dials this node makes it dial back at once, without
// waiting for the back-off.
//
// The fabric "tcp" has its connections dialled and accepted here, and takes them over once they are
// authorised. Clients come to the same port. Only a certificate proves an identity, and reaching
// the port proves nothing (R41). Without TLS, which has to be switched off explicitly, nodes
// believe the name in the greeting.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/crew.hpp"
#include "caisson/options.hpp"
#include "caisson/status.hpp"
#include "core/links/certs.hpp"
#include "core/links/identity.hpp"
#include "core/links/link_key.hpp"
#include "core/links/settings.hpp"
#include "core/links/socket_ends.hpp"
#include "core/log/format_level.hpp"
#include "transport/open_socket.hpp"

namespace caisson::links {

// The longest frame has one largest payload with its envelope.
inline constexpr size_t kFrameBytesMax = (size_t{1} << 20) + (size_t{64} << 10);

// Beyond clients_max, so many connections are left for brief commands, and as many for each other
// node.
inline constexpr size_t kReservedConnections = 16;

struct LinkPeer {
  ReplicaId id;
  std::string host;
  uint16_t port = 0;
};

struct LinksOptions {
  config::ClusterUuid cluster{};
  ReplicaId self;
  std::string listen_host = "127.0.0.1";
  uint16_t listen_port = 0;     // 0: any free one, see Links::port()
  std::string own_host;         // at which the peers dial this node
  std::vector<LinkPeer> peers;  // without self
  TlsOptions tls;
  size_t peer_queue_bytes_max = size_t{8} << 20;  // then the oldest frames are dropped
  size_t client_queue_bytes_max = size_t{8}
                                  << 20;  // then send() answers `again`, and reading pauses
  size_t clients_max = 256;               // connections; a quarter as many may be greeting
  bool serves_clients = false;  // then the handler refuses them only while it starts or ends
  uint32_t backoff_min_ms = 5;
  uint32_t backoff_max_ms = 500;
  uint32_t greeting_timeout_ms = 5'000;  // from accept, or connect, to an authorised link
  // Not empty: these are the links of the mirror with this name, which has no `self` and no peers.
  std::string mirror{};
  bool listens = true;
  Crew* crew = nullptr;  // serves the clients after their handshakes; null: one of the links' own
  // Takes the connection of a mirror that wants to copy. Called on the links thread. Null: refused.
  std::function<void(std::unique_ptr<transport::OpenSocket>)> on_mirror{};
  // Those that this node has to share with `peer`. Called on the links thread.
  std::function<Settings(ReplicaId peer)> settings = [](ReplicaId) { return Settings(); };
  config::Bans bans{};  // until Links::set_bans()
  // 0: there is no catalogue. A node with a higher version gets a control link to this node even if
  // it is no peer, so `settings` and the handler may meet any id. Called on the links thread.
  std::function<uint64_t()> catalogue_version = [] { return uint64_t{0}; };
  // True: this node has no regions, or none of its logs has ever had a leader. A node with a
  // catalogue never counts as fresh. Called on the links thread.
  std::function<bool()> is_fresh = [] { return false; };
  // With the highest level among the logs of this node. A peer that does not read that level gets
  // no link. Called on the links thread.
  std::function<log::Formats()> formats = [] { return log::Formats{}; };
};

LinksOptions links_options(const EngineOptions& options);
// Checks that the node's certificate files exist, and were made for it. Errors as of start().
Result<void> check_certificates(const EngineOptions& options);
Result<void> check_certificates(const TlsOptions& tls, const Identity& self);

// One connected client. Any thread.
class ClientChannel {
 public:
  virtual ~ClientChannel() = default;
  // ok: queued · again: the queue is full, nothing was taken; ClientHandler::on_drained() follows ·
  // closed · too_large.
  [[nodiscard]] virtual Code send(std::string frame) = 0;
  virtual size_t queued_bytes() const = 0;
  // True if the client has shown the certificate of a node or a mirror. Without TLS: if it has
  // named itself so.
  virtual bool of_node() const = 0;
  // For a command that shows the certificate of a node or a mirror: that node or mirror.
  virtual config::Holder holder() const = 0;
  // While paused no further frame is read, and the client's sends meet TCP's back-pressure. A frame
  // or two that had already been read may still arrive.
  virtual void pause_reading(bool paused) = 0;
  // Does not wait for queued frames. on_closed() follows, once.
  virtual void close() = 0;
};

// Receives the events of a client's connection. Called by one thread of the crew at a time; must
// not block.
class ClientHandler {
 public:
  virtual ~ClientHandler() = default;
  virtual void on_frame(std::string_view frame) = 0;
  virtual void on_slow_frame() {}                // every 100 ms in which bytes of one frame arrive
  virtual void on_drained() {}                   // the queue has fallen to half of its limit
  virtual void on_closed(const Error& why) = 0;  // the last call
};

// Receives the events of the links. Called on the links thread; must not block.
class LinksHandler {
 public:
  virtual ~LinksHandler() = default;
  virtual void on_frame(ReplicaId from, std::string frame) = 0;
  // up: frames sent to `peer` now leave; down: they wait, and the oldest are dropped.
  virtual void on_link(ReplicaId peer, bool up) = 0;
  // A node has told whether it is fresh: by its Welcome, or by greeting with a catalogue.
  virtual void on_freshness(ReplicaId /*node*/, bool /*fresh*/) {}
  // A half of the link to `peer` is up, with a key that both ends know; null: it is down. Only with
  // TLS.
  virtual void on_link_key(ReplicaId, LinkHalf, const LinkKey*) {}
  // A connection of the fabric, which either side has asked for by Links::dial_socket().
  virtual void on_socket(ReplicaId /*peer*/, SocketEnds /*ends*/,
                         std::unique_ptr<transport::OpenSocket> /*socket*/) {}
  // Null refuses the client. The channel may be kept as long as wanted.
  virtual std::shared_ptr<ClientHandler> on_client(const std::string& name,
                                                   std::shared_ptr<ClientChannel> channel) = 0;
  // A problem that an operator may want to know: a refused connection, or a peer that cannot be
  // reached (once for each reason, not for each attempt).
  virtual void on_problem(const Error&) {}
};

class Links {
 public:
  class Impl;

  // Listens, and starts dialling. busy: the port is taken · denied: certificate files or port ·
  // not_found, invalid, wrong_cluster: see the message, it names the file or address and the cure.
  // `handler` must outlive the Links; it is called until stop() returns.
  static Result<std::unique_ptr<Links>> start(const LinksOptions& options, LinksHandler& handler);
  ~Links();  // stops
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  // Any thread; never blocks. Frames to one peer arrive in order or not at all. A frame to self or
  // to an unknown peer, or one that is too large, is dropped.
  void send(ReplicaId to, std::string frame);
  bool up(ReplicaId peer) const;  // any thread
  // The highest format level that `peer` reads; 0: the link to it is down. Any thread.
  uint32_t reads_level(ReplicaId peer) const;

  // The settings in which the peers that are connected now differ from this node. Any thread.
  std::vector<Difference> differences() const;

  // Why the link to `peer` is down; empty: it is not, or that is not known yet. Any thread.
  std::string problem(ReplicaId peer) const;
  // The host of a second process that runs as `peer`, and is refused; empty: none. Any thread.
  std::string twin(ReplicaId peer) const;
  monitoring::ClientsStatus clients() const;  // any thread

  // Adds a peer, or moves it to another address: dials it at once. Any thread.
  void set_peer(const LinkPeer& peer);
  // Stops dialling a node, and ends all connections that have its certificate. Any thread.
  void remove_peer(ReplicaId peer);
  // Replaces the bans. Banned certificates are refused in both directions. Their control links end
  // in the next turn of the links thread, and their other connections during this call. Any thread.
  void set_bans(config::Bans bans);

  // Dials until the handler has got one such connection. Any thread.
  void dial_socket(ReplicaId peer, SocketEnds ends);
  // For a mirror: dials a member or a mirror once. `done` is called on the links thread, unless the
  // links stop first. Any thread.
  using OnSource = std::function<void(Result<std::unique_ptr<transport::OpenSocket>>)>;
  void dial_source(const std::string& host, uint16_t port, OnSource done);
  // Ends the link to a peer that has fallen silent, and dials it again. After a partition, TCP
  // would wait for many seconds before it sends again. Any thread.
  void hang_up(ReplicaId peer);

  // Reads the certificate files again. Links that are made from now on use them (R46). Files that
  // others would refuse are refused here, and the old ones stay in force. Any thread.
  Result<void> reload_certificates();
  // The ends of the certificates in force; nothing without TLS. Any thread.
  std::optional<CertificateEnds> certificate_ends() const;

  // Runs `job` on the links thread after so long, unless the links stop first. Links thread only,
  // unless `after_ns` is 0.
  void later(uint64_t after_ns, std::function<void()> job);

  uint16_t port() const;
  void stop();  // any thread but the links thread; no callback after it returns

 private:
  explicit Links(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace caisson::links
