// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/verbs_heartbeats.hpp"

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "transport/cells.hpp"

namespace caisson::transport::verbs {

namespace {

constexpr size_t kProbeWords = 4096 / sizeof(uint64_t);  // the largest MTU of RDMA
constexpr uint64_t kProbePauseNs = 1'000'000'000;
constexpr uint64_t kProbesLostNs = 5 * kProbePauseNs / 2;
// Some adapters repeat a lost packet only after hundreds of milliseconds, unless a later packet
// shows the gap. So further reads follow an overdue one, with growing pauses.
constexpr uint32_t kBeatReadsMax = 4;
// Ends the introduction of a connection for probes. Release 0.1.1 would refuse that, so a node says
// that it takes them by the flag `flushes` of its heartbeats.
constexpr std::byte kProbeMark{'P'};

// Names the connection and the session of a completion.
uint64_t work_id(size_t slot, uint32_t session) { return uint64_t{slot} << 32 | session; }

uint32_t beat_entries(ReplicaSet peers) {
  return 2 * static_cast<uint32_t>(peers.count()) * kReadDepth + 1;
}

}  // namespace

struct VerbsHeartbeats::Own {
  // Read by the peers. A node publishes only its counter.
  alignas(kProbeWords * sizeof(uint64_t)) uint64_t counter = 0;
};

struct VerbsHeartbeats::Peer {
  explicit Peer(size_t at) : slot(at), handshake(random_word()) {}
  ReplicaId id() const { return ReplicaId{static_cast<uint8_t>(slot % kFirstProbe)}; }
  bool probes() const { return slot >= kFirstProbe; }

  const size_t slot;
  Handshake handshake;
  Introduction theirs;
  alignas(kCacheLineBytes) std::array<uint64_t, kProbeWords> fetched{};  // written by the adapter
  Owned<ibv_pd> domain;
  Owned<ibv_mr> told;
  Owned<ibv_mr> own;  // of `fetched`
  QueuePair half;
  uint32_t under_way = 0;  // reads
  uint64_t looked_ns = 0;
  uint64_t answered_ns = 0;  // when the last read that has succeeded was posted

