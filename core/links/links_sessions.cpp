// SPDX-License-Identifier: BSD-3-Clause
// The objects at each end of a connection; see links_impl.hpp.
#include <algorithm>
#include <asio/post.hpp>
#include <span>
#include <utility>

#include "base/text.hpp"
#include "core/links/links_impl.hpp"

namespace caisson::links {
namespace {

// A connection ends if the peer acknowledges no bytes for so long. The failure detector suspects
// such a peer much earlier.
constexpr unsigned kPeerLostAfterMs = 5'000;

// When a link comes up, only so many of the frames that waited for it are sent. Older ones are out
// of date, because every exchange is retried.
constexpr size_t kFramesKeptOverReconnect = 16;

// The handshakes of a crowd share the processors, and so are all late. If they were ended, their
// clients would begin anew, and none would ever get through. So a connection has this many times
// the usual time, while at least kCrowd of them have not greeted.
constexpr int kGreetingPeriodsInACrowd = 12;
constexpr size_t kCrowd = 16;

}  // namespace

// ---- PeerLink ----------------------------------------------------------------------------------

PeerLink::PeerLink(Links::Impl& links, LinkPeer peer)
    : links_(links),
      peer_(std::move(peer)),
      backoff_(links.io),
      backoff_ms_(links.options.backoff_min_ms),
      queue_(std::make_shared<FrameQueue>(links.options.peer_queue_bytes_max,
                                          FrameQueue::Overflow::drop_oldest)),
      sockets_(
          links.io, links.handler, links.bans, [this] { return dial_options(); },
          kPeerLostAfterMs) {}

void PeerLink::send(std::string frame) {
  if (queue_->push(std::move(frame)) != FrameQueue::Push::queued_wake) return;
  const auto pump = [self = shared_from_this()] {
    if (self->stream_) self->stream_->pump();
  };
  if (links_.on_links_thread()) {
    pump();
  } else {
    asio::post(links_.io, pump);
  }
}

DialOptions PeerLink::dial_options() const {
  DialOptions options;
  options.host = peer_.host;
  options.port = peer_.port;
  options.tls = links_.tls();
  options.self = links_.self();
  options.expected_node = peer_.id;
  options.process = links_.process;
  options.bans = &links_.bans;
  options.catalogue_version = links_.options.catalogue_version();
  options.formats = links_.options.formats();
  options.timeout = std::chrono::milliseconds(links_.options.greeting_timeout_ms);
  return options;
}

void PeerLink::dial() {
  waiting_ = false;
  if (dial_ || stream_) return;
  auto attempt =
      Dial::start(links_.io, dial_options(), [self = shared_from_this()](Result<Dialled> dialled) {
        self->on_dialled(std::move(dialled));
      });
  // It has failed at once if no socket could be opened.
  if (!waiting_) dial_ = std::move(attempt);
}

void PeerLink::on_dialled(Result<Dialled> dialled) {
  dial_.reset();
  if (!dialled) return lost(dialled.error());
  stream_ = std::move(dialled->stream);
  stream_->configure(kPeerLostAfterMs);
  backoff_ms_ = links_.options.backoff_min_ms;
  process_ = dialled->process;
  holder_ = std::move(dialled->holder);
  (void)note_problem("");
  queue_->keep_newest(kFramesKeptOverReconnect);
  queue_->push_first(encode(links_.options.settings(peer_.id)));
  stream_->open(shared_from_this(), queue_, kGreetingBytesMax);
  reads_level_.store(dialled->formats.reads, std::memory_order_release);
  up_.store(true, std::memory_order_release);
  if (const auto key = stream_->key()) {
    links_.handler.on_link_key(peer_.id, LinkHalf::sending, &*key);
  }
  stream_->pump();
  links_.handler.on_freshness(peer_.id, dialled->fresh);
  links_.handler.on_link(peer_.id, true);
  sockets_.set_link_up(true);
}

// A peer sends nothing on this connection. Reading it shows its end at once.
void PeerLink::on_stream_frame(std::string) {
  const auto stream = stream_;
  stream->close();
  lost(Error{Code::invalid, stream->who() + " sends on a link that only receives"});
}

void PeerLink::on_stream_closed(const Error& why) { lost(why); }

void PeerLink::lost(const Error& why) {
  const bool was_up = up_.exchange(false, std::memory_order_acq_rel);
  stream_.reset();
  if (note_problem(why.message))
    links_.handler.on_problem({why.code, formatted("link to node {}: {}", peer_.id, why.message)});
  waiting_ = true;
  backoff_.expires_after(std::chrono::milliseconds(backoff_ms_));
  backoff_ms_ = std::min(backoff_ms_ * 2, links_.options.backoff_max_ms);
  backoff_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (!error && self->waiting_) self->dial();
  });
  if (was_up) tell_down();
}

