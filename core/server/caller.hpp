// SPDX-License-Identifier: BSD-3-Clause
// One client of a node: its rights, and the way back to it. Any thread.
//
// The memory that a client can use is bounded. Beyond kHeldBytesMax of requests that wait, the node
// stops reading. Beyond kOutboxBytesMax of unsent answers, it takes no more requests.
#pragma once

#include <mutex>

#include "core/client/client_protocol.hpp"
#include "core/engine/engine_impl.hpp"

namespace caisson::engine {

enum class Right : uint8_t { any, read, append, operate };

class Caller {
 public:
  Caller(EngineImpl& engine, std::string name, std::shared_ptr<ClientChannel> channel)
      : engine_(engine), name_(std::move(name)), channel_(std::move(channel)) {}

  const std::string& name() const { return name_; }
  bool may(const LogImpl& log, Right right) const;
  // The log with this number. Null: the request is refused, and has its answer.
  LogImpl* find_log(uint64_t request, uint64_t log_id, Right right) const;
  client::LeaderHint hint_of(const LogImpl& log) const;

  void reply(uint64_t id, client::ReplyBody body) const;
  void fail(uint64_t id, Code code, std::string message, client::LeaderHint hint = {}) const;
  bool congested() const { return channel_->queued_bytes() > kOutboxBytesMax; }
  void hang_up() const { channel_->close(); }

  // A request of this size has arrived, or no longer waits.
  void hold(size_t bytes);
  void release(size_t bytes);

 private:
  static constexpr size_t kHeldBytesMax = size_t{4} << 20;
  static constexpr size_t kOutboxBytesMax = size_t{4} << 20;

  EngineImpl& engine_;
  const std::string name_;
  const std::shared_ptr<ClientChannel> channel_;
  std::mutex mutex_;  // guards the rest
  size_t held_bytes_ = 0;
  bool paused_ = false;
};

}  // namespace caisson::engine
