// SPDX-License-Identifier: BSD-3-Clause
// Measures how long a leader needs to build the header of an entry, or to write a run of entries,
// and how long a follower needs to judge an entry, or to add a run to its log.
#include <benchmark/benchmark.h>

#include <cstring>
#include <vector>

#include "core/log/entry_format.hpp"
#include "core/log/ring.hpp"
#include "core/log/run_writer.hpp"

namespace caisson::log {
namespace {

EntryHeader header_at(const Cursor& cursor, uint32_t payload_bytes) {
  EntryHeader header{};
  header.position = cursor.position.value + 1;
  header.term = 257;
  header.offset_line = offset_line(cursor.end);
  header.payload_bytes = payload_bytes;
  header.kind = static_cast<uint8_t>(Kind::data);
  header.flags = kFlagBatchEnd;
  header.format = kEntryFormat;
  header.client = 7;
  header.sequence = header.position;
  header.incarnation = 1;
  return header;
}

void seal(benchmark::State& state) {
  const auto payload_bytes = static_cast<uint32_t>(state.range(0));
  const std::vector<std::byte> payload(payload_bytes, std::byte{3});
  Cursor cursor = origin(LogIdentity{{1}, 1});
  for (auto _ : state) {
    EntryHeader header = header_at(cursor, payload_bytes);
    const uint32_t crc = crc32c(kCrcSeed, payload.data(), payload.size());
    cursor.chain = finish_header(header, cursor.chain, crc);
    cursor.position = Position{header.position};
    benchmark::DoNotOptimize(header);
  }
  state.SetItemsProcessed(state.iterations());
  state.SetBytesProcessed(state.iterations() * state.range(0));
}

// Judges the same small ring again and again. It stays in the cache, so that only the processor's
// work counts.
void judge(benchmark::State& state) {
  constexpr uint64_t kRingBytes = 1 << 20;
  const auto payload_bytes = static_cast<uint32_t>(state.range(0));
  std::vector<std::byte> ring_bytes(2 * kRingBytes);
  const std::vector<std::byte> payload(payload_bytes, std::byte{3});
  const Cursor start = origin(LogIdentity{{1}, 1});
  Cursor cursor = start;
  while (cursor.end.value + entry_bytes(payload_bytes) <= kRingBytes) {
    EntryHeader header = header_at(cursor, payload_bytes);
    const uint32_t chain =
        finish_header(header, cursor.chain, crc32c(kCrcSeed, payload.data(), payload.size()));
    std::memcpy(ring_bytes.data() + cursor.end.value, &header, sizeof header);
    std::memcpy(ring_bytes.data() + cursor.end.value + kHeaderBytes, payload.data(),
                payload.size());
    cursor = {Position{header.position}, cursor.end + entry_bytes(payload_bytes), Term{257}, chain};
  }
  const Cursor end = cursor;
  const Ring ring(ring_bytes.data(), kRingBytes);
  cursor = start;
  for (auto _ : state) {
    if (cursor.end == end.end) cursor = start;
    const Step judged = step(ring, cursor, end.end);
    if (judged.reason != Break::none) {
      state.SkipWithError("the chain breaks");
      break;
    }
    cursor = judged.next;
  }
  state.SetItemsProcessed(state.iterations());
  state.SetBytesProcessed(state.iterations() * state.range(0));
}

constexpr uint64_t kRunRingBytes = 1 << 20;
constexpr EntryIdentity kFirst{7, 1, 1};

// A log with one entry, whose stream a run can continue.
struct RunLog {
  std::vector<std::byte> memory = std::vector<std::byte>(2 * kRunRingBytes);
  LogState state{LogIdentity{{1}, 1}, Ring(memory.data(), kRunRingBytes), 16, 1024};

  RunLog() {
    EntryHeader header = header_at(state.tail(), 0);
    const uint32_t chain = finish_header(header, state.tail().chain, kCrcSeed);
    std::memcpy(memory.data(), &header, sizeof header);
    state.extend(header, {Position{1}, Offset{entry_bytes(0)}, Term{header.term}, chain}, kCrcSeed);
  }
};

void write_run(benchmark::State& state) {
  constexpr uint64_t kEntries = 16;
  const std::vector<std::byte> payload(static_cast<size_t>(state.range(0)), std::byte{3});
  std::vector<std::byte> staging(entry_bytes(payload.size()));
  RunLog log;
  EntryIdentity next = kFirst;
  for (auto _ : state) {
    ++next.sequence;
    RunWriter run(log.state, 1, next);
    for (uint64_t i = 1; i <= kEntries; ++i) run.write(staging.data(), payload, i == kEntries);
    run.finish(true);
    next.sequence += kEntries - 1;
    benchmark::DoNotOptimize(staging.data());
  }
  state.SetItemsProcessed(state.iterations() * static_cast<int64_t>(kEntries));
}

void take_on_run(benchmark::State& state) {
  const std::vector<std::byte> payload(static_cast<size_t>(state.range(0)), std::byte{3});
  RunLog written;
  EntryIdentity next = kFirst;
  int64_t entries = 0;
  for (; written.state.tail().end.value + entry_bytes(payload.size()) <= kRunRingBytes; ++entries) {
    ++next.sequence;
    RunWriter run(written.state, 1, next);
    run.write(written.memory.data() + written.state.tail().end.value, payload, true);
    run.finish(true);
  }
  LogState reader{LogIdentity{{1}, 1}, Ring(written.memory.data(), kRunRingBytes), 16, 1024};
  for (auto _ : state) {
    reader.reset(origin(LogIdentity{{1}, 1}));
    if (reader.take_on().entries != entries + 1) {
      state.SkipWithError("the chain breaks");
      break;
    }
  }
  state.SetItemsProcessed(state.iterations() * entries);
}

BENCHMARK(seal)->Arg(0)->Arg(64)->Arg(256)->Arg(1024)->Arg(4096)->Arg(65536);
BENCHMARK(judge)->Arg(0)->Arg(64)->Arg(256)->Arg(1024)->Arg(4096)->Arg(65536);
BENCHMARK(write_run)->Arg(64)->Arg(1024);
BENCHMARK(take_on_run)->Arg(64)->Arg(1024)->Arg(4096);

}  // namespace
}  // namespace caisson::log

BENCHMARK_MAIN();