// True: it is another one than before.
bool PeerLink::note_problem(const std::string& problem) {
  const std::lock_guard lock(mutex_);
  return std::exchange(last_problem_, problem) != problem;
}

std::string PeerLink::problem() const {
  const std::lock_guard lock(mutex_);
  return last_problem_;
}

bool PeerLink::admit(uint64_t process, const std::string& host) {
  const std::lock_guard lock(mutex_);
  return twins_.admit(process, host, up() ? process_ : 0, std::chrono::steady_clock::now());
}

std::string PeerLink::twin() const {
  const std::lock_guard lock(mutex_);
  return twins_.refused(std::chrono::steady_clock::now());
}

void PeerLink::hang_up() {
  if (!stream_) return;
  stream_->close();
  lost({Code::timed_out, "its heartbeats have stopped, so it is dialled again"});
}

void PeerLink::end_if_banned() {
  const auto allowed = links_.bans.check(holder_);
  if (!stream_ || allowed) return;
  stream_->close();
  lost(allowed.error());
}

void PeerLink::retire() {
  stop();
  queue_->keep_newest(0);
  (void)note_problem("");
  if (up_.exchange(false, std::memory_order_acq_rel)) tell_down();
}

void PeerLink::tell_down() {
  sockets_.set_link_up(false);
  links_.handler.on_link_key(peer_.id, LinkHalf::sending, nullptr);
  links_.handler.on_link(peer_.id, false);
}

void PeerLink::dial_now() {
  if (!waiting_) return;
  waiting_ = false;
  backoff_.cancel();
  dial();
}

void PeerLink::move_to(const LinkPeer& peer) {
  peer_ = peer;
  const bool was_up = up_.exchange(false, std::memory_order_acq_rel);
  stop();
  backoff_ms_ = links_.options.backoff_min_ms;
  dial();
  if (was_up) tell_down();
}

void PeerLink::stop() {
  sockets_.set_link_up(false);
  waiting_ = false;
  backoff_.cancel();
  if (dial_) std::exchange(dial_, nullptr)->cancel();
  if (stream_) std::exchange(stream_, nullptr)->close();
}

// ---- Incoming ----------------------------------------------------------------------------------

Incoming::Incoming(Links::Impl& links, std::shared_ptr<FrameStream> stream)
    : links_(links),
      who_(stream->who()),
      timer_(links.io),
      stream_(std::move(stream)),
      queue_(std::make_shared<FrameQueue>(kGreetingBytesMax, FrameQueue::Overflow::refuse)) {}

void Incoming::start() {
  await_greeting(kGreetingPeriodsInACrowd);
  stream_->socket().async_wait(
      FrameStream::Socket::wait_read,
      [self = shared_from_this()](const asio::error_code&) { self->links_.line_up(self); });
}

void Incoming::await_greeting(int periods_left) {
  timer_.expires_after(std::chrono::milliseconds(links_.options.greeting_timeout_ms));
  timer_.async_wait([self = shared_from_this(), periods_left](const asio::error_code& error) {
    // If this thread was paused, the greeting and the timeout may be due at once. cancel() then
    // comes too late to stop this call.
    if (error || !self->stream_) return;
    if (periods_left > 1 && self->links_.incoming() >= kCrowd)
      return self->await_greeting(periods_left - 1);
    self->stream_->close();  // no protocol was agreed on in which to send a reason
    self->refuse(
        Error{Code::timed_out, self->stream_->who() +
                                   " connected and did not greet in time: it is another program, "
                                   "or a client that has paused and will connect again"});
  });
}

