// SPDX-License-Identifier: BSD-3-Clause
// The appends that a replica is given, and their outcomes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::replication {

using Payload = std::span<const std::byte>;
using Payloads = std::span<const Payload>;

enum class Grouping : uint8_t {
  singles,  // each entry commits by itself; a first part of them may be taken
  batch,    // all commit together (P10), and each one resolves
  // As batch, but with one Resolution: under the first tag, with the last position.
  batch_resolved_once,
};

// Consecutive entries of one stream, at least one. Their sequences and tags count up from those
// given here. The bytes are copied, or placed, before submit() returns.
struct Submission {
  EntryIdentity identity;  // client 0: not deduplicated
  Payloads payloads;
  uint64_t tag = 0;  // comes back in a Resolution
  Durability level = Durability::persisted;
  Grouping grouping = Grouping::singles;
  // The entries may be in the log already. Neither a full ring nor a new view then keeps them from
  // their answer.
  bool may_be_retry = false;
  View view{};              // not 0: refused in any other view (R34)
  std::string_view name{};  // of a request with one entry (R49)
  // Not 0: the present time of a caller that waits for its one entry, which is posted at once.
  uint64_t waits_since_ns = 0;
  // The term in which a stream of this replica's own process was opened. Its entries are `fenced`
  // once another replica has led. The default is for a stream that follows the lead.
  Term opened_in{UINT64_MAX};
};

struct Taken {
  uint32_t count = 0;    // of the first entries
  Code code = Code::ok;  // why the next one was not taken
  // For a caller that waits: the entry has reached its level, and no Resolution follows. Otherwise
  // the position is 0.
  Token done{};
};

// The outcome of `count` appends with consecutive tags and positions; only `ok` has more than one.
// Exactly one final code follows `indefinite`: ok, not_appended, or not_leader if this replica
// cannot tell, because the entry was trimmed, or committed without proof that every voter has it.
// Every other code is final.
struct Resolution {
  uint64_t tag = 0;
  Code code = Code::ok;
  Position position;  // of the first one, where code == ok
  Term term;
  uint32_t count = 1;
};

}  // namespace caisson::replication
