// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/links.hpp"

#include <algorithm>
#include <asio/ip/address.hpp>
#include <asio/ip/v6_only.hpp>
#include <asio/post.hpp>
#include <cerrno>
#include <chrono>
#include <exception>
#include <filesystem>
#include <utility>

#include "base/own_thread.hpp"
#include "core/links/certificate_keeper.hpp"
#include "core/links/links_impl.hpp"
#include "core/links/open_files.hpp"
#include "core/links/private_sockets.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::links {
namespace {

// Limit of connections that have not said who they are. Beyond it the oldest one is closed, so that
// strangers who hold connections open cannot keep peers out. A node that takes many clients has a
// higher limit, because they all come at once after a failover.
constexpr size_t kIncomingMax = 64;
constexpr auto kAcceptPause = std::chrono::milliseconds(100);
constexpr int kAcceptsInARowMax = 16;

tl::unexpected<Error> listen_failed(const LinksOptions& options, const asio::error_code& error) {
  const std::string address = config::address_text(options.listen_host, options.listen_port);
  if (!options.mirror.empty()) {
    const bool taken = error == asio::error::address_in_use;
    return fail(taken                                 ? Code::busy
                : error == asio::error::access_denied ? Code::denied
                                                      : Code::io,
                address + ": cannot listen: " + error.message() +
                    ": correct mirror.listen_host or mirror.listen_port" +
                    (taken ? ", or stop the process that is there" : ""));
  }
  if (error == asio::error::address_in_use) {
    return fail(Code::busy,
                address +
                    " is in use by another process: stop it, or choose another port, in "
                    "node.listen_port, in this node's [[peer]] in every node's file and, "
                    "where `caisson cluster start` made it, in cluster.json");
  }
  if (error == asio::error::access_denied) {
    return fail(Code::denied, address + ": no right to listen there: choose a port above 1023");
  }
  // The machine may get its address later. Service managers start a node again after `io`.
  if (error.value() == EADDRNOTAVAIL && options.listen_host == options.own_host) {
    return fail(Code::io,
                address +
                    " is no address of this machine, or not yet: correct the host of this "
                    "node's [[peer]]. Behind a forwarded port, set node.listen_host = "
                    "\"::\"");
  }
  if (error.value() == EADDRNOTAVAIL) {
    return fail(Code::invalid,
                address + " is no address of this machine: correct node.listen_host");
  }
  return fail(Code::io, address + ": cannot listen: " + error.message());
}

// Checks that the certificate was made for `self`.
Result<void> expect_identity(const TlsContext& context, const TlsOptions& tls,
                             const Identity& self) {
  if (!context) return {};
  const auto identity = own_identity(tls, *context);
  if (!identity) return tl::unexpected(identity.error());
  if (identity->cluster != self.cluster) {
    return fail(Code::wrong_cluster,
                tls.certificate_file + ": made for cluster " + config::to_hex(identity->cluster) +
                    ", this node is of cluster " + config::to_hex(self.cluster));
  }
  if (*identity != self) {
    return fail(Code::denied, tls.certificate_file + ": made for " + describe(*identity) +
                                  ", this is " + describe(self) +
                                  "; make one for it with `caisson cert make`");
  }
  return {};
}

}  // namespace

// ---- Start and stop ----------------------------------------------------------------------------

Result<void> Links::Impl::check_own_certificate(const TlsContext& context) const {
  return expect_identity(context, options.tls, self());
}

// acceptable: refuse certificates that others would refuse.
Result<void> Links::Impl::load_certificates(bool acceptable) {
  auto context = make_tls_context(options.tls);
  if (!context) return tl::unexpected(std::move(context.error()));
  if (auto checked = check_own_certificate(*context); !checked) return checked;
  if (acceptable && *context) {
    if (auto checked = check_acceptable(options.tls, **context); !checked) return checked;
  }
  const std::lock_guard lock(mutex_);
  tls_ = std::move(*context);
  return {};
}