void Incoming::on_first_bytes() {
  if (!stream_) return;  // refused meanwhile, because it was late
  if (stream_->meets_other_kind()) return refuse_other_kind();
  // A client dials all nodes if the first is slow, and hangs up on those that it does not need.
  if (stream_->meets_abandoned_handshake()) return refuse({Code::closed, who_ + " hung up"});
  stream_->handshake(FrameStream::Side::accepted, [self = shared_from_this()](Result<void> shaken) {
    self->on_shaken(std::move(shaken));
  });
}

// The answer is plain. A caller without TLS reads it, and one with TLS sees that it is no TLS.
void Incoming::refuse_other_kind() {
  const std::string why = stream_->tls()
                              ? "tls.enabled is true at this node, but false at the caller"
                              : "tls.enabled is false at this node, but true at the caller";
  Welcome welcome;
  welcome.code = Code::invalid;
  welcome.self = links_.self();
  welcome.message = why + ": make it the same at both ends";
  stream_ = std::make_shared<FrameStream>(links_.io, std::move(stream_->socket()), nullptr, who_);
  queue_->push(encode(welcome));
  stream_->open(shared_from_this(), queue_, kGreetingBytesMax);
  stream_->pump();
  refuse(Error{welcome.code, who_ + " refused: " + welcome.message});
}

void Incoming::on_shaken(Result<void> shaken) {
  if (!stream_) return;  // refused meanwhile, because it was late
  if (!shaken) return refuse(shaken.error());
  if (stream_->tls()) {
    auto identity = stream_->proven();
    if (!identity) {
      return refuse(Error{identity.error().code, stream_->who() + ": " + identity.error().message});
    }
    certificate_ = *identity;
  }
  stream_->open(shared_from_this(), queue_, kGreetingBytesMax);
}

void Incoming::on_stream_frame(std::string frame) {
  const auto greeting = decode_greeting(std::as_bytes(std::span(frame)));
  if (!greeting) {
    return refuse(Error{greeting.error().code, stream_->who() + ": " + greeting.error().message});
  }
  holder_ = certificate_ ? holder_of(certificate_->identity, certificate_->key)
                         : holder_of(greeting->self);
  if (certificate_) holder_.scope = certificate_->scope;
  const Welcome welcome = answer(*greeting);
  const bool client = greeting->self.role == PeerRole::client;
  const bool mirror = greeting->self.role == PeerRole::mirror;
  if (welcome.code != Code::ok) {
    queue_->push(encode(welcome));
    stream_->pump();
    return refuse(Error{welcome.code, stream_->who() + " refused: " + welcome.message});
  }
  const auto self = shared_from_this();
  timer_.cancel();
  links_.forget(self);
  if (client) return;
  stream_->configure(mirror ? 0 : kPeerLostAfterMs);  // a mirror may wait for its readers
  queue_->push(encode(welcome));
  stream_->pump();
  if (mirror) {
    if (auto socket = release()) links_.options.on_mirror(std::move(socket));
    return;
  }
  if (const auto& ends = greeting->socket) {
    if (auto socket = release())
      links_.handler.on_socket(greeting->self.node, {ends->there, ends->here}, std::move(socket));
    return;
  }
  links_.on_peer_connected(greeting->self.node, holder_, std::exchange(stream_, nullptr));
}

std::unique_ptr<transport::OpenSocket> Incoming::release() {
  return links_.bans.watch(std::exchange(stream_, nullptr)->release(), holder_);
}

Welcome Incoming::answer(const Greeting& greeting) {
  if (const auto allowed = links_.bans.check(holder_); !allowed)
    return {allowed.error().code, kLinkVersion, links_.self(), allowed.error().message};
  const auto proven = certificate_ ? std::optional(certificate_->identity) : std::nullopt;
  Welcome welcome = judge(greeting, proven, links_.self(), links_.peers(),
                          links_.options.catalogue_version(), links_.options.formats());
  welcome.process = links_.process;
  if (welcome.code != Code::ok) return welcome;
  if (greeting.self.role == PeerRole::client) {
    answer_client(greeting, welcome);
  } else if (greeting.self.role == PeerRole::node) {
    answer_node(greeting, welcome);
  } else if (!links_.options.on_mirror) {
    welcome.code = Code::denied;
    welcome.message = "this node feeds no mirrors";
  }
  return welcome;
}

