// SPDX-License-Identifier: BSD-3-Clause
// Opens sockets that are not inherited by programs which the application starts. asio opens and
// accepts sockets without SOCK_CLOEXEC. Such a program would then keep the node's port, and its
// links, for as long as it runs.
#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <asio/error.hpp>
#include <asio/ip/tcp.hpp>
#include <cerrno>

namespace caisson::links {

inline asio::error_code last_socket_error() { return {errno, asio::error::get_system_category()}; }

// Opens a closed socket or acceptor; `error` has the result.
template <class Socket>
void open_private(Socket& socket, const asio::ip::tcp& protocol, asio::error_code& error) {
  const int fd = ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) {
    error = last_socket_error();
    return;
  }
  socket.assign(protocol, fd, error);
  if (error) ::close(fd);
}

// Accepts the next connection that waits at `acceptor`. would_block: it has ended already.
inline void accept_private(asio::ip::tcp::acceptor& acceptor, asio::ip::tcp::socket& socket,
                           asio::error_code& error) {
  const asio::ip::tcp protocol = acceptor.local_endpoint(error).protocol();
  if (error) return;
  const int fd = ::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
  if (fd < 0) {
    error = last_socket_error();
    return;
  }
  socket.assign(protocol, fd, error);
  if (error) ::close(fd);
}

}  // namespace caisson::links
