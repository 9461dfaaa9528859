// SPDX-License-Identifier: BSD-3-Clause
#include "tools/node/http_server.hpp"

#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <system_error>

#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/config/address.hpp"

namespace caisson::tools {

namespace {

// Connections that were ended count until the library has noticed that.
constexpr unsigned kHttpConnectionsMax = HttpServer::kConnectionsKept + 16;
// Longer than the minute between two scrapes that is the default of Prometheus.
constexpr unsigned kHttpIdleS = 90;

tl::unexpected<Error> cannot_serve_http(const MetricsOptions& where, int number) {
  const std::string what =
      "cannot serve metrics on " + config::address_text(where.listen_host, where.port) + ": ";
  switch (number) {
    case EADDRINUSE:
      return fail(Code::busy,
                  what + "another process uses that port: stop it, or change metrics.port");
    case EACCES:
      return fail(Code::denied, what + "no right to listen there: use a metrics.port above 1023");
    // The machine may get its address later. Service managers start a node again after `io`.
    case EADDRNOTAVAIL:
      return fail(Code::io, what +
                                "that is no address of this machine, or not yet: correct "
                                "metrics.listen_host");
    default:
      return fail(Code::io, what + std::generic_category().message(number) +
                                "; check metrics.listen_host, and the limits of the process");
  }
}

// Returns the socket, or the negated errno.
int http_socket_at(const addrinfo& address) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -errno;
  const int on = 1, off = 0;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (address.ai_family == AF_INET6) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (bind(fd, address.ai_addr, address.ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0) return fd;
  const int number = errno;
  close(fd);
  return -number;
}

Result<int> http_socket(const MetricsOptions& where) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int unknown =
      getaddrinfo(where.listen_host.c_str(), std::to_string(where.port).c_str(), &hints, &found);
  if (unknown != 0) {
    return fail(unknown == EAI_AGAIN ? Code::io : Code::invalid,
                formatted("cannot serve metrics on '{}': {}; correct metrics.listen_host",
                          where.listen_host, gai_strerror(unknown)));
  }
  int fd = -EADDRNOTAVAIL;
  for (const addrinfo* at = found; at != nullptr && (fd == -EADDRNOTAVAIL || fd == -EAFNOSUPPORT);
       at = at->ai_next) {
    fd = http_socket_at(*at);
  }
  freeaddrinfo(found);
  // "::" stands for every address, also on a machine without IPv6.
  if (fd == -EAFNOSUPPORT && where.listen_host == "::") return http_socket({"0.0.0.0", where.port});
  if (fd < 0) return cannot_serve_http(where, -fd);
  return fd;
}

int socket_of(MHD_Connection* connection) {
  return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

// RFC 9112 allows a request to name scheme and host, too.
std::string_view path_of(std::string_view target) {
  const size_t scheme_end = target.find("://");
  if (target.starts_with('/') || scheme_end == std::string_view::npos) return target;
  const size_t path = target.find('/', scheme_end + 3);
  return path != std::string_view::npos ? target.substr(path) : "/";
}

MHD_Result send_answer(MHD_Connection* connection, HttpAnswer answer) {
  MHD_Response* const response = MHD_create_response_from_buffer(
      answer.body.size(), answer.body.data(), MHD_RESPMEM_MUST_COPY);
  if (response == nullptr) return MHD_NO;
  MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, answer.content_type);
  if (answer.status == MHD_HTTP_METHOD_NOT_ALLOWED)
    MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
  const MHD_Result queued = MHD_queue_response(connection, answer.status, response);
  MHD_destroy_response(response);
  return queued;
}

}  // namespace

