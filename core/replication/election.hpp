// SPDX-License-Identifier: BSD-3-Clause
// The part of a replica that stands for election. It asks the voters whether they, too, consider
// the leader dead (P21), seals them, and adopts the best log of a quorum. There is no vote apart
// from the seal (R18). A candidate may lead once it has sealed a quorum in its term, and holds the
// log with the highest (last term, last position) among them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "core/control/messages.hpp"
#include "core/replication/context.hpp"
#include "core/replication/follower.hpp"

namespace caisson::replication {

class Election {
 public:
  Election(Context& context, Follower& follower) : c_(context), follower_(follower) {}

  enum class Stage : uint8_t { idle, asking, sealing, fetching, won };
  Stage stage() const { return stage_; }
  Term term() const { return term_; }
  uint64_t nonce() const { return nonce_; }
  uint64_t begun() const { return begun_; }  // elections so far, with or without a pre-seal

  // Sends the pre-seal: asks the voters whether they, too, consider the leader of term `suspect`
  // dead.
  void ask(Term suspect, uint64_t now_ns);
  // The process of `dead`, the leader of `term`, has provably ended. Seals without a pre-seal if
  // enough voters still promise `term` and none promises a higher one, because there is then no
  // leader to disturb. Otherwise sends a pre-seal first. Reads the promises one-sidedly.
  void succeed(ReplicaId dead, Term term, uint64_t now_ns);
  // Promises a term above `seen`, and then seals all voters at once. If the promise could not be
  // persisted, the call fails before any seal is sent. If our own ring could not be sealed, it
  // fails after the others have promised the term, which is then lost.
  [[nodiscard]] Code seal(Term seen, uint64_t now_ns);
  void give_up() { stage_ = Stage::idle; }

  void on_preseal_reply(ReplicaId from, const control::PreSealReply& reply, uint64_t now_ns);
  void on_seal_reply(ReplicaId from, const control::SealReply& reply, uint64_t now_ns);
  // The reply of a replica that was created with another quorum system. It is no replica of this
  // log, so the election does not wait for it.
  void on_stranger(ReplicaId from, const control::SealReply& reply, uint64_t now_ns);
  void on_grant_reply(ReplicaId from, const control::GrantReply& reply);

  // Sends unanswered messages again, and gives up an attempt that takes too long.
  void poll(uint64_t now_ns);

  // The own disk has caught up, so the messages have only left now.
  void begin_to_wait(uint64_t now_ns);

  // Another replica has promised `higher`, so the next attempt takes a term above it.
  void met(Term higher) { seen_ = std::max(seen_, higher); }

  // After winning: the replies, and the replica whose log was adopted (0: this one).
  const std::optional<control::SealReply>& reply(ReplicaId id) const { return replies_[id.value]; }
  ReplicaId holder() const { return holder_; }
  // After winning a log that no leader has led before: its first view, with the region ids of the
  // founders that answered. Nothing for any other log, or if a reply has no region id.
  std::optional<log::Membership> founders() const;

 private:
  bool highest_everywhere(Term term, ReplicaId dead) const;
  void adopt(ReplicaId from, uint64_t now_ns);
  void ask_holder();
  void fetch_under(const transport::Grant& grant);
  void go_on_fetching();
  void send_seals(ReplicaSet to);
  bool make_room_for(const control::SealReply& best);
  [[nodiscard]] Code fetch();
  void send_to_silent(const control::Message& message);
  ReplicaSet known() const;
  ReplicaId best_of(ReplicaSet candidates) const;
  ReplicaId chosen() const;
  bool complete(ReplicaId best, ReplicaSet followers) const;
  bool would_do(ReplicaSet agreed) const;
  control::PreSeal pre_seal() const;
  uint32_t level_to_promise() const;

  // An attempt is given up after this many retry intervals. The next one takes a higher term.
  static constexpr uint64_t kRetriesMax = 8;

  Context& c_;
  Follower& follower_;
  Stage stage_ = Stage::idle;
  Term suspect_;
  Term term_;
  Term seen_;
  uint64_t nonce_ = 0;
  uint64_t begun_ = 0;
  uint64_t deadline_ns_ = 0;
  uint64_t retry_ns_ = 0;
  uint32_t doublings_ = 0;  // of the pause between repetitions
  ReplicaSet answered_;
  ReplicaSet new_founders_;  // asking: have seen no leader, and read the highest format level
  ReplicaSet agreed_;        // asking: consider the leader dead, too; sealing: sealed and undamaged
  std::array<std::optional<control::SealReply>, kReplicaIdMax + 1> replies_{};
  ReplicaId holder_;
  bool attached_ = false;  // to holder_
};

}  // namespace caisson::replication
