// SPDX-License-Identifier: BSD-3-Clause
#include "base/chance.hpp"

#include <sys/random.h>
#include <unistd.h>

#include <cerrno>

#include "base/clock.hpp"

namespace caisson {

Result<void> random_bytes(std::span<std::byte> out) {
  while (!out.empty()) {
    const ssize_t drawn = ::getrandom(out.data(), out.size(), 0);
    if (drawn < 0 && errno == EINTR) continue;
    if (drawn <= 0) return fail(Code::io, "the kernel gives no random numbers: allow getrandom(2)");
    out = out.subspan(static_cast<size_t>(drawn));
  }
  return {};
}

Result<uint64_t> random_id() {
  uint64_t id = 0;
  while (id == 0) {
    const auto drawn = random_bytes(std::as_writable_bytes(std::span(&id, 1)));
    if (!drawn) return tl::unexpected(drawn.error());
  }
  return id;
}

uint64_t random_word() {
  if (const auto id = random_id()) return *id;
  constexpr uint64_t kSpread = 0x9e3779b97f4a7c15;  // odd, so different values stay different
  return ((monotonic_ns() ^ static_cast<uint64_t>(::getpid()) << 40) * kSpread) | 1;
}

}  // namespace caisson
