// SPDX-License-Identifier: BSD-3-Clause
// Appends a stream of payloads to a cluster's log: pipelined, and each exactly once, whatever node
// dies (R30).
//
// Every payload has a sequence number in its stream. Payloads that are not acknowledged are sent to
// the next leader under the same numbers, oldest first. The log recognises those that it already
// holds.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "tools/shared/history_file.hpp"
#include "tools/shared/node_link.hpp"

namespace caisson::tools {

struct AppendSessionOptions {
  std::string log;
  uint64_t client = 0;  // 0: a random one
  bool resume = false;
  Durability durability = Durability::persisted;
  std::chrono::milliseconds timeout{60'000};  // the longest wait for one acknowledgement
  HistoryFile* history = nullptr;             // records every operation
};

class AppendSession {
 public:
  AppendSession(const Cluster& cluster, const AppendSessionOptions& options);

  // Finds the leader and opens the stream. no_quorum, timed_out, denied, not_found …
  Result<void> open();

  // The acknowledged appends of this stream that were lost: those of earlier sessions until
  // take_apologies(), and after an error of turn() those of this session.
  const std::vector<Apology>& apologies() const { return apologies_; }
  bool lost() const { return lost_; }
  // The session is over: the history records which payloads are definitely not in the log.
  void end_history() const;
  // Tells the log that the user has seen the apologies, so that it drops them. If this fails, the
  // next session shows them again.
  void take_apologies();

  // A resumed stream: the log already holds payloads with sequences up to this one.
  uint64_t resumed_behind() const { return resumed_behind_; }
  // The sequence that push() gives next. For those at or below resumed_behind(), the log only
  // compares the payload with its own, and appends nothing.
  uint64_t next_sequence() const { return next_sequence_; }
  // How many of the pushed payloads the log holds already, and the sequence of the last one whose
  // bytes it could compare.
  uint64_t recognised() const { return recognised_; }
  uint64_t recognised_through() const { return recognised_through_; }
  uint64_t client() const { return options_.client; }
  uint32_t incarnation() const { return incarnation_; }
  uint64_t entry_bytes_max() const { return entry_bytes_max_; }

  bool has_room() const;
  // Takes the payload under the next sequence number. Precondition: has_room().
  void push(std::span<const std::byte> payload);
  bool idle() const { return pending_.empty(); }
  // How long the oldest payload has waited for its answer.
  Clock::duration waited() const {
    return pending_.empty() ? Clock::duration{} : Clock::now() - pending_.front().since;
  }
  uint64_t front_bytes() const { return pending_.empty() ? 0 : pending_.front().payload.size(); }
  // Sends as much as possible, and takes answers for at most this long. An error is final.
  // indefinite() and not_appended() then list the unresolved payloads.
  Result<void> turn(std::chrono::microseconds wait);

  // Connects to every node now, so that this takes no time when the leader dies.
  void warm_up() { links_.warm_up(); }

  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t retries() const { return retries_; }
  Position first() const { return first_; }
  Position last() const { return last_; }
  const std::set<Term>& terms() const { return terms_; }
  ReplicaId leader() const { return leader_ == nullptr ? ReplicaId{} : leader_->node(); }
  // Sequences whose outcome is unknown: they were sent, and no final answer came.
  std::vector<uint64_t> indefinite() const;
  // Sequences that are definitely not in the log.
  std::vector<uint64_t> not_appended() const;

 private:
  struct Pending {
    uint64_t sequence = 0;
    std::string payload;
    Clock::time_point since;
    uint32_t sent = 0;  // how often
    uint32_t open = 0;  // sendings that may have reached the log, or may still reach it
    bool resolved = false;
    bool differs = false;   // the log holds another payload under this number
    uint64_t asked_ns = 0;  // when it was sent first, if there is a history
  };

  Result<void> connect();
  Result<protocol::StreamOpened> open_stream(bool resume, uint32_t told_incarnation, uint64_t told);
  void lose_leader(ReplicaId suggestion);
  void rewind();
  void send_again(const Pending& pending);
  void hold_back();
  bool send_some();
  Result<void> receive_some(std::chrono::microseconds wait);
  Result<void> take(const protocol::Reply& reply);
  Result<void> take(const protocol::AppendResult& result);
  void take(const protocol::AppendOutcome& outcome, bool& moved, bool& pressed);
  void refuse(Pending& pending, Code code);
  Result<void> end_refused();
  Result<void> hear_apologies();
  Pending* find(uint64_t sequence);
  Result<void> check_time();
  Error refused(const Pending& pending, Code code) const;
  // True if the log already holds this payload. It is then sent only to be compared.
  bool held(const Pending& pending) const { return pending.sequence <= resumed_behind_; }
  Asked asked(const Pending& pending) const;
  void note_sending(Pending& pending);

  AppendSessionOptions options_;
  NodeLinks links_;
  NodeLink* leader_ = nullptr;
  uint32_t incarnation_ = 0;
  uint64_t resumed_behind_ = 0;
  uint64_t recognised_ = 0;
  uint64_t recognised_through_ = 0;
  uint64_t next_sequence_ = 1;
  uint64_t entry_bytes_max_ = 0;

  std::deque<Pending> pending_;  // sequences are consecutive
  size_t unsent_ = 0;            // index of the first one to be sent next
  uint64_t pending_bytes_ = 0;
  Clock::time_point heard_;       // last sign of progress
  Clock::time_point hold_until_;  // back-pressure: send nothing before this time
  std::optional<Error> refusal_;  // the first one; nothing more is sent after it

  uint64_t acknowledged_ = 0;
  uint64_t told_ = 0;  // the highest acknowledged sequence
  std::vector<Apology> apologies_;
  bool lost_ = false;
  uint64_t retries_ = 0;
  Position first_;
  Position last_;
  Term term_;
  std::set<Term> terms_;
};

}  // namespace caisson::tools