void Incoming::answer_node(const Greeting& greeting, Welcome& welcome) {
  welcome.fresh = links_.options.catalogue_version() == 0 && links_.options.is_fresh();
  if (greeting.catalogue_version != 0) links_.handler.on_freshness(greeting.self.node, false);
  const auto link = links_.link(greeting.self.node);
  if (!link || link->admit(greeting.process, who_.substr(0, who_.rfind(':')))) return;
  welcome.code = Code::exists;
  welcome.message = formatted(
      "another process runs as replica {}, at the address of its [[peer]]: stop this one for good",
      greeting.self.node);
}

void Incoming::answer_client(const Greeting& greeting, Welcome& welcome) {
  const std::string& name = greeting.self.client;
  const bool of_node = certificate_
                           ? certificate_->identity.role != PeerRole::client
                           : name.starts_with("node-") || name == "mirror-" + links_.options.mirror;
  if (certificate_ && !of_node) links_.warn_of_end(*certificate_);
  const auto seat = links_.seat_for(of_node, greeting.brief);
  if (!seat) {
    welcome.code = Code::again;
    welcome.message =
        "too many clients are connected: try later, or raise server.clients_max and the limit on "
        "open files";
  } else if (take_client(name, of_node, *seat, welcome)) {
    return;
  } else if (links_.options.serves_clients) {
    welcome.code = Code::closed;
    welcome.message =
        "this node is starting or ending: try again, or try another node. An empty node waits "
        "for a node with data, or for caisson node --create";
  } else {
    welcome.code = Code::denied;
    welcome.message = "this node takes no clients: try another node";
    welcome.no_clients = true;
  }
}

// True: a session has taken over the stream.
bool Incoming::take_client(const std::string& name, bool of_node, Seat seat,
                           const Welcome& welcome) {
  if (!links_.crew().start()) return false;
  const auto session = std::make_shared<ClientSession>(links_, name, holder_, seat, of_node);
  (void)session->send(encode(welcome));  // its queue is empty
  auto handler = links_.handler.on_client(name, session);
  if (!handler) {
    session->stop();
    return false;
  }
  session->start(std::move(handler), release());
  return true;
}

void Incoming::on_stream_closed(const Error& why) { refuse(why); }

void Incoming::refuse(const Error& why) {
  const auto self = shared_from_this();
  timer_.cancel();
  if (stream_) std::exchange(stream_, nullptr)->close_gently();
  links_.forget(self);
  // Port monitors hang up, and so do clients that have found the leader elsewhere meanwhile.
  if (why.code != Code::closed) links_.on_refused(who_, why);
}

void Incoming::stop() {
  timer_.cancel();
  if (stream_) std::exchange(stream_, nullptr)->close();
}

// ---- PeerInput ---------------------------------------------------------------------------------

void PeerInput::admit() {
  state_ = State::admitted;
  const auto key = stream_->key();
  if (key) links_.handler.on_link_key(peer_, LinkHalf::receiving, &*key);
}

void PeerInput::on_stream_frame(std::string frame) {
  if (state_ == State::admitted) return links_.handler.on_frame(peer_, std::move(frame));
  if (state_ == State::awaits_settings) take_settings(frame);
}

void PeerInput::take_settings(const std::string& frame) {
  const auto theirs = decode_settings(std::as_bytes(std::span(frame)));
  if (!theirs) {
    state_ = State::refused;
    links_.on_refused(stream_->who(),
                      {theirs.error().code, stream_->who() + ": " + theirs.error().message});
    stream_->close();
    return links_.on_peer_lost(this, peer_);
  }
  std::vector<Difference> differences = compare(links_.options.settings(peer_), peer_, *theirs);
  if (differences.empty()) return admit();
  state_ = State::refused;
  for (const Difference& each : differences) {
    links_.handler.on_problem({Code::invalid, describe(each, links_.options.self)});
  }
  links_.set_differences(peer_, std::move(differences));
}

void PeerInput::on_stream_closed(const Error&) { links_.on_peer_lost(this, peer_); }

}  // namespace caisson::links
