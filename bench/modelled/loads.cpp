// SPDX-License-Identifier: BSD-3-Clause
#include "bench/modelled/loads.hpp"

#include <x86gprintrin.h>

#include <algorithm>
#include <utility>

#include "bench/modelled/modelled_disk.hpp"
#include "bench/verbs/bare_half.hpp"
#include "bench/verbs/bare_loop.hpp"
#include "core/log/crc32c.hpp"
#include "core/log/entry_format.hpp"
#include "pmem/persist.hpp"
#include "transport/verbs/verbs_heartbeats.hpp"

namespace caisson::bench {

namespace {

namespace verbs = transport::verbs;

// The fixed costs of an append. The first is assumed; the second is a copy on a Xeon of 2 GHz.
constexpr double kEntryNs = 400;
constexpr double kCopiedBytesPerNs = 4;
// How far a core may run ahead: far if no other one is on the path of its appends.
constexpr double kFarNs = 100'000;
constexpr double kNearNs = 1'000;
constexpr uint64_t kSingleBytes = 64;
constexpr uint64_t kSingleRunNs = 50'000'000;
constexpr double kPatienceNs = 1'500'000'000;

double cost_of(uint64_t payload_bytes) {
  return kEntryNs + static_cast<double>(payload_bytes) / kCopiedBytesPerNs;
}

double quantile(std::vector<double>& times, double share) {
  std::ranges::sort(times);
  return times.at(static_cast<size_t>(share * static_cast<double>(times.size() - 1)));
}

std::deque<Nodes> elected(const NodesShape& shape, uint32_t count = 1) {
  std::deque<Nodes> sets;
  while (sets.size() < count) sets.emplace_back(shape);
  Nodes::elect(sets);
  return sets;
}

std::shared_ptr<verbs::Device> open_device(size_t node) {
  verbs::DeviceOptions options;
  options.name = device_of(node);
  return must(verbs::Device::open(options));
}

double bare_p50_ns(Costs costs, const mock::LinkProfile& link, const NodesShape& shape,
                   uint32_t needed) {
  const auto loop = must(verbs::BareLoop::open(open_device(0), {}));
  std::vector<std::unique_ptr<verbs::BareTarget>> targets;
  for (size_t node = 1; node < kReplicas; ++node) {
    targets.push_back(must(verbs::BareTarget::open(open_device(node), "", false, {})));
    must(loop->connect(must(targets.back()->connect(must(loop->offer())))));
  }
  loop->set_style(
      {.method = shape.disks ? verbs::Method::target_flush : verbs::Method::read_after_write,
       .post_singly = shape.post_singly,
       .clock = [] { return static_cast<uint64_t>(Cores::running()->now_ns()); }});
  Cores cores(costs, link, shape.disks ? kNearNs : kFarNs);
  const verbs::BareTarget::Persist flush = [&](std::span<const std::byte>) {
    cores.wait(kFlushNs);
    return Result<void>{};
  };
  for (const auto& target : targets) cores.add_loop([&] { must(target->serve(flush)); });
  std::vector<double> times;
  cores.add([&] {
    must(loop->run(log::entry_bytes(kSingleBytes), 1, needed, kSingleRunNs,
                   [&](uint64_t ns) { times.push_back(static_cast<double>(ns)); }));
  });
  cores.run();
  return quantile(times, 0.5);
}

// The best rate at which this core copies payloads into a ring and computes their checksums.
double bare_bytes_per_ns(uint64_t payload_bytes) {
  struct alignas(kCacheLineBytes) Ring : std::array<std::byte, kRingBytes> {};
  const auto ring = std::make_unique<Ring>();
  const std::vector<std::byte> payload(payload_bytes);
  const pmem::Kernels kernels = pmem::choose_kernels(Persistence::emulated);
  uint64_t least_ticks = UINT64_MAX;
  for (int lap = 0; lap < 6; ++lap) {
    const uint64_t piece = lap % 2 == 0 ? payload_bytes : std::min<uint64_t>(payload_bytes, 1024);
    const uint64_t before = __rdtsc();
    uint32_t checksum = 0;
    for (uint64_t at = 0; at + piece <= kRingBytes; at += piece) {
      checksum = log::crc32c(checksum, &payload[at % payload_bytes], piece);
      kernels.copy(&(*ring)[at], &payload[at % payload_bytes], piece);
    }
    kernels.copy(ring->data(), &checksum, sizeof checksum);
    least_ticks = std::min<uint64_t>(least_ticks, __rdtsc() - before);
  }
  return kRingBytes / (static_cast<double>(least_ticks) * ns_per_tick());
}

// Keeps the pipeline of one log full while `more`, which gets each count of completions, says so.
void keep_full(Cores& cores, Log& log, const Pipeline& load,
               const std::function<bool(size_t)>& more) {
  const auto appender = must(log.appender());
  const std::vector<std::byte> payload(load.payload_bytes);
  const uint64_t of_a_ring = kRingBytes / log::entry_bytes(load.payload_bytes);
  std::vector<Completion> done(load.outstanding);
  uint64_t outstanding = 0, trimmed = 0;
  for (size_t count = 0; more(count); outstanding -= count) {
    for (; outstanding < load.outstanding; ++outstanding) {
      cores.charge(cost_of(payload.size()));
      const Code code = appender->append_async(payload, 0);
      if (code == Code::again) break;
      must(code);
    }
    count = appender->completions(done);
    for (const Completion& one : std::span(done).first(count)) must(one.code);
    const uint64_t next = trimmed + of_a_ring / 4;
    if (log.tail().value >= next + of_a_ring / 4 && log.trim(Position{next}) == Code::ok)
      trimmed = next;
  }
}

}  // namespace

Figures single_appends(Costs costs, const mock::LinkProfile& link, const NodesShape& shape,
                       Durability level) {
  auto sets = elected(shape);
  std::vector<double> times;
  double yields = 0;
  {
    Cores cores(costs, link, shape.disks ? kNearNs : kFarNs);
    sets[0].follow_on(cores, log::entry_bytes(kSingleBytes));
    cores.add([&] {
      const auto appender = must(sets[0].log(0).appender());
      const std::array<std::byte, kSingleBytes> payload{};
      AppendOptions options;
      options.durability = level;
      cores.yields = 0;
      for (double before_ns = 0; (before_ns = cores.now_ns()) < kSingleRunNs;) {
        cores.charge(cost_of(payload.size()));
        must(appender->append(payload, options).code);
        times.push_back(cores.now_ns() - before_ns);
      }
      yields = static_cast<double>(cores.yields) / static_cast<double>(times.size());
    });
    cores.run();
  }
  const double p50_ns = quantile(times, 0.5),
               bare_ns = bare_p50_ns(costs, link, shape, level == Durability::all ? 2 : 1);
  return {{"p50_ns", p50_ns},
          {"p99_ns", quantile(times, 0.99)},
          {"bare_p50_ns", bare_ns},
          {"ratio_p50", p50_ns / bare_ns},
          {"yields_per_append", yields}};
}

Figures pipelined_appends(Costs costs, const Pipeline& load) {
  struct Moment {
    double ns, busy_ns, bytes;
  };
  auto sets = elected({}, load.logs);
  Cores cores(costs, load.link, load.logs == 1 ? kFarNs : 10 * kNearNs);
  std::vector<Moment> laps;
  uint64_t bytes = 0;
  const auto more = [&](size_t completed) {
    bytes += completed * load.payload_bytes;
    if (cores.now_ns() > kPatienceNs) throw std::runtime_error("the appends stand still");
    if (bytes >= (laps.size() + 1) * load.logs * kRingBytes)
      laps.push_back(
          {cores.now_ns(), mock::use_of(device_of(0)).busy_ns, static_cast<double>(bytes)});
    return laps.size() < 3;
  };
  for (Nodes& set : sets) {
    set.follow_on(cores, log::entry_bytes(load.payload_bytes));
    cores.add([&] { keep_full(cores, set.log(0), load, more); });
  }
  cores.run();
  const double ns = laps.at(2).ns - laps[0].ns, rate = (laps[2].bytes - laps[0].bytes) / ns;
  Figures figures{{"link_percent", 100 * (laps[2].busy_ns - laps[0].busy_ns) / ns},
                  {"gb_per_s", rate}};
  if (costs == Costs::measured && load.logs == 1)
    figures.push_back({"copy_percent", 100 * rate / bare_bytes_per_ns(load.payload_bytes)});
  return figures;
}

Figures failover(Costs costs, const mock::LinkProfile& link, uint32_t logs) {
  auto sets = elected({.logs = logs, .ring_bytes = uint64_t{1} << 20});
  Nodes& nodes = sets[0];
  Cores cores(costs, link, 10 * kNearNs);
  nodes.follow_on(cores, 0);
  nodes.lose_leader(cores);
  double ns = 0;
  cores.add([&] {
    for (size_t i = 0; i < logs;) {
      ns = cores.now_ns();
      if (ns > 100e6 + logs * 8e6)
        throw std::runtime_error("the failover takes more than 100 ms, and 8 for each log");
      const bool led =
          std::min(nodes.log(1, i).tail(), nodes.log(2, i).tail()) > nodes.log(0, i).tail();
      if (led) {
        ++i;
      } else {
        cores.wait(kFarNs);
      }
    }
  });
  cores.run();
  const uint64_t commands =
      mock::use_of(device_of(1)).commands + mock::use_of(device_of(2)).commands;
  return {{"ms", ns / 1e6}, {"commands_per_log", static_cast<double>(commands) / logs}};
}

Figures heartbeats(Costs costs, const mock::LinkProfile& link) {
  constexpr ReplicaId kReader{1}, kPeer{2};
  const auto open = [&](ReplicaId self) {
    verbs::VerbsHeartbeatOptions options;
    options.self = self;
    options.peers = just(kReader) | just(kPeer);
    options.device = open_device(self.value);
    return must(verbs::VerbsHeartbeats::open(options));
  };
  const auto reader = open(kReader), peer = open(kPeer);
  for (uint64_t now_ns = 0; now_ns < 1'000'000'000; now_ns += 10'000'000) {
    (void)peer->meet(kReader, reader->introduction(kPeer, now_ns));
    (void)reader->meet(kPeer, peer->introduction(kReader, now_ns));
  }
  Cores cores(costs, link, kNearNs);
  double longest_ns = 0;
  cores.add([&] {
    double heard_ns = 0;
    for (uint64_t heard = 0; cores.now_ns() < kPatienceNs; cores.wait(kFarNs)) {
      peer->beat();
      longest_ns = std::max(longest_ns, cores.now_ns() - heard_ns);
      const uint64_t counter = reader->read(kPeer).counter;
      if (std::exchange(heard, counter) != counter) heard_ns = cores.now_ns();
    }
  });
  cores.run();
  return {{"longest_silence_ms", longest_ns / 1e6},
          {"lost_packets", static_cast<double>(mock::use_of(device_of(kReader.value)).lost)}};
}

}  // namespace caisson::bench
