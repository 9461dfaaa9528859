// SPDX-License-Identifier: BSD-3-Clause
#include "bench/store/bare_copy.hpp"

#include <fcntl.h>

#include <future>

#include "base/deadline.hpp"
#include "base/files.hpp"
#include "bench/baselines/bare_tls.hpp"
#include "bench/baselines/loopback_socket.hpp"

namespace caisson::bench {

namespace {

constexpr size_t kCopyPieceBytes = 256 << 10;
constexpr uint64_t kCopyStepBytes = 4 << 20;

void send_file(BareTls tls, int file) {
  std::vector<char> piece(kCopyPieceBytes);
  for (bool open = tls.shake_hands(SSL_connect); open;) {
    const ssize_t count = read(file, piece.data(), piece.size());
    open = count > 0 && tls.write({piece.data(), static_cast<size_t>(count)});
  }
}

bool receive_file(BareTls tls, int file, uint64_t file_bytes) {
  if (!tls.shake_hands(SSL_accept)) return false;
  std::vector<char> piece(kCopyPieceBytes);
  for (uint64_t done = 0; done < file_bytes; done += piece.size()) {
    piece.resize(std::min(piece.size(), file_bytes - done));
    for (std::span rest(piece); !rest.empty();) {
      const int count = tls.read(rest);
      if (count <= 0) return false;
      rest = rest.subspan(static_cast<size_t>(count));
    }
    if (write(file, piece.data(), piece.size()) != std::ssize(piece)) return false;
    if (done % kCopyStepBytes == 0) sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE);
  }
  return fdatasync(file) == 0;
}

}  // namespace

Result<double> bare_copy_rate(const TlsOptions& tls, const std::filesystem::path& from,
                              const std::filesystem::path& to) {
  const auto context = links::make_tls_context(tls);
  if (!context) return tl::unexpected(context.error());
  const auto failure =
      fail(Code::io, "the bare copy to " + to.string() + " has failed: free some space there");
  const Descriptor source(from, O_RDONLY);
  const Descriptor target(to, O_WRONLY | O_CREAT | O_EXCL);
  std::error_code error;
  const uint64_t file_bytes = file_size(from, error);
  const LoopbackSocket listening;
  const LoopbackSocket out;
  if (error || !out.connect_to(listening.listen_anywhere())) return failure;

  const uint64_t begun_ns = monotonic_ns();
  auto received = std::async(std::launch::async, [&] {
    const LoopbackSocket in(accept4(listening.fd(), nullptr, nullptr, SOCK_CLOEXEC));
    return receive_file({*context, in.fd()}, target.fd(), file_bytes);
  });
  send_file({*context, out.fd()}, source.fd());
  shutdown(out.fd(), SHUT_WR);
  if (!received.get()) return failure;
  return 1e9 * static_cast<double>(file_bytes) / static_cast<double>(monotonic_ns() - begun_ns);
}

}  // namespace caisson::bench
