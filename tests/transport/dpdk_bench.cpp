// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include <stdexcept>

#include "tests/pmem/scratch.hpp"
#include "tests/support/dpdk_ports.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "transport/message/message_endpoint.hpp"
#include "transport/message/system_platform.hpp"

namespace caisson::transport::testing {

namespace {

template <class T>
T or_throw(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// Three endpoints of one thread, each with ports of its own. While one waits, the others serve.
class DpdkBench final : public FabricBench, private message::SystemPlatform {
 public:
  DpdkBench() {
    for (const ReplicaId id : {kA, kB, kC}) {
      or_throw(pmem::FileRegion::create(path(id), pmem::testing::small_region(kRingBytes)));
      open(id);
    }
    connect();
  }

  Endpoint& endpoint(ReplicaId id) override { return *node(id)->endpoint; }
  const std::byte* ring_data(ReplicaId id) override { return node(id)->region->ring_data(); }
  void store_own(ReplicaId id, Offset at, std::span<const std::byte> bytes) override {
    node(id)->region->store_ring(at, bytes.data(), bytes.size());
    EXPECT_EQ(node(id)->region->persist_ring(at, bytes.size()), Code::ok);
  }
  void store_claimed(ReplicaId, std::byte* at, std::span<const std::byte> bytes) override {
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
      endpoint(from).attend();
    }
    pause();
    ::usleep(50);
  }
  void settle() override {
    for (int i = 0; i < 100; ++i) pass();
  }

 private:
  struct Node {
    std::unique_ptr<dpdk::PortGroup> device;
    std::unique_ptr<message::Dispatcher> dispatcher;
    std::unique_ptr<pmem::FileRegion> region;
    std::unique_ptr<message::MessageEndpoint> endpoint;
  };
  void pause() override {
    for (const auto& each : nodes_) each->dispatcher->serve();
  }
  std::string path(ReplicaId id) const { return directory_ / std::to_string(id.value).c_str(); }
  std::unique_ptr<Node>& node(ReplicaId id) { return nodes_[id.value - 1u]; }
  void open(ReplicaId id) {
    Node& made = *(node(id) = std::make_unique<Node>());
    made.device = or_throw(dpdk::open_device({test::dpdk_options(id.value, 3)}));
    made.dispatcher = std::make_unique<message::Dispatcher>(made.device->carrier(0),
                                                            static_cast<Platform&>(*this));
    made.region = or_throw(pmem::FileRegion::open(path(id), pmem::PersistenceChoice::emulated));
    made.endpoint = std::make_unique<message::MessageEndpoint>(
        *made.dispatcher, std::make_unique<message::MappedRing>(*made.region),
        message::MessageOptions{id, set_of({kA, kB, kC}), 10'000'000});
    or_throw(made.endpoint->open());
  }
  void connect() {
    const uint64_t until_ns = now_ns() + 30'000'000'000;
    std::byte first{};
    for (const ReplicaId from : {kA, kB, kC}) {
      for (const ReplicaId to : {kA, kB, kC}) {
        for (pass(); from != to && !endpoint(from).read(to, Offset{0}, &first, 1); pass()) {
          if (now_ns() > until_ns) throw std::runtime_error("the ports do not reach each other");
        }
      }
    }
  }

  test::Scratch directory_;
  std::array<std::unique_ptr<Node>, 3> nodes_;
};

}  // namespace

std::unique_ptr<FabricBench> make_dpdk_bench() { return std::make_unique<DpdkBench>(); }

}  // namespace caisson::transport::testing
