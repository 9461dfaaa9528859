// SPDX-License-Identifier: BSD-3-Clause
// The message fabric on TCP (R55). Each poller has a carrier. The heartbeats have one more, so that
// they never wait behind entries. The first poller serves that one, too.
#include <utility>

#include "core/config/sites.hpp"
#include "core/engine/fabrics/message_fabric.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/threads/clock.hpp"
#include "transport/message/message_heartbeats.hpp"
#include "transport/message/system_platform.hpp"
#include "transport/tcp/tcp_carrier.hpp"

namespace caisson::engine {

namespace {

using transport::tcp::TcpCarrier;

constexpr uint32_t kBeatsEnd = links::kSocketEndMax;
constexpr uint64_t kBeatsInASilence = 6;

transport::message::MessageOptions tcp_options_of(const EngineOptions& node) {
  transport::message::MessageOptions options{node.replica, others_of(node),
                                             node.round_trip_us * 1000};
  for_each(config::far_peers_of(node), [&](ReplicaId peer) {
    options.far_round_trip_ns[peer.value] = config::round_trip_us_to(node, peer) * 1000;
  });
  return options;
}

// A carrier with its dispatcher.
class TcpSeat final : public transport::message::SystemPlatform {
 public:
  TcpSeat(const FabricSetup& setup, uint32_t end)
      : carrier_(setup.options.replica, end,
                 [dial = setup.dial, end](transport::message::Destination to) {
                   if (to.address <= links::kSocketEndMax)
                     dial(to.node, {end, static_cast<uint32_t>(to.address)});
                 }),
        dispatcher_(end == kBeatsEnd ? carrier_ : fault_hooks().carrier(carrier_), *this) {}

  TcpCarrier& carrier() { return carrier_; }
  transport::message::Dispatcher& dispatcher() { return dispatcher_; }
  void also_await(TcpCarrier& other) { awaited_.push_back(&other); }

  bool await(int bell, uint64_t ns) {
    return TcpCarrier::await_sockets(awaited_, bell, ns, polled_);
  }
  std::span<TcpCarrier* const> awaited() const { return awaited_; }
  // The poller waits for the sockets between its turns, so a turn needs no look at them.
  void note_waits() { waits_ = true; }
  void look() {
    if (!waits_) await(-1, 0);
  }

  uint64_t now_ns() override { return clock_.now_ns(); }
  void pause() override { await(-1, kAnswerStepNs); }

 private:
  static constexpr uint64_t kAnswerStepNs = 200'000;

  const threads::FastClock& clock_ = threads::FastClock::instance();
  TcpCarrier carrier_;
  transport::message::Dispatcher dispatcher_;
  std::vector<TcpCarrier*> awaited_{&carrier_};
  std::vector<pollfd> polled_;
  bool waits_ = false;
};

class TcpFabric final : public Fabric {
 public:
  explicit TcpFabric(const FabricSetup& with)
      : Fabric(with), options_(tcp_options_of(with.options)), beats_(with, kBeatsEnd) {
    for (uint32_t i = 0; i < with.placement.seats.size(); ++i) {
      seats_.push_back(std::make_unique<TcpSeat>(with, i));
      seats_.back()->dispatcher().while_waiting = [this, i] { beat_only(i); };
    }
    seats_.front()->also_await(beats_.carrier());
  }

  Result<void> start() {
    auto beats = std::make_unique<transport::message::MessageHeartbeats>(
        beats_.dispatcher(), options_, setup().options.suspect_after_us * 1000 / kBeatsInASilence);
    if (auto opened = beats->open(); !opened) return opened;
    own_beats_ = beats.get();
    adopt(std::move(beats));
    return {};
  }

  Result<RegionAccess> connect(const LogOptions& /*log*/, pmem::FileRegion& region,
                               uint32_t poller) override {
    if (region.persistence() == Persistence::none) return keeps_nothing(region);
    return connect_by_frames(seats_.at(poller)->dispatcher(), options_, region, region);
  }
  Result<RegionAccess> connect_disk(pmem::DiskRegion& region, pmem::DiskFile& disk,
                                    uint32_t poller) override {
    return connect_by_frames(seats_.at(poller)->dispatcher(), options_, region, disk.file(), &disk);
  }

