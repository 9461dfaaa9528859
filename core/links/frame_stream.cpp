// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/frame_stream.hpp"

#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <utility>

#include "base/text.hpp"
#include "core/links/private_sockets.hpp"
#include "core/links/tls_cipher.hpp"

namespace caisson::links {
namespace {

constexpr size_t kInputBytes = size_t{64} << 10;
constexpr size_t kWriteBytes = size_t{256} << 10;  // coalesced into one write, if so much waits
// A string doubles its capacity when it grows, and a client's large messages have 128 KiB.
constexpr size_t kKeptBytesMax = size_t{264} << 10;
constexpr int kReadsInARowMax = 32;  // enough for the largest frame
constexpr auto kLinger = std::chrono::seconds(1);

uint32_t load_length(const char* at) {
  uint32_t length = 0;
  for (int i = 3; i >= 0; --i) length = length << 8 | static_cast<unsigned char>(at[i]);
  return length;
}

void set_option(int fd, int level, int option, int value) {
  // A failure is ignored, because frames arrive without these options, too.
  static_cast<void>(::setsockopt(fd, level, option, &value, sizeof value));
}

// A buffer keeps its memory for the next write, unless an unusually large one has made it grow.
void empty(std::string& buffer) {
  buffer.clear();
  if (buffer.capacity() > kKeptBytesMax) buffer.shrink_to_fit();
}

enum class FirstBytes : uint8_t { unknown, plain, tls };

// Judges the first bytes that wait in a socket, and leaves them unread.
FirstBytes peek_at(int socket) {
  std::array<char, kFrameHeaderBytes> first{};
  if (::recv(socket, first.data(), first.size(), MSG_PEEK | MSG_DONTWAIT) != std::ssize(first))
    return FirstBytes::unknown;
  // A greeting is short. TLS begins with 22 (handshake) and a version from 3.1 on.
  if (load_length(first.data()) <= UINT16_MAX) return FirstBytes::plain;
  return first[0] == 22 && first[1] == 3 ? FirstBytes::tls : FirstBytes::unknown;
}

}  // namespace

FrameStream::FrameStream(asio::io_context& io, Socket socket, TlsContext tls, std::string who)
    : io_(io), socket_(std::move(socket)), tls_context_(std::move(tls)), who_(std::move(who)) {}

void FrameStream::configure(unsigned lost_after_ms) {
  const int fd = socket_.native_handle();
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  // The limit holds for an idle connection, too, if its probes come early enough.
  set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, lost_after_ms != 0 ? 2 : 5);
  set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, lost_after_ms != 0 ? 1 : 2);
  set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, 3);
  if (lost_after_ms != 0) {
    set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(lost_after_ms));
  }
}

Error FrameStream::explain(const asio::error_code& error) const {
  return links::explain(error, tls_ ? tls_->native() : nullptr, who_);
}

bool FrameStream::meets_other_kind() {
  return peek_at(socket_.native_handle()) == (tls() ? FirstBytes::plain : FirstBytes::tls);
}

bool FrameStream::meets_abandoned_handshake() {
  pollfd look{socket_.native_handle(), POLLRDHUP, 0};
  return ::poll(&look, 1, 0) > 0 && peek_at(look.fd) == FirstBytes::tls;
}

void FrameStream::handshake(Side side, std::function<void(Result<void>)> done,
                            uint64_t records_per_key) {
  if (!tls()) return done({});
  tls_ = std::make_unique<TlsSession>(tls_context_, side, output_, records_per_key);
  records_ = std::make_unique_for_overwrite<char[]>(kInputBytes);
  asio::post(io_, [self = shared_from_this(), done = std::move(done)] { self->shake(done); });
}

void FrameStream::shake(Shaken done) {
  if (closed_) return;
  asio::error_code error = receive_records();
  if (!error) error = tls_->handshake();
  const asio::error_code unsent = send();
  if (error && error != asio::error::would_block) return done(tl::unexpected(explain(error)));
  if (unsent && unsent != asio::error::would_block) return done(tl::unexpected(explain(unsent)));
  if (!error && !unsent) return done({});
  socket_.async_wait(unsent ? Socket::wait_write : Socket::wait_read,
                     [self = shared_from_this(), done = std::move(done)](const asio::error_code&) {
                       self->shake(done);
                     });
}

void FrameStream::open(std::shared_ptr<Owner> owner, std::shared_ptr<FrameQueue> queue,
                       size_t frame_bytes_max) {
  owner_ = std::move(owner);
  queue_ = std::move(queue);
  frame_bytes_max_ = frame_bytes_max;
  deliver();
}

void FrameStream::take_over(std::shared_ptr<Owner> owner, size_t frame_bytes_max) {
  open(std::move(owner), queue_, frame_bytes_max);
}

