// SPDX-License-Identifier: BSD-3-Clause
// One client of a node or of a mirror, and the way back to it. Any thread.
//
// The memory that a client can use is bounded. Beyond kHeldBytesMax of requests that wait, the node
// stops reading. Beyond kOutboxBytesMax of unsent answers, it takes no more requests.
#pragma once

#include <mutex>

#include "core/client/client_protocol.hpp"
#include "core/links/links.hpp"

namespace caisson::server {

namespace protocol = client::protocol;

enum class Right : uint8_t { any, read, append, trim, operate };

class Caller {
 public:
  Caller(std::string name, std::shared_ptr<links::ClientChannel> channel)
      : name_(std::move(name)), channel_(std::move(channel)) {}

  const std::string& name() const { return name_; }
  bool of_node() const { return channel_->of_node(); }
  // Without TLS, the command of a node has only greeted as a client.
  config::Holder holder() const {
    return of_node() && channel_->holder().key.empty() ? config::Holder{name_, ""}
                                                       : channel_->holder();
  }

  void reply(uint64_t id, protocol::ReplyBody body) const;
  void fail(uint64_t id, Code code, std::string message, protocol::LeaderHint hint = {}) const;
  bool congested() const { return channel_->queued_bytes() > kOutboxBytesMax; }
  void hang_up() const { channel_->close(); }

  // A request of this size has arrived, or no longer waits.
  void hold(size_t bytes);
  void release(size_t bytes);

 private:
  static constexpr size_t kHeldBytesMax = size_t{4} << 20;
  static constexpr size_t kOutboxBytesMax = size_t{4} << 20;  // half of the channel's queue

  const std::string name_;
  const std::shared_ptr<links::ClientChannel> channel_;
  std::mutex mutex_;  // guards the rest
  size_t held_bytes_ = 0;
  bool paused_ = false;
};

}  // namespace caisson::server