Result<void> Links::Impl::listen() {
  asio::error_code error;
  asio::ip::tcp::endpoint endpoint(asio::ip::make_address(options.listen_host, error),
                                   options.listen_port);
  if (error) {
    asio::ip::tcp::resolver resolver(io);
    const auto found = resolver.resolve(options.listen_host, std::to_string(options.listen_port),
                                        asio::ip::tcp::resolver::passive, error);
    if (error || found.empty()) {
      // The name may become known only once the network is up. The code is `io`, because service
      // managers start a node again after this code.
      return fail(Code::io, "the name '" + options.listen_host +
                                "', where this node is to listen, " + "does not resolve (" +
                                error.message() +
                                "): make it known (DNS, /etc/hosts), or correct the host of this "
                                "node's [[peer]], or node.listen_host");
    }
    endpoint = found.begin()->endpoint();
    warn_of_loopback(endpoint.address());
  }
  open_private(acceptor_, endpoint.protocol(), error);
  // "::" stands for every address: those of IPv4, too, and also on a machine without IPv6.
  if (endpoint.address() == asio::ip::address_v6::any()) {
    if (error) {
      endpoint.address(asio::ip::address_v4::any());
      error.clear();
      open_private(acceptor_, endpoint.protocol(), error);
    } else {
      acceptor_.set_option(asio::ip::v6_only(false), error);
    }
  }
  if (!error) acceptor_.set_option(asio::socket_base::reuse_address(true), error);
  if (!error) acceptor_.bind(endpoint, error);
  if (!error) acceptor_.listen(asio::socket_base::max_listen_connections, error);
  if (error) return listen_failed(options, error);
  port = acceptor_.local_endpoint(error).port();
  if (error) return listen_failed(options, error);
  return {};
}

// Debian's /etc/hosts gives a machine's own name the address 127.0.1.1.
void Links::Impl::warn_of_loopback(const asio::ip::address& address) {
  const bool all_here = std::ranges::all_of(options.peers, [&](const LinkPeer& peer) {
    return peer.host == options.listen_host || peer.host.starts_with("127.");
  });
  if (!address.is_loopback() || all_here) return;
  handler.on_problem({Code::invalid, "the name '" + options.listen_host + "' is " +
                                         address.to_string() +
                                         " here, a loopback address, so no other machine reaches "
                                         "this node: set node.listen_host = \"::\""});
}

Result<void> Links::Impl::open() {
  if (auto loaded = load_certificates(false); !loaded) return loaded;
  if (options.listens) {
    if (auto listening = listen(); !listening) return listening;
    accept();
  }
  for (const LinkPeer& peer : options.peers) set_peer(peer);
  thread_ = own_thread("caisson-links", [this] {
    threads::prefer_short_turns();
    io.run();
  });
  return {};
}

void Links::Impl::stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(stopping_, true)) return;
  }
  asio::post(io, [this] { close_all(); });
  if (thread_.joinable()) thread_.join();
}

void Links::Impl::close_all() {
  asio::error_code ignored;  // the process stops listening either way
  acceptor_.close(ignored);
  accept_pause_.cancel();
  refusals_timer_.cancel();
  for (const auto& incoming : std::exchange(incoming_, {})) incoming->stop();
  for (auto& input : inputs_) {
    if (input) std::exchange(input, nullptr)->stop();
  }
  while (!sessions_.empty()) forget(std::shared_ptr(*sessions_.begin()));
  own_crew_.stop();
  std::array<std::shared_ptr<PeerLink>, kReplicaIdMax + 1> links;
  {
    const std::lock_guard lock(mutex_);
    links = links_;
  }
  for (const auto& peer_link : links) {
    if (peer_link) peer_link->stop();
  }
  work_.reset();
  io.stop();
}

void Links::Impl::later(uint64_t after_ns, std::function<void()> job) const {
  if (after_ns == 0) return asio::post(io, std::move(job));
  const auto timer = std::make_shared<asio::steady_timer>(io, std::chrono::nanoseconds(after_ns));
  timer->async_wait([timer, job = std::move(job)](const asio::error_code&) { job(); });
}

// ---- Peers -------------------------------------------------------------------------------------

TlsContext Links::Impl::tls() const {
  const std::lock_guard lock(mutex_);
  return tls_;
}

transport::ReplicaSet Links::Impl::peers() const {
  const std::lock_guard lock(mutex_);
  return peers_;
}

std::shared_ptr<PeerLink> Links::Impl::link(ReplicaId peer) const {
  if (peer.value > kReplicaIdMax) return nullptr;
  const std::lock_guard lock(mutex_);
  return peers_.has(peer) ? links_[peer.value] : nullptr;
}

