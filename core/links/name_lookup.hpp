// SPDX-License-Identifier: BSD-3-Clause
// Finds the addresses of a name. getaddrinfo() has no time limit and cannot be interrupted, so each
// lookup has a thread that nothing waits for. asio's resolver would join its thread at the end of
// the io_context, and would keep the lookups of all other names waiting behind a slow one.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <functional>
#include <string>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::links {

using Endpoints = std::vector<asio::ip::tcp::endpoint>;
// May block for long, on any thread. A success has at least one address.
using FindAddresses = std::function<Result<Endpoints>(const std::string& host, uint16_t port)>;

// Asks the system's resolver.
Result<Endpoints> find_addresses(const std::string& host, uint16_t port);

// The last answer that a lookup of this process has got, also a cancelled one. Empty: none.
Endpoints last_addresses(const std::string& host, uint16_t port);

// Thread: that of the io_context.
class NameLookup {
 public:
  using Done = std::function<void(Result<Endpoints>)>;
  explicit NameLookup(asio::io_context& io) : finished_(io) {}

  // Calls `done` once, later. After cancel(), it calls it only if the answer was already due.
  // This object has to stay as long as the io_context holds `done`.
  // io: the process has no thread or no descriptor left.
  Result<void> start(FindAddresses find, const std::string& host, uint16_t port, Done done);
  void cancel();

 private:
  asio::posix::stream_descriptor finished_;
};

}  // namespace caisson::links
