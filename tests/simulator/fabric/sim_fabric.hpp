// SPDX-License-Identifier: BSD-3-Clause
// A fabric in virtual time that behaves as badly as hardware may. Posted bytes land line by line,
// in any order and at any time, until the target revokes. Bytes that were reported placed may still
// be lost with the power. Cells arrive late and out of order. The adapter of a dead process goes
// on. One object is the whole fabric: every replica's adapter, the memory it reaches, and the links
// between them.
//
// The fabric keeps the promises of transport/fabric.hpp, and gives no others: completions name
// prefixes that really are there, and no byte of a revoked grant ever becomes visible.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "tests/simulator/fabric/agenda.hpp"
#include "tests/simulator/fabric/sim_random.hpp"
#include "tests/simulator/memory/shadow_region.hpp"
#include "transport/fabric.hpp"

namespace caisson::transport::sim {

// How badly the fabric behaves; drawn for each seed. Times are virtual.
struct SimOptions {
  uint64_t land_ns_max = 2'000;         // posted to visible
  uint64_t persist_ns_max = 2'000;      // handed over to persistent at the target
  uint64_t own_persist_ns_max = 1'000;  // … in our own ring
  uint64_t report_ns_max = 2'000;       // persistent to reported
  uint64_t cell_ns_max = 3'000;         // published to seen
  uint64_t late_ns_max = 200'000;       // instead of the above, for late events
  uint32_t late_permille = 5;
  uint32_t scatter_permille = 300;       // chunks whose lines land one by one
  uint32_t words_permille = 30;          // scattered lines that land as eight words
  uint32_t duplicate_permille = 20;      // lines that land twice before they are persistent
  uint32_t early_placed_permille = 300;  // placed is reported while lines are still on their way
  uint32_t live_source_permille =
      300;  // the adapter reads our ring when the line leaves, not when posted
  uint32_t stale_cell_permille = 200;  // cells that arrive as they were when they were sent
  uint32_t flip_permille = 0;          // lines that arrive with a flipped bit (S17)
  bool death_notices = true;           // the kernel reports dead peers
  bool dead_memory_readable = true;    // the memory of a dead process can still be read
  // The real message fabric instead of simulated adapters (sim_frames.hpp). Its frames also take
  // `land_ns_max`, and are late and repeated as lines are.
  bool frames = false;
  uint32_t frame_bytes = 1472;
  uint32_t frame_gbit_per_s = 25;
  uint64_t frame_ns = 1'000;                // the shortest way
  uint64_t frame_queue_ns_max = 1'000'000;  // a switch drops frames that would wait longer
  uint32_t frame_loss_permille = 0;
  uint32_t frame_flip_permille = 0;
  // The frames travel in ordered connections (sim_streams.hpp), which neither lose nor change them.
  bool ordered = false;
  uint64_t stream_buffer_bytes = 128 * 1024;  // sent and unread; more waits in the carrier
  uint64_t stream_limit_ns = 10'000'000;      // a connection without an answer is then given up
};

struct SimCounters {
  uint64_t lines_landed = 0;
  uint64_t lines_refused = 0;    // arrived under a grant that had ended
  uint64_t lines_dropped = 0;    // lost in flight at a revocation, a detach or a power cut
  uint64_t lines_from_dead = 0;  // landed after their writer had died or detached
  uint64_t bits_flipped = 0;
  uint64_t lines_scattered = 0;  // travelled alone: they may land in any order
  uint64_t lines_again = 0;      // landed twice
  uint64_t late = 0;             // events that took long
  uint64_t events = 0;
  uint64_t ring_reads = 0;  // one-sided
  // Of ordered connections.
  uint64_t connections = 0;
  uint64_t connections_timed_out = 0;
  uint64_t buffers_filled = 0;
  uint64_t frames_cut_off = 0;  // lost with their connection
};

class SimEndpoint;
class SimFrames;
class SimHeartbeats;

class SimFabric {
 public:
  SimFabric(const SimOptions& options, uint64_t seed);
  ~SimFabric();
  SimFabric(const SimFabric&) = delete;
  SimFabric& operator=(const SimFabric&) = delete;

