// SPDX-License-Identifier: BSD-3-Clause
// Payload of a checkpoint entry: a part of the stream table, as it is at that place of the log, so
// that older entries may be trimmed (R30). A checkpoint is a batch of such entries.
#pragma once

#include <cstdint>

namespace caisson::log {

// A checkpoint has so many of the latest entries of each stream, one by one. Of older entries it
// says only that they were appended.
inline constexpr uint32_t kCarriedSlots = 8;

struct CheckpointHeader {
  uint32_t part;            // 0, 1, …
  uint32_t streams;         // that many follow
  uint32_t floor;           // no client with a higher incarnation was ever forgotten
  uint32_t anonymous_only;  // 1: every stream ever forgotten was anonymous; 0: not known
};
static_assert(sizeof(CheckpointHeader) == 16);

struct CarriedStream {
  uint64_t client;
  uint64_t last_sequence;
  uint64_t base;  // the sequences of this incarnation begin after it
  uint32_t incarnation;
  uint32_t slots;      // that many CarriedSlot follow, oldest first
  uint32_t apologies;  // … and then that many CarriedApology
  uint32_t reserved;
};
static_assert(sizeof(CarriedStream) == 40);

struct CarriedSlot {
  uint64_t sequence;
  uint64_t position;
  uint32_t incarnation;
  uint32_t payload_crc;
};
static_assert(sizeof(CarriedSlot) == 24);

// Sequences of an incarnation that were acknowledged and are not in the log (R13). They are kept
// until a receipt of the client ends them.
inline constexpr uint32_t kApologiesMax = 8;  // of one client
struct CarriedApology {
  uint64_t first_sequence;
  uint64_t last_sequence;
  uint64_t position;  // of the session entry that noted the loss
  uint32_t incarnation;
  uint32_t reserved;
};
static_assert(sizeof(CarriedApology) == 32);

// From this format level on, the last part with streams ends with the latest terms of the log. They
// complete the positions of the carried entries to tokens.
inline constexpr uint32_t kCarriedTermsLevel = 3;
inline constexpr uint32_t kTermsMark = 0x4d524554;  // "TERM"
struct CarriedTerms {
  uint32_t mark;
  uint32_t terms;  // that many CarriedTerm follow, oldest first and without a gap
};
static_assert(sizeof(CarriedTerms) == 8);

struct CarriedTerm {
  uint64_t term;
  uint64_t first;  // the first position that is known to be of this term
};
static_assert(sizeof(CarriedTerm) == 16);

}  // namespace caisson::log
