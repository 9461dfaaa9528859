// SPDX-License-Identifier: BSD-3-Clause
#include "bench/baselines/tcp_floor.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <future>
#include <span>
#include <string>

#include "bench/baselines/bare_peer.hpp"
#include "bench/harness/ticks.hpp"

namespace caisson::bench {

namespace {

constexpr size_t kBareReplicas = 3;
constexpr uint64_t kWriterBytes = uint64_t{1} << 20;
constexpr uint64_t kStreamBytes = uint64_t{256} << 10;
constexpr size_t kBareSamplesMax = size_t{1} << 20;

// Waits until `needed` followers have answered `messages`.
Result<void> await_answers(std::span<BarePeer> followers, size_t needed, uint64_t messages) {
  const auto has_answered = [&](const BarePeer& each) { return each.answered() >= messages; };
  std::array<pollfd, kBareReplicas> polled{};
  while (static_cast<size_t>(std::ranges::count_if(followers, has_answered)) < needed) {
    // If all have to answer, the order does not matter, and the call of poll() is saved.
    const bool all = needed == followers.size();
    for (size_t i = 0; i < followers.size(); ++i) polled[i] = {followers[i].fd(), POLLIN, 0};
    if (!all && poll(polled.data(), followers.size(), kPeerPatienceMs) == 0)
      return fail(Code::timed_out, "a flush of the floor has not ended within 30 s");
    for (size_t i = 0; i < followers.size(); ++i) {
      if (all ? has_answered(followers[i]) : polled[i].revents == 0) continue;
      if (const auto taken = followers[i].take_answers(); !taken) return taken;
    }
  }
  return {};
}

size_t answers_needed(BareWay way) {
  if (way == BareWay::stream) return 0;
  return way == BareWay::leader_flushes ? 1 : 2;
}

}  // namespace

std::string_view describe(BareWay way) {
  switch (way) {
    case BareWay::round_trip: return "a round trip to both followers";
    case BareWay::stream: return "TCP to two receivers";
    case BareWay::leader_flushes: return "a round trip with three flushes, one of them inline";
    case BareWay::three_flush: return "a round trip with three flushes";
    case BareWay::writers: return "three writers of 1 MiB";
  }
  return {};
}

Result<void> TcpFloor::use_disk(const std::filesystem::path& directory, uint64_t file_bytes) {
  while (files_.size() < kBareReplicas) {
    auto file =
        BareFile::create(directory / ("floor-" + std::to_string(files_.size())), file_bytes);
    if (!file) return tl::unexpected(file.error());
    files_.push_back(std::move(*file));
  }
  return {};
}

Result<void> TcpFloor::use_tls(const TlsOptions& options) {
  return links::make_tls_context(options).map(
      [&](links::TlsContext made) { tls_ = std::move(made); });
}

std::vector<BareTurns> TcpFloor::ways_for(uint64_t entry_bytes, uint32_t inflight) const {
  const uint64_t open_bytes = entry_bytes * inflight;
  const auto trips = [&](BareWay way) {
    return BareTurns{way, open_bytes, Samples(kBareSamplesMax)};
  };
  if (files_.empty()) {
    if (inflight == 1) return {trips(BareWay::round_trip)};
    return {{BareWay::stream, kStreamBytes, Samples(0)}};
  }
  if (inflight == 1 || open_bytes < kWriterBytes)
    return {trips(BareWay::leader_flushes), trips(BareWay::three_flush)};
  return {{BareWay::writers, kWriterBytes, Samples(0)}};
}

Result<void> TcpFloor::run(BareTurns& turns, uint64_t run_ns) {
  return turns.way == BareWay::writers ? write(turns, run_ns) : exchange(turns, run_ns);
}

Result<void> TcpFloor::exchange(BareTurns& turns, uint64_t run_ns) {
  const size_t needed = answers_needed(turns.way);
  std::vector<BarePeer> followers(turns.way == BareWay::three_flush ? 3 : 2);
  for (size_t i = 0; i < followers.size(); ++i) {
    const auto started = followers[i].start(tls_, needed != 0 ? turns.message_bytes : 0,
                                            files_.empty() ? nullptr : files_[i].get());
    if (!started) return started;
  }
  const std::vector<char> message(turns.message_bytes, 'x');
  const uint64_t began_ns = monotonic_ns();
  uint64_t messages = 0;
  Result<void> done;
  do {
    const uint64_t before = ticks();
    for (BarePeer& each : followers) {
      if (done) done = each.send(message);
    }
    if (done && turns.way == BareWay::leader_flushes) done = files_.back()->flush(message.size());
    if (done) done = await_answers(followers, needed, ++messages);
    turns.latency.add(ticks() - before);
  } while (done && monotonic_ns() - began_ns < run_ns);
  for (const BarePeer& each : followers) each.drain();
  turns.seconds += static_cast<double>(monotonic_ns() - began_ns) * 1e-9;
  turns.bytes += static_cast<double>(messages * turns.message_bytes);
  for (BarePeer& each : followers) {
    if (done) done = each.finish();
  }
  return done;
}

Result<void> TcpFloor::write(BareTurns& turns, uint64_t run_ns) {
  const uint64_t began_ns = monotonic_ns();
  const auto write_to = [&](BareFile* file) -> Result<uint64_t> {
    uint64_t bytes = 0;
    do {
      if (const auto flushed = file->flush(turns.message_bytes); !flushed)
        return tl::unexpected(flushed.error());
      bytes += turns.message_bytes;
    } while (monotonic_ns() - began_ns < run_ns);
    return bytes;
  };
  std::vector<std::future<Result<uint64_t>>> writers;
  writers.reserve(files_.size());
  for (const auto& file : files_)
    writers.push_back(std::async(std::launch::async, write_to, file.get()));
  for (auto& writer : writers) {
    const auto bytes = writer.get();
    if (!bytes) return tl::unexpected(bytes.error());
    turns.bytes += static_cast<double>(*bytes) / kBareReplicas;
  }
  turns.seconds += static_cast<double>(monotonic_ns() - began_ns) * 1e-9;
  return {};
}

}  // namespace caisson::bench
