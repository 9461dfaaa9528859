// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include <stdexcept>

#include "tests/pmem/scratch.hpp"
#include "tests/transport/bench_region.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "tests/transport/loopback_pair.hpp"
#include "transport/message/message_endpoint.hpp"
#include "transport/message/system_platform.hpp"
#include "transport/tcp/tcp_carrier.hpp"

namespace caisson::transport::testing {

namespace {

// Three endpoints of one thread, on loopback. While one waits, the others serve.
class TcpBench final : public FabricBench, private message::SystemPlatform {
 public:
  explicit TcpBench(bool on_disks)
      : on_disks_(on_disks), directory_(on_disks ? "/var/tmp" : "/dev/shm") {
    for (const ReplicaId id : {kA, kB, kC}) {
      must(pmem::FileRegion::create(path(id), pmem::testing::small_region(kRingBytes)));
      open(id);
    }
    connect();
  }

  Endpoint& endpoint(ReplicaId id) override { return *node(id)->endpoint; }
  std::vector<std::byte> ring(ReplicaId id) override {
    const std::byte* const at = node(id)->region->ring_data();
    return {at, at + kRingBytes};
  }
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
    std::unique_ptr<message::MessageEndpoint> endpoint;
  };

  void pause() override {
    for (const auto& each : nodes_) {
      tcp::TcpCarrier::await_sockets(std::array{&each->carrier}, -1, 0, polled_);
      each->dispatcher.serve();
    }
  }
  std::string path(ReplicaId id) const { return directory_ / std::to_string(id.value).c_str(); }
  std::unique_ptr<Node>& node(ReplicaId id) { return nodes_[id.value - 1u]; }
  void open(ReplicaId id) {
    const auto dial = [this, id](message::Destination to) { dials_.emplace_back(id, to.node); };
    Node& made = *(node(id) = std::make_unique<Node>(id, dial, static_cast<Platform&>(*this)));
    if (on_disks_) {
      made.open_on_disk(path(id));
    } else {
      made.open_mapped(path(id), pmem::PersistenceChoice::emulated);
    }
    made.endpoint = std::make_unique<message::MessageEndpoint>(
        made.dispatcher, std::make_unique<message::MappedRing>(*made.region),
        message::MessageOptions{id, set_of({kA, kB, kC}), 10'000'000});
    must(made.endpoint->open());
  }
  void connect() {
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
  pmem::testing::ScratchDirectory directory_;
  std::vector<std::pair<ReplicaId, ReplicaId>> dials_;
  std::vector<pollfd> polled_;
  std::array<std::unique_ptr<Node>, 3> nodes_;
};

}  // namespace

std::unique_ptr<FabricBench> make_tcp_bench(bool on_disks) {
  return std::make_unique<TcpBench>(on_disks);
}

}  // namespace caisson::transport::testing
