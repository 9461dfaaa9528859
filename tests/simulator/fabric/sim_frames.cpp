// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/fabric/sim_frames.hpp"

#include <optional>
#include <stdexcept>

#include "transport/message/message_endpoint.hpp"
#include "transport/message/message_heartbeats.hpp"

namespace caisson::transport::sim {

namespace {

constexpr uint64_t kWaitStepNs = 2'000;
constexpr uint64_t kFrameBeatPauseNs = 25'000;
constexpr uint64_t kHeldRetryNs = 100'000;

void expect_opened(const Result<void>& opened) {
  if (!opened) throw std::runtime_error(opened.error().message);
}

}  // namespace

class SimFrames::Datagrams final : public message::Carrier {
 public:
  Datagrams(SimFrames& network, ReplicaId id) : network_(network), id_(id) {}

  uint64_t address() const override { return id_.value; }
  size_t frame_bytes_max() const override { return network_.fabric_.options_.frame_bytes; }
  std::byte* reserve(message::Destination to, size_t frame_bytes) override {
    if (frame_bytes > frame_bytes_max()) throw std::runtime_error("a frame exceeds the MTU");
    return unsent_.emplace_back(to.node, Frame(frame_bytes)).second.data();
  }
  void flush() override {
    for (auto& [to, frame] : std::exchange(unsent_, {})) network_.send(id_, to, std::move(frame));
  }
  size_t receive(std::span<message::Bytes, message::kBurstFrames> out) override {
    Queue& queue = network_.arriving_[id_.value];
    size_t count = 0;
    while (count < out.size() && !queue.empty() && queue.begin()->first <= network_.now_ns()) {
      Parcel parcel = std::move(queue.extract(queue.begin()).mapped());
      if (network_.fabric_.link(parcel.from, id_).hold != SimFabric::kNothingHeld) {
        queue.emplace(network_.now_ns() + kHeldRetryNs, std::move(parcel));
        continue;
      }
      out[count] = lent_[count] = std::move(parcel.bytes);
      ++count;
    }
    return count;
  }

 private:
  SimFrames& network_;
  const ReplicaId id_;
  std::vector<std::pair<ReplicaId, Frame>> unsent_;
  std::array<Frame, message::kBurstFrames> lent_;
};

// The poller of one process, with its carriers. Its endpoint and its heartbeats own it.
struct SimFrames::Process {
  Process(SimFrames& network, ReplicaId id)
      : carrier(network.open_carrier(id, Traffic::entries)), dispatcher(*carrier, network) {
    if (!carrier->ordered()) return;
    beats_carrier = network.open_carrier(id, Traffic::beats);
    beats.emplace(*beats_carrier, static_cast<message::Platform&>(network));
  }
  uint32_t serve() {
    if (beats) beats->serve();
    return dispatcher.serve();
  }

  const std::unique_ptr<message::Carrier> carrier;
  message::Dispatcher dispatcher;
  // Ordered heartbeats have connections of their own.
  std::unique_ptr<message::Carrier> beats_carrier;
  std::optional<message::Dispatcher> beats;
  std::array<Introducible*, 2> parts{};
  std::map<ReplicaId, Offset> unanswered;  // for each attached target
  // Gets the next bytes that are stored and not sent yet, and is then forgotten.
  std::function<void(Offset at, uint64_t bytes)> spoil;
};

class SimFrames::LentRing final : public message::OwnRing {
 public:
  LentRing(pmem::Region& region, std::unique_ptr<Endpoint> claims, std::shared_ptr<Process> process)
      : region_(region), claims_(std::move(claims)), process_(std::move(process)) {}

  pmem::Region& region() override { return region_; }
  std::byte* claim(Offset at, size_t bytes) override { return claims_->claim(at, bytes); }
  bool revoke_claims() override {
    claims_->revoke_claims();
    return true;
  }

