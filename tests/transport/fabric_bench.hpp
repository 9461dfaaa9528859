// SPDX-License-Identifier: BSD-3-Clause
// Three replicas of one log on a fabric, for what every fabric has to promise
// (transport/fabric.hpp). A fabric takes part by a bench of its own, named in conformance_test.cpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <span>
#include <vector>

#include "pmem/region.hpp"
#include "transport/fabric.hpp"
#include "transport/verbs/wake_channel.hpp"

namespace caisson::transport::testing {

inline constexpr ReplicaId kA{1}, kB{2}, kC{3};
inline constexpr uint64_t kRingBytes = 2 << 20;  // a page of a device, at least

inline ReplicaSet set_of(std::initializer_list<ReplicaId> ids) {
  ReplicaSet set;
  for (const ReplicaId id : ids) set.add(id);
  return set;
}

inline std::vector<std::byte> filled(size_t n, uint64_t seed) {
  std::vector<std::byte> bytes(n);
  for (size_t i = 0; i < n; ++i) {
    seed = seed * 6364136223846793005 + 1442695040888963407;
    bytes[i] = static_cast<std::byte>(seed >> 56);
  }
  return bytes;
}

class FabricBench {
 public:
  virtual ~FabricBench() = default;
  virtual Endpoint& endpoint(ReplicaId id) = 0;
  // The bytes that the replica's own processor finds in its ring.
  std::vector<std::byte> ring(ReplicaId id) { return {ring_data(id), ring_data(id) + kRingBytes}; }
  // The same bytes in place, until the next call that changes this replica.
  virtual const std::byte* ring_data(ReplicaId id) = 0;
  // The owner stores and persists, as recovery does.
  virtual void store_own(ReplicaId id, Offset at, std::span<const std::byte> bytes) = 0;
  // An application stores at an address that claim() gave it, in time or too late.
  virtual void store_claimed(ReplicaId id, std::byte* at, std::span<const std::byte> bytes) = 0;
  // The replica's process dies, and another one opens what it left.
  virtual void restart(ReplicaId id) = 0;
  // Only a fabric with connections has one to end.
  virtual void hang_up(ReplicaId /*from*/, ReplicaId /*to*/) {}
  // A moment goes by: whatever is on its way may go on.
  virtual void pass() = 0;
  // … and everything that is on its way has arrived.
  virtual void settle() = 0;
  // Runs `read`, which reads a peer's memory from `reader`. False: it got no answer.
  virtual bool answers(ReplicaId /*reader*/, const std::function<bool()>& read) { return read(); }
  // As Endpoint::standing_of(), for a target that has promised something.
  Standing standing(ReplicaId reader, ReplicaId target) {
    Standing said;
    answers(reader, [&] {
      said = endpoint(reader).standing_of(target);
      return said.promised != Term{};
    });
    return said;
  }
};

std::unique_ptr<FabricBench> make_shm_bench();
// Another seed is another order of events.
std::unique_ptr<FabricBench> make_sim_bench(uint64_t seed);
// The message fabric, on a simulated network that loses, repeats, reorders and changes frames.
std::unique_ptr<FabricBench> make_frames_bench(uint64_t seed);
// The message fabric on the ports of tests/support/dpdk_ports.hpp.
std::unique_ptr<FabricBench> make_dpdk_bench();
// The message fabric on TCP over loopback, with regions in memory or on disks.
std::unique_ptr<FabricBench> make_tcp_bench(bool on_disks);
// TCP to and from this replica, and shared memory between the other two.
std::unique_ptr<FabricBench> make_mixed_bench(ReplicaId far);
// The part that persists bytes written over RDMA: the adapter, by a read after the write (regions
// are emulated); the target's processor; RDMA FLUSH (regions are persistent memory); or the
// target's disk.
enum class Making { by_adapter, by_target, by_flush, by_disk };
class AdapterBench : public FabricBench {
 public:
  virtual pmem::Region& region(ReplicaId id) = 0;
  virtual verbs::WakeChannel& wake_channel(ReplicaId id) = 0;
};
// Needs an RDMA device, and by_flush three devdax devices that may be overwritten, which
// CAISSON_TEST_DEVICES names; why there is none, or null. `connects_once`: as on an adapter whose
// driver connects a queue pair only once.
std::unique_ptr<AdapterBench> make_verbs_bench(Making making, bool connects_once = false);
const char* why_no_verbs();
const char* why_no_verbs_disk();
const char* why_no_flush();

}  // namespace caisson::transport::testing
