// SPDX-License-Identifier: BSD-3-Clause
// The submissions that a lane carries to the poller, and the completions that it carries back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <type_traits>

#include "caisson/types.hpp"

namespace caisson::engine {

inline constexpr uint64_t kNever = UINT64_MAX;

// The header of a submission. It lies in the submission ring in front of the payload.
struct LaneRecord {
  static constexpr uint8_t kPad = 1;      // no entry: the ring wraps here
  static constexpr uint8_t kReports = 4;  // the producer gets its completion
  // The first entry of a stream that continues after lost appends.
  static constexpr uint8_t kFresh = 8;
  // The entry comes from a remote client, which chose the identity. It is judged by itself, and a
  // refusal does not end the stream.
  static constexpr uint8_t kForeign = 16;
  // The producer waits for this entry. If the log has no room for it before its deadline, the entry
  // is taken back as if it had never been pushed, and completes as `again`.
  static constexpr uint8_t kOffer = 32;
  // The payload ends with the name of the request.
  static constexpr uint8_t kNamed = 64;
  void end_with_name(size_t bytes) {
    flags |= kNamed;
    name_bytes = bytes;
  }

  uint64_t tag = 0;  // of its completion
  uint64_t deadline_ns = kNever;
  EntryIdentity identity;
  uint64_t name_bytes = 0;
  uint32_t payload_bytes = 0;
  uint16_t batch_count = 0;  // in the first entry of a batch (P10): the number of its entries
  Durability level = Durability::persisted;
  uint8_t flags = kReports;
  View view;  // not 0: only in this view
};
static_assert(sizeof(LaneRecord) == 64);
static_assert(std::is_trivially_copyable_v<LaneRecord>);

struct LaneCompletion {
  uint64_t tag = 0;
  Position position;
  Term term;
  uint32_t ticket = 0;
  Code code = Code::ok;
  bool final = true;  // false: another one of the same ticket follows
};

}  // namespace caisson::engine
