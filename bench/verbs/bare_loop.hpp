// SPDX-License-Identifier: BSD-3-Clause
// Measures the least time that replication over RDMA can take. A loop writes its operations to
// every follower, in batches like the engine's, and makes them persistent by the engine's method.
// An operation counts once a quorum of followers has it. There is no log, no copy and no check.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "transport/verbs/method.hpp"
#include "transport/verbs/patience.hpp"

namespace caisson::transport::verbs {

inline constexpr uint64_t kBareBytes = 16ull << 20;  // of each memory; writes go through it in turn

// Only declared, so that a build without rdma-core can include this header.
class Device;
struct BareHalf;

// Memory of a follower, and its half of a connection.
class BareTarget {
 public:
  // `path` is a devdax device, or a file that is created if it is missing. Its content is
  // overwritten. Empty: plain memory.
  static Result<std::unique_ptr<BareTarget>> open(std::shared_ptr<Device> device,
                                                  const std::string& path, bool on_device,
                                                  const Patience& patience);
  virtual ~BareTarget() = default;
  // Connects to the other half, and returns its own.
  virtual Result<BareHalf> connect(const BareHalf& theirs) = 0;
  // After connect(), does a follower's work: computes the checksum of new bytes, and answers marks
  // once `persist` has returned for the bytes before them. False: there was none.
  using Persist = std::function<Result<void>(std::span<const std::byte>)>;
  virtual Result<bool> serve(const Persist& persist) = 0;
};

struct BareStyle {
  Method method = Method::read_after_write;
  bool post_singly = false;
  // A batch ends after so many bytes, as those of the engine do.
  uint64_t batch_bytes = uint64_t{64} << 10;
  uint64_t (*clock)() = nullptr;  // of the operations; null: the processor's counter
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

  // Call it before run(). Returns the method, which is a read in place of a FLUSH that a target
  // lacks.
  virtual Method set_style(const BareStyle& style) = 0;
  // Runs operations of `bytes` for about `slice_ns`, `inflight` at a time. An operation is done
  // when `needed` targets have completed it. `took` gets the time of each batch, by the style's
  // clock. Returns how many were done.
  virtual Result<uint64_t> run(uint64_t bytes, uint32_t inflight, uint32_t needed,
                               uint64_t slice_ns, const std::function<void(uint64_t)>& took) = 0;
};

}  // namespace caisson::transport::verbs