  alignas(kCacheLineBytes) std::atomic<uint64_t> counter{0};
  std::atomic<bool> known{false};
  std::atomic<bool> loses_full{false};
};

VerbsHeartbeats::VerbsHeartbeats(const VerbsHeartbeatOptions& options)
    : options_(options), own_(std::make_unique<Own>()) {
  make_peers();
}

// A Peer is never freed, because other pollers may be reading it.
void VerbsHeartbeats::make_peers() {
  for_each(options_.peers - just(options_.self), [&](ReplicaId id) {
    for (const size_t slot : {size_t{id.value}, kFirstProbe + id.value}) {
      if (peers_[slot] == nullptr) peers_[slot] = std::make_unique<Peer>(slot);
    }
  });
}

VerbsHeartbeats::~VerbsHeartbeats() = default;

Result<std::unique_ptr<VerbsHeartbeats>> VerbsHeartbeats::open(
    const VerbsHeartbeatOptions& options) {
  std::unique_ptr<VerbsHeartbeats> heartbeats(new VerbsHeartbeats(options));
  if (auto opened = heartbeats->open_all(); !opened) return tl::unexpected(opened.error());
  return heartbeats;
}

Result<void> VerbsHeartbeats::open_all() {
  const Device& device = *options_.device;
  fetched_.reset(::ibv_create_cq(device.context(), static_cast<int>(beat_entries(options_.peers)),
                                 nullptr, nullptr, 0));
  if (!fetched_) {
    return fail(Code::no_space,
                device.name() + " gives no completion queue: " + std::strerror(errno));
  }
  return open_missing();
}

Result<void> VerbsHeartbeats::open_missing() {
  for (const auto& peer : peers_) {
    if (peer == nullptr || peer->domain != nullptr || !options_.peers.has(peer->id())) continue;
    if (auto opened = open_peer(*peer); !opened) {
      close_peer(*peer);
      return opened;
    }
  }
  return {};
}

Result<void> VerbsHeartbeats::set_peers(const Reach& reach) {
  const std::lock_guard lock(mutex_);
  options_.peers = reach.peers;
  make_peers();
  for (const auto& peer : peers_) {
    if (peer != nullptr && !reach.peers.has(peer->id())) close_peer(*peer);
  }
  if (options_.device == nullptr) return {};  // resume_on() opens the new ones
  return grow_queue(*options_.device, *fetched_, beat_entries(reach.peers)).and_then([this] {
    return open_missing();
  });
}

void VerbsHeartbeats::close_peer(Peer& peer) {
  if (peer.half.get() != nullptr) (void)peer.half.close();  // it allows no writes
  peer.half = QueuePair{};
  peer.own.reset();
  peer.told.reset();
  peer.domain.reset();
  peer.handshake = Handshake(random_word());
  peer.under_way = 0;
}

void VerbsHeartbeats::leave_device() {
  const std::lock_guard lock(mutex_);
  for (const auto& peer : peers_) {
    if (peer != nullptr) close_peer(*peer);
  }
  fetched_.reset();
  options_.device.reset();
}

Result<void> VerbsHeartbeats::resume_on(std::shared_ptr<Device> device) {
  const std::lock_guard lock(mutex_);
  options_.device = std::move(device);
  return open_all();
}

Result<void> VerbsHeartbeats::open_peer(Peer& peer) {
  const Device& device = *options_.device;
  peer.domain.reset(::ibv_alloc_pd(device.context()));
  if (!peer.domain) return fail(Code::no_space, device.name() + " gives no protection domain");
  auto told = device.register_memory(peer.domain.get(), own_.get(), sizeof *own_,
                                     IBV_ACCESS_REMOTE_READ, "memory");
  if (!told) return tl::unexpected(told.error());
  peer.told = std::move(*told);
  auto own = device.register_memory(peer.domain.get(), &peer.fetched, sizeof peer.fetched,
                                    IBV_ACCESS_LOCAL_WRITE, "memory");
  if (!own) return tl::unexpected(own.error());
  peer.own = std::move(*own);
  return open_half(peer);
}

Result<void> VerbsHeartbeats::open_half(Peer& peer) const {
  auto half = QueuePair::create(*options_.device, peer.domain.get(), fetched_.get(),
                                {kReadDepth, 0, false, options_.patience});
  if (!half) return tl::unexpected(half.error());
  peer.half = std::move(*half);
  return {};
}

// A queue pair of some adapters can connect only once. For those, replaces this side's queue pair,
// and announces the new one to the peer under a new random number. With mutex_ held.
void VerbsHeartbeats::renew(Peer& peer) const {
  if (open_half(peer)) peer.handshake = Handshake(random_word());
}

void VerbsHeartbeats::beat() { store_word(own_->counter, ++counter_); }

std::vector<std::byte> VerbsHeartbeats::introduction(ReplicaId id, uint64_t now) {
  if (id.value > kReplicaIdMax || peers_[id.value] == nullptr) return {};
  Peer& peer = *peers_[id.value];
  const std::lock_guard lock(mutex_);
  std::vector<std::byte> said = introduce(peer, now);
  if (!said.empty() || !peer.theirs.flushes) return said;
  said = introduce(*peers_[kFirstProbe + id.value], now);
  if (!said.empty()) said.push_back(kProbeMark);
  return said;
}

// With mutex_ held.
std::vector<std::byte> VerbsHeartbeats::introduce(Peer& peer, uint64_t now) {
  if (peer.domain == nullptr || !peer.handshake.due(now)) return {};
  Introduction ours;
  ours.acquaintance = peer.handshake.say(now);
  ours.address = options_.device->address();
  ours.read_pair = peer.half.number();
  ours.told = {reinterpret_cast<uint64_t>(&own_->counter), peer.told->rkey};
  ours.flushes = true;
  return encode(ours);
}

Code VerbsHeartbeats::meet(ReplicaId id, std::span<const std::byte> introduction) {
  if (id.value > kReplicaIdMax || peers_[id.value] == nullptr) return Code::not_found;
  // Introductions have an even length.
  const bool probes = introduction.size() % 2 != 0 && introduction.back() == kProbeMark;
  Peer& peer = *peers_[(probes ? kFirstProbe : 0) + id.value];
  const auto theirs =
      decode_introduction(introduction.first(introduction.size() - (probes ? 1 : 0)));
  if (!theirs) return theirs.error().code;
  if (theirs->ring_bytes != 0) return Code::invalid;  // sent by an endpoint
  const std::lock_guard lock(mutex_);
  if (peer.domain == nullptr) return Code::ok;  // like a lost introduction
  switch (peer.handshake.hear(theirs->acquaintance)) {
    case Handshake::Step::nothing: return Code::ok;
    case Handshake::Step::connect: peer.under_way = 0; return connect(peer);
    case Handshake::Step::forget: break;
  }
  if (peer.half.spent()) {
    renew(peer);
    (void)peer.handshake.hear(theirs->acquaintance);
  }
  peer.theirs = *theirs;
  peer.under_way = 0;
  peer.known.store(false, std::memory_order_relaxed);
  return Code::ok;
}

// With mutex_ held.
Code VerbsHeartbeats::connect(Peer& peer) {
  if (peer.half.spent()) {
    renew(peer);
    return Code::ok;
  }
  const Code code = connect_for_reading(*options_.device, peer.half, peer.handshake, peer.theirs);
  return code == Code::again ? Code::ok : code;
}

// With mutex_ held.
void VerbsHeartbeats::reap() const {
  std::array<ibv_wc, 16> done;
  const int n = ::ibv_poll_cq(fetched_.get(), static_cast<int>(done.size()), done.data());
  for (int i = 0; i < n; ++i) {
    const ibv_wc& wc = done[static_cast<size_t>(i)];
    Peer& peer = *peers_.at(wc.wr_id >> 32);
    // This completion belongs to a connection that was replaced since.
    if (wc.wr_id != work_id(peer.slot, peer.handshake.session())) continue;
    peer.under_way -= peer.under_way != 0 ? 1 : 0;
    if (wc.status != IBV_WC_SUCCESS) {
      options_.device->paths().forget(peer.theirs.address);
      peer.handshake.failed();
      continue;
    }
    note_answer(peer);
  }
}

// With mutex_ held.
void VerbsHeartbeats::note_answer(Peer& peer) const {
  const uint64_t before_ns = std::exchange(peer.answered_ns, peer.looked_ns);
  if (peer.probes()) return;
  peer.counter.store(load_word(peer.fetched.front()), std::memory_order_relaxed);
  peer.known.store(true, std::memory_order_relaxed);
  // Only the time in which small reads succeed counts against the probes.
  uint64_t& probed_ns = peers_[kFirstProbe + peer.slot]->answered_ns;
  if (!peer.theirs.flushes || peer.answered_ns - before_ns > kProbePauseNs)
    probed_ns = peer.answered_ns;
  peer.loses_full.store(peer.answered_ns > probed_ns + kProbesLostNs, std::memory_order_relaxed);
}

// With mutex_ held.
void VerbsHeartbeats::look_at(Peer& peer) const {
  if (!peer.handshake.is_open() || peer.under_way >= (peer.probes() ? 1 : kBeatReadsMax)) return;
  const uint64_t now = monotonic_ns();
  if (now - peer.looked_ns < (peer.probes() ? kProbePauseNs : options_.pause_ns << peer.under_way))
    return;
  peer.looked_ns = now;
  const uint32_t bytes = peer.probes() ? sizeof peer.fetched : sizeof peer.fetched.front();
  ibv_sge piece{reinterpret_cast<uint64_t>(&peer.fetched), bytes, peer.own->lkey};
  ibv_send_wr request{};
  request.wr_id = work_id(peer.slot, peer.handshake.session());
  request.sg_list = &piece;
  request.num_sge = 1;
  request.opcode = IBV_WR_RDMA_READ;
  request.send_flags = IBV_SEND_SIGNALED;
  request.wr.rdma.remote_addr = peer.theirs.told.at;
  request.wr.rdma.rkey = peer.theirs.told.key;
  ibv_send_wr* bad = nullptr;
  if (::ibv_post_send(peer.half.get(), &request, &bad) != 0) {
    peer.handshake.failed();
    return;
  }
  ++peer.under_way;
}

Beat VerbsHeartbeats::read(ReplicaId id) const {
  if (id.value > kReplicaIdMax || peers_[id.value] == nullptr) return {};
  Peer& peer = *peers_[id.value];
  if (const std::unique_lock lock(mutex_, std::try_to_lock); lock.owns_lock() && fetched_) {
    reap();
    look_at(peer);
    if (peer.theirs.flushes) look_at(*peers_[kFirstProbe + id.value]);
  }
  return {peer.counter.load(std::memory_order_relaxed), false,
          peer.known.load(std::memory_order_relaxed), false,
          peer.loses_full.load(std::memory_order_relaxed)};
}

}  // namespace caisson::transport::verbs
