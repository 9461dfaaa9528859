// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/link_dialer.hpp"

#include <algorithm>
#include <asio/ip/address.hpp>
#include <span>
#include <utility>

#include "base/text.hpp"
#include "core/links/private_sockets.hpp"

namespace caisson::links {

// The connection to one address. Closing its stream ends all calls of it.
struct Dial::Attempt {
  // A stream keeps its owner alive. If that were the attempt, the two would outlive a dial whose
  // io_context ends.
  struct Listener final : FrameStream::Owner {
    explicit Listener(const std::shared_ptr<Attempt>& of) : dial(of->dial), attempt(of) {}
    void on_stream_frame(std::string frame) override {
      const auto its = attempt.lock();
      if (const auto alive = dial.lock(); alive && its) alive->on_welcome(*its, frame);
    }
    void on_stream_closed(const Error& why) override {
      const auto its = attempt.lock();
      if (const auto alive = dial.lock(); alive && its) alive->lose(*its, why);
    }

    const std::weak_ptr<Dial> dial;
    const std::weak_ptr<Attempt> attempt;
  };

  explicit Attempt(const std::shared_ptr<Dial>& of)
      : dial(of),
        stream(std::make_shared<FrameStream>(of->io_, FrameStream::Socket(of->io_),
                                             of->options_.tls, of->who_)) {}

  const std::weak_ptr<Dial> dial;
  std::shared_ptr<FrameStream> stream;  // null: the attempt is over
  Stage stage = Stage::connecting;
  std::optional<config::Holder> proven;
};

Dial::Dial(asio::io_context& io, DialOptions options, Done done)
    : io_(io),
      options_(std::move(options)),
      who_(config::address_text(options_.host, options_.port)),
      done_(std::move(done)),
      lookup_(io),
      timer_(io),
      next_(io) {}

std::shared_ptr<Dial> Dial::start(asio::io_context& io, DialOptions options, Done done) {
  auto dial = std::make_shared<Dial>(io, std::move(options), std::move(done));
  dial->timer_.expires_after(dial->options_.timeout);
  dial->timer_.async_wait([dial](const asio::error_code& error) {
    if (!error) dial->finish(tl::unexpected(dial->too_late()));
  });
  dial->resolve();
  return dial;
}

bool Dial::reached(Stage stage) const {
  return std::ranges::any_of(attempts_, [&](const auto& each) { return each->stage >= stage; });
}

Error Dial::too_late() const {
  if (!resolved_) {
    return {Code::timed_out, who_ +
                                 ": the name server does not answer: check it, or put the name "
                                 "into /etc/hosts"};
  }
  if (!reached(Stage::shaking))
    return refused_ ? *failure_ : explain(asio::error::timed_out, nullptr, who_);
  return {Code::timed_out,
          who_ +
              " does not answer, although its machine takes the connection: its process is frozen "
              "or overloaded, or the network drops large packets"};
}

void Dial::resolve() {
  asio::error_code not_numeric;
  const auto address = asio::ip::make_address(options_.host, not_numeric);
  if (!not_numeric) return on_resolved(Endpoints{{address, options_.port}});
  auto started = lookup_.start(options_.find, options_.host, options_.port,
                               [self = shared_from_this()](Result<Endpoints> found) {
                                 self->on_resolved(std::move(found));
                               });
  if (!started) return finish(tl::unexpected(std::move(started.error())));
  // A slow lookup runs on, and the next dial gets its answer.
  next_.expires_after(kNextAddressAfter);
  next_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
    if (!cancelled) self->try_last_addresses();
  });
}

void Dial::try_last_addresses() {
  if (auto last = last_addresses(options_.host, options_.port); !last.empty())
    on_resolved(std::move(last));
}

void Dial::on_resolved(Result<Endpoints> found) {
  if (!done_ || resolved_) return;
  if (!found) return finish(tl::unexpected(std::move(found.error())));
  lookup_.cancel();
  resolved_ = true;
  endpoints_.assign(found->begin(), found->end());
  connect_next();
}