  uint32_t serve(uint32_t poller) override {
    seats_[poller]->look();
    if (poller == 0) beats_.dispatcher().serve();
    return seats_[poller]->dispatcher().serve();
  }
  bool await_news(uint32_t poller, int bell, uint64_t ns) override {
    seats_[poller]->note_waits();
    return seats_[poller]->await(bell, ns);
  }
  void gather(uint32_t poller) override {
    seats_[poller]->dispatcher().look_at_clock();
    // A socket may have got room.
    for (TcpCarrier* const carrier : seats_[poller]->awaited()) carrier->flush();
    seats_[poller]->dispatcher().gather();
  }
  void send(uint32_t poller) override { seats_[poller]->dispatcher().send(); }
  uint64_t pause_ns(uint32_t poller) override {
    if (std::ranges::any_of(seats_[poller]->awaited(), &TcpCarrier::has_news)) return 0;
    if (seats_.size() > 1) return UINT64_MAX;  // the heartbeat may be waiting for another poller
    return own_beats_->due_ns() - std::min(own_beats_->due_ns(), beats_.now_ns());
  }
  void join(uint32_t poller, const Crew::Task& task) override {
    seats_[poller]->note_waits();
    for (TcpCarrier* const carrier : seats_[poller]->awaited()) carrier->join(task);
  }
  void note(uint32_t poller, SocketEvents events) override {
    for (TcpCarrier* const carrier : seats_[poller]->awaited()) carrier->note(events);
  }
  void beat_only(uint32_t poller) override {
    if (poller == 0) {
      beats_.await(-1, 0);
      beats_.dispatcher().serve();
    }
    Fabric::beat_only(poller);
  }
  bool can_reach(ReplicaId /*peer*/, bool /*far*/) const override { return true; }
  void set_peers(uint32_t poller, const transport::Reach& reach) override {
    for (TcpCarrier* const carrier : seats_[poller]->awaited()) carrier->keep_only(reach.peers);
  }
  bool reaches_machine(uint32_t poller, ReplicaId peer) override {
    if (poller == 0) unreached_[peer.value] = !beats_.carrier().reaches_machine(peer);
    return !unreached_[peer.value];
  }
  void hang_up(uint32_t poller, ReplicaId peer) override {
    seats_[poller]->carrier().hang_up(peer);
    if (poller == 0) beats_.carrier().hang_up(peer);
  }
  void take_socket(ReplicaId peer, links::SocketEnds ends,
                   std::unique_ptr<transport::OpenSocket> socket) override {
    const bool of_beats = ends.here == kBeatsEnd;
    if (!of_beats && ends.here >= seats_.size()) return;  // meant for an earlier process
    (of_beats ? beats_ : *seats_[ends.here])
        .carrier()
        .deliver({peer, ends.there}, std::move(socket));
    setup().wake(of_beats ? 0 : ends.here);
  }

 private:
  void look(bool /*at_home*/) override {}
  void free_adapter() override {
    beats_.carrier().close();
    for (const auto& seat : seats_) seat->carrier().close();
  }

  const transport::message::MessageOptions options_;
  TcpSeat beats_;
  std::array<std::atomic<bool>, kReplicaIdMax + 1> unreached_{};  // at the first poller's last look
  const transport::message::MessageHeartbeats* own_beats_ = nullptr;
  std::vector<std::unique_ptr<TcpSeat>> seats_;  // one for each poller
};

Result<threads::AdapterSite> tcp_site(const EngineOptions& /*options*/,
                                      const threads::Topology& /*topology*/) {
  return threads::AdapterSite{};
}

Result<std::unique_ptr<Fabric>> open_tcp(const FabricSetup& setup) {
  auto fabric = std::make_unique<TcpFabric>(setup);
  if (const auto started = fabric->start(); !started) return tl::unexpected(started.error());
  return fabric;
}

}  // namespace

const FabricType kTcpFabric{tcp_site, open_tcp, stuck_by_memory};

}  // namespace caisson::engine
