// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/caller.hpp"

namespace caisson::server {

void Caller::reply(uint64_t id, protocol::ReplyBody body) const {
  // A client would wait for ever for a reply that is dropped. It does notice the end of its
  // connection.
  if (channel_->send(protocol::encode(protocol::Reply{id, std::move(body)})) != Code::ok) hang_up();
}

void Caller::fail(uint64_t id, Code code, std::string message, protocol::LeaderHint hint) const {
  reply(id, protocol::Failed{code, std::move(message), std::move(hint)});
}

void Caller::hold(size_t bytes) {
  const std::lock_guard lock(mutex_);
  held_bytes_ += bytes;
  if (held_bytes_ > kHeldBytesMax && !std::exchange(paused_, true)) channel_->pause_reading(true);
}

void Caller::release(size_t bytes) {
  const std::lock_guard lock(mutex_);
  held_bytes_ -= bytes;
  if (held_bytes_ < kHeldBytesMax / 4 && std::exchange(paused_, false))
    channel_->pause_reading(false);
}

}  // namespace caisson::server
