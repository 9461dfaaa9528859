// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/crc32c.hpp"

#include <immintrin.h>
#include <isa-l/crc.h>

#include <algorithm>

namespace caisson::log {

namespace {

constexpr size_t kCrcLineBytes = 64;

uint32_t by_isal(uint32_t crc, const std::byte* at, size_t n) {
  constexpr size_t kCallBytesMax = size_t{1} << 30;  // ISA-L takes an int
  // ISA-L's C signature lacks the const.
  auto* p = reinterpret_cast<unsigned char*>(const_cast<std::byte*>(at));
  while (n > 0) {
    const size_t step = std::min(n, kCallBytesMax);
    crc = crc32_iscsi(p, static_cast<int>(step), crc);
    p += step;
    n -= step;
  }
  return crc;
}

// ISA-L reads at three places in turn. In a few pages, the processor's own prefetching does not
// follow that, so these are read in pieces.
uint32_t by_isal_ahead(uint32_t crc, const std::byte* at, size_t n) {
  constexpr size_t kForeseenBytes = 64 << 10;  // from here on, one call is as fast
  constexpr size_t kPieceBytes = 1024;
  if (n >= kForeseenBytes) return by_isal(crc, at, n);
  while (n > 0) {
    const size_t piece = std::min(n, kPieceBytes);
    prefetch_ahead_of(at, piece);
    crc = by_isal(crc, at, piece);
    at += piece;
    n -= piece;
  }
  return crc;
}

// x^n modulo the polynomial of CRC32C, with the bits in the reflected order of the checksum.
constexpr int64_t x_to_the(size_t n) {
  uint32_t power = 0x80000000;
  for (; n > 0; --n) power = power >> 1 ^ ((power & 1) != 0 ? 0x82f63b78 : 0);
  return power;
}

// Returns 32 bytes that add the same to the checksum as `bytes` do, but from kBytes further on. The
// exponents allow for the 33 bits by which a reflected product is shifted.
template <size_t kBytes>
[[gnu::target("avx2,vpclmulqdq")]] __m256i moved_on(__m256i bytes) {
  constexpr int64_t kLow = x_to_the(8 * kBytes + 64 - 33);
  constexpr int64_t kHigh = x_to_the(8 * kBytes - 33);
  const __m256i factors = _mm256_set_epi64x(kHigh, kLow, kHigh, kLow);
  return _mm256_clmulepi64_epi128(bytes, factors, 0x00) ^
         _mm256_clmulepi64_epi128(bytes, factors, 0x11);
}

// Returns 32 bytes that stand for a whole line: its second half, plus the checksum of its first.
template <CrcSource kSource>
[[gnu::target("avx2")]] __m256i halved(uint64_t crc, const std::byte* line) {
  if constexpr (kSource == CrcSource::ring) prefetch_ahead_of(line, kCrcLineBytes);
#pragma GCC unroll 4
  for (size_t at = 0; at < 32; at += 8) {
    uint64_t word;
    std::memcpy(&word, line + at, 8);
    crc = crc32c_step(crc, word);
  }
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(line + 32)) ^
         _mm256_zextsi128_si256(_mm_cvtsi32_si128(static_cast<int>(crc)));
}

// The checksum instruction and the carry-less multiplier are separate units of a core. Each takes
// one half of every line, which doubles the rate. Even and odd lines have sums of their own, so
// that no multiplication waits for the one before.
template <CrcSource kSource>
[[gnu::target("avx2,vpclmulqdq")]] uint32_t by_avx2(uint32_t crc, const std::byte* at, size_t n) {
  constexpr size_t kPair = 2 * kCrcLineBytes;
  if (n < kPair) return crc32c_short(crc, at, n);
  __m256i even = halved<kSource>(crc, at);
  __m256i odd = halved<kSource>(0, at + kCrcLineBytes);
  for (at += kPair, n -= kPair; n >= kPair; at += kPair, n -= kPair) {
    even = moved_on<kPair>(even) ^ halved<kSource>(0, at);
    odd = moved_on<kPair>(odd) ^ halved<kSource>(0, at + kCrcLineBytes);
  }
  const __m256i sum = moved_on<kCrcLineBytes>(even) ^ odd;
  return crc32c_short(crc32c_short(0, &sum, sizeof sum), at, n);
}

}  // namespace

bool has(CrcPath path) {
  return path == CrcPath::isal ||
         (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("vpclmulqdq"));
}

uint32_t crc32c_by(CrcPath path, CrcSource source, uint32_t crc, const void* data, size_t n) {
  const auto* at = static_cast<const std::byte*>(data);
  if (source == CrcSource::cache) {
    return path == CrcPath::avx2 ? by_avx2<CrcSource::cache>(crc, at, n) : by_isal(crc, at, n);
  }
  // The loops leave out up to two lines at the end, and the header of the next entry.
  const size_t rest = n % (2 * kCrcLineBytes);
  prefetch_ahead_of(at + n - rest, rest + kCrcLineBytes);
  return path == CrcPath::avx2 ? by_avx2<CrcSource::ring>(crc, at, n) : by_isal_ahead(crc, at, n);
}

uint32_t crc32c_bulk(uint32_t crc, const void* data, size_t n, CrcSource source) {
  // With AVX-512, ISA-L multiplies 64 bytes at a time.
  const bool own = has(CrcPath::avx2) && !__builtin_cpu_supports("avx512f");
  return crc32c_by(own ? CrcPath::avx2 : CrcPath::isal, source, crc, data, n);
}

}  // namespace caisson::log
