// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/mirror_model.hpp"

#include <algorithm>
#include <deque>

#include "base/text.hpp"
#include "core/feed/feed.hpp"
#include "core/feed/tree.hpp"

namespace caisson::bench {

namespace {

// The headers of Ethernet, IP and TCP in a packet of 9,000 bytes, and those of TLS in a record.
constexpr double kWireBytesPerByte = 9014.0 / 8948 * 16406 / 16384;
constexpr uint64_t kHandshakeHops = 6;  // of TCP, TLS and the greeting
constexpr uint64_t kFullBuffersLookNs = 1'000'000;

feed::Frame frame_in(const std::string& bytes) {
  return feed::frame_at(feed::bytes_in(bytes)).value();
}

}  // namespace

// A connection.
struct MirrorModel::Wire {
  size_t mirror = 0;
  size_t way = 0;  // its place among the sources of that mirror
  size_t source = 0;
  bool wanted = true;  // by the mirror
  std::unique_ptr<feed::Feed> feed{};
  uint64_t full_until_ns = 0;  // the socket takes one frame beyond that which is being sent
  std::deque<std::string> arrived{};
};

struct MirrorModel::Host {
  std::shared_ptr<ModelSource> source;
  Copier* copier = nullptr;  // null: it is a member
  Life life = Life::runs;
  uint64_t link_free_ns = 0;
  uint64_t turn_ns = UINT64_MAX;
  std::vector<std::shared_ptr<Wire>> fed{};
};

class MirrorModel::Copier final : public ModelSource, private feed::Wires {
 public:
  Copier(MirrorModel& model, size_t self, std::vector<size_t> sources,
         std::unique_ptr<mirror::MemoryRing> ring)
      : model_(model),
        self_(self),
        sources_(std::move(sources)),
        wires_(sources_.size()),
        ring_(std::move(ring)),
        store(kModelLog, ring_->data(), model.options_.ring_bytes),
        upstream(options(), store, roster(), *this) {}

  const log::LogState& state() const override { return store.state(); }
  Result<void> serves() const override {
    if (!upstream.stopped()) return {};
    return fail(Code::closed, upstream.stopped()->message);
  }
  feed::News news() const override { return upstream.news(); }
  uint64_t news_mark() const override { return upstream.news_mark(); }
  bool leads() const override { return false; }

  uint64_t turn(uint64_t now_ns) {
    for (const auto& wire : std::vector(wires_)) {
      for (; wire && wire->wanted && !wire->arrived.empty(); wire->arrived.pop_front()) {
        upstream.on_bytes(wire->way, now_ns);
        if (!upstream.on_frame(wire->way, frame_in(wire->arrived.front()), now_ns)) break;
      }
    }
    return upstream.poll(now_ns);
  }
  void lose_all() {
    for (const auto& wire : wires_) {
      if (wire) model_.lose(wire);
    }
  }

 private:
  feed::UpstreamOptions options() const {
    feed::UpstreamOptions made{formatted("host-{}", self_), kModelLog.log, name(), {}};
    for (const size_t source : sources_) made.sources.push_back(formatted("host-{}", source));
    return made;
  }
  void dial(size_t way) override {
    model_.connect(wires_[way] = std::make_shared<Wire>(Wire{self_, way, sources_[way]}));
  }
  void send(size_t way, const std::string& frame) override {
    model_.transmit(self_, frame.size(), [&model = model_, wire = wires_[way], frame] {
      if (wire->feed == nullptr) return;
      if (!wire->feed->take(frame_in(frame), model.now_ns_)) model.lose(wire);
      model.wake(wire->source, model.now_ns_);
    });
  }
  void hang_up(size_t way) override {
    if (const auto wire = std::exchange(wires_[way], nullptr)) wire->wanted = false;
  }

  MirrorModel& model_;
  const size_t self_;
  const std::vector<size_t> sources_;
  std::vector<std::shared_ptr<Wire>> wires_;
  const std::unique_ptr<mirror::MemoryRing> ring_;

