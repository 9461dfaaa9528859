// SPDX-License-Identifier: BSD-3-Clause
#include "tests/links/client_connection.hpp"

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <deque>
#include <exception>
#include <optional>
#include <utility>

#include "core/links/link_dialer.hpp"
#include "core/links/links.hpp"

namespace caisson::links {
namespace {

using Steady = std::chrono::steady_clock;

// The queue of outgoing frames has no limit, because callers watch ClientConnection::queued_bytes()
// and decide themselves.
constexpr size_t kUnbounded = ~size_t{0};

// When received frames of this size wait for the caller, the connection reads no more, and the
// other end has to wait.
constexpr size_t kInboxBytesMax = size_t{1} << 20;

// Adds a timeout to the present time. A timeout of years does not overflow.
Steady::time_point deadline_after(std::chrono::microseconds timeout) {
  const auto now = Steady::now();
  const auto most =
      std::chrono::duration_cast<std::chrono::microseconds>(Steady::time_point::max() - now);
  return timeout >= most ? Steady::time_point::max() : now + timeout;
}

}  // namespace

class ClientConnection::Impl {
 public:
  class Inbox : public FrameStream::Owner {
   public:
    void on_stream_frame(std::string frame) override {
      bytes += frame.size();
      frames.push_back(std::move(frame));
      if (bytes >= kInboxBytesMax && !flushing) stream->pause_reading(true);
    }
    void on_stream_closed(const Error& why) override { closed = why; }
    std::string take() {
      std::string frame = std::move(frames.front());
      frames.pop_front();
      bytes -= frame.size();
      if (bytes < kInboxBytesMax / 2) stream->pause_reading(false);
      return frame;
    }

    FrameStream* stream = nullptr;
    std::deque<std::string> frames;
    size_t bytes = 0;  // of the frames
    // True during flush(). Frames are then read without a limit, because the other end may read
    // nothing while its own writes wait.
    bool flushing = false;
    std::optional<Error> closed;
  };

  ~Impl() {
    if (stream) stream->close();
    io.poll();
  }

  Result<void> connect(const ClientConnectionOptions& options);

  // Runs the connection until `enough` holds. False: the deadline passed first.
  template <class Enough>
  bool run_until(Steady::time_point deadline, Enough enough) {
    io.restart();
    io.poll();
    while (!enough()) {
      io.restart();
      if (io.run_one_until(deadline) == 0 && Steady::now() >= deadline) return enough();
    }
    return true;
  }

  asio::io_context io{1};
  asio::executor_work_guard<asio::io_context::executor_type> work{io.get_executor()};
  std::shared_ptr<FrameStream> stream;
  std::shared_ptr<FrameQueue> queue =
      std::make_shared<FrameQueue>(kUnbounded, FrameQueue::Overflow::refuse);
  std::shared_ptr<Inbox> inbox = std::make_shared<Inbox>();
  ReplicaId node;
  std::atomic<bool> woken{false};
};

Result<void> ClientConnection::Impl::connect(const ClientConnectionOptions& options) {
  auto context = make_tls_context(options.tls);
  if (!context) return tl::unexpected(std::move(context.error()));
  DialOptions dial;
  dial.host = options.host;
  dial.port = options.port;
  dial.tls = *context;
  dial.expected_node = options.expected_node;
  dial.timeout = options.timeout;
  dial.no_clients = options.no_clients;
  dial.brief = options.brief;
  if (options.at_mirror) dial.wanted = DialOptions::Wanted::mirror;
  dial.self = Identity::of_client(options.cluster, options.name);
  if (*context) {
    auto own = own_identity(options.tls, **context);
    if (!own) return tl::unexpected(std::move(own.error()));
    if (own->cluster != options.cluster) {
      return fail(Code::wrong_cluster, options.tls.certificate_file + ": made for cluster " +
                                           config::to_hex(own->cluster) + ", not for " +
                                           config::to_hex(options.cluster));
    }
    const bool of_node = own->role == PeerRole::node;
    if (of_node && !options.beside_node) {
      return fail(Code::denied,
                  options.tls.certificate_file + ": made for " + describe(*own) +
                      "; a client needs a client's certificate from `caisson cert make`");
    }
    dial.self = of_node ? Identity::of_command_at(*own) : *own;
  } else if (!config::client_name_allowed(options.name)) {
    return fail(Code::invalid, '"' + options.name +
                                   "\" is no client name: use 1 to 64 of A-Z a-z "
                                   "0-9 - _ . @");
  }
  std::optional<Result<Dialled>> outcome;
  const auto under_way = Dial::start(io, std::move(dial), [&](Result<Dialled> dialled) {
    outcome = std::move(dialled);
    if (!outcome->has_value()) return;
    stream = (*outcome)->stream;
    inbox->stream = stream.get();
    stream->open(inbox, queue, kFrameBytesMax);
  });
  run_until(Steady::time_point::max(), [&] { return outcome.has_value(); });
  if (!outcome->has_value()) return tl::unexpected(std::move(outcome->error()));
  node = (*outcome)->node;
  return {};
}

ClientConnection::ClientConnection(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ClientConnection::~ClientConnection() = default;

Result<std::unique_ptr<ClientConnection>> ClientConnection::connect(
    const ClientConnectionOptions& options) try {
  auto impl = std::make_unique<Impl>();
  if (auto connected = impl->connect(options); !connected) {
    return tl::unexpected(std::move(connected.error()));
  }
  return std::unique_ptr<ClientConnection>(new ClientConnection(std::move(impl)));
} catch (const std::exception& error) {
  return fail(Code::io, config::address_text(options.host, options.port) + ": " + error.what());
}

ReplicaId ClientConnection::node() const { return impl_->node; }

Code ClientConnection::send(std::string frame) {
  if (frame.size() > kFrameBytesMax) return Code::too_large;
  if (impl_->inbox->closed) return Code::closed;
  impl_->queue->push(std::move(frame));
  impl_->stream->pump();
  impl_->io.restart();
  impl_->io.poll();
  return Code::ok;
}

size_t ClientConnection::queued_bytes() const { return impl_->queue->bytes(); }

Result<std::string> ClientConnection::receive(std::chrono::microseconds timeout) {
  Impl& impl = *impl_;
  impl.run_until(deadline_after(timeout), [&impl] {
    return !impl.inbox->frames.empty() || impl.inbox->closed || impl.woken.load();
  });
  if (!impl.inbox->frames.empty()) return impl.inbox->take();
  if (impl.inbox->closed) return fail(Code::closed, impl.inbox->closed->message);
  if (impl.woken.exchange(false)) return fail(Code::again, "woken");
  return fail(Code::timed_out, impl.stream->who() + " sent nothing in time");
}

Code ClientConnection::flush(size_t queued_bytes_max, std::chrono::microseconds timeout) {
  Impl& impl = *impl_;
  impl.inbox->flushing = true;
  impl.stream->pause_reading(false);
  const bool done = impl.run_until(deadline_after(timeout), [&] {
    return impl.inbox->closed || impl.queue->bytes() <= queued_bytes_max;
  });
  impl.inbox->flushing = false;
  if (impl.inbox->closed) return Code::closed;
  return done ? Code::ok : Code::timed_out;
}

void ClientConnection::wake() {
  impl_->woken.store(true);
  asio::post(impl_->io, [] {});
}

}  // namespace caisson::links
