// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/client_session.hpp"

#include <asio/post.hpp>
#include <cstring>
#include <utility>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/links/links_impl.hpp"
#include "core/links/tls_cipher.hpp"

namespace caisson::links {

namespace {

constexpr uint64_t kSlowFrameNs = 100'000'000;
constexpr uint64_t kUnusedAfterNs = 1'000'000'000;      // see Seat
constexpr size_t kSentAtOnceBytes = size_t{256} << 10;  // if so many wait

}  // namespace

ClientSession::ClientSession(Links::Impl& links, std::string name, config::Holder holder, Seat seat,
                             bool of_node)
    : links_(links),
      name_(std::move(name)),
      holder_(std::move(holder)),
      of_node_(of_node),
      seat_(seat),
      queue_(links.options.client_queue_bytes_max, FrameQueue::Overflow::refuse),
      task_(links.crew(), Crew::Kind::quick, [this](SocketEvents events) { return run(events); }) {}

// ---- Any thread ----

void ClientSession::ring() {
  if (started_.load()) task_.ring();
}

Code ClientSession::send(std::string frame) {
  if (frame.size() > kFrameBytesMax) return Code::too_large;
  const FrameQueue::Push pushed = queue_.push(std::move(frame));
  if (pushed == FrameQueue::Push::queued_wake) ring();
  if (pushed == FrameQueue::Push::closed) return Code::closed;
  return pushed == FrameQueue::Push::full ? Code::again : Code::ok;
}

void ClientSession::pause_reading(bool paused) {
  if (paused_.exchange(paused)) ring();
}

void ClientSession::close_because(const char* why) {
  closed_because_.store(why);
  ring();
}

// ---- Links thread ----

void ClientSession::start(std::shared_ptr<ClientHandler> handler,
                          std::unique_ptr<transport::OpenSocket> socket) {
  handler_ = std::move(handler);
  links_.add(shared_from_this());
  if (socket == nullptr) return end({Code::closed, "it has hung up"});
  const int fd = socket->fd;
  // The queue limits the output.
  socket_ = std::make_unique<transport::BufferedSocket>(
      std::move(socket), transport::BufferedSocket::Limits{0, SIZE_MAX});
  if (!task_.watch(fd)) return end({Code::io, "raise fs.epoll.max_user_watches"});
  started_.store(true);
  ring();
  if (seat_ != Seat::ordinary) return;
  links_.later(kUnusedAfterNs, [weak = weak_from_this()] {
    const auto self = weak.lock();
    Use unused = Use::none_yet;
    if (self && self->use_.compare_exchange_strong(unused, Use::spare))
      self->links_.reseat(*self, Seat::spare);
  });
}

void ClientSession::stop() {
  task_.stop();
  end({Code::closed, "this node stops"});
}

// ---- The task ----

// One run reads once, so that a quick sender cannot keep the others waiting.
uint64_t ClientSession::run(SocketEvents events) {
  hung_up_ |= events.ended;
  if (!started_.load() || handler_ == nullptr) return Crew::kUntilRung;
  socket_->note(SocketEvents{events.input, hung_up_});
  send_queued();
  Result<void> sound = deliver();
  if (sound && socket_->readable() && !paused() && socket_->read()) {
    note_bytes();
    sound = deliver();
  }
  if (const char* const why = closed_because_.load(); why != nullptr && sound)
    sound = fail(Code::closed, why);
  if (const auto& why = socket_->ended(); why && sound) sound = tl::unexpected(*why);
  if (!sound) {
    end(sound.error());
    return Crew::kUntilRung;
  }
  const bool more = (socket_->readable() && !paused()) || (frames_.empty() && queue_.bytes() != 0);
  return more ? 0 : Crew::kUntilRung;
}

void ClientSession::send_queued() {
  if (frames_.empty()) {
    queue_.take(frames_, kSentAtOnceBytes);
    if (!frames_.empty()) socket_->put(std::as_bytes(std::span(frames_)));
  }
  socket_->flush();
  if (socket_->has_output() || frames_.empty()) return;
  const bool drained = queue_.written(frames_.size());
  frames_.clear();
  if (frames_.capacity() > 2 * kSentAtOnceBytes) frames_.shrink_to_fit();
  if (drained) handler_->on_drained();
}

Result<void> ClientSession::deliver() {
  for (uint32_t length = 0; socket_->input().size() >= sizeof length && !paused();) {
    const auto input = socket_->input();
    std::memcpy(&length, input.data(), sizeof length);
    if (length > kFrameBytesMax) {
      return fail(Code::too_large,
                  formatted("it sends a frame of {} bytes, at most {} are allowed: is it caisson?",
                            length, kFrameBytesMax));
    }
    if (input.size() - sizeof length < length) break;
    if (auto accepted = note_use(); !accepted) return accepted;
    socket_->consume(sizeof length + length);
    slow_at_ns_ = 0;
    handler_->on_frame({reinterpret_cast<const char*>(input.data()) + sizeof length, length});
  }
  return {};
}

// The use of a spare stands for a new connection, and its handshake may be months old.
Result<void> ClientSession::note_use() {
  if (use_.load() == Use::used || use_.exchange(Use::used) != Use::spare) return {};
  const auto* const tls = static_cast<const TlsCipher*>(socket_->cipher());
  if (tls != nullptr && !still_accepts_client(*links_.tls(), tls->native()))
    return fail(Code::denied, "its certificate is no longer accepted");
  asio::post(links_.io,
             [self = shared_from_this()] { self->links_.reseat(*self, Seat::ordinary); });
  return {};
}

void ClientSession::note_bytes() {
  const uint64_t now_ns = monotonic_ns();
  if (now_ns < slow_at_ns_) return;
  if (std::exchange(slow_at_ns_, now_ns + kSlowFrameNs) != 0) handler_->on_slow_frame();
}

void ClientSession::end(const Error& why) {
  queue_.close();
  const auto handler = std::exchange(handler_, nullptr);
  if (handler == nullptr) return;
  queue_.written(std::exchange(frames_, {}).size());
  asio::post(links_.io, [self = shared_from_this()] { self->links_.forget(self); });
  socket_.reset();
  handler->on_closed({why.code, "client " + name_ + ": " + why.message});
}

}  // namespace caisson::links
