// SPDX-License-Identifier: BSD-3-Clause
#include "transport/openssl_use.hpp"

#include <dlfcn.h>
#include <link.h>
#include <openssl/crypto.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <thread>

namespace caisson::transport {

namespace {

// A thread first counts itself, and then reads the other two. The events do it the other way round,
// so at least one side sees the other.
constinit std::atomic<uint32_t> g_openssl_users{0};  // threads
constinit std::atomic<uint32_t> g_forks_under_way{0};
constinit std::atomic<bool> g_openssl_ended{false};
constinit thread_local uint32_t t_openssl_uses = 0;

// The wait has a limit, because the other side may wait for this thread, in a handler of the
// program for a signal or a fork.
void await_zero(const std::atomic<uint32_t>& count) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  while (count.load() != 0 && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(std::chrono::microseconds(50));
}

void hold_openssl_users() {
  g_forks_under_way.fetch_add(1);
  await_zero(g_openssl_users);
}

[[maybe_unused]] void end_openssl_uses() {
  g_openssl_ended.store(true);
  await_zero(g_openssl_users);
}

// OpenSSL would call end_openssl_uses() also after a dlclose() of the object that holds it.
void stay_loaded() {
  Dl_info unused;
  void* object = nullptr;
  if (dladdr1(&g_openssl_ended, &unused, &object, RTLD_DL_LINKMAP) != 0)
    (void)dlopen(static_cast<link_map*>(object)->l_name, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

// The first call of OpenSSL in a process decides whether exit() ends it, so this one comes before
// the program's global constructors. Their destructors can then still make connections.
[[gnu::constructor(101)]] void join_openssl() {
  (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  stay_loaded();
#if OPENSSL_VERSION_MAJOR < 4  // later versions have no such handlers
  (void)OPENSSL_atexit(end_openssl_uses);
#endif
  (void)pthread_atfork(
      hold_openssl_users, [] { g_forks_under_way.fetch_sub(1); },
      [] {
        g_openssl_users.store(t_openssl_uses != 0 ? 1 : 0);
        g_forks_under_way.store(0);
      });
}

}  // namespace

OpenSslUse::OpenSslUse() {
  if (t_openssl_uses++ == 0) {
    g_openssl_users.fetch_add(1);
    if (g_forks_under_way.load() != 0) [[unlikely]] {
      g_openssl_users.fetch_sub(1);
      await_zero(g_forks_under_way);
      g_openssl_users.fetch_add(1);
    }
  }
  allowed_ = !ended();
}

OpenSslUse::~OpenSslUse() {
  if (--t_openssl_uses == 0) g_openssl_users.fetch_sub(1);
}

bool OpenSslUse::ended() { return g_openssl_ended.load(); }

}  // namespace caisson::transport