  // The region outlives the fabric, or is replaced.
  void add_node(ReplicaId id, pmem::ShadowRegion& region);
  void replace_region(ReplicaId id, pmem::ShadowRegion& region);

  // A process starts on the node. Grants that an earlier process got or gave are still open (H9).
  // With frames, the process may work on `loaded`, a copy of the node's region in its own memory.
  std::unique_ptr<Endpoint> open_endpoint(ReplicaId id, pmem::Region* loaded = nullptr);
  std::unique_ptr<Heartbeats> open_heartbeats(ReplicaId id);

  // ---- Faults -----------------------------------------------------------------------------------
  void process_died(ReplicaId id);
  // Lines on their way land, or are lost; then grants, cells and everything queued are gone. The
  // caller cuts the power of the region next.
  void power_lost(ReplicaId id);
  // Nothing passes; posted writes fail after a while, and with them the attachment.
  void set_cut(ReplicaId from, ReplicaId to, bool cut);
  // Bytes posted at or behind `at` wait on their way, and all others pass.
  void hold(ReplicaId from, ReplicaId to, Offset at = Offset{0}) { link(from, to).hold = at; }
  void release(ReplicaId from, ReplicaId to) { link(from, to).hold = kNothingHeld; }
  // Lands the lines on their way from `from` to `to` for which `pick` returns true, held or not.
  void land_now(ReplicaId from, ReplicaId to, const std::function<bool(Offset at)>& pick);
  // The first byte that `from` has posted and that has not landed yet; all ones: there is none.
  Offset on_its_way(ReplicaId from) const;
  // Everything this node's memory takes part in becomes this many times slower.
  void set_slowness(ReplicaId id, uint64_t factor);
  void fail_next_revocation(ReplicaId id) { node(id).fail_revocation = true; }

  // ---- Time -------------------------------------------------------------------------------------
  uint64_t now_ns() const { return now_ns_; }
  uint64_t next_ns() const;
  void run_until(uint64_t now_ns);

  // An application stores at an address got from claim(): into the ring while the claim stands,
  // into scratch memory afterwards. False: the address was never handed out by this process.
  bool application_store(ReplicaId id, const std::byte* address, std::span<const std::byte> bytes);

  // Called before every endpoint call that changes something; may throw to kill the caller there.
  using Hook = std::function<void(ReplicaId, std::string_view call)>;
  void set_hook(Hook hook) { hook_ = std::move(hook); }

  const SimCounters& counters() const { return counters_; }
  uint64_t trace() const { return trace_; }
  SimOptions& options() { return options_; }
  SimFrames* frames() { return frames_.get(); }  // null without SimOptions::frames

 private:
  friend class SimEndpoint;
  friend class SimFrames;
  friend class SimHeartbeats;
  friend class SimStreams;

