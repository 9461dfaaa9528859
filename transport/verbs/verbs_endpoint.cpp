// SPDX-License-Identifier: BSD-3-Clause
// Creates an endpoint, connects it to its peers, and serves as target.
#include "transport/verbs/verbs_endpoint.hpp"

#include <bit>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "base/invariant.hpp"
#include "base/text.hpp"
#include "transport/verbs/reading.hpp"
#include "transport/verbs/verbs_endpoint_impl.hpp"

namespace caisson::transport::verbs {

namespace {

constexpr uint64_t kLoopPatience_ns = 1'000'000'000;

VerbsOptions fitted_to_device(VerbsOptions options) {
  const Limits& limits = options.device->limits();
  options.queue_depth = std::min(options.queue_depth, std::max(limits.queue_depth, kBatchesMax));
  options.batch_bytes_max =
      std::min<uint64_t>(options.batch_bytes_max,
                         std::max<uint64_t>(std::bit_floor(limits.message_bytes), kStagingBytes));
  options.device.reset();
  return options;
}

// Room for the completions of all work requests, because all of them may fail.
uint32_t sent_entries(const VerbsOptions& options) {
  return static_cast<uint32_t>(options.peers.count() + 1) * (options.queue_depth + kBatchesMax);
}

uint32_t fetched_entries(const VerbsOptions& options) {
  return static_cast<uint32_t>(options.peers.count() + 1) * 2 * kReadDepth;
}

}  // namespace

// A connection of the adapter with itself: two halves that are connected to each other. A read by
// it ends only after all earlier writes are in memory.
struct VerbsEndpoint::Loop {
  Owned<ibv_pd> domain;
  Owned<ibv_mr> ring;
  Owned<ibv_mr> own;
  uint64_t word = 0;
  QueuePair from;
  QueuePair to;
  bool done = false;
  bool failed = false;
};

VerbsEndpoint::VerbsEndpoint(pmem::MappableRegion& region, std::string path,
                             const VerbsOptions& options)
    : region_(region),
      path_(std::move(path)),
      options_(fitted_to_device(options)),
      device_(options.device),
      persistence_(region.persistence()),
      own_ring_(region.ring_data()),
      ring_bytes_(region.geometry().ring_bytes),
      life_(random_word()),
      memory_(std::make_unique<Private>()),
      // Never repeats a generation of an earlier process: the high half is random, and the low half
      // counts.
      generation_(random_word() >> 1 & ~uint64_t{0xffffffff}),
      claims_(region) {}

VerbsEndpoint::~VerbsEndpoint() {
  (void)close();
  claims_.revoke();
}

Code VerbsEndpoint::close() {
  attached_ = {};
  leave_device();
  return left_open_ ? Code::io : Code::ok;
}

void VerbsEndpoint::close_peer(Peer& peer) {
  peer.out.fenced = true;
  for (QueuePair* const half : {&peer.in, &peer.read, &peer.out.pair}) {
    if (half->get() != nullptr && half->close() != Code::ok) left_open_ = true;
    *half = QueuePair{};
  }
  peer.spare = QueuePair{};
  for (Owned<ibv_mr>* const memory : {&peer.own, &peer.slot, &peer.told, &peer.relaxed, &peer.ring})
    memory->reset();
  peer.domain.reset();
  peer.handshake = Handshake(random_word());
  peer.forget_reads();
}

// Keeps the writer and its window, and the memory that the adapter writes to.
void VerbsEndpoint::leave_device() {
  (void)close_grant();  // after a failure, its half is still there, and is closed below
  service_ = {};
  for (const auto& peer : peers_) {
    if (peer != nullptr) close_peer(*peer);
  }
  loop_.reset();
  if (served_ && options_.wake_channel) options_.wake_channel->remove(*served_);
  for (Owned<ibv_cq>* const queue : {&served_, &fetched_, &sent_}) queue->reset();
  device_.reset();
}

Result<void> VerbsEndpoint::resume_on(std::shared_ptr<Device> device) {
  device_ = std::move(device);
  left_open_ = false;
  return check_limits().and_then([this] { return open_objects(); });
}

Result<std::unique_ptr<VerbsEndpoint>> VerbsEndpoint::create(pmem::MappableRegion& region,
                                                             std::string path,
                                                             const VerbsOptions& options) {
  std::unique_ptr<VerbsEndpoint> endpoint(new VerbsEndpoint(region, std::move(path), options));
  if (auto opened = endpoint->open(); !opened) return tl::unexpected(opened.error());
  return endpoint;
}

Result<void> VerbsEndpoint::check_limits() const {
  const Limits& limits = device_->limits();
  if (limits.queue_depth < options_.queue_depth ||
      limits.message_bytes < options_.batch_bytes_max) {
    return fail(
        Code::invalid,
        formatted("{} takes only {} work requests of {} bytes, and this node needs {} of {}: "
                  "restart the node if the adapter has changed, or else use another adapter",
                  device_->name(), limits.queue_depth, limits.message_bytes, options_.queue_depth,
                  options_.batch_bytes_max));
  }
  return {};
}

Result<void> VerbsEndpoint::open() {
  if (auto enough = check_limits(); !enough) return enough;
  const PersistenceSupport support{device_->limits().flush, persistence_, options_.past_caches};
  const auto method = choose_method(support, options_.method, device_->name(), path_);
  if (!method) return tl::unexpected(method.error());
  set_method(*method);
  if (method_ == Method::flush && !options_.method && !registers()) {
    set_method(without_flush(support));
  }
  for_each(options_.peers - just(options_.self),
           [&](ReplicaId id) { peers_[id.value] = std::make_unique<Peer>(id, life_); });
  return open_objects();
}

Result<void> VerbsEndpoint::open_objects() {
  if (auto queues = open_queues(); !queues) return queues;
  if (auto loop = open_loop(); !loop) return loop;
  Result<void> opened;
  for_each(options_.peers - just(options_.self), [&](ReplicaId id) {
    if (opened) opened = open_peer(*peers_[id.value]);
  });
  return opened;
}

void VerbsEndpoint::set_method(Method method) {
  method_ = method;
  writer_access_ = IBV_ACCESS_REMOTE_WRITE | IBV_ACCESS_REMOTE_READ;
#ifdef CAISSON_HAVE_RDMA_FLUSH
  if (method_ == Method::flush) {
    writer_access_ |= IBV_ACCESS_FLUSH_PERSISTENT | IBV_ACCESS_FLUSH_GLOBAL;
  }
#endif
  ring_access_ = writer_access_ | unsigned{IBV_ACCESS_LOCAL_WRITE};
}

// Tries to register the ring for the chosen method. Only the adapter's driver can tell whether that
// is possible.
bool VerbsEndpoint::registers() const {
  const Owned<ibv_pd> domain(::ibv_alloc_pd(device_->context()));
  return domain &&
         device_->register_memory(domain.get(), own_ring_, ring_bytes_, ring_access_, path_);
}

Result<void> VerbsEndpoint::open_queues() {
  const auto queue = [&](uint32_t entries, ibv_comp_channel* channel = nullptr) {
    return Owned<ibv_cq>(
        ::ibv_create_cq(device_->context(), static_cast<int>(entries), nullptr, channel, 0));
  };
  sent_ = queue(sent_entries(options_));
  fetched_ = queue(fetched_entries(options_));
  WakeChannel* const wakes = options_.wake_channel.get();
  served_ = queue(2 * kBatchesMax, wakes != nullptr ? wakes->get() : nullptr);
  if (served_ && wakes != nullptr) wakes->add(*served_, memory_->told.access.asleep);
  if (sent_ && fetched_ && served_) return {};
  return fail(Code::no_space,
              device_->name() + " gives no completion queues: " + std::strerror(errno));
}

Result<void> VerbsEndpoint::open_loop() {
  loop_.reset();  // the adapter may have room for one only
  auto made = std::make_unique<Loop>();
  Loop& loop = *made;
  loop.domain.reset(::ibv_alloc_pd(device_->context()));
  if (!loop.domain) return fail(Code::no_space, device_->name() + " gives no protection domain");
  auto ring = device_->register_memory(loop.domain.get(), own_ring_, ring_bytes_,
                                       IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_REMOTE_READ, path_);
  if (!ring) return tl::unexpected(ring.error());
  loop.ring = std::move(*ring);
  auto own = device_->register_memory(loop.domain.get(), &loop.word, sizeof loop.word,
                                      IBV_ACCESS_LOCAL_WRITE, "memory");
  if (!own) return tl::unexpected(own.error());
  loop.own = std::move(*own);
  const QueuePair::Options each{kReadDepth, 0, false, options_.patience};
  for (QueuePair* half : {&loop.from, &loop.to}) {
    auto pair = QueuePair::create(*device_, loop.domain.get(), fetched_.get(), each);
    if (!pair) return tl::unexpected(pair.error());
    *half = std::move(*pair);
  }
  const auto tied = [&](QueuePair& half, const QueuePair& other, unsigned access) {
    const Code code = half.listen({device_->address(), other.number()}, 0, access);
    return code == Code::ok ? half.speak(0) : code;
  };
  if (tied(loop.to, loop.from, IBV_ACCESS_REMOTE_READ) != Code::ok ||
      tied(loop.from, loop.to, 0) != Code::ok) {
    return fail(Code::io, device_->name() + " cannot be connected with itself");
  }
  loop_ = std::move(made);
  if (read_back() != Code::ok) {
    return fail(Code::io, device_->name() +
                              " does not reach itself: check the address of its network "
                              "interface, and the firewall (UDP port 4791)");
  }
  return {};
}

Result<void> VerbsEndpoint::open_peer(Peer& peer) {
  peer.domain.reset(::ibv_alloc_pd(device_->context()));
  if (!peer.domain) return fail(Code::no_space, device_->name() + " gives no protection domain");
  ibv_pd* const domain = peer.domain.get();
  auto ring = device_->register_memory(domain, own_ring_, ring_bytes_, ring_access_, path_);
  if (!ring) return tl::unexpected(ring.error());
  peer.ring = std::move(*ring);
  if (options_.relaxed_ordering) {
    ring = device_->register_memory(domain, own_ring_, ring_bytes_,
                                    unsigned{IBV_ACCESS_LOCAL_WRITE} | IBV_ACCESS_RELAXED_ORDERING,
                                    path_);
    if (!ring) return tl::unexpected(ring.error());
    peer.relaxed = std::move(*ring);
  }
  peer.sending_key = (peer.relaxed ? peer.relaxed : peer.ring)->lkey;
  auto told = device_->register_memory(domain, &memory_->told, sizeof(Told), IBV_ACCESS_REMOTE_READ,
                                       "memory");
  if (!told) return tl::unexpected(told.error());
  peer.told = std::move(*told);
  auto slot = device_->register_memory(domain, &memory_->slots[peer.id.value], sizeof(Slot),
                                       IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_REMOTE_WRITE, "memory");
  if (!slot) return tl::unexpected(slot.error());
  peer.slot = std::move(*slot);
  auto own = device_->register_memory(domain, peer.fetched.get(), sizeof *peer.fetched,
                                      IBV_ACCESS_LOCAL_WRITE, "memory");
  if (!own) return tl::unexpected(own.error());
  peer.own = std::move(*own);
  return open_halves(peer);
}

// Creates the halves that are missing or spent.
Result<void> VerbsEndpoint::open_halves(Peer& peer) {
  ibv_pd* const domain = peer.domain.get();
  const bool flushes = device_->limits().flush;
  if (peer.out.pair.get() == nullptr || (peer.out.pair.spent() && !attached_.has(peer.id))) {
    auto out = QueuePair::create(
        *device_, domain, sent_.get(),
        {options_.queue_depth, kInlineBytes, flushes, options_.patience, kBatchesMax, kInlineMost});
    if (!out) return tl::unexpected(out.error());
    peer.out.pair = std::move(*out);
  }
  if (peer.read.get() == nullptr || peer.read.spent()) {
    auto read = QueuePair::create(*device_, domain, fetched_.get(),
                                  {kReadDepth, 0, false, options_.patience});
    if (!read) return tl::unexpected(read.error());
    peer.read = std::move(*read);
  }
  return {};
}

// If halves connect only once, creates new ones and announces them under a new `life`. The peer
// then connects to them as to those of a restarted process. A grant to the old `life` is not used.
void VerbsEndpoint::renew(Peer& peer) {
  if (!open_halves(peer)) return;  // no room now; introduction() tries again
  peer.handshake = Handshake(random_word());
  peer.forget_reads();
}

// ---- Connecting ---------------------------------------------------------------------------------

Result<void> VerbsEndpoint::set_peers(const Reach& reach) {
  for_each(options_.peers - reach.peers - just(options_.self), [&](ReplicaId id) {
    if (writer_ == id) (void)close_grant();  // after a failure, close_peer() closes its half
    close_peer(*peers_[id.value]);
    options_.peers.remove(id);
  });
  Result<void> added;
  for_each(reach.peers - options_.peers, [&](ReplicaId id) {
    if (added) added = add_peer(id);
  });
  return added;
}

Result<void> VerbsEndpoint::add_peer(ReplicaId id) {
  std::unique_ptr<Peer>& peer = peers_[id.value];
  if (peer == nullptr) peer = std::make_unique<Peer>(id, life_);
  options_.peers.add(id);
  if (device_ == nullptr) return {};  // resume_on() opens it
  auto opened =
      grow_queue(*device_, *sent_, sent_entries(options_))
          .and_then([&] { return grow_queue(*device_, *fetched_, fetched_entries(options_)); })
          .and_then([&] { return open_peer(*peer); });
  if (opened) return {};
  close_peer(*peer);
  options_.peers.remove(id);
  return opened;
}

std::vector<std::byte> VerbsEndpoint::introduction(ReplicaId id, uint64_t now) {
  Peer* const peer = peer_of(id);
  if (peer == nullptr || peer->domain == nullptr) return {};
  if (peer->out.pair.spent() && !attached_.has(id)) renew(*peer);
  if (!peer->handshake.due(now)) return {};
  Introduction ours;
  ours.acquaintance = peer->handshake.say(now);
  ours.address = device_->address();
  ours.read_pair = peer->read.number();
  ours.write_pair = peer->out.pair.number();
  ours.ring = {reinterpret_cast<uint64_t>(own_ring_), peer->ring->rkey};
  ours.ring_bytes = ring_bytes_;
  ours.told = {reinterpret_cast<uint64_t>(&memory_->told), peer->told->rkey};
  ours.flushes = device_->limits().flush;
  return encode(ours);
}

Code VerbsEndpoint::meet(ReplicaId id, std::span<const std::byte> introduction) {
  Peer* const peer = peer_of(id);
  if (peer == nullptr || !options_.peers.has(id)) return Code::not_found;
  const auto theirs = decode_introduction(introduction);
  if (!theirs) return theirs.error().code;
  if (theirs->ring_bytes != ring_bytes_) return Code::invalid;
  if (device_ == nullptr) return Code::ok;  // like a lost introduction
  switch (peer->handshake.hear(theirs->acquaintance)) {
    case Handshake::Step::nothing: return Code::ok;
    case Handshake::Step::connect: return connect(*peer);
    case Handshake::Step::forget: break;
  }
  if (peer->read.spent()) {
    renew(*peer);
    (void)peer->handshake.hear(theirs->acquaintance);
  }
  // The data of an endpoint do not change while it has the same `life`, so they are stored only
  // here.
  peer->theirs = *theirs;
  peer->cell = {};
  peer->forget_reads();
  // The peer's grant has probably ended, and without appends no write would show that.
  if (attached_.has(id)) probe_grant(*peer);
  return Code::ok;
}

Code VerbsEndpoint::connect(Peer& peer) {
  if (peer.read.spent()) {
    renew(peer);
    return Code::ok;
  }
  const Code code = connect_for_reading(*device_, peer.read, peer.handshake, peer.theirs);
  if (code == Code::again) return Code::ok;
  if (code != Code::ok) return code;
  // The answer holds for every connection on this path. Adaptive routing makes it a no.
  peer.in_order = device_->software() ||
                  ::ibv_query_qp_data_in_order(peer.read.get(), IBV_WR_RDMA_WRITE, 0) == 1;
  // Reads under way are lost with the old connection.
  peer.forget_reads();
  ++counts_.sessions;
  return Code::ok;
}

// ---- As target ----------------------------------------------------------------------------------

// After this, all bytes that came in before are in memory. A loop that has failed, because its port
// was down or this process was paused, is created again.
Code VerbsEndpoint::flush_adapter() {
  if (loop_ != nullptr && !loop_->failed) return read_back();
  const auto opened = open_loop();
  return opened ? Code::ok : Code::io;
}

// The adapter completes this read only after the writes that came in before it.
Code VerbsEndpoint::read_back() {
  Loop& loop = *loop_;
  ibv_sge piece{reinterpret_cast<uint64_t>(&loop.word), sizeof loop.word, loop.own->lkey};
  ibv_send_wr request{};
  request.wr_id = work_id(options_.self, 0, ++loop_number_);
  request.sg_list = &piece;
  request.num_sge = 1;
  request.opcode = IBV_WR_RDMA_READ;
  request.send_flags = IBV_SEND_SIGNALED;
  request.wr.rdma.remote_addr = reinterpret_cast<uint64_t>(own_ring_);
  request.wr.rdma.rkey = loop.ring->rkey;
  ibv_send_wr* bad = nullptr;
  loop.done = false;
  loop.failed = ::ibv_post_send(loop.from.get(), &request, &bad) != 0;
  const uint64_t until_ns = monotonic_ns() + kLoopPatience_ns;
  while (!loop.done && !loop.failed) {
    const bool late = monotonic_ns() > until_ns;  // read before the last look at completions
    reap_reads();
    loop.failed = loop.failed || (late && !loop.done);
  }
  return loop.failed ? Code::io : Code::ok;
}

void VerbsEndpoint::loop_done(const ibv_wc& wc) const {
  // Ignores the completion of a loop that was replaced since.
  if (loop_ == nullptr || number_of_work(wc.wr_id) != loop_number_) return;
  (wc.status == IBV_WC_SUCCESS ? loop_->done : loop_->failed) = true;
}

Code VerbsEndpoint::close_grant() {
  store_word(memory_->told.access.granted, 0);
  service_.open = false;  // also if the rest fails, because the caller may then drop the half
  if (writer_ == ReplicaId{}) return Code::ok;
  QueuePair& in = peer_of(writer_)->in;
  if (in.get() == nullptr) return Code::ok;  // an earlier call closed it, and failed later
  // Takes the rights away first, so that the writer is told at once. If this fails, it does no
  // harm: the half itself is closed next.
  (void)in.refuse();
  if (const Code code = in.discard(); code != Code::ok) return code;
  in = QueuePair{};
  end_service();
  return Code::ok;
}

// All bytes that may not be persistent yet lie in the window that the writer has announced.
Code VerbsEndpoint::persist_what_was_written() {
  CAISSON_INVARIANT(writer_ == ReplicaId{} || peer_of(writer_)->in.get() == nullptr,
                    "the ring is persisted only after its writer's connection is closed (P2)");
  uint64_t generation = 0;
  Offset low, high;
  const WindowCell& cell = memory_->slots[writer_.value].window;
  const bool all =
      !revoked_once_ || !window(cell, generation, low, high) || high - low >= ring_bytes_;
  revoked_once_ = true;
  if (all && writer_ != ReplicaId{}) region_.expect_stores_from(Offset{0});
  if (all) return region_.persist_ring(Offset{0}, ring_bytes_);
  return generation == generation_ ? region_.persist_ring(low, high - low) : Code::ok;
}

Code VerbsEndpoint::revoke_all() {
  // A seal also ends the writes of the sealed node itself (P1).
  for_each(attached_, [&](ReplicaId id) { detach(id); });
  fence_stores();
  own_steps_ = {};  // of an ended term: must not be counted in a later one
  claims_.revoke();
  if (claims_.stuck()) return Code::io;

  if (device_ == nullptr) return Code::io;
  if (const Code code = close_grant(); code != Code::ok) return code;
  if (const Code code = flush_adapter(); code != Code::ok) return code;
  const bool written = writer_ != ReplicaId{} || !revoked_once_;
  const Code persisted = written ? persist_what_was_written() : Code::ok;
  region_.expect_stores_from(pmem::kNoStores);
  writer_ = ReplicaId{};
  return persisted;
}

Result<QueuePair> VerbsEndpoint::half_for_grant(Peer& peer) {
  if (peer.spare.get() != nullptr) return std::exchange(peer.spare, {});
  return QueuePair::create(*device_, peer.domain.get(), served_.get(),
                           {kBatchesMax, sizeof(Flushed), false, options_.patience, kBatchesMax});
}

void VerbsEndpoint::prepare_grants() {
  for (const auto& peer : peers_) {
    if (peer == nullptr || peer->domain == nullptr || peer->spare.get() != nullptr) continue;
    auto half = half_for_grant(*peer);
    if (half && half->prepare(writer_access_) == Code::ok) peer->spare = std::move(*half);
  }
}

Result<Grant> VerbsEndpoint::grant(ReplicaId writer, Term term) {
  Peer* const peer = peer_of(writer);
  if (peer == nullptr) return fail(Code::invalid, "a grant needs another replica to write");
  if (writer_ != ReplicaId{}) {
    return fail(Code::internal, "a grant is open; it has to be revoked first (P4)");
  }
  if (!peer->handshake.is_connected()) {
    return fail(Code::not_yet,
                formatted("replica {} and this one have not connected to each other yet", writer));
  }
  if (device_->paths().find(peer->theirs.address) != Code::ok) {
    return fail(
        Code::not_yet,
        formatted("the adapter of replica {} has not been found on the network yet", writer));
  }
  ++generation_;
  // Each grant has a half of its own, so packets that are still on the wire for an earlier grant
  // reach nothing.
  auto in = half_for_grant(*peer);
  if (!in) return tl::unexpected(in.error());
  const Method method = method_toward(method_, peer->theirs.flushes, options_.past_caches);
  const auto psn = static_cast<uint32_t>(random_word()) & kPsnMask;
  const Remote remote{peer->theirs.address, peer->theirs.write_pair};
  Code code = in->listen(remote, psn, writer_access_);
  for (uint32_t i = 0; code == Code::ok && i < kBatchesMax; ++i) {
    if (!await_batch(*in)) code = Code::io;
  }
  if (code == Code::ok) code = in->speak(0);  // refuse() works only in this state
  if (code != Code::ok) {
    return fail(code, formatted("{} cannot listen to replica {}", device_->name(), writer));
  }
  CAISSON_INVARIANT(peer->in.get() == nullptr,
                    "a writer gets a new connection only after its old one is closed (P4)");
  peer->in = std::move(*in);
  // The window is empty until the writer announces one.
  memory_->slots[writer.value] = {{}, window_cell(generation_, Offset{0}, Offset{0})};
  VerbsGrant blob;
  blob.life = peer->handshake.own_life();
  blob.to_life = peer->handshake.peer_life();
  blob.pair = peer->in.number();
  blob.psn = psn;
  blob.slot = {reinterpret_cast<uint64_t>(&memory_->slots[writer.value]), peer->slot->rkey};
  blob.method = method;
  Grant grant;
  grant.term = term;
  grant.generation = generation_;
  grant.blob = encode(blob);
  writer_ = writer;
  service_ = {};
  service_.open = true;
  service_.flushes = method == Method::target_flush;
  region_.expect_stores_from(Offset{0});  // until the first mark tells where the writer is
  store_word(memory_->told.access.granted, grant.generation);
  return grant;
}

void VerbsEndpoint::publish(const TargetCell& cell) { verbs::publish(memory_->told, cell); }

void VerbsEndpoint::publish_promise(Term promised, uint64_t birth) {
  verbs::publish(memory_->told, promised, birth);
  pmem::full_fence();  // one-sided readers see the promise before the reply to the seal (P19)
}

CommitCell VerbsEndpoint::commit_cell(ReplicaId writer) const {
  if (writer.value > kReplicaIdMax) return {};
  return read_commit(memory_->slots[writer.value].commit);
}

}  // namespace caisson::transport::verbs
