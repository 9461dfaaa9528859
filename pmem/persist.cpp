// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/persist.hpp"

#include <immintrin.h>

#include <algorithm>
#include <cstring>

#include "base/invariant.hpp"

namespace caisson::pmem {
namespace {

// Every function copies whole lines, to one destination after the other. It does not copy line by
// line to all of them, because write-combining buffers and memory take runs of lines faster.
// `store` names its instruction in assembly. Readers may race with it, because they check every
// byte, but C++ allows no race with a store that the compiler knows of.
struct Sse2 {
  static void stream(std::byte* const* to, size_t count, const std::byte* from, size_t n) {
    for (size_t i = 0; i < count; ++i) {
      std::byte* const out = to[i];
      for (size_t at = 0; at < n; at += 16) {
        _mm_stream_si128(reinterpret_cast<__m128i*>(out + at), load(from + at));
      }
    }
  }
  static void store(std::byte* const* to, size_t count, const std::byte* from, size_t n) {
    for (size_t i = 0; i < count; ++i) {
      std::byte* const out = to[i];
      for (size_t at = 0; at < n; at += 16) {
        __asm__("movdqa %1, %0"
                : "=m"(*reinterpret_cast<__m128i*>(out + at))
                : "x"(load(from + at)));
      }
    }
  }

 private:
  static __m128i load(const std::byte* at) {
    return _mm_loadu_si128(reinterpret_cast<const __m128i*>(at));
  }
};

struct Avx2 {
  [[gnu::target("avx2")]] static void stream(std::byte* const* to, size_t count,
                                             const std::byte* from, size_t n) {
    for (size_t i = 0; i < count; ++i) {
      std::byte* const out = to[i];
      for (size_t at = 0; at < n; at += kCacheLineBytes) {
        const __m256i low = load(from + at);
        const __m256i high = load(from + at + 32);
        _mm256_stream_si256(reinterpret_cast<__m256i*>(out + at), low);
        _mm256_stream_si256(reinterpret_cast<__m256i*>(out + at + 32), high);
      }
    }
  }
  [[gnu::target("avx2")]] static void store(std::byte* const* to, size_t count,
                                            const std::byte* from, size_t n) {
    for (size_t i = 0; i < count; ++i) {
      std::byte* const out = to[i];
      for (size_t at = 0; at < n; at += 32) {
        __asm__("vmovdqa %1, %0"
                : "=m"(*reinterpret_cast<__m256i*>(out + at))
                : "x"(load(from + at)));
      }
    }
  }

