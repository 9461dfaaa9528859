// SPDX-License-Identifier: BSD-3-Clause
// A linearizable key-value map. Keys and values are any bytes. One key is a register.
// state_machine.hpp lists the errors of every call.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct Value {
  std::string bytes;
  Position version;  // of the entry that wrote it
  bool operator==(const Value&) const = default;
  auto fields() { return std::tie(bytes, version); }
};

// Steps on several keys, which take effect all or none. Every condition is checked before the first
// write. The other steps run in their order.
class Transaction {
 public:
  Transaction& if_version(std::string_view key, Position version);  // 0: if the key is absent
  Transaction& if_equal(std::string_view key, std::string_view value);
  Transaction& put(std::string_view key, std::string_view value);
  Transaction& erase(std::string_view key);
  // A counter is a decimal int64_t, and an absent key counts as 0.
  Transaction& increment(std::string_view key, int64_t by);
  Transaction& get(std::string_view key);

  void clear() { steps_.clear(); }
  std::string_view command() const { return steps_; }

 private:
  std::string steps_;
};

struct Outcome {
  bool applied = false;  // false: a condition did not hold, and nothing was written
  Position version;      // of the keys that were written
  // One for each get() and increment(). If a condition did not hold, they show the unchanged
  // values.
  std::vector<std::optional<Value>> values;
  auto fields() { return std::tie(applied, version, values); }
};

struct Change {
  std::string key;
  std::optional<std::string> value;  // none: erased
  Position version;
  bool operator==(const Change&) const = default;
};

class MapHistory;
struct WatchQueue;
// The keys with a prefix, and their later changes (Map::next_change).
struct Watch {
  std::map<std::string, Value> initial;
  std::shared_ptr<WatchQueue> queue;
};

class Map : public Handle {
 public:
  static Result<Map> open(Log& log, const Options& options = {});

  Result<std::optional<Value>> get(std::string_view key);
  Result<std::map<std::string, Value>> list(std::string_view prefix);  // looks at every key
  Result<void> put(std::string_view key, std::string_view value);
  Result<void> erase(std::string_view key);
  // False: the key has another value. No `expected`: the key must be absent.
  Result<bool> compare_and_set(std::string_view key, std::optional<std::string_view> expected,
                               std::string_view value);
  // Returns the new value. invalid: the value is no counter, or would overflow.
  Result<int64_t> increment(std::string_view key, int64_t by = 1);
  // invalid: as increment() · too_large: the transaction may read more than 16 MiB.
  Result<Outcome> transact(const Transaction& transaction);
  Result<Outcome> last_outcome();  // of the last write, after timed_out

  // These two return before the commit, and drop the outcome. See flush().
  Result<void> put_async(std::string_view key, std::string_view value);
  Result<void> transact_async(const Transaction& transaction);

  Result<Watch> watch(std::string_view prefix);
  // Watches every change whose version is at least `version`, without a gap or a repetition.
  // Watch::initial is empty. To go on after list(), pass applied() + 1. The changes of a
  // transaction share one version. A version in the future is awaited. Any number of changes may
  // wait. While the watch reads the past, the handle keeps a second copy of the state.
  // trimmed: the log has dropped that version; the message names the oldest one that it has.
  Result<Watch> watch_from(std::string_view prefix, Position version);
  // The next change, in the order of the log. timed_out · no_quorum: see
  // ClientOptions::no_quorum_after_ns · trimmed: changes were missed, because the watch fell behind
  // a trim, or 65,536 of them waited for a watch(). Begin a new watch.
  Result<Change> next_change(Watch& watch, uint64_t timeout_ns);

 private:
  Map(Handle handle, uint64_t timeout_ns) : Handle(std::move(handle)), timeout_ns_(timeout_ns) {}
  Transaction& fresh();
  Result<void> read_history(const std::shared_ptr<WatchQueue>& queue, uint64_t timeout_ns);
  Transaction scratch_;
  uint64_t timeout_ns_;
  // They have subscriptions, so they end with the handle, which a Watch may outlive.
  std::vector<std::shared_ptr<MapHistory>> histories_;
};

}  // namespace caisson::recipes