// No exception may pass through the library. Without memory, the connection ends.
struct HttpServer::Callbacks {
  // The library reports the end of a connection before it closes the socket, so the list never has
  // a number that stands for another file.
  static void on_connection(void* server, MHD_Connection* connection, void** /*context*/,
                            MHD_ConnectionNotificationCode what) noexcept try {
    std::list<int>& sockets = static_cast<HttpServer*>(server)->sockets_;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
      --static_cast<HttpServer*>(server)->open_;
      sockets.remove(socket_of(connection));
      return;
    }
    sockets.push_back(socket_of(connection));
    if (sockets.size() <= kConnectionsKept) return;
    shutdown(sockets.front(), SHUT_RDWR);
    sockets.pop_front();
  } catch (const std::exception&) {
    shutdown(socket_of(connection), SHUT_RDWR);
  }

  [[gnu::format(printf, 2, 0)]] static void on_message(void* server, const char* format,
                                                       va_list values) noexcept try {
    HttpServer& self = *static_cast<HttpServer*>(server);
    if (self.started_.load()) return;
    std::array<char, 256> text{};
    (void)std::vsnprintf(text.data(), text.size(), format, values);
    const std::string_view line = text.data();
    self.start_failure_ = line.substr(0, line.find('\n'));
  } catch (const std::exception&) {
    return;
  }

  static MHD_Result on_request(void* server, MHD_Connection* connection, const char* path,
                               const char* verb, const char* /*version*/, const char* /*body*/,
                               size_t* body_bytes, void** seen) noexcept try {
    HttpServer& self = *static_cast<HttpServer*>(server);
    const std::string_view method = verb;
    if (method != MHD_HTTP_METHOD_GET && method != MHD_HTTP_METHOD_HEAD)
      return send_answer(connection, {MHD_HTTP_METHOD_NOT_ALLOWED, "use GET or HEAD\n"});
    // After an answer to the first call, the library would not keep the connection.
    if (std::exchange(*seen, server) == nullptr) return MHD_YES;
    if (*body_bytes != 0) return MHD_NO;
    const auto own = std::ranges::find(self.sockets_, socket_of(connection));
    if (own != self.sockets_.end()) self.sockets_.splice(self.sockets_.end(), self.sockets_, own);
    return send_answer(connection, self.handler_(path_of(path)));
  } catch (const std::exception&) {
    return MHD_NO;
  }
};

// The library would accept without a pause while the process has no free descriptor.
void HttpServer::accept_all() {
  using namespace std::chrono_literals;
  for (pollfd polled{listening_, POLLIN, 0};
       poll(&polled, 1, -1) < 0 || polled.revents == POLLIN;) {
    if (open_.load() >= kHttpConnectionsMax) {
      std::this_thread::sleep_for(1ms);  // the library is closing the oldest ones
      continue;
    }
    sockaddr_storage address{};
    socklen_t length = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    if (const int fd = accept4(listening_, any, &length, SOCK_CLOEXEC | SOCK_NONBLOCK); fd >= 0) {
      ++open_;
      if (MHD_add_connection(daemon_, fd, any, length) != MHD_YES) --open_;  // it has closed it
    } else if (errno != EAGAIN && errno != ECONNABORTED) {
      std::this_thread::sleep_for(100ms);
    }
  }
}

Result<std::unique_ptr<HttpServer>> HttpServer::start(const MetricsOptions& where,
                                                      Handler handler) try {
  const auto fd = http_socket(where);
  if (!fd) return tl::unexpected(fd.error());
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(handler), *fd));
  const SignalsBlocked blocked;
  server->daemon_ = MHD_start_daemon(
      MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC | MHD_USE_NO_LISTEN_SOCKET | MHD_USE_ERROR_LOG, 0,
      nullptr, nullptr, &Callbacks::on_request, server.get(), MHD_OPTION_EXTERNAL_LOGGER,
      &Callbacks::on_message, server.get(), MHD_OPTION_CONNECTION_LIMIT, 2 * kHttpConnectionsMax,
      MHD_OPTION_CONNECTION_TIMEOUT, kHttpIdleS, MHD_OPTION_NOTIFY_CONNECTION,
      &Callbacks::on_connection, server.get(), MHD_OPTION_END);
  if (server->daemon_ == nullptr)
    return fail(Code::io, "cannot serve metrics: " + server->start_failure_ +
                              "; check the limits of the process");
  server->started_.store(true);
  server->acceptor_ = own_thread("caisson-http", [raw = server.get()] { raw->accept_all(); });
  return server;
} catch (const std::system_error& error) {
  return cannot_serve_http(where, error.code().value());
}

HttpServer::~HttpServer() {
  shutdown(listening_, SHUT_RDWR);
  if (acceptor_.joinable()) acceptor_.join();
  close(listening_);
  if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
}

}  // namespace caisson::tools
