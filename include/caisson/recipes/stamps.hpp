// SPDX-License-Identifier: BSD-3-Clause
// Lamport and vector stamps across logs, and consistent cuts. Logs and processes are known by their
// names, which must differ among all that exchange stamps.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "caisson/log.hpp"
#include "caisson/recipes/encoding.hpp"

namespace caisson::recipes {

// The last position of each log that belongs to the cut.
using Cut = std::map<std::string, Position>;

struct Stamp {
  uint64_t lamport = 0;                    // greater than that of every cause
  std::map<std::string, uint64_t> vector;  // of each process: how many of its events are included
  Cut causes;                              // of each log: the last entry that is a cause
  bool operator==(const Stamp&) const = default;
  auto fields() { return std::tie(lamport, vector, causes); }
};

// True if the process of `later` knew of `earlier`, directly or through others.
bool happened_before(const Stamp& earlier, const Stamp& later);

struct Stamped {
  Stamp stamp;
  std::string_view payload;
};
// None: the entry has no stamp. The payload points into `entry`.
std::optional<Stamped> unstamp(std::span<const std::byte> entry);

// The logical clock of one process. After a restart, use a new name, or pass the last now().
class Clock {
 public:
  explicit Clock(std::string process, Stamp now = {})
      : process_(std::move(process)), now_(std::move(now)) {}

  const Stamp& now() const { return now_; }
  const Stamp& tick();  // the stamp of a new event
  // Makes a committed entry a cause of all later events.
  void observe(const std::string& log, Position position, const Stamp& stamp = {});

  // Appends the payload with a new stamp, at Durability::persisted, and observes the entry.
  Completion append(const Log& log, Appender& appender, std::string_view payload,
                    uint64_t timeout_ns = kNoDeadline);
  // Observes a committed entry, and returns its payload without the stamp.
  std::string_view read(const Log& log, const Entry& entry);

 private:
  std::string process_;
  Stamp now_;
};

// A coordinated checkpoint: positions up to which every stamped entry has all its causes within the
// cut. Causes in other logs than `logs` are ignored. The cut includes every entry that was
// committed before the call, and stops no appender. invalid: two logs have the same name ·
// timed_out · the errors of Log::read_point() and subscribe().
Result<Cut> consistent_cut(std::span<Log* const> logs, uint64_t timeout_ns);

}  // namespace caisson::recipes