// ---- Input -------------------------------------------------------------------------------------

// Returns 0 if no bytes wait, or on an `error`.
size_t FrameStream::receive(std::span<char> to, asio::error_code& error) {
  const ssize_t bytes = ::recv(socket_.native_handle(), to.data(), to.size(), MSG_DONTWAIT);
  more_input_ = bytes == std::ssize(to);
  if (bytes > 0 && owner_) owner_->on_stream_bytes();
  if (bytes > 0) return static_cast<size_t>(bytes);
  if (bytes == 0) error = asio::error::eof;
  if (bytes < 0 && errno != EAGAIN) error = last_socket_error();
  return 0;
}

asio::error_code FrameStream::receive_records() {
  asio::error_code error;
  if (!tls_->has_input())
    tls_->feed({records_.get(), receive({records_.get(), kInputBytes}, error)});
  return error;
}

// The stream queues behind all others that have input, so that a quick sender cannot keep them
// waiting.
void FrameStream::await_input() {
  if (driven_ || paused_ || closed_ || std::exchange(awaits_input_, true)) return;
  const auto self = shared_from_this();
  // The last bytes of the handshake may have arrived together with a frame.
  if (tls_ && tls_->has_input()) return asio::post(io_, [self] { self->on_readable(); });
  socket_.async_wait(Socket::wait_read, [self](const asio::error_code&) { self->on_readable(); });
}

// The owner's answers need no turn of the io_context, because their write is finished here.
void FrameStream::on_readable() {
  awaits_input_ = false;
  if (closed_) return;
  if (lingering_) return drain_input();
  const bool was_driven = std::exchange(driven_, true);
  read();
  finish_write();
  set_driven(was_driven);
}

void FrameStream::make_room(size_t bytes) {
  if (input_.size() - end_ >= bytes) return;
  if (begin_ != 0) std::memmove(input_.data(), input_.data() + begin_, end_ - begin_);
  end_ -= std::exchange(begin_, 0);
  if (input_.size() - end_ < bytes) input_.resize(end_ + bytes);
}

void FrameStream::read() {
  if (paused_) return;
  if (tls_) {
    input_error_ = receive_records();
    while (!input_error_ && tls_->has_input()) {
      make_room(TlsSession::kRecordBytesMax);
      end_ += tls_->decrypt(std::span(input_).subspan(end_), input_error_);
    }
    if (input_error_) (void)send();  // TLS tells the other end why, if the connection still works
  } else {
    make_room(kInputBytes);
    end_ += receive(std::span(input_).subspan(end_), input_error_);
  }
  deliver();
}

// Hands over every whole frame, and reads on.
void FrameStream::deliver() {
  if (delivering_) return;  // called back by the owner; the loop below goes on
  delivering_ = true;
  const auto self = shared_from_this();
  while (!closed_ && !paused_ && end_ - begin_ >= kFrameHeaderBytes) {
    const size_t length = load_length(input_.data() + begin_);
    if (length > frame_bytes_max_) {
      delivering_ = false;
      return fail_with(
          Error{Code::too_large,
                formatted("{} sends a frame of {} bytes, at most {} are allowed: is it caisson?",
                          who_, length, frame_bytes_max_)});
    }
    if (end_ - begin_ < kFrameHeaderBytes + length) break;
    std::string frame(input_.data() + begin_ + kFrameHeaderBytes, length);
    begin_ += kFrameHeaderBytes + length;
    const auto owner = owner_;
    owner->on_stream_frame(std::move(frame));
  }
  delivering_ = false;
  if (begin_ == end_) begin_ = end_ = 0;
  if (input_error_ && !closed_ && !paused_) return fail_with(explain(input_error_));
  await_input();
}

void FrameStream::pause_reading(bool paused) {
  if (paused_ == paused || closed_) return;
  paused_ = paused;
  if (!paused_) deliver();
}

// ---- Output ------------------------------------------------------------------------------------

