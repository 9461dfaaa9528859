// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/link_dialer.hpp"

#include <asio/ip/address.hpp>
#include <span>
#include <utility>

#include "base/text.hpp"
#include "core/links/private_sockets.hpp"

namespace caisson::engine {

Dial::Dial(asio::io_context& io, DialOptions options, Done done)
    : options_(std::move(options)),
      who_(address_text(options_.host, options_.port)),
      done_(std::move(done)),
      resolver_(io),
      timer_(io) {}

std::shared_ptr<Dial> Dial::start(asio::io_context& io, DialOptions options, Done done) {
  auto dial = std::make_shared<Dial>(io, std::move(options), std::move(done));
  dial->timer_.expires_after(dial->options_.timeout);
  dial->timer_.async_wait([dial](const asio::error_code& error) {
    if (!error) dial->finish(tl::unexpected(dial->too_late()));
  });
  dial->stream_ =
      std::make_shared<FrameStream>(io, asio::ip::tcp::socket(io), dial->options_.tls, dial->who_);
  dial->resolve();
  return dial;
}

Error Dial::too_late() const {
  if (!connected_) return explain(asio::error::timed_out, nullptr, who_);
  return {Code::timed_out,
          who_ +
              " does not answer, although its machine takes the connection: its process is frozen "
              "or overloaded, or the network drops large packets"};
}

void Dial::resolve() {
  asio::error_code not_numeric;
  const auto address = asio::ip::make_address(options_.host, not_numeric);
  if (!not_numeric) {  // a numeric address needs no resolver thread
    const asio::ip::tcp::endpoint endpoint(address, options_.port);
    return connect(asio::ip::tcp::resolver::results_type::create(endpoint, options_.host, {}));
  }
  resolver_.async_resolve(
      options_.host, std::to_string(options_.port),
      [self = shared_from_this()](const asio::error_code& error, const auto& endpoints) {
        if (!self->done_) return;
        if (error) return self->finish(tl::unexpected(explain(error, nullptr, self->who_)));
        self->connect(endpoints);
      });
}

void Dial::connect(const asio::ip::tcp::resolver::results_type& endpoints) {
  endpoints_.assign(endpoints.begin(), endpoints.end());
  connect_next(asio::error::not_found);
}

// Tries one address of the host after the other. `before` is the failure of the last one.
void Dial::connect_next(asio::error_code before) {
  if (endpoints_.empty()) return finish(tl::unexpected(explain(before, nullptr, who_)));
  const asio::ip::tcp::endpoint endpoint = endpoints_.front();
  endpoints_.pop_front();
  asio::error_code error;
  stream_->socket().close(error);
  open_private(stream_->socket(), endpoint.protocol(), error);
  if (error) return connect_next(error);
  stream_->socket().async_connect(
      endpoint, [self = shared_from_this()](const asio::error_code& refused) {
        if (!self->done_) return;
        if (refused) return self->connect_next(refused);
        self->connected_ = true;
        self->stream_->configure(0);
        self->stream_->handshake(FrameStream::Side::dialled, [self](Result<void> shaken) {
          if (!self->done_) return;
          if (!shaken) return self->finish(tl::unexpected(std::move(shaken.error())));
          self->greet();
        });
      });
}

Result<void> Dial::check_certificate() {
  if (!stream_->tls()) return {};
  const auto identity = stream_->proven();
  if (!identity) return fail(identity.error().code, who_ + ": " + identity.error().message);
  if (identity->cluster != options_.self.cluster) {
    return fail(Code::wrong_cluster, who_ + " belongs to cluster " + to_hex(identity->cluster) +
                                         ", not to " + to_hex(options_.self.cluster) +
                                         ": check the address");
  }
  if (identity->role != PeerRole::node) {
    return fail(Code::denied, who_ + " shows the certificate of " + describe(*identity) +
                                  ": a node needs a node's certificate");
  }
  if (options_.expected_node.value != 0 && identity->node != options_.expected_node) {
    return fail(Code::denied,
                formatted("{} is {}, not node {}: check the address and the certificate there",
                          who_, describe(*identity), options_.expected_node));
  }
  return {};
}

void Dial::greet() {
  if (auto checked = check_certificate(); !checked) {
    return finish(tl::unexpected(std::move(checked.error())));
  }
  auto queue = std::make_shared<FrameQueue>(kGreetingBytesMax, FrameQueue::Overflow::refuse);
  queue->push(encode(Greeting{kLinkVersionMin, kLinkVersion, options_.self, options_.expected_node,
                              options_.socket, options_.process, options_.brief}));
  stream_->open(shared_from_this(), std::move(queue), kGreetingBytesMax);
  stream_->pump();
}

void Dial::on_stream_frame(std::string frame) {
  auto welcome = decode_welcome(std::as_bytes(std::span(frame)));
  if (!welcome) return finish(fail(welcome.error().code, who_ + ": " + welcome.error().message));
  if (welcome->code != Code::ok) {
    if (options_.no_clients != nullptr) *options_.no_clients = welcome->no_clients;
    return finish(fail(
        welcome->code,
        who_ + " refuses: " + welcome->message +
            (welcome->no_clients ? ", or set server.enabled = true in its configuration" : "")));
  }
  const Identity& node = welcome->self;
  if (node.cluster != options_.self.cluster ||
      (options_.expected_node.value != 0 && node.node != options_.expected_node)) {
    return finish(fail(Code::wrong_cluster, who_ + " is " + describe(node) + " of cluster " +
                                                to_hex(node.cluster) + ": check the address"));
  }
  if (welcome->version < kLinkVersionMin || welcome->version > kLinkVersion) {
    return finish(fail(
        Code::wrong_version,
        formatted(
            "{} chooses protocol version {}, which this side did not offer: upgrade the older node",
            who_, welcome->version)));
  }
  finish(Dialled{stream_, node.node, welcome->version, welcome->process});
}

void Dial::on_stream_closed(const Error& why) { finish(tl::unexpected(why)); }

void Dial::cancel() {
  if (!done_) return;
  done_ = nullptr;
  timer_.cancel();
  resolver_.cancel();
  stream_->close();
}

void Dial::finish(Result<Dialled> result) {
  if (!done_) return;
  const auto self = shared_from_this();
  const Done done = std::exchange(done_, nullptr);
  timer_.cancel();
  if (!result) stream_->close();
  stream_.reset();
  done(std::move(result));
}

}  // namespace caisson::engine
