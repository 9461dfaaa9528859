// SPDX-License-Identifier: BSD-3-Clause
// Everything that the message fabric needs from outside: a way for frames, a clock, and chance.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "caisson/types.hpp"

namespace caisson::transport::message {

using Bytes = std::span<const std::byte>;

// The place at which one poller of a node receives frames. Only carriers interpret `address`.
struct Destination {
  ReplicaId node;
  uint64_t address = 0;
};

inline constexpr size_t kBurstFrames = 32;

// The connection of an ordered carrier to one destination.
struct Stream {
  uint64_t number = 0;       // 0: there is none. Each new connection has another number
  uint64_t taken_bytes = 0;  // by reserve()
  uint64_t left_bytes = 0;   // of those, the ones that wait in the carrier no more
};

// Carries the frames of one poller. Unless it is ordered, it may lose, repeat, reorder and change
// them, and deliver frames that no peer has sent. Thread: the poller's. No call waits, and the
// frames of appends allocate nothing.
class Carrier {
 public:
  virtual ~Carrier() = default;
  virtual uint64_t address() const = 0;
  virtual size_t frame_bytes_max() const = 0;
  // Returns room for one frame, which the caller fills before its next call. Null: there is no room
  // now, or the way to `to` is not known yet.
  virtual std::byte* reserve(Destination to, size_t frame_bytes) = 0;
  // Sends the frames that have not left yet.
  virtual void flush() = 0;
  // Fetches frames that have arrived, and returns how many. They are valid until the next call.
  virtual size_t receive(std::span<Bytes, kBurstFrames> out) = 0;

  // True: a frame comes from the node that it names. The frames of one connection arrive once, in
  // order and unchanged, until it ends. reserve() refuses a frame only if there is no connection.
  virtual bool ordered() const { return false; }
  // Asks an ordered carrier to keep a connection to `to`.
  virtual void connect(Destination /*to*/) {}
  virtual Stream stream(Destination /*to*/) const { return {}; }
  // Grows whenever receive() finds that a connection has begun or ended.
  virtual uint64_t changes() const { return 0; }
};

class Platform {
 public:
  virtual ~Platform() = default;
  virtual uint64_t now_ns() = 0;
  // Fills `out` with bytes that no other host can guess. False: there are none.
  [[nodiscard]] virtual bool draw(std::span<std::byte> out) = 0;
  // Called again and again while the poller waits for an answer.
  virtual void pause() = 0;
};

}  // namespace caisson::transport::message
