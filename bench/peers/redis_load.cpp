// SPDX-License-Identifier: BSD-3-Clause
// Appends to a stream of a Redis primary, and waits until a replica has it (XADD, then WAIT 1).
#include <hiredis/hiredis.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "bench/peers/load.hpp"

namespace caisson::bench::peers {

namespace {

using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;

// The stream keeps as many bytes as a ring of caisson.
constexpr uint64_t kKeptBytes = 64ull << 20;
// Pipelines on several connections keep the primary busy while others wait for the replica.
constexpr uint64_t kConnectionsMax = 4;

class RedisConnection {
 public:
  explicit RedisConnection(uint16_t port) : context_(redisConnect("127.0.0.1", port), &redisFree) {}

  Error failure(const std::string& what) const {
    const std::string why = context_ == nullptr ? "out of memory" : context_->errstr;
    return Error{Code::io, "Redis: " + what + (why.empty() ? "" : ": " + why)};
  }
  Result<void> connected() const {
    if (context_ == nullptr || context_->err != 0) {
      return tl::unexpected(failure("no connection to the primary"));
    }
    return {};
  }
  Result<void> queue(const std::string& command, uint64_t times = 1) {
    for (uint64_t i = 0; i < times; ++i) {
      if (redisAppendFormattedCommand(context_.get(), command.data(), command.size()) != REDIS_OK) {
        return tl::unexpected(failure("a command cannot be queued"));
      }
    }
    return {};
  }
  Result<void> flush() {
    for (int done = 0; done == 0;) {
      if (redisBufferWrite(context_.get(), &done) != REDIS_OK) {
        return tl::unexpected(failure("the primary takes no commands"));
      }
    }
    return {};
  }
  Result<Reply> reply() {
    void* raw = nullptr;
    if (redisGetReply(context_.get(), &raw) != REDIS_OK) {
      return tl::unexpected(failure("the primary does not answer"));
    }
    Reply answer(static_cast<redisReply*>(raw), &freeReplyObject);
    if (answer->type == REDIS_REPLY_ERROR) return tl::unexpected(failure(answer->str));
    return answer;
  }

  uint64_t submitted_at = 0;

 private:
  std::unique_ptr<redisContext, decltype(&redisFree)> context_;
};

std::string formatted(const std::vector<std::string_view>& words) {
  std::string command = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string_view word : words) {
    command += "$" + std::to_string(word.size()) + "\r\n";
    command += word;
    command += "\r\n";
  }
  return command;
}

Result<std::string> version_of(RedisConnection& connection) {
  const auto asked = connection.queue(formatted({"INFO", "server"}));
  if (!asked) return tl::unexpected(asked.error());
  const auto info = connection.reply();
  if (!info) return tl::unexpected(info.error());
  const std::string_view text((*info)->str, (*info)->len);
  constexpr std::string_view kField = "redis_version:";
  const size_t at = text.find(kField);
  if (at == std::string_view::npos) return fail(Code::io, "Redis does not tell its version");
  const size_t from = at + kField.size();
  return std::string(text.substr(from, text.find('\r', from) - from));
}

// One pipeline of appends on each connection. Each pipeline ends with the confirmation that a
// replica has all of its entries.
class Pipelines {
 public:
  Pipelines(const LoadOptions& options, uint16_t port) {
    const uint64_t connections = std::clamp<uint64_t>(options.outstanding / 16, 1, kConnectionsMax);
    for (uint64_t i = 0; i < connections; ++i) connections_.emplace_back(port);
    depth_ = options.outstanding / connections;
    const std::vector<char> payload = payload_of(options.size_bytes);
    const std::string kept = std::to_string(std::max<uint64_t>(1, kKeptBytes / options.size_bytes));
    append_ = formatted({"XADD", "log", "MAXLEN", "~", kept, "*", "d",
                         std::string_view(payload.data(), payload.size())});
  }

  Result<std::string> run(Measurement& measurement) {
    for (RedisConnection& connection : connections_) {
      if (const auto there = connection.connected(); !there) return tl::unexpected(there.error());
    }
    const auto version = version_of(connections_.front());
    if (!version) return version;
    // A replica that has just joined acknowledges its first entries late, so the first pipeline is
    // not measured.
    if (const auto sent = submit(connections_.front()); !sent) return tl::unexpected(sent.error());
    if (const auto ready = take(connections_.front()); !ready) {
      return tl::unexpected(ready.error());
    }
    measurement.begin();
    for (RedisConnection& connection : connections_) {
      if (const auto sent = submit(connection); !sent) return tl::unexpected(sent.error());
    }
    while (measurement.running(ticks())) {
      for (RedisConnection& connection : connections_) {
        if (const auto taken = take(connection); !taken) return tl::unexpected(taken.error());
        measurement.acknowledged(connection.submitted_at, ticks(), depth_);
        if (const auto sent = submit(connection); !sent) return tl::unexpected(sent.error());
      }
    }
    return version;
  }

 private:
  Result<void> submit(RedisConnection& connection) {
    connection.submitted_at = ticks();
    if (const auto queued = connection.queue(append_, depth_); !queued) return queued;
    if (const auto queued = connection.queue(wait_); !queued) return queued;
    return connection.flush();
  }
  Result<void> take(RedisConnection& connection) const {
    for (uint64_t i = 0; i < depth_; ++i) {
      if (const auto added = connection.reply(); !added) return tl::unexpected(added.error());
    }
    const auto replicas = connection.reply();
    if (!replicas) return tl::unexpected(replicas.error());
    if ((*replicas)->integer < 1) return fail(Code::no_quorum, "Redis: no replica has the entries");
    return {};
  }

  std::vector<RedisConnection> connections_;
  uint64_t depth_ = 1;
  std::string append_;
  const std::string wait_ = formatted({"WAIT", "1", "10000"});
};

}  // namespace

}  // namespace caisson::bench::peers

int main(int argc, char** argv) {
  using namespace caisson::bench::peers;
  uint16_t port = 0;
  return run_load(argc, argv,
                  {"Appends to a stream of a Redis primary and waits for one replica.",
                   [&](CLI::App& app) {
                     app.add_option("--port", port, "the primary's, on loopback")->required();
                   },
                   [&](Measurement& measurement) {
                     return Pipelines(measurement.options(), port).run(measurement);
                   }});
}