 private:
  pmem::Region& region_;
  const std::unique_ptr<Endpoint> claims_;
  const std::shared_ptr<Process> process_;  // held here, because the ring ends last in an endpoint
};

// Notes from where on the endpoint may still read its ring, and which bytes it has not sent yet.
class SimFrames::WatchedEndpoint final : public message::MessageEndpoint {
 public:
  WatchedEndpoint(Process& process, std::unique_ptr<LentRing> ring,
                  const message::MessageOptions& options)
      : MessageEndpoint(process.dispatcher, std::move(ring), options), process_(process) {
    process.parts[0] = this;
  }
  ~WatchedEndpoint() override { process_.parts[0] = nullptr; }

  Code attach(ReplicaId target, const Grant& grant, Offset from) override {
    const Code code = MessageEndpoint::attach(target, grant, from);
    if (code == Code::ok) process_.unanswered[target] = from;
    return code;
  }
  void detach(ReplicaId target) override {
    MessageEndpoint::detach(target);
    process_.unanswered.erase(target);
  }
  void fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) override {
    MessageEndpoint::fan_out(targets, at, source, n);
    unsent_ = std::min(unsent_, at);
  }
  void complete_through(ReplicaSet targets, bool own, Offset end) override {
    const Offset first = own ? std::exchange(unsent_, kNothingUnsent) : kNothingUnsent;
    if (process_.spoil && first < end && !targets.empty())
      std::exchange(process_.spoil, nullptr)(first, end - first);
    MessageEndpoint::complete_through(targets, own, end);
  }
  size_t poll(std::span<Completion> out) override {
    const size_t count = MessageEndpoint::poll(out);
    for (const Completion& done : out.first(count)) {
      if (process_.unanswered.contains(done.target))
        process_.unanswered[done.target] = done.persisted_through;
    }
    return count;
  }

 private:
  static constexpr Offset kNothingUnsent{UINT64_MAX};
  Process& process_;
  Offset unsent_ = kNothingUnsent;
};

class SimFrames::OwnedHeartbeats final : public Heartbeats {
 public:
  OwnedHeartbeats(std::shared_ptr<Process> process, const message::MessageOptions& options)
      : process_(std::move(process)),
        beats_(process_->beats ? *process_->beats : process_->dispatcher, options,
               kFrameBeatPauseNs) {
    expect_opened(beats_.open());
    process_->parts[1] = &beats_;
  }
  ~OwnedHeartbeats() override { process_->parts[1] = nullptr; }
  void beat() override { beats_.beat(); }
  Beat read(ReplicaId peer) const override { return beats_.read(peer); }

 private:
  const std::shared_ptr<Process> process_;
  message::MessageHeartbeats beats_;
};

ReplicaSet SimFrames::nodes() const {
  ReplicaSet all;
  for (const SimFabric::Node& node : fabric_.nodes_) {
    if (node.region != nullptr) all.add(node.id);
  }
  return all;
}

std::unique_ptr<message::Carrier> SimFrames::open_carrier(ReplicaId id, Traffic traffic) {
  if (fabric_.options_.ordered) return streams_.open(id, traffic);
  return std::make_unique<Datagrams>(*this, id);
}

std::unique_ptr<Endpoint> SimFrames::open_endpoint(ReplicaId id, std::unique_ptr<Endpoint> claims) {
  const auto process = std::make_shared<Process>(*this, id);
  processes_[id.value] = process;
  const SimFabric::Node& node = fabric_.node(id);
  node.region->forget_stores();
  pmem::Region& region = node.loaded != nullptr ? *node.loaded : *node.region;
  auto endpoint = std::make_unique<WatchedEndpoint>(
      *process, std::make_unique<LentRing>(region, std::move(claims), process),
      message::MessageOptions{.self = id,
                              .peers = nodes(),
                              .round_trip_ns = kFramesRoundTripNs,
                              .encrypts = !without_encryption.has(id)});
  expect_opened(endpoint->open());
  return endpoint;
}

std::unique_ptr<Heartbeats> SimFrames::open_heartbeats(ReplicaId id) {
  return std::make_unique<OwnedHeartbeats>(
      running(id), message::MessageOptions{id, nodes(), kFramesRoundTripNs});
}

