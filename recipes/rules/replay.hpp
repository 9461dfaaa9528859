// SPDX-License-Identifier: BSD-3-Clause
// Turns the committed entries of a recipe's log into the state of a Machine. This class is pure:
// equal entries lead to equal states, whether it begins at the first entry or at a snapshot.
//
// A snapshot is written in rounds. The first `snapshot` record of a round wins it. Its author saves
// the state as it is at that record, and appends it in parts, while other commands go on. Once the
// last part is committed, the log may be trimmed up to that record.
#pragma once

#include <deque>
#include <set>

#include "recipes/rules/callers.hpp"
#include "recipes/rules/leases.hpp"

namespace caisson::recipes {

// The most that an entry takes of the ring.
constexpr uint64_t ring_bytes_of(size_t payload_bytes) { return payload_bytes + 128; }

struct SnapshotRound {
  uint64_t number = 0;
  Position position;      // of its `snapshot` record
  uint64_t began_at = 0;  // Replay::log_bytes() there
  uint64_t written = 0;   // bytes of its parts
  bool complete = true;
  auto fields() { return std::tie(number, position, began_at, written, complete); }
};

class Replay final : private Context {
 public:
  // A `kind` that is empty or ends in '/' matches every kind that begins with it. `self` is the
  // client of this handle's stream.
  Replay(Machine& machine, std::string kind, uint64_t self)
      : machine_(machine), kind_(std::move(kind)), self_(self) {}

  // Takes the next entry. invalid: the log is not of this recipe · wrong_version · damaged ·
  // trimmed.
  Result<void> feed(const Entry& entry);
  // Call it if entries after applied() were trimmed, and then feed the log from its oldest entry.
  // The state stays as it is until these entries contain a whole snapshot.
  void seek();
  bool seeking() const { return seeking_; }
  // The error for a log that was read to its end without a snapshot.
  Error nothing_found() const;

  Position applied() const { return token_.position; }
  Position loaded() const { return loaded_; }  // of the last snapshot that replaced the state
  Term term() const { return token_.term; }
  const std::string& kind() const { return state_.kind; }  // of the log
  bool declared() const { return !state_.kind.empty(); }
  uint64_t log_bytes() const { return state_.log_bytes; }  // of all entries since the first
  const SnapshotRound& round() const { return state_.round; }
  const SnapshotRound& latest() const { return state_.latest; }  // the last two complete ones
  const SnapshotRound& previous() const { return state_.previous; }
  // The last entry before the latest snapshot that no recipe has written; 0: none was seen.
  Position last_stray() const;
  Leases& leases() { return leases_; }
  std::string save() const;

  const LastCommand& own() const { return own_; }  // the last one of this handle that was applied
  // The bytes to append, if this handle has won round().
  std::optional<std::string> take_won_snapshot() { return std::exchange(won_, std::nullopt); }

 private:
  struct State {
    std::string kind;
    uint64_t log_bytes = 0;
    SnapshotRound round, latest, previous;
    Callers callers;
    auto fields() { return std::tie(kind, log_bytes, round, latest, previous, callers); }
  };
  struct Kept {
    Token token;
    uint64_t caller = 0;
    std::string payload;
  };

  Token token() const override { return token_; }
  Lease start_lease(uint64_t ttl_ns) override;
  bool renew_lease(Lease lease) override;
  void end_lease(Lease lease) override;

  void note_stray(const Entry& entry);
  Result<void> take(Token token, uint64_t caller, std::string_view payload);
  Result<void> declare(std::string_view kind);
  void command(uint64_t caller, const Record& record);
  void expire(const Record& record);
  void begin_round(uint64_t caller, const Record& record);
  void add_part(uint64_t caller, const Record& record);
  Result<void> search(Token token, uint64_t caller, std::string_view payload);
  Result<void> load(std::string_view saved);

  Machine& machine_;
  const std::string kind_;
  const uint64_t self_;

  Token token_;
  State state_;
  uint64_t author_ = 0;  // of the round
  Leases leases_;

  LastCommand own_;
  std::optional<std::string> won_;

  Position loaded_;
  std::set<Position> strays_;  // the last one of each run
  bool in_strays_ = false;
  bool seeking_ = false;
  bool saw_record_ = false;
  std::deque<Kept> kept_;  // while seeking: the entries from the first `snapshot` record on
  std::map<std::pair<uint64_t, uint64_t>, std::string> parts_;  // by round and author
};

}  // namespace caisson::recipes
