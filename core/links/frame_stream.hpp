// SPDX-License-Identifier: BSD-3-Clause
// One connection that carries frames: 4 bytes of length, little endian, then the payload; inside
// TLS or plain. Everything here runs on the thread of its io_context.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/links/frame_queue.hpp"
#include "core/links/tls_session.hpp"
#include "transport/open_socket.hpp"

namespace caisson::links {

class FrameStream : public std::enable_shared_from_this<FrameStream> {
 public:
  using Socket = asio::ip::tcp::socket;
  using Side = TlsSession::Side;

  // Receives the frames and the end of a stream. take_over() may replace the owner at any time,
  // also during a call of the owner.
  class Owner {
   public:
    virtual ~Owner() = default;
    // Bytes have arrived, which may be only a part of a frame. It must not close the stream.
    virtual void on_stream_bytes() {}
    virtual void on_stream_frame(std::string frame) = 0;
    virtual void on_stream_drained() {}
    // The last call. close() does not cause it.
    virtual void on_stream_closed(const Error& why) = 0;
  };

  // `who` names the other end in errors. `tls` null: plain.
  FrameStream(asio::io_context& io, Socket socket, TlsContext tls, std::string who);

  Socket& socket() { return socket_; }
  const std::string& who() const { return who_; }
  bool tls() const { return tls_context_ != nullptr; }

  // True if the bytes that wait begin a TLS handshake although this stream is plain, or the
  // reverse. Leaves them unread.
  bool meets_other_kind();
  // True if they begin a TLS handshake, and the other side has hung up since.
  bool meets_abandoned_handshake();
  // Calls `done` at once without TLS, and never after close().
  void handshake(Side side, std::function<void(Result<void>)> done,
                 uint64_t records_per_key = TlsSession::kRecordsPerKey);
  Result<Proven> proven() { return proven_identity(tls_->native()); }
  // After the handshake. Nothing without TLS.
  std::optional<LinkKey> key() { return tls_ ? derive_key(tls_->native()) : std::nullopt; }

  // Kernel settings of an established connection. `lost_after_ms`: the connection ends if bytes
  // stay unacknowledged so long. 0: never, so that a reader may be as slow as it likes.
  void configure(unsigned lost_after_ms);

  // Frames of up to frame_bytes_max arrive at `owner`; frames in `queue` leave, once pumped.
  void open(std::shared_ptr<Owner> owner, std::shared_ptr<FrameQueue> queue,
            size_t frame_bytes_max);
  // Gives an open stream another owner and limit. Queued frames still leave.
  void take_over(std::shared_ptr<Owner> owner, size_t frame_bytes_max);
  // Sends queued frames, unless earlier ones are still leaving. It never calls the owner itself.
  void pump();
  void pause_reading(bool paused);

  // A thread that waits for this stream alone can do without the io_context, and saves three system
  // calls for each answer. While the stream is `driven`, it makes progress only in drive().
  void set_driven(bool driven);
  // Sends and receives. Returns when bytes have moved, or after `timeout_ns`.
  void drive(uint64_t timeout_ns);

  // Closes at once, without a call to the owner. Queued bytes are lost. TLS announces the end, if
  // the kernel has room for that.
  void close();
  // Sends all queued frames and then the end, and gives the other side a second to read them.
  // Closing with unread input would reset the connection, and could destroy the last frames.
  void close_gently();

  // Closes the stream, and gives its connection away with all bytes that wait in either direction.
  // The frames of the queue have been pumped. Null: the connection has ended.
  std::unique_ptr<transport::OpenSocket> release();

  bool within_frame() const { return begin_ != end_; }  // a part of the next one has arrived
  bool closed() const { return closed_; }

 private:
  using Shaken = std::function<void(Result<void>)>;
  void shake(Shaken done);
  size_t receive(std::span<char> to, asio::error_code& error);
  asio::error_code receive_records();
  void await_input();
  void on_readable();
  void read();
  void make_room(size_t bytes);
  void deliver();
  asio::error_code send();
  void finish_write();
  void await_output();
  Error explain(const asio::error_code& error) const;
  void fail_with(const Error& why);
  asio::error_code end_session();
  void linger();
  void stop_sending();
  void drain_input();

  asio::io_context& io_;
  Socket socket_;
  const TlsContext tls_context_;
  std::string who_;

  std::shared_ptr<Owner> owner_;
  std::shared_ptr<FrameQueue> queue_;
  size_t frame_bytes_max_ = 0;

  std::unique_ptr<char[]> records_;  // received, and not decrypted yet
  std::vector<char> input_;          // [begin_, end_) is read and not delivered yet
  size_t begin_ = 0;
  size_t end_ = 0;
  asio::error_code input_error_;  // follows the bytes in input_
  bool more_input_ = false;       // the last receive() has filled its buffer
  bool awaits_input_ = false;
  bool delivering_ = false;
  bool paused_ = false;

  std::string frames_;  // taken from the queue, and not encrypted yet
  std::string output_;  // the kernel has taken the first sent_ bytes
  size_t sent_ = 0;
  std::unique_ptr<TlsSession> tls_;  // from the handshake on
  struct Write {
    std::shared_ptr<FrameQueue> queue;
    size_t bytes = 0;        // taken from that queue
    asio::error_code error;  // would_block: output_ holds the rest
  };
  std::optional<Write> write_;  // its queue has not been told yet that it is over
  bool awaits_output_ = false;
  bool driven_ = false;
  bool last_words_ = false;  // close_gently(): linger once the queue is empty
  bool lingering_ = false;
  bool closed_ = false;
};

}  // namespace caisson::links
