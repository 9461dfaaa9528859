// SPDX-License-Identifier: BSD-3-Clause
// Gets the leader access to the ring of each follower: seals it, finds where its log diverges, and
// asks for a grant. A follower that loses its access goes through these steps again.
#pragma once

#include "core/control/messages.hpp"
#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/copier.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class Attacher {
 public:
  Attacher(Context& context, Term term, uint64_t nonce, Followers& followers,
           CommitCounter& counter, const Writer& writer, Copier& copier);

  // The adopted log came from `from`, which is attached already at the tail of that log.
  void take_over(ReplicaId from, const control::SealReply& reply, uint64_t now_ns);
  void on_seal_reply(ReplicaId from, const control::SealReply& reply, uint64_t now_ns);
  void on_grant_reply(ReplicaId from, const control::GrantReply& reply, uint64_t now_ns);
  // From the region that the view names.
  void on_hello(ReplicaId from, const control::Hello& hello, uint64_t now_ns);
  // For a follower that is not attached: repeats the message that is due. Returns the work done.
  uint32_t repeat_request(ReplicaId id, uint64_t now_ns);

 private:
  void ask_grant(ReplicaId id, uint64_t now_ns);
  void refused(ReplicaId id, uint64_t now_ns);
  void open(ReplicaId id, const transport::Grant& grant, uint64_t now_ns);
  void opened(ReplicaId id, uint64_t now_ns);
  void rebase(ReplicaId id, uint64_t now_ns);
  Term grant_along(ReplicaId id) const;

  Context& c_;
  const Term term_;
  const uint64_t nonce_;
  Followers& followers_;
  CommitCounter& counter_;
  const Writer& writer_;
  Copier& copier_;
};

}  // namespace caisson::replication
