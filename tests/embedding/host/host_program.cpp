// SPDX-License-Identifier: BSD-3-Clause
// A program that links the installed form of the library, and ends in a careless way. It has an
// asio of its own, with other options than the library's.
//   embedding_host SCENARIO ADDRESS AUTHORITY CERTIFICATE KEY [NODE_FILE]
#ifndef __clang_analyzer__  // which has a finding in that part of asio
#define ASIO_DISABLE_EPOLL
#endif

#include <openssl/crypto.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cassert>
#include <functional>
#include <iostream>
#include <map>
#include <thread>

#include "caisson/caisson.h"
#include "caisson/caisson.hpp"

namespace caisson {
namespace {

constexpr uint64_t kPatienceNs = 60'000'000'000;

// The destructor of a global object that was made before those of the library.
struct LastWords {
  ~LastWords() {
    if (say) say();
  }
  std::function<void()> say;
};

ClientOptions g_options;
std::string g_node_file;
LastWords g_last_words;
std::atomic<bool> g_modules_unloaded{false};

// As in a program that loads the library with dlopen(). This file is linked first.
[[gnu::constructor(101)]] void start_openssl_first() {
  if (getenv("HOST_STARTS_OPENSSL_FIRST") != nullptr) OPENSSL_init_ssl(0, nullptr);
}

Log& leaked_log() {
  return *Client::connect(g_options).value().release()->open_log("main").value();
}
Log& leaked_replica() {
  Engine& engine = *Engine::open(g_node_file).value().release();
  assert(engine.wait_ready(kPatienceNs) == Code::ok);
  return *engine.open_log("main").value();
}
Appender& leaked_appender(Log& log) { return *log.appender({.forward = true}).value().release(); }

std::span<const std::byte> word() { return std::as_bytes(std::span("word", 4)); }
Code append_one(Appender& appender) {
  return appender.append(word(), {.timeout_ns = kPatienceNs}).code;
}

// The appends need a new connection, and so a handshake.
void move_lead_and_append(Log& log, Appender& appender) {
  const ReplicaId next{static_cast<uint8_t>(log.leadership().leader.value % 2 + 1)};
  while (leaked_log().hand_over(next, kPatienceNs) == Code::no_quorum) usleep(1000);
  for (uint64_t tag = 0; tag < 100; ++tag) assert(appender.append_async(word(), tag) == Code::ok);
}

void leave_client_open() {
  Log& log = leaked_log();
  move_lead_and_append(log, leaked_appender(log));
}

void leave_engine_open() {
  Log& log = leaked_replica();
  move_lead_and_append(log, leaked_appender(log));
}

void append_in_global_destructor() {
  OPENSSL_init_ssl(0, nullptr);
  std::ios::sync_with_stdio(false);
  // No client is left, so only a static object of asio keeps OpenSSL's modules.
  const auto client = Client::connect(g_options).value();
  assert(append_one(*client->open_log("main").value()->appender().value()) == Code::ok);
  g_last_words.say = [] {
    assert(!g_modules_unloaded);
    Appender& appender = leaked_appender(leaked_log());
    assert(appender.append_async(word(), 0) == Code::ok);
    std::cout << "last words";
  };
}

void end_openssl_under_handles() {
  auto engine = Engine::open(g_node_file).value();
  auto client = Client::connect(g_options).value();
  Log& log = *client->open_log("main").value();
  const auto appender = log.appender().value();
  assert(append_one(*appender) == Code::ok);
  std::atomic<int> handshakes{0};
  std::atomic<bool> cleaned_up{false};
  std::thread connecting([&] {
    while (Client::connect(g_options)) ++handshakes;
    // OpenSSL itself crashes if a thread that has used it ends during the cleanup.
    while (!cleaned_up) usleep(100);
  });
  while (handshakes == 0) usleep(100);
  OPENSSL_cleanup();
  cleaned_up = true;
  connecting.join();
  assert(append_one(*appender) == Code::closed);
  assert(Client::connect(g_options).error().code == Code::closed);
}

void call_c_in_exit_handler() {
  assert(caisson_client_close(nullptr) == CAISSON_INVALID);
  std::atexit([] {
    const std::string other(std::string_view(caisson_message()).size(), 'x');
    assert(caisson_client_close(nullptr) == CAISSON_INVALID);
    assert(other.find_first_not_of('x') == std::string::npos);
    assert(std::string_view(caisson_message()).starts_with("a required pointer"));
  });
}

void use_own_asio() {
  asio::io_context io;
  const asio::ip::tcp::socket socket(io);
  asio::steady_timer timer(io, std::chrono::milliseconds(1));
  timer.async_wait([](asio::error_code) {});
  io.run();
  assert(append_one(leaked_appender(leaked_log())) == Code::ok);
}

}  // namespace
}  // namespace caisson

// Stands in for OpenSSL's function, which a static destructor of asio calls.
extern "C" void CONF_modules_unload(int) { caisson::g_modules_unloaded = true; }

int main(int argc, char** argv) {
  using namespace caisson;  // NOLINT(google-build-using-namespace)
  assert(argc >= 6);
  alarm(50);
  g_options = {
      .addresses = {argv[2]}, .tls = {true, argv[3], argv[4], argv[5]}, .timeout_ns = kPatienceNs};
  if (argc > 6) g_node_file = argv[6];
  const std::map<std::string_view, void (*)()> scenarios{
      {"leave-client-open", leave_client_open},
      {"leave-engine-open", leave_engine_open},
      {"append-in-global-destructor", append_in_global_destructor},
      {"end-openssl-under-handles", end_openssl_under_handles},
      {"call-c-in-exit-handler", call_c_in_exit_handler},
      {"use-own-asio", use_own_asio}};
  scenarios.at(argv[1])();
}