 private:
  [[gnu::target("avx2")]] static __m256i load(const std::byte* at) {
    return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(at));
  }
};

struct Avx512 {
  [[gnu::target("avx512f")]] static void stream(std::byte* const* to, size_t count,
                                                const std::byte* from, size_t n) {
    for (size_t i = 0; i < count; ++i) {
      std::byte* const out = to[i];
      for (size_t at = 0; at < n; at += kCacheLineBytes) {
        _mm512_stream_si512(reinterpret_cast<__m512i*>(out + at), _mm512_loadu_si512(from + at));
      }
    }
  }
  [[gnu::target("avx512f")]] static void store(std::byte* const* to, size_t count,
                                               const std::byte* from, size_t n) {
    for (size_t i = 0; i < count; ++i) {
      std::byte* const out = to[i];
      for (size_t at = 0; at < n; at += kCacheLineBytes) {
        __asm__("vmovdqa64 %1, %0"
                : "=m"(*reinterpret_cast<__m512i*>(out + at))
                : "v"(_mm512_loadu_si512(from + at)));
      }
    }
  }
};

// The largest copy that is made by ordinary stores, if a store persists as soon as it is visible. A
// store fence then has no write-combining buffers to drain. Larger copies go past the caches,
// because an ordinary store first reads the line that it overwrites.
constexpr size_t kStoredMax = 256;

void flush_nothing(const void*, size_t) {}

const std::byte* line_of(const void* at) {
  return reinterpret_cast<const std::byte*>(reinterpret_cast<uintptr_t>(at) &
                                            ~(kCacheLineBytes - 1));
}

void flush_clflush(const void* at, size_t n) {
  const auto* end = static_cast<const std::byte*>(at) + n;
  for (const std::byte* line = line_of(at); line < end; line += kCacheLineBytes) _mm_clflush(line);
}

[[gnu::target("clflushopt")]] void flush_clflushopt(const void* at, size_t n) {
  const auto* end = static_cast<const std::byte*>(at) + n;
  for (const std::byte* line = line_of(at); line < end; line += kCacheLineBytes) {
    _mm_clflushopt(const_cast<std::byte*>(line));
  }
}

[[gnu::target("clwb")]] void flush_clwb(const void* at, size_t n) {
  const auto* end = static_cast<const std::byte*>(at) + n;
  for (const std::byte* line = line_of(at); line < end; line += kCacheLineBytes) {
    _mm_clwb(const_cast<std::byte*>(line));
  }
}

using Flush = void (*)(const void*, size_t);

// Bytes of lines that are touched in part: stored ordinarily, then written back.
template <Flush kFlush>
void partial(std::byte* const* to, size_t count, size_t at, const std::byte* from, size_t n) {
  for (size_t i = 0; i < count; ++i) {
    std::memcpy(to[i] + at, from + at, n);
    kFlush(to[i] + at, n);
  }
}

template <class Isa, Flush kFlush>
void whole_lines(std::byte* const* to, size_t count, const std::byte* from, size_t n) {
  if (kFlush == flush_nothing && n <= kStoredMax) return Isa::store(to, count, from, n);
  Isa::stream(to, count, from, n);
}

constexpr size_t kFanMax = 64;
static_assert(kFanMax > kReplicaIdMax);

template <class Isa, Flush kFlush>
void unaligned_fan(std::byte* const* to, size_t count, const std::byte* from, size_t n) {
  const size_t misaligned = reinterpret_cast<uintptr_t>(to[0]) % kCacheLineBytes;
  const size_t head = misaligned == 0 ? 0 : std::min(n, kCacheLineBytes - misaligned);
  if (head > 0) partial<kFlush>(to, count, 0, from, head);
  const size_t whole = (n - head) & ~(kCacheLineBytes - 1);
  if (whole > 0) {
    CAISSON_INVARIANT(count <= kFanMax, "a copy has at most one destination for each replica");
    std::byte* shifted[kFanMax];
    for (size_t i = 0; i < count; ++i) shifted[i] = to[i] + head;
    whole_lines<Isa, kFlush>(shifted, count, from + head, whole);
  }
  const size_t done = head + whole;
  if (done < n) partial<kFlush>(to, count, done, from, n - done);
}

template <class Isa, Flush kFlush>
void fan_copy(std::byte* const* to, size_t count, const void* from, size_t n) {
  if (count == 0 || n == 0) return;
  const auto* source = static_cast<const std::byte*>(from);
  if ((reinterpret_cast<uintptr_t>(to[0]) | n) % kCacheLineBytes == 0) {
    return whole_lines<Isa, kFlush>(to, count, source, n);
  }
  unaligned_fan<Isa, kFlush>(to, count, source, n);
}

template <class Isa, Flush kFlush>
void fan_copy_more(std::byte* const* to, size_t count, const void* from, size_t n) {
  if (count == 0 || (reinterpret_cast<uintptr_t>(to[0]) | n) % kCacheLineBytes != 0) {
    return fan_copy<Isa, kFlush>(to, count, from, n);
  }
  Isa::stream(to, count, static_cast<const std::byte*>(from), n);
}

template <class Isa, Flush kFlush>
void copy(std::byte* to, const void* from, size_t n) {
  fan_copy<Isa, kFlush>(&to, 1, from, n);
}

template <class Isa, Flush kFlush>
Kernels kernels_of(std::string_view name) {
  return {copy<Isa, kFlush>, fan_copy<Isa, kFlush>, fan_copy_more<Isa, kFlush>, kFlush, name};
}

template <Flush kFlush>
Kernels kernels_for(InstructionSet set) {
  switch (set) {
    case InstructionSet::avx512: return kernels_of<Avx512, kFlush>("avx512");
    case InstructionSet::avx2: return kernels_of<Avx2, kFlush>("avx2");
    case InstructionSet::sse2: break;
  }
  return kernels_of<Sse2, kFlush>("sse2");
}

// Bits of CPUID leaf 7. They are read here, because the builtins of GCC and Clang name them
// differently.
constexpr unsigned kCpuidClflushopt = 1u << 23;
constexpr unsigned kCpuidClwb = 1u << 24;

unsigned cpuid_leaf7_ebx() {
  unsigned eax = 7, ebx = 0, ecx = 0, edx = 0;
  __asm__("cpuid" : "+a"(eax), "=b"(ebx), "+c"(ecx), "=d"(edx));
  return ebx;
}

}  // namespace

InstructionSet widest_instruction_set() {
  if (__builtin_cpu_supports("avx512f")) return InstructionSet::avx512;
  if (__builtin_cpu_supports("avx2")) return InstructionSet::avx2;
  return InstructionSet::sse2;
}

Kernels choose_kernels(Persistence persistence, InstructionSet set) {
  if (persistence != Persistence::adr) return kernels_for<flush_nothing>(set);
  const unsigned features = cpuid_leaf7_ebx();
  if (features & kCpuidClwb) return kernels_for<flush_clwb>(set);
  if (features & kCpuidClflushopt) return kernels_for<flush_clflushopt>(set);
  return kernels_for<flush_clflush>(set);
}

}  // namespace caisson::pmem
