// SPDX-License-Identifier: BSD-3-Clause
// The linearizable reads of one replica, and a leader's answers to the reads of others (R31). Each
// ReadPath yields a position. The read is answered once this replica has committed that position.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "caisson/reads.hpp"
#include "core/control/messages.hpp"
#include "core/replication/context.hpp"
#include "core/replication/follower.hpp"
#include "core/replication/leader/leader.hpp"

namespace caisson::replication {

class Reads {
 public:
  Reads(Context& context, std::optional<Leader>& leader, const Follower& follower);

  // See Replica.
  ReadPoint begin(ReadPath path, uint64_t tag, uint64_t timeout_ns, uint64_t now_ns);
  size_t take(std::span<ReadPoint> out);

  void on_request(ReplicaId from, const control::ReadRequest& request);
  void on_reply(const control::ReadReply& reply, uint64_t now_ns);

  // Call it once this turn's commits are known. Returns work done.
  uint32_t poll(uint64_t now_ns) {
    if (waiting_.empty() && askers_.empty()) [[likely]]
      return 0;
    return advance(now_ns);
  }
  bool idle() const { return waiting_.empty() && askers_.empty(); }
  void close();

 private:
  struct Waiting {
    uint64_t tag = 0;
    ReadPath path = ReadPath::leader;
    uint64_t deadline_ns = 0;
    uint64_t turn = 0;    // leading: number of the first entry for readers after the read began
    uint64_t ticket = 0;  // following: nonce of the first question sent after the read began
    Position position;    // has to be committed here; 0: not known yet
    Term proven;          // the term whose proof gave the position
    Code reason = Code::no_quorum;  // the answer at the deadline
    uint64_t round = 0;  // leading: the first round of questions to the voters after the read began
  };
  struct Asker {
    ReplicaId id;
    uint64_t nonce = 0;
    uint64_t turn = 0;   // as in Waiting, if it waits for an entry
    uint64_t round = 0;  // as in Waiting, if it waits for a proof
  };
  struct Question {
    uint64_t nonce = 0;
    uint64_t again_ns = 0;  // when the question may be repeated
  };

  static constexpr size_t kWaitingMax = 1024;
  static constexpr size_t kAskersMax = 256;

  uint32_t advance(uint64_t now_ns);
  uint64_t ask_voters();
  uint32_t lead(Leader& leader, uint64_t now_ns);
  uint32_t answer_askers(const Leader& leader);
  void follow_entry();
  uint32_t append_entry(Leader& leader);
  uint32_t follow(uint64_t now_ns);
  uint32_t ask(bool through_log, uint64_t now_ns);
  void prove();
  uint32_t answer(uint64_t now_ns);
  static uint64_t deadline(uint64_t now_ns, uint64_t timeout_ns) {
    return timeout_ns > UINT64_MAX - now_ns ? UINT64_MAX : now_ns + timeout_ns;
  }

  Context& c_;
  std::optional<Leader>& leader_;
  const Follower& follower_;
  std::vector<Waiting> waiting_;
  std::vector<Asker> askers_;  // leading: other replicas that wait for an entry or a proof
  std::vector<ReadPoint> ready_;
  // Counts the entries that we append for readers. Only one at a time is under way.
  uint64_t begun_ = 0, done_ = 0;
  Position done_at_;
  Position entry_at_;  // 0: none is on its way
  Term entry_term_;
  uint64_t ask_voters_ns_ = 0;  // when the voters are asked again, if a proof is still missing
  // Counts our questions. Replies to questions of earlier processes of this replica are ignored.
  const uint64_t first_nonce_;
  uint64_t nonce_;
  std::array<Question, 2> questions_;  // [0]: to be answered by a proof; [1]: by an entry
};

}  // namespace caisson::replication
