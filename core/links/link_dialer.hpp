// SPDX-License-Identifier: BSD-3-Clause
// Makes an authorised connection to an address: resolve, connect, TLS, identity, greeting, welcome.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "core/config/address.hpp"
#include "core/links/frame_stream.hpp"
#include "core/links/greeting.hpp"

namespace caisson::engine {

struct DialOptions {
  std::string host;
  uint16_t port = 0;
  TlsContext tls;
  Identity self;
  ReplicaId expected_node;  // 0: any of the cluster
  std::chrono::milliseconds timeout{5'000};
  bool* no_clients = nullptr;  // set if the node refuses because it serves no clients
  // As in the Greeting.
  std::optional<SocketEnds> socket{};
  uint64_t process = 0;
  bool brief = false;
};

struct Dialled {
  std::shared_ptr<FrameStream> stream;  // not opened yet
  ReplicaId node;
  uint32_t version = 0;  // that both speak
  uint64_t process = 0;  // as in the Welcome
};

// One attempt. The object exists as long as the attempt is under way.
class Dial : public FrameStream::Owner, public std::enable_shared_from_this<Dial> {
 public:
  using Done = std::function<void(Result<Dialled>)>;

  // Calls `done` once, from the io_context's thread, unless cancelled first.
  static std::shared_ptr<Dial> start(asio::io_context& io, DialOptions options, Done done);
  void cancel();
  Error too_late() const;  // the result if the time ran out now

  Dial(asio::io_context& io, DialOptions options, Done done);

 private:
  void resolve();
  void connect(const asio::ip::tcp::resolver::results_type& endpoints);
  void connect_next(asio::error_code before);
  void greet();
  Result<void> check_certificate();
  void on_stream_frame(std::string frame) override;
  void on_stream_closed(const Error& why) override;
  void finish(Result<Dialled> result);

  DialOptions options_;
  std::string who_;
  Done done_;
  bool connected_ = false;
  asio::ip::tcp::resolver resolver_;
  std::deque<asio::ip::tcp::endpoint> endpoints_;  // of the host, not tried yet
  asio::steady_timer timer_;
  std::shared_ptr<FrameStream> stream_;
};

}  // namespace caisson::engine
