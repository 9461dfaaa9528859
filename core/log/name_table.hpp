// SPDX-License-Identifier: BSD-3-Clause
// The names of requests that a log remembers (R49). The table always describes the log up to its
// tail, and depends only on the entries of the log. Checkpoints stand for trimmed entries.
// A name is remembered for a number of entries and for a time, until both have passed.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/types.hpp"
#include "core/log/name_format.hpp"
#include "core/log/recent_names.hpp"

namespace caisson::log {

void put_name(const Named& named, std::vector<std::byte>& out);
// Ends the payload of a name entry.
void put_tick(uint64_t tick, std::vector<std::byte>& out);
uint64_t crc64_of(std::span<const std::byte> payload);

class NameTable {
 public:
  // Forgets everything. The entries after `trimmed` follow.
  void reset(Position trimmed);

  // True once the log has had a named request, also if its name is forgotten by now.
  bool used() const { return used_from_ != kNever; }
  // The request that has this name in a log that ends at `tail`.
  std::optional<FirstRequest> find(std::string_view name, Position tail) const;
  // The number of names that a log remembers by position if it ends at `tail`.
  size_t count(Position tail) const;
  const RecentNames& recent() const { return recent_; }

  // The entry at `at` is now part of the log.
  void apply(Position at, std::span<const std::byte> name_payload);
  void apply_noop(std::span<const std::byte> payload);
  void take_over(Position at, std::span<const std::byte> checkpoint_part);
  // Frees the names that no rollback can bring back.
  void forget(Position committed);
  // Takes back the names of the entries after `tail`.
  void rollback(Position tail);

  // The parts that carry the names in a checkpoint after `tail`. `last` is the last part with
  // streams. There are none unless used().
  std::vector<std::vector<std::byte>> carry(Position tail, std::span<const std::byte> last) const;

 private:
  static constexpr Position kNever{UINT64_MAX};
  // A name is here twice if it was used again, and its first use may still come back by a rollback.
  using ByName = std::multimap<std::string, NameRecord, std::less<>>;
  void add(const Named& named);

  ByName by_name_;
  std::multimap<uint64_t, ByName::iterator> by_end_;  // by NameRecord::through
  Position trimmed_;  // at reset(); names up to here are known from checkpoints only
  Position used_from_ = kNever;
  Position latest_;  // no request in the table lies after it
  RecentNames recent_;
  bool saw_first_part_ = false;  // of a checkpoint, since reset()
};

}  // namespace caisson::log