void Links::Impl::set_peer(const LinkPeer& peer) {
  if (peer.id.value == 0 || peer.id.value > kReplicaIdMax || peer.id == options.self) return;
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  peers_.add(peer.id);
  auto& slot = links_[peer.id.value];
  if (slot) {
    asio::post(io, [known = slot, peer] { known->move_to(peer); });
    return;
  }
  slot = std::make_shared<PeerLink>(*this, peer);
  asio::post(io, [added = slot] { added->dial(); });
}

void Links::Impl::remove_peer(ReplicaId peer) {
  if (peer.value > kReplicaIdMax || peer == options.self) return;
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  peers_.remove(peer);
  asio::post(io, [this, peer, removed = links_[peer.value]] {
    if (removed) removed->retire();
    end_input(peer);
    bans.end_sockets_of(holder_of(Identity::of_node(options.cluster, peer)).who);
  });
}

void Links::Impl::end_banned() {
  for (ReplicaId id{1}; id.value <= kReplicaIdMax; ++id.value) {
    if (inputs_[id.value] && !bans.check(inputs_[id.value]->holder())) end_input(id);
    if (const auto to = link(id)) to->end_if_banned();
  }
  // A session that has paused its reading does not notice the end of its socket.
  for (const auto& session : sessions_) {
    if (!bans.check(session->holder())) session->close_because("its certificate was withdrawn");
  }
}

void Links::Impl::end_input(ReplicaId peer) {
  const auto input = inputs_[peer.value];
  if (!input) return;
  input->stop();
  on_peer_lost(input.get(), peer);
}

void Links::Impl::on_peer_connected(ReplicaId peer, const config::Holder& holder,
                                    const std::shared_ptr<FrameStream>& stream) {
  // The newest connection counts, because the peer may have restarted before the end of the old one
  // was seen.
  auto& input = inputs_[peer.value];
  if (input) input->stop();
  input = std::make_shared<PeerInput>(*this, peer, holder, stream);
  handler.on_link_key(peer, LinkHalf::receiving, nullptr);
  set_differences(peer, {});
  if (const auto back = link(peer)) back->dial_now();
  stream->take_over(input, kFrameBytesMax);
}

void Links::Impl::on_peer_lost(const PeerInput* input, ReplicaId peer) {
  if (inputs_[peer.value].get() != input) return;
  inputs_[peer.value].reset();
  handler.on_link_key(peer, LinkHalf::receiving, nullptr);
  set_differences(peer, {});
}

void Links::Impl::set_differences(ReplicaId peer, std::vector<Difference> differences) {
  const std::lock_guard lock(mutex_);
  differences_[peer] = std::move(differences);
}

std::vector<Difference> Links::Impl::differences() const {
  std::vector<Difference> all;
  const std::lock_guard lock(mutex_);
  for (const auto& [peer, its] : differences_) all.insert(all.end(), its.begin(), its.end());
  return all;
}

// ---- Clients ----

void Links::Impl::warn_of_end(const Proven& client) {
  const auto now = std::chrono::system_clock::now();
  const auto today = std::chrono::floor<std::chrono::days>(now);
  if (std::exchange(warned_on_, today) != today) warned_of_.clear();
  const std::string ending = ending_text(client.ends, now);
  if (ending.empty() || !warned_of_.insert(client.identity.client).second) return;
  handler.on_problem(
      {Code::ok, formatted("the certificate of {} {}: renew it, see `caisson cert renew --help`",
                           describe(client.identity), ending)});
}

std::optional<Seat> Links::Impl::seat_for(bool of_node, bool brief) {
  const auto free = [this](Seat seat, size_t limit) {
    return seated_[static_cast<size_t>(seat)].load() < limit;
  };
  // A command takes the reserve first, so that it does not fill the last seat, and report that.
  if (brief && free(Seat::of_command, kReservedConnections)) return Seat::of_command;
  if (free(Seat::ordinary, options.clients_max)) return Seat::ordinary;
  if (of_node && free(Seat::of_node, kReservedConnections * static_cast<size_t>(peers().count())))
    return Seat::of_node;
  ++clients_refused_;
  return std::nullopt;
}

void Links::Impl::add(const std::shared_ptr<ClientSession>& session) {
  sessions_.insert(session);
  ++seated_[static_cast<size_t>(session->seat())];
  const uint64_t spares = seated_[static_cast<size_t>(Seat::spare)].load();
  if (spares == 0 || clients().connected + spares <= options.clients_max) return;
  const auto spare = *std::ranges::find(sessions_, Seat::spare, &ClientSession::seat);
  reseat(*spare, Seat::none);
  spare->close_because("a new connection has taken the place of this unused one");
}

