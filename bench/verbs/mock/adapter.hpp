// SPDX-License-Identifier: BSD-3-Clause
// An RDMA adapter in software, "mock0", for reliable connections within one process. It takes the
// place of libibverbs by LD_PRELOAD, or by the order of linking. A work request is carried out
// while it is posted. States, packet numbers, keys, rights and the depths of queues are checked as
// an adapter checks them. It has no RDMA FLUSH. It loses and delays nothing, unless it is timed
// (timing.hpp) or reorders (disorder.hpp). A test may add and remove further devices (plugs.hpp).
#pragma once

#include <infiniband/verbs.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bench/verbs/mock/plugs.hpp"

namespace caisson::mock {

inline constexpr uint32_t kInlineBytesMax = 256;
inline constexpr uint32_t kMtuBytes = 4096;
// Ethernet 18, IPv4 20, UDP 8, transport header 12, CRC 4.
inline constexpr uint32_t kFrameBytes = 62;
inline constexpr uint32_t kPlaceBytes = 16, kMarkBytes = 4, kAckBytes = 4;  // further headers

struct Device : ibv_device {
  uint32_t gid_index;  // changes with each removal
  bool plugged;
  uint32_t bytes_max;  // larger requests from or to it are lost; 0: none
};

struct Context : ibv_context {
  bool gone;      // its device was removed
  bool reported;  // ibv_get_async_event() has said so
};
inline bool gone(const ibv_context* context) { return static_cast<const Context*>(context)->gone; }

struct Memory : ibv_mr {
  unsigned access;
};

struct Channel : ibv_comp_channel {
  std::deque<ibv_cq*> events;  // `fd` is readable while there is one
};

struct Queue : ibv_cq {
  struct Entry {
    ibv_wc completion;
    uint32_t frees;  // places in the send queue
    double due_ns;   // on a timed link
  };
  std::deque<Entry> entries;
  bool armed;
  bool early;  // nobody has looked since the last counted doorbell
};

// When the completions of a request can be seen.
struct Due {
  double at_target_ns = 0;
  double at_sender_ns = 0;
};

// With Fault::reorders: a request that has not completed yet.
struct Travelling {
  ibv_send_wr request;
  ibv_sge piece;
  std::array<char, kInlineBytesMax> inlined;
  Due due;
  double arrives_ns;                    // at the earliest
  std::optional<ibv_wc_status> status;  // once it has arrived
};

// With Fault::reorders: a write that the target's adapter has acknowledged, and still holds.
struct Unplaced {
  char* at;
  std::vector<char> bytes;
};

struct Pair : ibv_qp {
  struct Buffer {
    uint64_t id;
    ibv_sge piece;
  };
  ibv_qp_cap limits;
  ibv_qp_attr set;  // by ibv_modify_qp()
  std::deque<Buffer> buffers;
  uint32_t taken;                     // places in the send queue
  uint32_t unsignalled;               // of those, the ones after the last completion
  ibv_sge written;                    // by the last write that it took
  std::deque<Travelling> travelling;  // from it
  std::vector<Unplaced> unplaced;     // at it
};

// All objects of the process. `mutex` guards them, too.
struct Adapter {
  std::mutex mutex;
  uint32_t numbers = 16;
  std::atomic<Fault> fault{Fault::none};
  struct {
    ibv_sge place;
    int drains;  // of the adapter, until it arrives
  } late_write{};
  std::map<std::string, Device> devices;  // by name
  std::set<Context*> contexts;
  std::map<uint32_t, Memory*> memories;  // by key
  std::map<uint32_t, Pair*> pairs;       // by number
};
Adapter& adapter();

// The calls of the data path.
ibv_context_ops operations();
// With the mutex held: carries a posted request out, and completes it.
void execute(Pair& pair, const ibv_send_wr& request, const Due& due);
// The two halves of execute().
ibv_wc_status carry_out(Pair& from, const ibv_send_wr& request, const Due& due);
void finish(Pair& pair, const ibv_send_wr& request, ibv_wc_status status, const Due& due);
// With the mutex held: moves `pair` to the error state, in which its buffers complete.
void break_pair(Pair& pair);

}  // namespace caisson::mock