 public:
  feed::MirrorRing store;
  feed::Upstream upstream;
};

MirrorModel::MirrorModel(const ModelOptions& options) : options_(options) {}
MirrorModel::~MirrorModel() = default;

Result<std::unique_ptr<MirrorModel>> MirrorModel::make(const ModelOptions& options) {
  std::unique_ptr<MirrorModel> model(new MirrorModel(options));
  for (size_t host = 0; host < options.mirrors + options.members; ++host) {
    const bool is_member = host >= options.mirrors;
    auto ring =
        mirror::MemoryRing::make(is_member ? options.member_ring_bytes : options.ring_bytes);
    if (!ring) return tl::unexpected(ring.error());
    if (is_member) {
      model->hosts_.push_back(
          {std::make_unique<ModelMember>(std::move(*ring), options.member_ring_bytes)});
      continue;
    }
    std::vector<size_t> sources = feed::ancestors_of(host, options.fan_out);
    if (options.cycle && host == 0) sources = {options.mirrors - 1};
    for (size_t i = 0; i < options.members; ++i)
      sources.push_back(model->host_of_member((host + i) % options.members));
    auto copier = std::make_unique<Copier>(*model, host, std::move(sources), std::move(*ring));
    Copier* const same = copier.get();
    model->hosts_.push_back({std::move(copier), same});
    model->wake(host, model->now_ns_);
  }
  return model;
}

ModelMember& MirrorModel::member(size_t index) {
  return dynamic_cast<ModelMember&>(*hosts_.at(host_of_member(index)).source);
}

feed::MirrorRing& MirrorModel::store(size_t mirror) { return hosts_.at(mirror).copier->store; }

monitoring::MirroredLogStatus MirrorModel::status(size_t mirror) const {
  monitoring::MirroredLogStatus status;
  hosts_.at(mirror).copier->upstream.describe(status);
  return status;
}

void MirrorModel::run_for(uint64_t ns) {
  const uint64_t end_ns = now_ns_ + ns;
  for (size_t member = 0; member < options_.members; ++member)
    wake(host_of_member(member), now_ns_);
  while (!events_.empty() && events_.begin()->first <= end_ns) {
    const auto event = events_.extract(events_.begin());
    now_ns_ = std::max(now_ns_, event.key());
    event.mapped()();
  }
  now_ns_ = end_ns;
}

void MirrorModel::set_life(size_t index, Life life) {
  Host& host = hosts_.at(index);
  const Life before = std::exchange(host.life, life);
  if (life == Life::runs) {
    if (before != life && host.copier != nullptr) host.copier->lose_all();
    return wake(index, now_ns_);
  }
  for (const auto& wire : std::exchange(host.fed, {})) {
    wire->feed.reset();
    if (life == Life::refuses) lose(wire);
  }
}

void MirrorModel::wake(size_t host, uint64_t ns) {
  if (ns >= hosts_[host].turn_ns) return;
  hosts_[host].turn_ns = ns;
  at(ns, [this, host, ns] {
    if (hosts_[host].turn_ns == ns) turn(host);
  });
}

void MirrorModel::turn(size_t index) {
  Host& host = hosts_[index];
  host.turn_ns = UINT64_MAX;
  if (host.life != Life::runs) return;
  uint64_t due_ns = host.copier != nullptr ? host.copier->turn(now_ns_) : UINT64_MAX;
  std::erase_if(host.fed, [&](const auto& wire) {
    const bool abandoned = wire->feed->abandoned(now_ns_);
    if (abandoned) lose(wire);
    return abandoned || !wire->wanted;
  });
  for (const auto& wire : host.fed) due_ns = std::min(due_ns, feed(index, wire));
  wake(index, std::max(due_ns, now_ns_ + 1));
}

// Returns when to feed it again.
uint64_t MirrorModel::feed(size_t host, const std::shared_ptr<Wire>& wire) {
  // A mirror that takes nothing fills the buffers of its connection.
  if (wire->arrived.size() > 1) return now_ns_ + kFullBuffersLookNs;
  while (wire->full_until_ns <= now_ns_) {
    const feed::Bytes frame = wire->feed->next(now_ns_);
    if (frame.empty()) return wire->feed->due_ns();
    std::string bytes(reinterpret_cast<const char*>(frame.data()), frame.size());
    wire->full_until_ns =
        transmit(host, frame.size(), [this, wire, bytes = std::move(bytes)]() mutable {
          if (wire->feed == nullptr || hosts_[wire->mirror].life != Life::runs) return;
          wire->arrived.push_back(std::move(bytes));
          wake(wire->mirror, now_ns_);
        });
  }
  return wire->full_until_ns;
}

uint64_t MirrorModel::transmit(size_t index, size_t bytes, std::function<void()> arrival) {
  Host& host = hosts_[index];
  const double rate = options_.link_bytes_per_s * (host.copier != nullptr ? 1 : 2);
  const uint64_t begins_ns = std::max(now_ns_, host.link_free_ns);
  host.link_free_ns = begins_ns + static_cast<uint64_t>(static_cast<double>(bytes) *
                                                        kWireBytesPerByte / rate * 1e9);
  at(host.link_free_ns + options_.latency_ns, std::move(arrival));
  return begins_ns;
}

void MirrorModel::connect(const std::shared_ptr<Wire>& wire) {
  constexpr uint64_t kDialGivenUpNs = 5'000'000'000;
  at(now_ns_ + kHandshakeHops * options_.latency_ns, [this, wire] {
    Host& source = hosts_[wire->source];
    if (!wire->wanted || hosts_[wire->mirror].life != Life::runs) return;
    if (source.life != Life::runs) {
      return at(now_ns_ + (source.life == Life::silent ? kDialGivenUpNs : 0),
                [this, wire] { lose(wire); });
    }
    const auto find = [&source](uint64_t) { return source.source; };
    wire->feed = std::make_unique<feed::Feed>(find, now_ns_);
    source.fed.push_back(wire);
    hosts_[wire->mirror].copier->upstream.on_connected(wire->way, now_ns_);
    wake(wire->mirror, now_ns_);
  });
}

// Tells the mirror that this connection has ended.
void MirrorModel::lose(const std::shared_ptr<Wire>& wire) {
  at(now_ns_ + options_.latency_ns, [this, wire] {
    const Host& mirror = hosts_[wire->mirror];
    if (!wire->wanted || mirror.life != Life::runs) return;
    mirror.copier->upstream.on_lost(wire->way, {Code::closed, "it has hung up"}, now_ns_);
    wake(wire->mirror, now_ns_);
  });
}

}  // namespace caisson::bench
