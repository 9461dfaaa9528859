// SPDX-License-Identifier: BSD-3-Clause
// The instructions by which bytes become visible and persistent, each named by what it orders.
//
// The memory model is x86-TSO plus non-temporal stores (R47): ordinary stores become visible in
// program order; non-temporal ones leave through write-combining buffers, in any order, until a
// fence drains them.
#pragma once

#include <emmintrin.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::pmem {

// Orders this processor's earlier stores (non-temporal ones and cache line write-backs included)
// before its later stores, as seen by every other processor and by the memory controller. After it,
// what was stored non-temporally is visible to all, and persistent where the controller is in the
// persistence domain (ADR). Does not hold back later loads.
inline void store_fence() { _mm_sfence(); }

// Orders this processor's earlier stores before its later loads, as seen by every other processor.
// If a revoking process cannot fence for both sides (transport/shm/asymmetric_fence.hpp), each
// writer calls this before it looks at its grant (P6, H7).
inline void full_fence() { std::atomic_thread_fence(std::memory_order_seq_cst); }

// Keeps the compiler from moving memory accesses across this call; the processor may still do so.
// This is the light half of an asymmetric fence. Its heavy half is membarrier() on the revoker's
// side (P6).
inline void light_fence() { std::atomic_signal_fence(std::memory_order_seq_cst); }

// Functions that copy and flush bytes, chosen once by the processor's instruction set and by the
// persistence of the memory. Plain function pointers in a constant table: no hidden state, no
// resolver at load time.
struct Kernels {
  // Copies n bytes. Visible and persistent after store_fence(). Whole lines go past the caches
  // (non-temporal stores), except where that costs more and ordinary stores persist, too. Lines
  // touched in part are stored ordinarily and written back.
  void (*copy)(std::byte* to, const void* from, size_t n);

  // As copy, from one source to `count` destinations, which have the same address modulo 64. It
  // reads the source once for each destination, so pieces should fit into the first-level cache.
  void (*fan_copy)(std::byte* const* to, size_t count, const void* from, size_t n);

  // As fan_copy, after another copy with no fence in between. Even a few whole lines go past the
  // caches, because an ordinary store would hold up all later ones until its line is read.
  void (*fan_copy_more)(std::byte* const* to, size_t count, const void* from, size_t n);

  // Starts the write-back of every line of [at, at + n). Complete after store_fence(). Does nothing
  // where a store is persistent as soon as it is visible (emulated, eADR).
  void (*flush_lines)(const void* at, size_t n);

  std::string_view name;  // "avx512", "avx2" or "sse2"
};

enum class InstructionSet : uint8_t { sse2, avx2, avx512 };

// The widest instruction set of this processor.
InstructionSet widest_instruction_set();

Kernels choose_kernels(Persistence persistence, InstructionSet set = widest_instruction_set());

}  // namespace caisson::pmem