// Precondition: an address is left.
void Dial::connect_next() {
  const asio::ip::tcp::endpoint endpoint = endpoints_.front();
  endpoints_.pop_front();
  const auto attempt = attempts_.emplace_back(std::make_shared<Attempt>(shared_from_this()));
  asio::error_code error;
  open_private(attempt->stream->socket(), endpoint.protocol(), error);
  if (error) return lose(*attempt, explain(error, nullptr, who_));
  attempt->stream->socket().async_connect(
      endpoint, [self = shared_from_this(), attempt](const asio::error_code& refused) {
        if (!attempt->stream) return;
        if (refused) return self->lose(*attempt, explain(refused, nullptr, self->who_));
        self->on_connected(attempt);
      });
  await_next();
}

// A refusal does not wait until the deadline for machines that take no connection.
void Dial::await_next() {
  if (endpoints_.empty() && !refused_) return;
  next_.expires_after(endpoints_.empty() ? 4 * kNextAddressAfter : kNextAddressAfter);
  next_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
    if (cancelled || !self->done_) return;
    if (!self->endpoints_.empty()) return self->connect_next();
    if (self->refused_ && !self->reached(Stage::shaking))
      self->finish(tl::unexpected(*self->failure_));
  });
}

void Dial::on_connected(const std::shared_ptr<Attempt>& attempt) {
  attempt->stage = Stage::shaking;
  connected_ = true;
  const auto stream = attempt->stream;
  stream->configure(0);
  stream->handshake(FrameStream::Side::dialled,
                    [self = shared_from_this(), attempt](Result<void> shaken) {
                      if (shaken) shaken = self->check_certificate(*attempt);
                      if (!shaken) return self->lose(*attempt, shaken.error());
                      attempt->stage = Stage::proven;
                      self->greet();
                    });
}

Result<void> Dial::check_certificate(Attempt& attempt) const {
  if (!attempt.stream->tls()) return {};
  const auto proven = attempt.stream->proven();
  if (!proven) return fail(proven.error().code, who_ + ": " + proven.error().message);
  const Identity* const identity = &proven->identity;
  if (identity->cluster != options_.self.cluster) {
    return fail(Code::wrong_cluster,
                who_ + " belongs to cluster " + config::to_hex(identity->cluster) + ", not to " +
                    config::to_hex(options_.self.cluster) + ": check the address");
  }
  if (auto fits = check_role(*identity); !fits) return fits;
  if (options_.expected_node.value != 0 && identity->node != options_.expected_node) {
    return fail(Code::denied,
                formatted("{} is {}, not node {}: check the address and the certificate there",
                          who_, describe(*identity), options_.expected_node));
  }
  attempt.proven = holder_of(*identity, proven->key);
  return check_bans(*attempt.proven);
}

Result<void> Dial::check_bans(const config::Holder& holder) const {
  if (options_.bans == nullptr) return {};
  const auto allowed = options_.bans->check(holder);
  if (!allowed) return fail(allowed.error().code, who_ + ": " + allowed.error().message);
  return {};
}

Result<void> Dial::check_role(const Identity& other) const {
  using Wanted = DialOptions::Wanted;
  if (other.role == PeerRole::client) {
    return fail(Code::denied, who_ + " shows the certificate of " + describe(other) +
                                  ": a node needs a node's certificate");
  }
  if (options_.wanted != (other.role == PeerRole::node ? Wanted::mirror : Wanted::node)) return {};
  const char* const cure = options_.self.role != PeerRole::client ? "check the address"
                           : other.role == PeerRole::node
                               ? "check the address, or leave out client.mirrors"
                               : "check the address, or set client.mirrors = true to read there";
  return fail(Code::denied, formatted("{} is {}, and no {}: {}", who_, describe(other),
                                      other.role == PeerRole::node ? "mirror" : "node", cure));
}