  struct Line {
    uint64_t attachment = 0;  // 0: free
    uint32_t stamp = 0;       // tells events of an earlier use apart
    uint8_t bytes = 0;
    bool landed = false;
    bool live = false;
    uint8_t tries = 0;
    Offset at;
    std::array<std::byte, kCacheLineBytes> data;
  };
  // One writer's queue to one target under one grant.
  struct Attachment {
    ReplicaId from;
    ReplicaId to;
    uint64_t generation = 0;
    bool held = true;  // its writer still uses it
    Offset pipe;  // reported placed up to here: must become visible, whatever happens but power
    Offset persisted;
    std::vector<uint32_t> lines;
  };
  struct ClaimedBytes {
    std::unique_ptr<std::byte[]> memory;
    size_t bytes = 0;
    Offset at;
    bool live = true;
  };
  // Nothing is published, so nothing of the ring can be believed.
  static constexpr Standing kSilent{Term{}, 0, Offset{UINT64_MAX}, Position{}, 0};
  struct Node {
    ReplicaId id;
    pmem::ShadowRegion* region = nullptr;
    pmem::Region* loaded = nullptr;  // of the newest process
    bool powered = true;
    bool alive = false;
    uint64_t process = 0;  // which one, counted from the first
    uint64_t slowness = 1;
    bool fail_revocation = false;
    // As target.
    uint64_t generations = 0;
    std::set<uint64_t> open_generations;
    TargetCell cell;
    Standing standing = kSilent;
    Standing last_words;           // before the power was lost
    std::vector<Standing> buried;  // the last standing of each region that it has lost
    uint64_t regions = 0;          // how many those are
    std::array<CommitCell, kReplicaIdMax + 1> commit_cells{};
    // The number of the writer's last write.
    std::array<uint64_t, kReplicaIdMax + 1> commit_turns{};
    uint64_t beats = 0;
    // As initiator.
    std::array<uint64_t, kReplicaIdMax + 1> attached{};
    std::array<uint64_t, kReplicaIdMax + 1> mapped{};  // which region of the peer
    std::array<TargetCell, kReplicaIdMax + 1> seen{};
    std::array<Beat, kReplicaIdMax + 1> heard{};
    uint64_t own_low = UINT64_MAX;  // our own bytes from here on are not yet persisted
    uint64_t own_turn = 0;  // counts revocations; what was handed over before is not reported
    std::vector<Completion> completions;
    std::vector<ClaimedBytes> claims;
  };

  Node& node(ReplicaId id) { return nodes_[id.value]; }
  static constexpr Offset kNothingHeld{UINT64_MAX};
  struct Link {
    bool cut = false;
    Offset hold = kNothingHeld;
  };
  Link& link(ReplicaId from, ReplicaId to) { return links_[from.value][to.value]; }
  bool passes(ReplicaId from, ReplicaId to) { return !link(from, to).cut; }
  bool lets_in(const Node& target, uint64_t generation) const {
    return target.open_generations.contains(generation);
  }
  void hook(ReplicaId id, std::string_view call) {
    if (hook_) hook_(id, call);
  }
  void trace(uint64_t word);
  uint64_t delay(uint64_t max_ns, ReplicaId at);
  void schedule(uint64_t after_ns, std::function<void()> run);

  // sim_lines.cpp
  uint64_t attach(Node& from, ReplicaId to, uint64_t generation, Offset start);
  void post(Attachment& attachment, uint64_t id, Offset at, const std::byte* source, size_t n,
            bool in_own_ring);
  void post_line(Attachment& attachment, uint64_t id, Offset at, const std::byte* source, size_t n,
                 bool live, uint64_t after_ns);
  void line_due(uint32_t index, uint32_t stamp);
  void store_line(Attachment& attachment, Line& line);
  void free_line(uint32_t index);
  void land_below(Attachment& attachment, Offset end);
  void drop_lines(Attachment& attachment, uint32_t land_permille);
  void let_go(uint64_t attachment);
  void refuse(uint64_t attachment);
  void complete(uint64_t attachment, Offset end);
  void persist_due(uint64_t attachment, Offset end, uint32_t tries);
  void report(uint64_t attachment, Offset placed, Offset persisted, uint32_t tries);
  void end_grants(Node& target, bool power);

  // sim_fabric.cpp
  void show_cell(ReplicaId target, ReplicaId observer, const TargetCell& cell);
  void refresh_cells(ReplicaId target, ReplicaId observer);
  void commit_cell_due(ReplicaId from, ReplicaId to, const CommitCell& cell, uint64_t turn);

  SimOptions options_;
  Random random_;
  uint64_t now_ns_ = 0;
  uint64_t order_ = 0;
  uint64_t trace_ = 0xcbf29ce484222325u;
  Agenda events_;
  std::array<Node, kReplicaIdMax + 1> nodes_{};
  std::array<std::array<Link, kReplicaIdMax + 1>, kReplicaIdMax + 1> links_{};
  std::map<uint64_t, Attachment> attachments_;
  uint64_t attachment_ids_ = 0;
  std::vector<Line> lines_;
  std::vector<uint32_t> free_lines_;
  SimCounters counters_;
  Hook hook_;
  std::unique_ptr<SimFrames> frames_;
};

}  // namespace caisson::transport::sim
