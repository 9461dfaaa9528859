// SPDX-License-Identifier: BSD-3-Clause
// Finds the size from which crc32c_bulk() is faster than the CRC32 instruction (kCrcBulkBytes), and
// measures the copy of a payload together with its checksum.
#include <benchmark/benchmark.h>

#include <vector>

#include "core/log/crc32c.hpp"

namespace caisson::log {
namespace {

uint32_t by_instruction(uint32_t crc, const std::byte* data, size_t n) {
  for (size_t i = 0; i + 8 <= n; i += 8) {
    uint64_t word;
    std::memcpy(&word, data + i, 8);
    crc = crc32c_u64(crc, word);
  }
  return crc;
}

template <class Checksum>
void measure(benchmark::State& state, Checksum checksum) {
  const std::vector<std::byte> data(static_cast<size_t>(state.range(0)), std::byte{7});
  uint32_t crc = kCrcSeed;
  for (auto _ : state) benchmark::DoNotOptimize(crc = checksum(crc, data.data(), data.size()));
  state.SetBytesProcessed(state.iterations() * state.range(0));
}

void instruction(benchmark::State& state) { measure(state, by_instruction); }
void bulk(benchmark::State& state) {
  measure(state,
          [](uint32_t crc, const void* data, size_t n) { return crc32c_bulk(crc, data, n); });
}
void isal(benchmark::State& state) {
  measure(state, [](uint32_t crc, const void* data, size_t n) {
    return crc32c_by(CrcPath::isal, CrcSource::cache, crc, data, n);
  });
}
void chosen(benchmark::State& state) {
  measure(state, [](uint32_t crc, const void* data, size_t n) { return crc32c(crc, data, n); });
}

void copied(benchmark::State& state) {
  std::vector<std::byte> to(static_cast<size_t>(state.range(0)));
  measure(state, [&](uint32_t crc, const std::byte* data, size_t n) {
    return copy_crc32c(crc, to.data(), data, n);
  });
}

BENCHMARK(instruction)->RangeMultiplier(2)->Range(64, 64 << 10);
BENCHMARK(bulk)->RangeMultiplier(2)->Range(64, 64 << 10);
BENCHMARK(isal)->Arg(256)->Arg(1024)->Arg(64 << 10);
BENCHMARK(chosen)->RangeMultiplier(2)->Range(64, 64 << 10);
BENCHMARK(copied)->Arg(64)->Arg(256)->Arg(1024);

}  // namespace
}  // namespace caisson::log

BENCHMARK_MAIN();