void Links::Impl::reseat(ClientSession& session, Seat seat) {
  if (session.seat() == Seat::none) return;
  --seated_[static_cast<size_t>(session.seat())];
  session.set_seat(seat);
  ++seated_[static_cast<size_t>(seat)];
}

void Links::Impl::forget(const std::shared_ptr<ClientSession>& session) {
  reseat(*session, Seat::none);
  session->stop();
  sessions_.erase(session);
}

monitoring::ClientsStatus Links::Impl::clients() const {
  return {seated_[static_cast<size_t>(Seat::ordinary)].load(), options.clients_max,
          clients_refused_.load()};
}

// ---- The port ----------------------------------------------------------------------------------

void Links::Impl::accept() {
  acceptor_.async_wait(asio::socket_base::wait_read, [this](asio::error_code error) {
    if (!acceptor_.is_open()) return;
    // Several at once, because the next turn may come only after all other connections were served.
    for (int taken = 0; !error && taken < kAcceptsInARowMax; ++taken) {
      asio::ip::tcp::socket socket(io);
      accept_private(acceptor_, socket, error);
      if (error) break;
      on_accepted(std::move(socket));
      told_of_files_ = false;
    }
    if (!error || error == asio::error::would_block) return accept();
    const bool no_files = error.value() == EMFILE || error.value() == ENFILE;
    if (no_files && !std::exchange(told_of_files_, true)) {
      handler.on_problem(
          {Code::io, "no connection can be taken: " + error.message() + ": " + kOpenFilesCure});
    }
    // No descriptor is left, or the caller left before it was accepted. Neither may end the
    // listening.
    accept_pause_.expires_after(kAcceptPause);
    accept_pause_.async_wait([this](const asio::error_code& stopped) {
      if (!stopped && acceptor_.is_open()) accept();
    });
  });
}

void Links::Impl::on_accepted(asio::ip::tcp::socket socket) {
  asio::error_code error;
  const auto remote = socket.remote_endpoint(error);
  if (error) return;
  const std::string who = config::address_text(remote.address().to_string(), remote.port());
  const auto stream = std::make_shared<FrameStream>(io, std::move(socket), tls(), who);
  stream->configure(0);
  const auto incoming = std::make_shared<Incoming>(*this, stream);
  incoming_.push_back(incoming);
  if (incoming_.size() > std::max(kIncomingMax, options.clients_max / 4)) {
    incoming_.front()->stop();
    incoming_.pop_front();
  }
  incoming->start();
}

void Links::Impl::line_up(std::weak_ptr<Incoming> incoming) {
  lined_up_.push_back(std::move(incoming));
  if (lined_up_.size() == 1) later(0, [this] { begin_handshake(); });
}

void Links::Impl::begin_handshake() {
  std::shared_ptr<Incoming> next;
  for (; next == nullptr && !lined_up_.empty(); lined_up_.pop_front())
    next = lined_up_.front().lock();
  if (!lined_up_.empty()) later(0, [this] { begin_handshake(); });
  if (next != nullptr) next->on_first_bytes();
}

void Links::Impl::forget(const std::shared_ptr<Incoming>& incoming) {
  const auto found = std::find(incoming_.begin(), incoming_.end(), incoming);
  if (found != incoming_.end()) incoming_.erase(found);
}

void Links::Impl::on_refused(const std::string& who, const Error& why) {
  if (refusals_.note(who, why)) handler.on_problem(why);
  if (!std::exchange(refusals_counted_, true)) sum_up_refusals();
}

void Links::Impl::sum_up_refusals() {
  refusals_timer_.expires_after(Refusals::kPeriod);
  refusals_timer_.async_wait([this](const asio::error_code& stopped) {
    if (stopped) return;
    const auto lines = refusals_.sum_up();
    for (const Error& line : lines) handler.on_problem(line);
    refusals_counted_ = !lines.empty();
    if (refusals_counted_) sum_up_refusals();
  });
}

// ---- Links -------------------------------------------------------------------------------------

