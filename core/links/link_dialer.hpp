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
#include <optional>
#include <string>
#include <vector>

#include "core/config/address.hpp"
#include "core/links/ban_list.hpp"
#include "core/links/frame_stream.hpp"
#include "core/links/greeting.hpp"
#include "core/links/name_lookup.hpp"

namespace caisson::links {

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
  uint64_t catalogue_version = 0;
  FindAddresses find = find_addresses;  // of a host that is not numeric
  // A mirror must not pass for a node, because it could then acknowledge appends.
  enum class Wanted : uint8_t { node, mirror, either } wanted = Wanted::node;
  const BanList* bans = nullptr;  // outlives the dial
  log::Formats formats{};         // as in the Greeting
};

struct Dialled {
  std::shared_ptr<FrameStream> stream;  // not opened yet
  ReplicaId node;
  log::Formats formats;  // as in the Welcome
  uint64_t process = 0;  // likewise
  bool fresh = false;    // likewise
  config::Holder holder{};
};

// The object exists as long as the dial is under way. If a name has several addresses, the next one
// is tried when an attempt fails or is late. Late attempts go on, and the first welcome wins.
class Dial : public std::enable_shared_from_this<Dial> {
 public:
  using Done = std::function<void(Result<Dialled>)>;
  static constexpr std::chrono::milliseconds kNextAddressAfter{250};  // as in RFC 8305

  // Calls `done` once, from the io_context's thread, unless cancelled first.
  static std::shared_ptr<Dial> start(asio::io_context& io, DialOptions options, Done done);
  void cancel();
  Error too_late() const;                        // the result if the time ran out now
  bool connected() const { return connected_; }  // a machine has taken a connection

  Dial(asio::io_context& io, DialOptions options, Done done);

 private:
  struct Attempt;
  enum class Stage : uint8_t { connecting, shaking, proven, greeted };

  void resolve();
  void try_last_addresses();
  void on_resolved(Result<Endpoints> found);
  void connect_next();
  void await_next();
  void on_connected(const std::shared_ptr<Attempt>& attempt);
  Result<void> check_certificate(Attempt& attempt) const;
  Result<void> check_bans(const config::Holder& holder) const;
  Result<void> check_role(const Identity& other) const;
  void greet();
  Result<Welcome> check_welcome(const std::string& frame) const;
  void on_welcome(Attempt& attempt, const std::string& frame);
  void lose(Attempt& attempt, const Error& why);
  bool reached(Stage stage) const;  // by an attempt that is under way
  void finish(Result<Dialled> result);

  asio::io_context& io_;
  DialOptions options_;
  std::string who_;
  Done done_;
  NameLookup lookup_;
  bool resolved_ = false;
  bool connected_ = false;
  std::deque<asio::ip::tcp::endpoint> endpoints_;   // of the host, not tried yet
  std::vector<std::shared_ptr<Attempt>> attempts_;  // under way
  std::optional<Error> failure_;                    // the most telling one so far
  bool refused_ = false;                            // failure_ is the answer of a process
  asio::steady_timer timer_;
  asio::steady_timer next_;
};

}  // namespace caisson::links
