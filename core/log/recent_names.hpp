// SPDX-License-Identifier: BSD-3-Clause
// The names of the last kNameTicks (R49). Time comes from the ticks in the log, so that no replica
// but the leader needs a clock. There may be very many names, so only their digests are kept.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "caisson/types.hpp"
#include "core/log/name_format.hpp"

namespace caisson::log {

// The request that has a name.
struct FirstRequest {
  Token token;
  uint64_t fingerprint = 0;
};

class RecentNames {
 public:
  bool empty() const { return groups_.empty(); }
  // The last tick in the log; 0: there is none.
  uint64_t tick() const { return tick_; }
  std::optional<FirstRequest> find(const NameDigest& digest) const;

  // The bytes that the names take in the ring, as parts of a checkpoint.
  uint64_t ring_bytes() const { return ring_bytes_; }
  // The same without those that have expired at `tick`.
  uint64_t ring_bytes_at(uint64_t tick) const;
  // True if a new name may be added at `tick`, so that all of them fit into `bytes_max`. A burst
  // gets only half of that room. The other half is given out tick by tick, so that names never
  // have to wait until a whole burst has expired.
  bool admits(uint64_t tick, uint64_t bytes_max) const;

  // An entry with this tick is now part of the log. Forgets the names that have expired.
  void advance(uint64_t tick);
  // The request is the latest one, and is of tick().
  void add(const NameDigest& digest, const FirstRequest& request);
  // Takes back the names of the entries after `tail`.
  void rollback(Position tail);

  // The parts of a checkpoint, the newest names first. Each begins with `header_bytes` of zeros.
  std::vector<std::vector<std::byte>> carry(size_t header_bytes) const;
  // Adds the names of such a part, without its header, that are older than all others.
  // Precondition: it has taken the earlier parts of that checkpoint.
  void take_over(std::span<const std::byte> part);

 private:
  // The names of one part of a checkpoint. It has at least one.
  struct Group {
    RecentPart common;
    std::vector<RecentRecord> records;
    Position position_of(const RecentRecord& record) const {
      return Position{uint64_t{common.position_high} << 32 | record.position_low};
    }
  };
  struct DigestHash {
    size_t operator()(const NameDigest& digest) const noexcept {
      return uint64_t{digest[0]} << 32 | digest[1];
    }
  };
  std::deque<Group>::const_iterator first_alive(uint64_t tick) const;
  void index(const Group& group, const RecentRecord& record);
  void unindex(const Group& group, const RecentRecord& record);

  std::deque<Group> groups_;  // in the order of the log
  // A name is here twice if a leader has let it expire by a tick that this replica never got.
  std::unordered_multimap<NameDigest, FirstRequest, DigestHash> by_digest_;
  uint64_t tick_ = 0;
  uint64_t ring_bytes_ = 0;
};

}  // namespace caisson::log
