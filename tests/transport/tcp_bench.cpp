// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include <stdexcept>

#include "tests/pmem/scratch.hpp"
#include "tests/transport/bench_region.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "tests/transport/loopback_pair.hpp"
#include "transport/message/message_endpoint.hpp"
#include "transport/message/system_platform.hpp"
#include "transport/mixed_endpoint.hpp"
#include "transport/shm/shm_endpoint.hpp"
#include "transport/tcp/tcp_carrier.hpp"

namespace caisson::transport::testing {

namespace {

// Three endpoints of one thread, on loopback. While one waits, the others serve.
class TcpBench final : public FabricBench, private message::SystemPlatform {
 public:
  // The replicas of `site` reach each other by shared memory.
  explicit TcpBench(bool on_disks, ReplicaSet site = {})
      : on_disks_(on_disks), site_(site), directory_(on_disks) {
    for (const ReplicaId id : {kA, kB, kC})
      must(pmem::FileRegion::create(path(id), pmem::testing::small_region(kRingBytes)));
    for (const ReplicaId id : {kA, kB, kC}) open(id);
    connect();
  }

  Endpoint& endpoint(ReplicaId id) override { return *node(id)->endpoint; }
  const std::byte* ring_data(ReplicaId id) override { return node(id)->region->ring_data(); }
  void store_own(ReplicaId id, Offset at, std::span<const std::byte> bytes) override {
    node(id)->region->store_ring(at, bytes.data(), bytes.size());
    EXPECT_EQ(node(id)->region->persist_ring(at, bytes.size()), Code::ok);
  }
  void store_claimed(ReplicaId /*id*/, std::byte* at, std::span<const std::byte> bytes) override {
    std::ranges::copy(bytes, at);
  }
  void restart(ReplicaId id) override {
    node(id).reset();
    open(id);
    connect();
  }
  void pass() override {
    for (const ReplicaId from : {kA, kB, kC}) {
      for (const ReplicaId to : {kA, kB, kC}) {
        const auto said = endpoint(from).introduction(to, now_ns());
        if (!said.empty()) (void)endpoint(to).meet(from, said);
      }
      if (node(from)->disk != nullptr) node(from)->disk->await_flush();
      endpoint(from).attend();
    }
    for (const auto& [from, to] : std::exchange(dials_, {})) {
      LoopbackPair pair;
      node(from)->carrier.deliver({to, 0}, std::move(pair.dialled));
      node(to)->carrier.deliver({from, 0}, std::move(pair.accepted));
    }
    pause();
    ::usleep(50);
  }
  void settle() override {
    for (int i = 0; i < 100; ++i) pass();
  }
  void hang_up(ReplicaId from, ReplicaId to) override { node(from)->carrier.hang_up(to); }

 private:
  struct Node : BenchRegion {
    Node(ReplicaId id, tcp::TcpCarrier::Dial dial, Platform& platform)
        : carrier(id, 0, std::move(dial)), dispatcher(carrier, platform) {}
    tcp::TcpCarrier carrier;
    message::Dispatcher dispatcher;
    std::unique_ptr<Endpoint> endpoint;
    shm::ShmEndpoint* near = nullptr;  // a part of it
  };

  void pause() override {
    for (const auto& each : nodes_) {
      tcp::TcpCarrier::await_sockets(std::array{&each->carrier}, -1, 0, polled_);
      each->dispatcher.serve();
    }
  }
  std::string path(ReplicaId id) const { return directory_ / std::to_string(id.value); }
  std::unique_ptr<Node>& node(ReplicaId id) { return nodes_[id.value - 1u]; }
  void open(ReplicaId id) {
    const auto dial = [this, id](message::Destination to) { dials_.emplace_back(id, to.node); };
    Node& made = *(node(id) = std::make_unique<Node>(id, dial, static_cast<Platform&>(*this)));
    if (on_disks_) {
      made.open_on_disk(path(id));
    } else {
      made.open_mapped(path(id), pmem::PersistenceChoice::emulated);
    }
    const ReplicaSet far = set_of({kA, kB, kC}) - (site_.has(id) ? site_ : ReplicaSet{});
    auto on_tcp = std::make_unique<message::MessageEndpoint>(
        made.dispatcher, std::make_unique<message::MappedRing>(*made.region),
        message::MessageOptions{id, far | just(id), 10'000'000});
    must(on_tcp->open());
    made.endpoint = std::move(on_tcp);
    if (!site_.has(id)) return;
    shm::ShmOptions options;
    options.self = id;
    for_each(site_, [&](ReplicaId peer) { options.peers[peer] = path(peer); });
    auto near =
        std::make_unique<shm::ShmEndpoint>(dynamic_cast<pmem::FileRegion&>(*made.region), options);
    made.near = near.get();
    made.endpoint = std::make_unique<MixedEndpoint>(std::move(near), std::move(made.endpoint), far);
  }
  void connect() {
    for_each(site_, [&](ReplicaId id) {
      for_each(site_ - just(id), [&](ReplicaId peer) { must(node(id)->near->warm(peer)); });
    });
    const uint64_t until_ns = now_ns() + 30'000'000'000;
    std::byte first{};
    settle();
    for (const ReplicaId from : {kA, kB, kC}) {
      for (const ReplicaId to : {kA, kB, kC}) {
        for (; from != to && !endpoint(from).read(to, Offset{0}, &first, 1); pass()) {
          if (now_ns() > until_ns) throw std::runtime_error("the nodes do not reach each other");
        }
      }
    }
  }

  const bool on_disks_;
  const ReplicaSet site_;
  test::Scratch directory_;
  std::vector<std::pair<ReplicaId, ReplicaId>> dials_;
  std::vector<pollfd> polled_;
  std::array<std::unique_ptr<Node>, 3> nodes_;
};

}  // namespace

std::unique_ptr<FabricBench> make_tcp_bench(bool on_disks) {
  return std::make_unique<TcpBench>(on_disks);
}

std::unique_ptr<FabricBench> make_mixed_bench(ReplicaId far) {
  return std::make_unique<TcpBench>(false, set_of({kA, kB, kC}) - just(far));
}

}  // namespace caisson::transport::testing