// would_block: the kernel has taken only a part of the output.
asio::error_code FrameStream::send() {
  if (output_.empty()) return {};
  const ssize_t bytes = ::send(socket_.native_handle(), output_.data() + sent_,
                               output_.size() - sent_, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (bytes < 0) return last_socket_error();
  sent_ += static_cast<size_t>(bytes);
  if (sent_ != output_.size()) return asio::error::would_block;
  sent_ = 0;
  empty(output_);
  return {};
}

void FrameStream::pump() {
  if (write_ || closed_ || !queue_) return;
  std::string& frames = tls_ ? frames_ : output_;
  queue_->take(frames, kWriteBytes);
  const size_t bytes = frames.size();
  if (bytes == 0) {
    if (last_words_) linger();
    return;
  }
  // Record by record, the buffer would be copied twice, and grow too large to be kept.
  if (tls_) output_.reserve(bytes + bytes / 256);
  asio::error_code error = tls_ ? tls_->encrypt(frames_) : asio::error_code();
  if (!error) error = send();
  empty(frames_);
  write_ = Write{queue_, bytes, error};
  await_output();
}

// Frames that are queued before the write is finished leave together.
void FrameStream::await_output() {
  if (driven_ || !write_ || closed_ || std::exchange(awaits_output_, true)) return;
  const auto go_on = [self = shared_from_this()](const asio::error_code& = {}) {
    self->awaits_output_ = false;
    self->finish_write();
    self->await_output();
  };
  if (write_->error != asio::error::would_block) return asio::post(io_, go_on);
  socket_.async_wait(Socket::wait_write, go_on);
}

// Starts the next write, too.
void FrameStream::finish_write() {
  if (!write_) return;
  if (write_->error == asio::error::would_block) write_->error = send();
  if (write_->error == asio::error::would_block) return;
  const Write over = *std::exchange(write_, std::nullopt);
  const bool drained = over.queue->written(over.bytes);
  if (over.error) return fail_with(explain(over.error));
  if (drained && owner_ && queue_ == over.queue) {
    const auto owner = owner_;
    owner->on_stream_drained();
  }
  pump();
}

// ---- Without the io_context --------------------------------------------------------------------

void FrameStream::set_driven(bool driven) {
  driven_ = driven;
  await_output();
  await_input();
}

void FrameStream::drive(uint64_t timeout_ns) {
  const auto self = shared_from_this();
  do {
    finish_write();
  } while (write_ && write_->error != asio::error::would_block);
  if (closed_) return;
  if (timeout_ns != 0) {
    const auto events = static_cast<short>((paused_ ? 0 : POLLIN) | (write_ ? POLLOUT : 0));
    pollfd ready{socket_.native_handle(), events, 0};
    const timespec timeout{static_cast<time_t>(timeout_ns / 1'000'000'000),
                           static_cast<long>(timeout_ns % 1'000'000'000)};
    if (::ppoll(&ready, 1, &timeout, nullptr) <= 0) return;
  }
  for (int reads = 0; reads < kReadsInARowMax && !closed_ && !paused_; ++reads) {
    read();
    if (!more_input_) break;
  }
}

// ---- The end -----------------------------------------------------------------------------------

// would_block: the kernel has not taken the end yet, so call it again.
asio::error_code FrameStream::end_session() {
  if (!tls_) return {};
  tls_->end();
  return send();
}

void FrameStream::close() {
  if (closed_) return;
  closed_ = true;
  if (socket_.is_open()) (void)end_session();  // otherwise release() has given the session away
  asio::error_code ignored;                    // no remedy exists for a socket that does not close
  socket_.close(ignored);
  if (write_) write_->queue->written(write_->bytes);
  write_.reset();
  owner_.reset();
  queue_.reset();
}

std::unique_ptr<transport::OpenSocket> FrameStream::release() {
  asio::error_code error = closed_ ? asio::error::not_connected : input_error_;
  const int fd = error ? -1 : socket_.release(error);
  close();
  if (error) return nullptr;
  auto released = std::make_unique<transport::OpenSocket>(fd);
  released->input.assign(input_.data() + begin_, end_ - begin_);
  released->output = output_.substr(sent_);
  if (tls_) released->cipher = std::make_unique<TlsCipher>(std::move(tls_));
  return released;
}

void FrameStream::fail_with(const Error& why) {
  const auto self = shared_from_this();
  const auto owner = owner_;
  close();
  if (owner) owner->on_stream_closed(why);
}

void FrameStream::close_gently() {
  if (closed_) return;
  owner_.reset();
  paused_ = true;
  last_words_ = true;
  pump();
  if (!queue_) linger();
}

void FrameStream::linger() {
  last_words_ = false;
  lingering_ = true;
  const auto timer = std::make_shared<asio::steady_timer>(io_, kLinger);
  timer->async_wait([self = shared_from_this(), timer](const asio::error_code&) { self->close(); });
  if (!awaits_input_) drain_input();
  stop_sending();
}

void FrameStream::stop_sending() {
  if (closed_) return;
  asio::error_code error = end_session();
  if (error == asio::error::would_block) {
    return socket_.async_wait(
        Socket::wait_write,
        [self = shared_from_this()](const asio::error_code&) { self->stop_sending(); });
  }
  if (!error) socket_.shutdown(Socket::shutdown_send, error);
  if (error) close();
}

void FrameStream::drain_input() {
  make_room(kInputBytes);
  socket_.async_read_some(asio::buffer(input_),
                          [self = shared_from_this()](const asio::error_code& error, size_t) {
                            if (self->closed_) return;
                            if (error) return self->close();
                            self->drain_input();
                          });
}

}  // namespace caisson::links
