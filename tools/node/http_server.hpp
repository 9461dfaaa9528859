// SPDX-License-Identifier: BSD-3-Clause
// A small server for GET and HEAD, on two threads of its own, which sleep while no client is
// connected. It never waits for a client. Beyond kConnectionsKept connections it ends the one that
// has asked least lately, so idle clients keep no probe out.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "caisson/options.hpp"

struct MHD_Daemon;

namespace caisson::tools {

inline constexpr unsigned kHttpNotFound = 404;
inline constexpr unsigned kHttpUnavailable = 503;

struct HttpAnswer {
  unsigned status = 200;
  std::string body;
  const char* content_type = "text/plain; charset=utf-8";
};

class HttpServer {
 public:
  static constexpr unsigned kConnectionsKept = 32;
  // Called on the server's thread. The path has no query.
  using Handler = std::function<HttpAnswer(std::string_view path)>;

  // busy: the port is in use · denied · invalid: no address of this machine · io.
  static Result<std::unique_ptr<HttpServer>> start(const MetricsOptions& where, Handler handler);
  ~HttpServer();  // the handler is not called afterwards
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

 private:
  struct Callbacks;
  HttpServer(Handler handler, int listening)
      : handler_(std::move(handler)), listening_(listening) {}
  void accept_all();

  const Handler handler_;
  std::list<int> sockets_;  // for the server's thread; the first one has asked least lately
  MHD_Daemon* daemon_ = nullptr;
  const int listening_;
  std::string start_failure_;  // as the library has logged it
  std::atomic<bool> started_{false};
  std::atomic<unsigned> open_{0};  // connections
  std::thread acceptor_;
};

}  // namespace caisson::tools
