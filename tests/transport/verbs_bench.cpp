// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "pmem/region_format.hpp"
#include "tests/pmem/scratch.hpp"
#include "tests/support/waiting.hpp"
#include "tests/transport/bench_region.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "transport/verbs/verbs_endpoint.hpp"

namespace caisson::transport::testing {

namespace {

constexpr std::array kAll{kA, kB, kC};

// The device that the environment names; else the first one.
verbs::DeviceOptions device_options() {
  verbs::DeviceOptions options;
  if (const char* const name = std::getenv("CAISSON_VERBS_DEVICE")) options.name = name;
  return options;
}

std::shared_ptr<verbs::Device> open_device(bool connects_once = false) {
  verbs::DeviceOptions options = device_options();
  if (connects_once) options.connects_once = true;
  auto device = verbs::Device::open(options);
  if (!device) throw std::runtime_error(device.error().message);
  return *device;
}

std::vector<std::string> devices() {
  const char* const names = std::getenv("CAISSON_TEST_DEVICES");
  std::istringstream in(names != nullptr ? names : "");
  return {std::istream_iterator<std::string>(in), {}};
}

// Three endpoints of one process on one adapter. What they have to tell each other is carried as
// the control plane would.
class VerbsBench final : public AdapterBench {
 public:
  VerbsBench(Making making, bool connects_once)
      : directory_(making == Making::by_disk),
        making_(making),
        connects_once_(connects_once),
        device_(open_device(connects_once)) {
    for (const ReplicaId id : kAll) create(id);
    for (const ReplicaId id : kAll) open(id);
    get_acquainted();
  }

