// SPDX-License-Identifier: BSD-3-Clause
// The options of an engine. A configuration file fills the same struct;
// docs/reference/configuration.md explains each key.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "caisson/members.hpp"
#include "caisson/state_transfer.hpp"
#include "caisson/types.hpp"

namespace caisson {

// The behaviour of a poller that has no work.
enum class Idle : uint8_t {
  busy,      // keeps its core: the lowest latency, and one core per poller
  yield,     // lets other threads run after `spin_us`
  adaptive,  // the default: as yield, but waits in short steps after 1 ms without work, and sleeps
             // after 2 ms. If not pinned, it never yields, and a follower may deliver entries up to
             // 1 ms late
};

// How bytes reach the peers.
enum class FabricKind : uint8_t {
  shm,    // shared memory of one machine
  verbs,  // RDMA adapters: InfiniBand, RoCE, SoftRoCE
  dpdk,   // ordinary Ethernet, past the kernel
  tcp,    // any network, through the kernel; see EngineOptions::choose_fabric()
};

// How bytes that other nodes write into a ring over RDMA become persistent. A node does not
// start if its machine does not offer the chosen method.
enum class RemotePersistence : uint8_t {
  automatic,         // the first of these that the machine offers
  flush,             // RDMA FLUSH after each batch; needs an adapter and a library that have it
  read_after_write,  // a read after each batch; needs eADR or VerbsOptions::past_caches, unless
                     // persistence is emulated
  target_flush,      // this node's poller flushes its caches, and then answers the writer. Works on
                     // every machine, but takes processor time and a second message
};

// The RDMA adapter, and facts about the platform. Set either `address` or `device`.
struct VerbsOptions {
  std::string address;  // IP address of this node on the RDMA network
  std::string device;   // name of the adapter, as ibv_devices lists it
  uint32_t port = 1;    // of `device`
  int gid_index = -1;   // -1: the port's first routable one, of RoCE v2 if there is one
  // The traffic class of the packets that this node sends, with the DSCP in the upper six bits. Use
  // 104, which is DSCP 26, if RoCE has a lossless priority of its own.
  uint32_t traffic_class = 0;
  // true: adapters of this machine write past the processors' caches (DDIO is off for inbound
  // writes). Bytes that have left an adapter then survive a loss of power. caisson cannot check
  // this.
  bool past_caches = false;
  RemotePersistence persists_by = RemotePersistence::automatic;
  uint32_t service_level = 0;  // 0 … 15; with RoCE, mlx5 takes the priority of the VLAN from it
  uint32_t pkey = 0;           // of the InfiniBand partition; 0: the port's first full membership
  // `caisson bench cluster` shows whether the next two help.
  bool post_singly = false;       // on an idle connection, each request has a doorbell of its own
  bool relaxed_ordering = false;  // PCIe may reorder the adapter's reads of the ring that it sends
};

// The Ethernet ports that a node drives through DPDK. With TLS, entries travel encrypted.
struct DpdkOptions {
  // Each is a PCI address ("0000:3b:00.0"), or a virtual device with its arguments
  // ("net_af_packet0,iface=eth1"). The node finds out which port leads to which peer.
  std::vector<std::string> ports;
  std::string address;         // of this node on these ports, "10.0.1.1/24"; no kernel may use it
  std::string gateway;         // the router to peers outside of the subnet; empty: none
  uint16_t udp_port = 7711;    // of the first poller; each further poller takes the next one
  uint32_t mtu = 1500;         // 576 … 9000; two nodes use the smaller of their values
  uint32_t traffic_class = 0;  // of the packets, with the DSCP in the upper six bits
  // DPDK starts once in a process, so all engines of a process must agree on the next two.
  bool huge_pages = true;        // false: ordinary memory, which is enough for virtual devices
  std::vector<std::string> eal;  // more arguments for DPDK's start
  // The path of libcaisson-dpdk.so. Empty: in the library directory beside the program's own
  // directory, or wherever the dynamic linker finds it.
  std::string module;
};

// The leader's reaction if appends wait for a voter that is alive but slow. The log file
// reports such a voter in both cases.
enum class SlowPolicy : uint8_t {
  back_pressure,  // appends wait for it (default)
  demote,         // the voter becomes a learner; Log::change_members makes it a voter again
};

// The leader's reaction if a voter takes no entries, and the ring fills up because of it.
enum class AbsentPolicy : uint8_t {
  wait,    // no trim passes the voter, so appends wait once the ring is full (default)
  demote,  // the voter becomes a learner, and gets its vote back once it has caught up
};

// How many copies of voters commit an entry, and how many votes elect a leader. Every set
// that commits shares a replica with every set that elects. Fixed when the log is created.
enum class Quorums : uint8_t {
  majority,  // more than half for both; 2f+1 voters go on without f of them (default)
  all,  // all voters commit, and one vote elects. With f+1 voters, no entry is lost if f of them
        // are; but appends wait for all
  flexible,  // `commit_quorum` of n voters commit, and n + 1 - commit_quorum votes elect
};

// The fate of an append that would leave a standby farther behind than its bounds allow.
enum class StandbyPolicy : uint8_t {
  stall,  // the append waits, as for a full ring, up to its own deadline (default)
  error,  // the append is refused with Code::held
};

// The events that persisted entries survive. real, on persistent memory, and disk: a loss of power.
// emulated: the death of every process, but no loss of power. There is no default, because an
// operator has to know which of them holds.
enum class PersistenceMode : uint8_t { unset, emulated, real, disk };

struct PeerOptions {
  ReplicaId id;
  std::string host;  // control link address
  uint16_t port = 0;
  std::string directory;  // shm: the peer's data directory on this machine
  // true: takes part in nothing until Log::change_members admits it.
  bool spare = false;
  // Nodes of one site use EngineOptions::fabric, and nodes of different sites use TCP.
  std::string site{};
  // As EngineOptions::round_trip_us, between this node and those of other sites. Of two nodes, the
  // higher value counts. 0 at both: 100 ms.
  uint64_t round_trip_us = 0;
};

struct TlsOptions {
  bool enabled = true;  // false: nodes believe every name without proof
  std::string ca_file;
  std::string certificate_file;
  std::string key_file;
};

// The clients that may use a log, by the names in their certificates; "*" is every client. If all
// three lists are empty, every client operates the log, as far as the scope of its certificate
// goes. The certificate of a node has all rights.
struct LogRights {
  std::vector<std::string> readers{};
  std::vector<std::string> appenders{};
  std::vector<std::string> operators{};  // read, append, trim, change members and lead, salvage
  bool operator==(const LogRights&) const = default;
};

// Service for clients, the command line, and appenders that forward. They come to the port of the
// control links. With an inline poller, they are served only while the application runs the engine.
struct ServerOptions {
  bool enabled = false;  // `caisson node` serves in any case
  // Connections. Of more than 256, a node takes only as many as half of its limit on open files.
  uint32_t clients_max = 4096;
};

// Where `caisson node` serves metrics, liveness and readiness over HTTP. An application
// serves Engine::metrics() by its own means.
struct MetricsOptions {
  std::string listen_host = "127.0.0.1";
  uint16_t port = 0;  // 0: nowhere
};

struct LogOptions {
  std::string name;                   // [a-z0-9_-]{1,64}
  uint64_t id = 0;                    // the same on every replica; 1 …
  uint64_t ring_bytes = 64ull << 20;  // a power of two, 1 MiB … 1 TiB
  // The unit of re-homing: on shared memory, a failover copies the segments to which the old leader
  // may still store, one or two, to other memory. A power of two, 64 KiB to ring / 4. 0: an 8192nd
  // of the ring, at least 256 KiB.
  uint64_t segment_bytes = 0;
  uint64_t salvage_bytes = 0;           // 0: as large as the ring
  uint32_t entry_bytes_max = 0;         // 0: min(1 MiB, ring / 8)
  uint32_t outstanding_max = 1u << 16;  // outstanding appends per replica; a power of two
  bool auto_apply = true;               // false: the application calls Log::mark_applied
  // A devdax device (/dev/dax0.0) for the region, instead of a file in EngineOptions::directory.
  // Each log of each node needs a whole device. segment_bytes is then at least 2 MiB.
  std::string device;
  // Carries the application's state to a replica that needs trimmed entries. Only with
  // auto_apply = false. Null: the application copies the state before it opens that replica.
  std::shared_ptr<StateHook> state = nullptr;
  Quorums quorum = Quorums::majority;
  uint32_t commit_quorum = 0;  // with Quorums::flexible: 2 … the number of voters
  SlowPolicy slow = SlowPolicy::back_pressure;
  uint64_t slow_patience_ms = 1'000;  // with demote: how long appends wait for the voter first
  // With demote: at least so many voters remain. 0: a majority of the founding ones.
  uint32_t voters_min = 0;
  // The total rate at which the leader copies old entries to replicas that were away. If appends
  // arrive at more than half of this rate, the leader copies at twice their rate, so that the
  // replicas still catch up. An archive fetches segments at this rate at most.
  uint64_t catch_up_bytes_per_s = 1'000'000'000;
  // The rate at which a replica reads its entries again and verifies them, mostly while it
  // has nothing else to do. It repairs corrupt ones from a peer. 0: never.
  uint64_t scrub_bytes_per_s = 16'000'000;
  // How far a standby may be behind, and what happens at that bound. bytes 0: a quarter of the
  // ring.
  StandbyBounds standby_lag;
  StandbyPolicy standby_policy = StandbyPolicy::stall;
  // The name of a request is remembered for 30 s, and at least for so many entries after it. A
  // named request counts as two. For that, the table holds one name for each 4 KiB of the ring, and
  // at most 131,072. 0: the most entries with which the table cannot fill up.
  uint64_t name_entries = 0;
  LogRights rights{};
  AbsentPolicy absent = AbsentPolicy::wait;
  // The directory of this replica's archive, on an ordinary disk; empty: it has none. Once
  // every voter has one, entries leave the rings by themselves, and readers find them there.
  std::string archive{};
  // The size of its files, 64 KiB to 1 GiB. Space is freed in whole files.
  uint64_t archive_segment_bytes = 64ull << 20;
  // The leader trims the entries that so many newer bytes follow, and those that are older than
  // this. It obeys all holds. 0: no such limit.
  uint64_t retention_bytes = 0;
  uint64_t retention_age_ms = 0;
};

struct EngineOptions {
  std::array<uint8_t, 16> cluster{};  // identity of the cluster, the same on every replica
  ReplicaId replica;
  std::string directory;  // this replica's data: regions, heartbeat, locks
  std::string listen_host = "127.0.0.1";
  uint16_t listen_port = 0;
  std::vector<PeerOptions> peers;  // every replica that may ever take part, this one included
  TlsOptions tls;
  FabricKind fabric = FabricKind::shm;
  VerbsOptions verbs;  // with FabricKind::verbs
  PersistenceMode persistence = PersistenceMode::unset;
  std::vector<LogOptions> logs;

