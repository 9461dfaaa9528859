// SPDX-License-Identifier: BSD-3-Clause
// Publishes the state of one replica for other threads, and reports its changes: as events to the
// housekeeper, and as conditions to the application.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "caisson/options.hpp"
#include "core/engine/reports/condition_journal.hpp"
#include "core/engine/reports/step_watch.hpp"
#include "core/replication/replica.hpp"
#include "core/threads/published.hpp"

namespace caisson::engine {

class Poller;

// The leader's followers, as it last published them.
struct Followers {
  uint32_t count = 0;
  std::array<replication::PeerStatus, kReplicaIdMax> all{};
  ReplicaSet replaced;  // voters whose region replaced a lost one
  Steps steps;
};

class Reporter {
 public:
  // All arguments outlive it.
  Reporter(const LogOptions& log, const replication::Replica& replica, Poller& poller);

  // ---- [any thread], as last published ----
  Term leading() const { return Term{leading_.load(std::memory_order_acquire)}; }
  replication::ReplicaStatus status() const { return status_.load(); }
  Followers followers() const { return followers_.load(); }
  const ConditionJournal& conditions() const { return conditions_; }

  // ---- Poller ----
  // Called after each turn. True: it is time to publish.
  bool due(uint64_t now_ns, uint32_t work) {
    busy_turns_ += work != 0 ? 1 : 0;
    return (busy_turns_ != 0 && (work == 0 || busy_turns_ >= kTurnsPerPublication)) ||
           now_ns - published_ns_ >= kPublicationNs;
  }
  // After a turn at `now_ns`: when another one has to publish what this one has left out.
  uint64_t due_ns(uint64_t now_ns) const {
    return followers_ns_ == now_ns && !stale_ ? UINT64_MAX : published_ns_ + kPublicationNs;
  }
  struct Changes {
    bool new_term;   // the promise or the leader has changed
    bool followers;  // they were looked at, too
  };
  Changes publish(uint64_t now_ns, bool appends_held_back);
  void note_condition();

 private:
  static constexpr uint32_t kTurnsPerPublication = 32;
  static constexpr uint64_t kPublicationNs = 10'000'000;

  void report_changes(const replication::ReplicaStatus& before,
                      const replication::ReplicaStatus& now);
  void publish_followers(const replication::ReplicaStatus& status, bool appends_held_back,
                         uint64_t now_ns);

  const LogOptions& log_;
  const ReplicaId self_;
  const replication::Replica& replica_;
  Poller& poller_;

  // Used by the poller only.
  uint32_t busy_turns_ = 0;
  bool stale_ = false;  // the last publication has left the followers out
  Term led_;
  uint64_t published_ns_ = 0;
  uint64_t followers_ns_ = 0;
  replication::ReplicaStatus last_status_;
  ReplicaSet slow_;      // as last seen
  ReplicaSet at_bound_;  // standbys, as last seen
  StepWatch steps_;

  // Written by the poller, read by all.
  alignas(kCacheLineBytes) std::atomic<uint64_t> leading_{0};
  threads::Published<replication::ReplicaStatus> status_;
  threads::Published<Followers> followers_;
  ConditionJournal conditions_;
};

}  // namespace caisson::engine
