// SPDX-License-Identifier: BSD-3-Clause
// CRC32C (Castagnoli), raw form: no final inversion, so that calls continue one another.
#pragma once

#ifdef __x86_64__
#include <nmmintrin.h>
#endif

#include <cstddef>
#include <cstdint>
#include <cstring>

namespace caisson::log {

inline constexpr uint32_t kCrcSeed = 0xffffffffu;

// Below this many bytes the SSE4.2 instruction wins over the call of crc32c_bulk()
// (bench/micro/crc_bench.cpp).
inline constexpr size_t kCrcBulkBytes = 256;

// Where the bytes are expected. A ring is in memory and is read from front to back, so the bytes
// that follow are prefetched.
enum class CrcSource : uint8_t { cache, ring };

// Starts to load the n bytes that a reader of a ring needs 2 KiB after `at`.
[[gnu::always_inline]] inline void prefetch_ahead_of(const std::byte* at, size_t n) {
  for (size_t line = 0; line < n; line += 64) __builtin_prefetch(at + 2048 + line);
}

// Takes the fastest path that this processor has.
uint32_t crc32c_bulk(uint32_t crc, const void* data, size_t n, CrcSource source = CrcSource::cache);

// The paths, for tests and benchmarks. ISA-L chooses between SSE4.2 and AVX-512 by itself, and has
// no path for AVX2.
enum class CrcPath : uint8_t { isal, avx2 };
bool has(CrcPath path);
uint32_t crc32c_by(CrcPath path, CrcSource source, uint32_t crc, const void* data, size_t n);

#ifdef __x86_64__
// The upper half of the result is zero. Loops keep it in 64 bits, as the instruction does, so that
// no conversion comes between two steps.
inline uint64_t crc32c_step(uint64_t crc, uint64_t word) { return _mm_crc32_u64(crc, word); }
inline uint32_t crc32c_u32(uint32_t crc, uint32_t word) { return _mm_crc32_u32(crc, word); }
inline uint32_t crc32c_u8(uint32_t crc, uint8_t byte) { return _mm_crc32_u8(crc, byte); }
#else
// The light client includes the formats, but computes no checksum. A call would fail to link.
uint64_t crc32c_step(uint64_t crc, uint64_t word);
uint32_t crc32c_u32(uint32_t crc, uint32_t word);
uint32_t crc32c_u8(uint32_t crc, uint8_t byte);
#endif

inline uint32_t crc32c_u64(uint32_t crc, uint64_t word) {
  return static_cast<uint32_t>(crc32c_step(crc, word));
}

inline uint32_t crc32c_short(uint32_t crc, const void* data, size_t n) {
  const auto* p = static_cast<const unsigned char*>(data);
  for (; n >= 8; n -= 8, p += 8) {
    uint64_t word;
    std::memcpy(&word, p, 8);
    crc = crc32c_u64(crc, word);
  }
  for (; n > 0; --n, ++p) crc = crc32c_u8(crc, *p);
  return crc;
}

inline uint32_t crc32c(uint32_t crc, const void* data, size_t n) {
  return n >= kCrcBulkBytes ? crc32c_bulk(crc, data, n) : crc32c_short(crc, data, n);
}

// Copies n bytes and returns their checksum.
inline uint32_t copy_crc32c(uint32_t crc, std::byte* to, const std::byte* from, size_t n) {
  if (n >= kCrcBulkBytes) {
    std::memcpy(to, from, n);
    return crc32c_bulk(crc, from, n);
  }
  // Copies in words, because reading in larger pieces than the caller has just written in would
  // stall.
  uint64_t sum = crc;
  const auto copy_word = [&](size_t at) {
    uint64_t word;
    std::memcpy(&word, from + at, 8);
    std::memcpy(to + at, &word, 8);
    sum = crc32c_step(sum, word);
  };
  size_t at = 0;
  for (; at + 64 <= n; at += 64) {
#pragma GCC unroll 8
    for (size_t i = 0; i < 64; i += 8) copy_word(at + i);
  }
  if (at == n) [[likely]]
    return static_cast<uint32_t>(sum);
  for (; at + 8 <= n; at += 8) copy_word(at);
  crc = static_cast<uint32_t>(sum);
  for (; at < n; ++at) {
    to[at] = from[at];
    crc = crc32c_u8(crc, static_cast<uint8_t>(from[at]));
  }
  return crc;
}

}  // namespace caisson::log