std::shared_ptr<SimFrames::Process> SimFrames::running(ReplicaId id) const {
  return fabric_.node(id).alive ? processes_[id.value].lock() : nullptr;
}

uint32_t SimFrames::serve(ReplicaId id) {
  const auto process = running(id);
  if (process == nullptr) return 0;
  for (Queue& queue = introductions_[id.value]; !queue.empty() && queue.begin()->first <= now_ns();
       queue.erase(queue.begin())) {
    const Parcel& parcel = queue.begin()->second;
    if (Introducible* const part = process->parts[parcel.part])
      (void)part->meet(parcel.from, parcel.bytes);
  }
  for_each(nodes() - just(id), [&](ReplicaId to) {
    for (size_t part = 0; part < process->parts.size() && process->parts[part] != nullptr; ++part) {
      const Frame said = process->parts[part]->introduction(to, now_ns());
      if (!said.empty()) travel(introductions_[to.value], now_ns(), {id, part, said});
    }
  });
  return process->serve();
}

void SimFrames::serve_beats(ReplicaId id) {
  if (const auto process = running(id); process != nullptr && process->beats)
    process->beats->serve();
}

Offset SimFrames::on_its_way(ReplicaId from) const {
  Offset first{UINT64_MAX};
  if (const auto process = running(from)) {
    for (const auto& [target, at] : process->unanswered) first = std::min(first, at);
  }
  return first;
}

bool SimFrames::flip_unsent_bit(ReplicaId id, uint64_t salt) {
  const auto process = running(id);
  if (process == nullptr) return false;
  process->spoil = [this, id, salt](Offset at, uint64_t bytes) {
    flip(id, at + salt / 8 % bytes, static_cast<unsigned>(salt % 8));
  };
  return true;
}

void SimFrames::flip(ReplicaId id, Offset at, unsigned bit) {
  const SimFabric::Node& node = fabric_.node(id);
  if (node.loaded == nullptr) return node.region->flip_ring_bit(at, bit);
  node.loaded->ring_data()[at.value % node.loaded->geometry().ring_bytes] ^= std::byte{1} << bit;
}

bool SimFrames::draw(std::span<std::byte> out) {
  for (std::byte& byte : out) byte = static_cast<std::byte>(fabric_.random_.next());
  return true;
}

void SimFrames::pause() {
  waited_ns_ += kWaitStepNs;
  for_each(nodes(), [&](ReplicaId id) {
    if (const auto process = running(id); process != nullptr && turns(id)) process->serve();
  });
}

void SimFrames::send(ReplicaId from, ReplicaId to, Frame frame) {
  const SimOptions& options = fabric_.options_;
  ++fabric_.counters_.events;
  fabric_.trace(now_ns() ^ frame.size() << 40);
  if ((tap && !tap(to, frame)) || !fabric_.passes(from, to) || running(to) == nullptr) return;
  uint64_t& free_ns = wire_free_ns_[to.value];
  if (free_ns > now_ns() + options.frame_queue_ns_max) return;  // the switch has no room
  free_ns = std::max(free_ns, now_ns()) + frame.size() * 8 / options.frame_gbit_per_s;
  if (fabric_.random_.permille(options.frame_flip_permille)) {
    frame[fabric_.random_.below(frame.size())] ^= std::byte{4};
  }
  travel(arriving_[to.value], free_ns, {from, 0, std::move(frame)});
}

void SimFrames::travel(Queue& queue, uint64_t leaves_ns, const Parcel& parcel) {
  const SimOptions& options = fabric_.options_;
  if (fabric_.random_.permille(options.frame_loss_permille)) return;
  const int copies = fabric_.random_.permille(options.duplicate_permille) ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    queue.emplace(leaves_ns + options.frame_ns + fabric_.delay(options.land_ns_max, parcel.from),
                  parcel);
  }
}

}  // namespace caisson::transport::sim
