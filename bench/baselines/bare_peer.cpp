// SPDX-License-Identifier: BSD-3-Clause
#include "bench/baselines/bare_peer.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <vector>

#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

// One flush takes a whole read, and the part of a message that the read before it has left.
constexpr uint64_t kPeerReadBytesMax = BareFile::kFlushBytesMax / 2;

bool send_whole(int fd, std::optional<BareTls>& tls, std::span<const char> bytes) {
  if (tls) return tls->write(bytes);
  while (!bytes.empty()) {
    const ssize_t sent = send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) return false;
    if (sent > 0) bytes = bytes.subspan(static_cast<size_t>(sent));
  }
  return true;
}

// Waits for bytes, and takes all that one system call has brought. 0: the connection has ended.
size_t receive_some(int fd, std::optional<BareTls>& tls, std::span<char> into) {
  size_t all = 0;
  do {
    const ssize_t got = tls ? tls->read(into.subspan(all)) : recv(fd, into.data(), into.size(), 0);
    if (got <= 0) break;
    all += static_cast<size_t>(got);
  } while (tls && tls->has_more() && all < into.size());
  return all;
}

bool answer_messages(int fd, const links::TlsContext& context, uint64_t message_bytes,
                     BareFile* file) {
  std::vector<char> buffer(kPeerReadBytesMax);
  std::optional<BareTls> tls;
  if (context && !tls.emplace(context, fd).shake_hands(SSL_accept)) return false;
  uint64_t waiting_bytes = 0;
  while (const size_t got = receive_some(fd, tls, buffer)) {
    waiting_bytes += got;
    if (message_bytes == 0 || waiting_bytes < message_bytes) continue;
    const uint64_t messages = waiting_bytes / message_bytes;
    waiting_bytes %= message_bytes;
    if (file != nullptr && !file->flush(messages * message_bytes)) return false;
    if (!send_whole(fd, tls, std::span(buffer).first(messages))) return false;
  }
  return true;
}

tl::unexpected<Error> peer_has_ended() {
  return fail(Code::io, "a process of the floor has ended: look at the room on its disk");
}

}  // namespace

Result<void> BarePeer::start(const links::TlsContext& tls, uint64_t message_bytes, BareFile* file) {
  {
    const LoopbackSocket listening;
    const bool connected = socket_.connect_to(listening.listen_anywhere());
    const LoopbackSocket far(connected ? accept4(listening.fd(), nullptr, nullptr, SOCK_CLOEXEC)
                                       : -1);
    process_ = far.fd() >= 0 ? fork() : -1;
    if (process_ < 0)
      return tl::unexpected(tools::system_error("the floor cannot start a process", errno));
    if (process_ == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      const bool served = answer_messages(far.fd(), tls, message_bytes, file);
      shutdown(far.fd(), SHUT_WR);
      _exit(served ? 0 : 1);
    }
  }
  if (tls && !tls_.emplace(tls, fd()).shake_hands(SSL_connect)) return peer_has_ended();
  return {};
}

Result<void> BarePeer::send(std::span<const char> message) {
  if (!send_whole(fd(), tls_, message)) return peer_has_ended();
  return {};
}

Result<void> BarePeer::take_answers() {
  std::array<char, 16384> answers;
  const size_t got = receive_some(fd(), tls_, answers);
  if (got == 0) return peer_has_ended();
  answered_ += got;
  return {};
}

void BarePeer::drain() const {
  shutdown(fd(), SHUT_WR);
  for (std::array<char, 4096> rest; recv(fd(), rest.data(), rest.size(), 0) > 0;) {
  }
}

Result<void> BarePeer::finish() {
  if (process_ <= 0) return {};
  drain();
  int status = 0;
  if (waitpid(std::exchange(process_, 0), &status, 0) > 0 && status != 0) return peer_has_ended();
  return {};
}

}  // namespace caisson::bench
