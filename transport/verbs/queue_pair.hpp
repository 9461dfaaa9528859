// SPDX-License-Identifier: BSD-3-Clause
// Half of a reliable connection. Its number stays the same after a reset, so the other end needs to
// learn it only once. With some drivers, a half can be connected only once
// (Device::connects_once()). It is then spent, and a new half replaces it.
#pragma once

#include <cstdint>

#include "caisson/types.hpp"
#include "transport/verbs/device.hpp"
#include "transport/verbs/patience.hpp"

namespace caisson::transport::verbs {

// The other half, and how it is reached.
struct Remote {
  Address address;
  uint32_t number = 0;
};

class QueuePair {
 public:
  struct Options {
    uint32_t depth = 0;
    uint32_t inline_bytes = 0;  // at least
    bool flush = false;         // posts RDMA FLUSH
    Patience patience;
    uint32_t receive_depth = 1;
    uint32_t inline_most = 0;  // up to this many if the adapter has room
  };
  QueuePair() = default;
  // no_space: the adapter has no room for it · invalid: it has no such depth or inline size.
  static Result<QueuePair> create(const Device& device, ibv_pd* domain, ibv_cq* completions,
                                  const Options& options);

  uint32_t number() const { return pair_->qp_num; }
  uint32_t inline_bytes() const { return inline_bytes_; }
  ibv_qp* get() const { return pair_.get(); }

  // True if it was connected, and cannot be connected again.
  bool spent() const { return once_ && used_; }
  // For a new half: takes the first step of listen() with the same `access` ahead of time. The
  // half still receives nothing.
  [[nodiscard]] Code prepare(unsigned access);
  // In any state: receives from `remote`, whose packets begin at `psn`, and allows it the
  // operations of `access`. Forgets everything of an earlier connection. io: failed, or the half is
  // spent.
  [[nodiscard]] Code listen(const Remote& remote, uint32_t psn, unsigned access);
  // After listen(): may also send. Its packets begin at `psn`.
  [[nodiscard]] Code speak(uint32_t psn);

  // After speak(): changes the operations that the other half may do.
  [[nodiscard]] Code allow(unsigned access);
  // Refuses everything that the other half sends from now on, and the refusal tells it so. A packet
  // that was checked before may still be written.
  [[nodiscard]] Code refuse();
  // Stops receiving and sending. After the return, this connection writes nothing to our memory any
  // more. This is verified; if a reset does not prove it, the half is destroyed.
  [[nodiscard]] Code close();
  // The same for a half that is needed no more, with the fewest commands to the adapter.
  [[nodiscard]] Code discard();
  // Posts a buffer for a message of the other half. Call it after listen(), which drops earlier
  // buffers.
  [[nodiscard]] Code receive(uint64_t id, void* to, uint32_t bytes, uint32_t key);
  // Stops sending. Posted requests end in error.
  void stop();

 private:
  friend bool tried_to_connect_once(const Device& device);
  [[nodiscard]] Code reset();
  [[nodiscard]] Code destroy();
  [[nodiscard]] Code begin(unsigned access);
  [[nodiscard]] Code modify(ibv_qp_attr& attributes, int mask);

  Owned<ibv_qp> pair_;
  uint8_t port_ = 0;
  uint8_t gid_index_ = 0;
  uint8_t traffic_class_ = 0;
  uint8_t service_level_ = 0;
  bool always_global_ = false;
  uint16_t partition_index_ = 0;
  bool once_ = false;
  bool software_ = false;
  bool prepared_ = false;
  bool used_ = false;
  Address own_;
  uint8_t reads_ = 0;  // at once in each direction, as both ends allow
  uint32_t inline_bytes_ = 0;
  Patience patience_;
};

// Of a half that writes entries.
inline constexpr uint32_t kWriteDepth = 256;
inline constexpr uint32_t kInlineBytes = 64;  // room for one cell
inline constexpr uint32_t kInlineMost =
    256;  // a small entry alone; more costs room in the send queue
// Tries how many bytes such a half takes inline. 0: there is none.
uint32_t inline_bytes_of(const Device& device);

inline constexpr uint32_t kPsnMask = (1u << 24) - 1;

// Tries on a temporary half whether one that was reset cannot be connected again (irdma).
bool tried_to_connect_once(const Device& device);

// Makes room for so many completions. unsupported: the adapter cannot do that to a queue in use.
Result<void> grow_queue(const Device& device, ibv_cq& queue, uint32_t entries);

}  // namespace caisson::transport::verbs
