// SPDX-License-Identifier: BSD-3-Clause
#include "tests/engine/engine_cluster.hpp"

#include "bench/harness/free_ports.hpp"
#include "tests/engine/served_peers.hpp"
#include "tests/support/sanitized.hpp"

namespace caisson::engine_test {

namespace {

std::string directory_of(pid_t process, int number, bool on_disks) {
  return std::string(on_disks ? "/var/tmp" : "/dev/shm") + "/caisson-engine-test-" +
         std::to_string(process) + "-" + std::to_string(number);
}

// Only a whole turn answers a flush, or a trim of an archive, and ServedPeers runs none.
bool all_turn(const Shape& shape) { return !shape.runs_inline || shape.replicas == 1; }
bool has_disks(const Shape& shape) { return shape.on_disks && all_turn(shape) && !shape.on_dpdk; }

}  // namespace

std::vector<uint16_t> free_ports(size_t count) {
  std::vector<uint16_t> ports(count);
  EXPECT_TRUE(bench::choose_free_ports(ports));
  return ports;
}

Cluster::Cluster(Shape shape)
    : shape_(std::move(shape)), served_(std::make_unique<ServedPeers>(engines_, awake_)) {
  static std::atomic<int> number{0};
  number_ = number++;
  directory_ = directory_of(getpid(), number_, has_disks(shape_));
  std::filesystem::remove_all(directory_);  // a test that was killed may have had this process id
  std::filesystem::create_directories(directory_);
  ports_ = free_ports(shape_.replicas);
  engines_.resize(shape_.replicas);
  awake_.assign(shape_.replicas, true);
  (void)tls_of_client();  // forked clients share it
}

Cluster::~Cluster() {
  for (int id = 1; id <= shape_.replicas; ++id) close(id);
  std::filesystem::remove_all(directory_);
}

void Cluster::clean_up_after(pid_t process) {
  std::error_code error;
  const auto removes = [&](int number, bool on_disks) {
    return std::filesystem::remove_all(directory_of(process, number, on_disks), error) > 0;
  };
  for (int number = 0; removes(number, false) || removes(number, true);) ++number;
}

EngineOptions Cluster::options(int id) const {
  EngineOptions options;
  options.cluster = shape_.uuid;
  options.replica = ReplicaId{static_cast<uint8_t>(id)};
  options.directory = home(id);
  options.listen_port = ports_[static_cast<size_t>(id - 1)];
  for (int peer = 1; peer <= shape_.replicas; ++peer) {
    options.peers.push_back({ReplicaId{static_cast<uint8_t>(peer)}, "127.0.0.1",
                             ports_[static_cast<size_t>(peer - 1)], home(peer)});
  }
  options.persistence = has_disks(shape_) ? PersistenceMode::disk : PersistenceMode::emulated;
  for (size_t i = 0; i < shape_.logs.size(); ++i) {
    LogOptions log;
    log.name = shape_.logs[i];
    log.id = i + 1;
    log.ring_bytes = shape_.ring_bytes;
    log.segment_bytes = 64 << 10;
    log.salvage_bytes = 1 << 20;
    log.entry_bytes_max =
        static_cast<uint32_t>(std::min<uint64_t>(256 << 10, shape_.ring_bytes / 16));
    log.outstanding_max = shape_.outstanding_max;
    log.auto_apply = shape_.auto_apply;
    options.logs.push_back(log);
  }
  test::add_features({.tls = shape_.with_tls,
                      .archives = shape_.with_archives && all_turn(shape_),
                      .demotions = shape_.with_demotions},
                     keys(), options);
  options.inline_poller = shape_.runs_inline;
  options.suspect_after_us = shape_.suspect_after_us;
  options.link_hint_us = shape_.suspect_after_us;
  const char* level = getenv("CAISSON_TEST_LOG");
  options.log_level = level != nullptr ? level : "off";
  if (shape_.on_tcp && !shape_.on_dpdk) {
    options.fabric = FabricKind::tcp;
  } else if (shape_.on_dpdk) {
    options.fabric = FabricKind::dpdk;
    options.dpdk = test::dpdk_options(id, shape_.replicas, number_);
  } else if (const char* const adapter = adapter_wanted()) {
    options.fabric = FabricKind::verbs;
    (std::isdigit(adapter[0]) != 0 ? options.verbs.address : options.verbs.device) = adapter;
  }
  // By default an election has 40 ms. One message between sanitized threads may take longer.
  if (options.fabric != FabricKind::shm || test::kSanitized) options.round_trip_us = 10'000;
  if (options.fabric != FabricKind::shm) {
    for (PeerOptions& peer : options.peers) peer.directory.clear();
  }
  shape_.adjust(options);
  return options;
}

TlsOptions Cluster::tls_of_client(const std::string& name, const links::Validity& validity) const {
  if (!shape_.with_tls) return test::without_tls();
  return test::certified(keys(), name, links::Identity::of_client(shape_.uuid, name), validity);
}

TlsOptions Cluster::tls_of_mirror(const std::string& name) const {
  if (!shape_.with_tls) return test::without_tls();
  return test::certified(keys(), "mirror-" + name, links::Identity::of_mirror(shape_.uuid, name));
}

void Cluster::create_all() {
  for (int id = 1; id <= shape_.replicas; ++id) {
    const auto created = Engine::create(options(id));
    ASSERT_TRUE(created) << created.error().message;
  }
}

void Cluster::open(int id) {
  const bool served = (shape_.on_dpdk || shape_.on_tcp) && shape_.runs_inline;
  auto engine = served ? served_->open(options(id)) : Engine::open(options(id));
  ASSERT_TRUE(engine) << engine.error().message;
  engines_[static_cast<size_t>(id - 1)] = std::move(*engine);
  awake_[static_cast<size_t>(id - 1)] = true;
}

void Cluster::start() {
  create_all();
  for (int id = 1; id <= shape_.replicas && !testing::Test::HasFatalFailure(); ++id) open(id);
}

void Cluster::close(int id) {
  if (is_open(id)) (void)engine(id).close_within(0);
  engines_[static_cast<size_t>(id - 1)].reset();
}

int Cluster::leader(std::string_view name, const std::set<int>& besides) {
  const auto serves = [&] {
    for (int id = 1; id <= shape_.replicas; ++id) {
      if (!runs(id) || besides.contains(id)) continue;
      if (log(id, name).leadership().is_self) return id;
    }
    return 0;
  };
  const auto all_follow = [&] {
    const int leads = serves();
    if (leads == 0) return false;
    const Leadership lead = log(leads, name).leadership();
    for (int id = 1; id <= shape_.replicas; ++id) {
      if (!runs(id) || besides.contains(id)) continue;
      const Leadership known = log(id, name).leadership();
      if (known.leader != lead.leader || known.term != lead.term) return false;
      // Over TCP, the first heartbeats may arrive after the election.
      if (engine(id).suspected().has(lead.leader)) return false;
      if (engine(leads).suspected().has(ReplicaId{static_cast<uint8_t>(id)})) return false;
    }
    return true;
  };
  int found = 0;
  (void)until([&] { return (found = serves()) != 0; });
  (void)until(all_follow, 2 * kSecondNs);
  const int now = serves();
  return now != 0 ? now : found;
}

std::unique_ptr<Appender> Cluster::appender(int id, const AppenderOptions& options,
                                            std::string_view name) {
  auto result = log(id, name).appender(options);
  if (result) return std::move(*result);
  ADD_FAILURE() << result.error().message;
  return nullptr;
}

std::unique_ptr<Appender> Cluster::appender_at_leader(int& leads, AppenderOptions options) {
  options.timeout_ns = kSecondNs;
  std::unique_ptr<Appender> appender;
  (void)until([&] {
    leads = leader();
    if (leads == 0) return false;
    auto result = log(leads).appender(options);
    if (result) appender = std::move(*result);
    return appender != nullptr;
  });
  return appender;
}

std::vector<std::string> Cluster::contents(int id, std::string_view name) {
  std::vector<std::string> found;
  auto subscription = log(id, name).subscribe(Position{0});
  EXPECT_TRUE(subscription);
  if (!subscription) return found;
  Entry entry;
  Code code = Code::ok;
  while ((code = (*subscription)->next(entry)) == Code::ok) found.push_back(text_of(entry.payload));
  EXPECT_EQ(code, Code::not_yet);
  return found;
}

}  // namespace caisson::engine_test