// A node greets on one connection at a time, because its peer keeps only the newest one.
void Dial::greet() {
  const auto found = std::ranges::find(attempts_, Stage::proven, &Attempt::stage);
  if (found == attempts_.end()) return;
  if (options_.self.role == PeerRole::node && reached(Stage::greeted)) return;
  const auto attempt = *found;
  const auto stream = attempt->stream;
  attempt->stage = Stage::greeted;
  auto queue = std::make_shared<FrameQueue>(kGreetingBytesMax, FrameQueue::Overflow::refuse);
  queue->push(encode(Greeting{kLinkVersionMin, kLinkVersion, options_.self, options_.expected_node,
                              options_.socket, options_.process, options_.brief,
                              options_.catalogue_version, options_.formats}));
  stream->open(std::make_shared<Attempt::Listener>(attempt), std::move(queue), kGreetingBytesMax);
  stream->pump();
}

Result<Welcome> Dial::check_welcome(const std::string& frame) const {
  auto welcome = decode_welcome(std::as_bytes(std::span(frame)));
  if (!welcome) return fail(welcome.error().code, who_ + ": " + welcome.error().message);
  // The text of such a node would only say that one of the two has to be upgraded.
  if (welcome->code == Code::wrong_version && welcome->version < kLinkVersionMin)
    return fail(Code::wrong_version, who_ + ": " + why_too_old(welcome->self));
  if (welcome->code != Code::ok) {
    if (options_.no_clients != nullptr) *options_.no_clients = welcome->no_clients;
    return fail(
        welcome->code,
        who_ + " refuses: " + welcome->message +
            (welcome->no_clients ? ", or set server.enabled = true in its configuration" : ""));
  }
  const Identity& node = welcome->self;
  if (auto fits = check_role(node); !fits) return tl::unexpected(fits.error());
  if (node.cluster != options_.self.cluster ||
      (options_.expected_node.value != 0 && node.node != options_.expected_node)) {
    return fail(Code::wrong_cluster, who_ + " is " + describe(node) + " of cluster " +
                                         config::to_hex(node.cluster) + ": check the address");
  }
  if (welcome->version < kLinkVersionMin || welcome->version > kLinkVersion) {
    return fail(
        Code::wrong_version,
        formatted(
            "{} chooses protocol version {}, which this side did not offer: upgrade the older node",
            who_, welcome->version));
  }
  if (auto fit = expect_formats_to_fit(options_.self, options_.formats, node, welcome->formats);
      !fit)
    return tl::unexpected(fit.error());
  return welcome;
}

void Dial::on_welcome(Attempt& attempt, const std::string& frame) {
  if (!attempt.stream) return;
  const auto welcome = check_welcome(frame);
  if (!welcome) return lose(attempt, welcome.error());
  config::Holder holder = attempt.proven.value_or(holder_of(welcome->self));
  if (const auto allowed = check_bans(holder); !allowed) return lose(attempt, allowed.error());
  finish(Dialled{std::exchange(attempt.stream, nullptr), welcome->self.node, welcome->formats,
                 welcome->process, welcome->fresh, std::move(holder)});
}

// The caller keeps `attempt` alive.
void Dial::lose(Attempt& attempt, const Error& why) {
  if (!attempt.stream) return;
  if (!refused_) {
    failure_ = why;
    refused_ = attempt.stage != Stage::connecting && why.code != Code::closed;
  }
  std::exchange(attempt.stream, nullptr)->close();
  std::erase_if(attempts_, [](const auto& each) { return !each->stream; });
  if (!endpoints_.empty()) {
    connect_next();
  } else if (attempts_.empty()) {
    finish(tl::unexpected(*failure_));
  } else {
    await_next();
  }
  greet();
}

void Dial::cancel() {
  done_ = nullptr;
  timer_.cancel();
  next_.cancel();
  lookup_.cancel();
  for (const auto& attempt : std::exchange(attempts_, {})) {
    if (attempt->stream) std::exchange(attempt->stream, nullptr)->close();
  }
}

void Dial::finish(Result<Dialled> result) {
  if (!done_) return;
  const auto self = shared_from_this();
  const Done done = std::move(done_);
  cancel();
  done(std::move(result));
}

}  // namespace caisson::links