LinksOptions links_options(const EngineOptions& options) {
  LinksOptions out;
  out.cluster = options.cluster;
  out.self = options.replica;
  out.listen_host = options.listen_host;
  out.listen_port = options.listen_port;
  out.tls = with_absolute_paths(options.tls);
  out.serves_clients = options.server.enabled;
  out.clients_max = std::min<uint64_t>(options.server.clients_max, files_for_clients(options));
  for (const PeerOptions& peer : options.peers) {
    if (peer.id == options.replica) out.own_host = peer.host;
    if (peer.id != options.replica) out.peers.push_back({peer.id, peer.host, peer.port});
  }
  return out;
}

Result<void> check_certificates(const TlsOptions& tls, const Identity& self) {
  return make_tls_context(tls).and_then(
      [&](const TlsContext& context) { return expect_identity(context, tls, self); });
}

Result<void> check_certificates(const EngineOptions& options) {
  return check_certificates(options.tls, Identity::of_node(options.cluster, options.replica));
}

Links::Links(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Links::~Links() { stop(); }

Result<std::unique_ptr<Links>> Links::start(const LinksOptions& options,
                                            LinksHandler& handler) try {
  auto impl = std::make_unique<Impl>(options, handler);
  if (auto opened = impl->open(); !opened) return tl::unexpected(std::move(opened.error()));
  return std::unique_ptr<Links>(new Links(std::move(impl)));
} catch (const std::exception& error) {
  return fail(Code::io, std::string("control links cannot start: ") + error.what());
}

void Links::send(ReplicaId to, std::string frame) {
  if (frame.size() > kFrameBytesMax) return;
  if (const auto peer_link = impl_->link(to)) peer_link->send(std::move(frame));
}

bool Links::up(ReplicaId peer) const {
  const auto peer_link = impl_->link(peer);
  return peer_link && peer_link->up();
}

uint32_t Links::reads_level(ReplicaId peer) const {
  const auto peer_link = impl_->link(peer);
  return peer_link && peer_link->up() ? peer_link->reads_level() : 0;
}

std::vector<Difference> Links::differences() const { return impl_->differences(); }
std::string Links::problem(ReplicaId peer) const {
  const auto peer_link = impl_->link(peer);
  return peer_link ? peer_link->problem() : "";
}
std::string Links::twin(ReplicaId peer) const {
  const auto peer_link = impl_->link(peer);
  return peer_link ? peer_link->twin() : "";
}
monitoring::ClientsStatus Links::clients() const { return impl_->clients(); }
void Links::set_peer(const LinkPeer& peer) { impl_->set_peer(peer); }
void Links::remove_peer(ReplicaId peer) { impl_->remove_peer(peer); }
void Links::set_bans(config::Bans bans) {
  impl_->bans.set(std::move(bans));
  asio::post(impl_->io, [&impl = *impl_] { impl.end_banned(); });
}
void Links::dial_socket(ReplicaId peer, SocketEnds ends) {
  if (const auto to = impl_->link(peer))
    asio::post(impl_->io, [to, ends] { to->sockets().want(ends); });
}
void Links::dial_source(const std::string& host, uint16_t port, OnSource done) {
  DialOptions options;
  options.host = host;
  options.port = port;
  options.tls = impl_->tls();
  options.self = impl_->self();
  options.wanted = DialOptions::Wanted::either;
  options.bans = &impl_->bans;
  asio::post(impl_->io, [&impl = *impl_, options = std::move(options), done = std::move(done)] {
    Dial::start(impl.io, options, [&impl, done](Result<Dialled> dialled) {
      if (!dialled) return done(tl::unexpected(dialled.error()));
      auto socket = impl.bans.watch(dialled->stream->release(), dialled->holder);
      if (socket == nullptr) return done(fail(Code::closed, "it has hung up"));
      done(std::move(socket));
    });
  });
}
void Links::hang_up(ReplicaId peer) {
  if (const auto to = impl_->link(peer)) asio::post(impl_->io, [to] { to->hang_up(); });
}
Result<void> Links::reload_certificates() { return impl_->load_certificates(true); }
std::optional<CertificateEnds> Links::certificate_ends() const {
  const TlsContext context = impl_->tls();
  return context ? links::certificate_ends(context->native_handle()) : std::nullopt;
}
void Links::later(uint64_t after_ns, std::function<void()> job) {
  impl_->later(after_ns, std::move(job));
}
uint16_t Links::port() const { return impl_->port; }
void Links::stop() { impl_->stop(); }

}  // namespace caisson::links