  // true: there is no poller thread. One thread of the application makes all calls, and drives the
  // engine by Engine::poll() and by its synchronous calls.
  bool inline_poller = false;
  // One poller for each core in the list, at most as many as logs; -1: a poller that is not pinned.
  // Empty: the engine chooses cores by the topology of the machine (hwloc). It pins no poller if
  // the replicas on this machine are more than its cores.
  std::vector<int> poller_cores;
  // false: the engine does not start if poller_cores names a core on another NUMA node than the
  // ring or the adapter.
  bool cross_numa = false;
  Idle idle = Idle::adaptive;
  uint64_t spin_us = 20;
  // Real-time priority of poller threads (SCHED_FIFO), 1 to 99; 0: none. A failover then does not
  // wait for other programs on the core. The process needs the right to it (RLIMIT_RTPRIO). Must be
  // 0 with an inline poller. Where other threads need the core, do not combine it with Idle::busy
  // or Idle::yield.
  uint32_t poller_priority = 0;

  // Failure detection.
  uint64_t suspect_after_us = 50'000;  // a peer is suspected when its poller was silent for so long
  uint64_t link_hint_us = 5'000;       // the same, once the control link to the peer has dropped
  // The longest time that a control message and its answer take between two healthy nodes,
  // including their processing. The time limits of elections and leaders are multiples of it.
  uint64_t round_trip_us = 1'000;

  // The highest rate at which applications' states travel over the control links
  // (LogOptions::state).
  uint64_t state_bytes_per_s = 64ull << 20;

  std::string log_level = "info";  // trace debug info warn error off
  std::string log_file;            // empty: standard error

  DpdkOptions dpdk{};  // with FabricKind::dpdk
  ServerOptions server{};
  MetricsOptions metrics{};
  // Blank devdax devices, for logs that are created while the cluster runs.
  std::vector<std::string> devices{};

  // Sets `fabric`, and the three times of failure detection to the defaults of that fabric and of
  // `persistence`. With TCP one lost packet may cost 200 ms, and a seal waits for disks.
  void choose_fabric(FabricKind kind) {
    const bool tcp = kind == FabricKind::tcp;
    const bool slow = tcp || persistence == PersistenceMode::disk;
    fabric = kind;
    suspect_after_us = slow ? 500'000 : 50'000;
    link_hint_us = tcp ? 0 : 5'000;
    round_trip_us = slow ? 5'000 : 1'000;
  }
};

}  // namespace caisson
