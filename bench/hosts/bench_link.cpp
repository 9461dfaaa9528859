// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/bench_link.hpp"

#include <poll.h>

#include <asio.hpp>
#include <atomic>
#include <chrono>
#include <utility>

namespace caisson::bench {

namespace {

using asio::ip::tcp;

constexpr std::chrono::seconds kPatience{10};
constexpr std::chrono::milliseconds kLook{50};
constexpr size_t kLineMax = 65'536;

bool read_line(tcp::iostream& stream, std::string& line) {
  line.clear();
  char c = 0;
  while (stream.get(c) && c != '\n') {
    if (line.size() == kLineMax) return false;
    line += c;
  }
  return static_cast<bool>(stream);
}

class Listener final : public BenchListener {
 public:
  Listener(std::string secret, Answer answer)
      : secret_(std::move(secret)), answer_(std::move(answer)), acceptor_(context_) {}
  ~Listener() override {
    stop_.store(true);
    if (thread_.joinable()) thread_.join();
  }

  Result<void> start(uint16_t port) {
    asio::error_code error;
    acceptor_.open(tcp::v4(), error);
    if (!error) acceptor_.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error)
      acceptor_.bind(
          {port != 0 ? asio::ip::address_v4::any() : asio::ip::address_v4::loopback(), port},
          error);
    if (!error) acceptor_.listen(4, error);
    if (!error) acceptor_.non_blocking(true, error);
    if (error) {
      return fail(Code::io, "port " + std::to_string(port) + " cannot be used: " + error.message() +
                                "; choose another one (port, in the file of hosts)");
    }
    thread_ = std::thread([this] {
      while (!stop_.load()) turn();
    });
    return {};
  }

  uint16_t port() const override { return acceptor_.local_endpoint().port(); }

 private:
  void turn() {
    asio::error_code error;
    tcp::socket socket(context_);
    acceptor_.accept(socket, error);
    if (error) return std::this_thread::sleep_for(kLook);
    socket.set_option(tcp::no_delay(true), error);
    pollfd next{socket.native_handle(), POLLIN, 0};
    tcp::iostream stream(std::move(socket));
    while (answer_one(stream)) {
      while (!stop_.load() && ::poll(&next, 1, kLook.count()) == 0) {
      }
      if (stop_.load()) return;
    }
  }

  bool answer_one(tcp::iostream& stream) {
    stream.expires_after(kPatience);
    std::string line;
    if (!read_line(stream, line)) return false;
    const nlohmann::json question = nlohmann::json::parse(line, nullptr, false);
    if (!question.is_object()) return false;
    const auto secret = question.find("secret");
    if (secret == question.end() || *secret != secret_) return false;
    nlohmann::json answer;
    try {
      answer = question.size() == 1 ? nlohmann::json::object() : answer_(question);
    } catch (const std::exception& refused) {
      answer = {{"error", refused.what()}};
    }
    stream.expires_after(kPatience);
    stream << answer.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) << '\n'
           << std::flush;
    return static_cast<bool>(stream);
  }

  const std::string secret_;
  const Answer answer_;
  asio::io_context context_;
  tcp::acceptor acceptor_;
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

// NOLINTBEGIN(clang-analyzer-optin.cplusplus.VirtualCall): in the destructor of asio's stream
class DialledLine final : public BenchLine {
 public:
  DialledLine(std::string who, std::string secret)
      : who_(std::move(who)), secret_(std::move(secret)) {}

  Result<void> connect(const std::string& host, uint16_t port) {
    stream_.expires_after(kPatience);
    stream_.connect(host, std::to_string(port));
    if (!stream_)
      return fail(Code::again, "no process listens at " + who_ + ": " + stream_.error().message() +
                                   "; check that host's address and firewall");
    asio::error_code ignored;
    stream_.socket().set_option(tcp::no_delay(true), ignored);
    // A host that dies in a long step ends the wait within half a minute.
    stream_.socket().set_option(tcp::socket::keep_alive(true), ignored);
    const int seconds = 3;
    for (const int option : {TCP_KEEPIDLE, TCP_KEEPINTVL})
      ::setsockopt(stream_.socket().native_handle(), IPPROTO_TCP, option, &seconds, sizeof seconds);
    // The listener waits without a limit only once it has seen the secret.
    return ask(nlohmann::json::object(), kPatience).map([](const nlohmann::json&) {});
  }

  Result<nlohmann::json> ask(nlohmann::json question, std::chrono::seconds patience) override {
    question["secret"] = secret_;
    stream_.expires_after(patience);
    stream_ << question.dump() << '\n' << std::flush;
    std::string line;
    if (!read_line(stream_, line)) return fail(Code::io, who_ + " does not answer");
    nlohmann::json answer = nlohmann::json::parse(line, nullptr, false);
    if (!answer.is_object())
      return fail(Code::io, who_ + " sent something other than a JSON object");
    if (!answer.contains("error")) return answer;
    return fail(Code::io, answer["error"].is_string() ? answer.value("error", "") : line);
  }

 private:
  const std::string who_;
  const std::string secret_;
  tcp::iostream stream_;
};

}  // namespace

Result<std::unique_ptr<BenchLine>> BenchLine::dial(const std::string& host, uint16_t port,
                                                   std::string secret) {
  auto line = std::make_unique<DialledLine>(host + ":" + std::to_string(port), std::move(secret));
  if (const auto connected = line->connect(host, port); !connected)
    return tl::unexpected(connected.error());
  return line;
}

Result<nlohmann::json> ask(const std::string& host, uint16_t port, nlohmann::json question,
                           const std::string& secret) {
  const auto line = BenchLine::dial(host, port, secret);
  if (!line) return tl::unexpected(line.error());
  auto answer = (*line)->ask(std::move(question), kPatience);
  if (!answer) answer.error().message.insert(0, host + ": ");
  return answer;
}

// NOLINTEND(clang-analyzer-optin.cplusplus.VirtualCall)

Result<std::unique_ptr<BenchListener>> BenchListener::start(uint16_t port, std::string secret,
                                                            Answer answer) {
  auto listener = std::make_unique<Listener>(std::move(secret), std::move(answer));
  if (const auto started = listener->start(port); !started) return tl::unexpected(started.error());
  return listener;
}

}  // namespace caisson::bench
