// SPDX-License-Identifier: BSD-3-Clause
// Measures the least time that replication over RDMA can take. For each operation, a loop posts a
// write of the same number of bytes to every follower, and the request that makes it persistent.
// The operation counts once a quorum of followers has completed both. There is no log, no header
// and no check. Followers lend memory for it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "transport/verbs/queue_pair.hpp"

namespace caisson::transport::verbs {

inline constexpr uint64_t kBareBytes = 16ull << 20;  // of each memory; writes go through it in turn

// Half of a connection, as described to the process that has the other half.
struct BareHalf {
  Remote remote;
  // Of a target: its memory, and whether RDMA FLUSH makes it persistent.
  uint64_t at = 0;
  uint32_t key = 0;
  bool flushes = false;
};
std::vector<std::byte> encode(const BareHalf& half);
Result<BareHalf> decode_bare_half(std::span<const std::byte> bytes);

// Memory of a follower, and its half of a connection.
class BareTarget {
 public:
  // `path` is a devdax device, or a file that is created if it is missing. Its content is
  // overwritten. Empty: plain memory.
  static Result<std::unique_ptr<BareTarget>> open(std::shared_ptr<Device> device,
                                                  const std::string& path, bool on_device);
  virtual ~BareTarget() = default;
  // Connects to the other half, and returns its own.
  virtual Result<BareHalf> connect(const BareHalf& theirs) = 0;
};

class BareLoop {
 public:
  static Result<std::unique_ptr<BareLoop>> open(std::shared_ptr<Device> device,
                                                const Patience& patience);
  virtual ~BareLoop() = default;

  // Returns another half, for a target to connect to.
  virtual Result<BareHalf> offer() = 0;
  // Connects that half to the one with which the target has answered.
  virtual Result<void> connect(const BareHalf& theirs) = 0;

  // True if a FLUSH follows each write, because all targets support it; otherwise a read does.
  virtual bool flushes() const = 0;
  // Runs operations of `bytes` for about `slice_ns`, `inflight` at a time. An operation is done
  // when `needed` targets have completed it. `took` gets the time of each, in ticks of the
  // processor's clock. Returns how many were done.
  virtual Result<uint64_t> run(uint64_t bytes, uint32_t inflight, uint32_t needed,
                               uint64_t slice_ns, const std::function<void(uint64_t)>& took) = 0;
};

}  // namespace caisson::transport::verbs