  Endpoint& endpoint(ReplicaId id) override {
    // Halves that were used are replaced, and told, before anything else can come of them.
    if (connects_once_) get_acquainted();
    return *replica(id).endpoint;
  }
  const std::byte* ring_data(ReplicaId id) override { return replica(id).region->ring_data(); }
  void store_own(ReplicaId id, Offset at, std::span<const std::byte> bytes) override {
    replica(id).region->store_ring(at, bytes.data(), bytes.size());
    EXPECT_EQ(replica(id).region->persist_ring(at, bytes.size()), Code::ok);
  }
  void store_claimed(ReplicaId, std::byte* at, std::span<const std::byte> bytes) override {
    std::memcpy(at, bytes.data(), bytes.size());
  }
  pmem::Region& region(ReplicaId id) override { return *replica(id).region; }
  verbs::WakeChannel& wake_channel(ReplicaId id) override { return *replica(id).wake_channel; }
  void restart(ReplicaId id) override {
    replica(id).endpoint.reset();
    replica(id).region.reset();
    open(id);
    get_acquainted();
  }
  void pass() override {
    carry();
    attend();
    ::usleep(50);
  }
  void settle() override {
    for (int i = 0; i < 10; ++i) {
      ::usleep(10'000);
      attend();
    }
  }
  // A read gives up after 20 ms, and a busy host may stop an adapter in software for longer. So a
  // read is repeated if the endpoint has counted it as late, and for no other reason.
  bool answers(ReplicaId reader, const std::function<bool()>& read) override {
    const verbs::VerbsCounts& counts = replica(reader).endpoint->counts();
    const uint64_t late = counts.reads_late;
    bool answered = false;
    const auto decided = [&] {
      answered = read();
      if (answered || counts.reads_late == late) return true;
      pass();
      return false;
    };
    return test::eventually(decided, 10'000) && answered;
  }

 private:
  struct Replica : BenchRegion {
    std::shared_ptr<verbs::WakeChannel> wake_channel;
    std::unique_ptr<verbs::VerbsEndpoint> endpoint;
  };
  void create(ReplicaId id) const {
    auto options = pmem::testing::small_region(kRingBytes);
    if (making_ == Making::by_flush) {
      const auto gone =
          pmem::FileRegion::erase(path(id), [](std::span<const std::byte>) { return true; });
      if (!gone) throw std::runtime_error(gone.error().message);
      options.geometry.segment_bytes = pmem::kDeviceAlignBytes;
      options.spare_slots = 0;
      options.persistence = pmem::PersistenceChoice::real;
    }
    const auto made = pmem::FileRegion::create(path(id), options);
    if (!made) throw std::runtime_error(made.error().message);
  }
  std::string path(ReplicaId id) const {
    if (making_ == Making::by_flush) return devices().at(id.value - 1u);
    return directory_ / ("replica-" + std::to_string(id.value));
  }
  Replica& replica(ReplicaId id) { return replicas_[id.value - 1u]; }
  void open(ReplicaId id) {
    Replica& r = replica(id);
    if (making_ == Making::by_disk) {
      r.open_on_disk(path(id));
    } else {
      r.open_mapped(path(id), making_ == Making::by_flush ? pmem::PersistenceChoice::real
                                                          : pmem::PersistenceChoice::emulated);
    }
    verbs::VerbsOptions options;
    options.self = id;
    options.peers = set_of({kA, kB, kC});
    options.device = device_;
    if (making_ == Making::by_target) options.method = verbs::Method::target_flush;
    options.wake_channel = r.wake_channel = must(verbs::WakeChannel::open(device_));
    r.endpoint = must(verbs::VerbsEndpoint::create(*r.region, path(id), options));
    constexpr std::array kMethods{verbs::Method::read_after_write, verbs::Method::target_flush,
                                  verbs::Method::flush, verbs::Method::target_flush};
    EXPECT_EQ(r.endpoint->method(), kMethods.at(static_cast<size_t>(making_)));
  }
  void attend() {
    for (const ReplicaId id : kAll) {
      if (replica(id).disk != nullptr) replica(id).disk->await_flush();
      (void)replica(id).endpoint->attend();
    }
  }
  // Everything that somebody has to say, once.
  void carry() {
    now_ns_ += 1'000'000;
    for (const ReplicaId from : kAll) {
      for (const ReplicaId to : kAll) {
        if (from == to) continue;
        const auto said = replica(from).endpoint->introduction(to, now_ns_);
        if (!said.empty()) (void)replica(to).endpoint->meet(from, said);
      }
    }
  }
  bool acquainted() {
    for (const ReplicaId from : kAll) {
      for (const ReplicaId to : kAll) {
        if (from != to && !replica(from).endpoint->reachable(to)) return false;
      }
    }
    return true;
  }
  void get_acquainted() {
    if (connects_once_) carry();
    for (int i = 0; i < 1000 && !acquainted(); ++i) carry();
    EXPECT_TRUE(acquainted()) << "the endpoints do not get to know each other";
  }

  test::Scratch directory_;
  const Making making_;
  const bool connects_once_;
  std::shared_ptr<verbs::Device> device_;
  std::array<Replica, 3> replicas_;
  uint64_t now_ns_ = 0;
};

}  // namespace

std::unique_ptr<AdapterBench> make_verbs_bench(Making making, bool connects_once) {
  return std::make_unique<VerbsBench>(making, connects_once);
}

const char* why_no_verbs() {
  static const std::string why = [] {
    const auto device = verbs::Device::open(device_options());
    return device ? "" : device.error().message;
  }();
  return why.empty() ? nullptr : why.c_str();
}

const char* why_no_verbs_disk() {
  if (std::getenv("CAISSON_GUEST") == nullptr) return why_no_verbs();
  return "this virtual machine has no disk: see scripts/guest/scenarios --disks";
}

const char* why_no_flush() {
  if (const char* const why = why_no_verbs()) return why;
  if (devices().size() < kAll.size()) {
    return "needs three devdax devices that may be overwritten: CAISSON_TEST_DEVICES";
  }
  return open_device()->limits().flush ? nullptr : "the adapter, or the library, has no RDMA FLUSH";
}

}  // namespace caisson::transport::testing
