// SPDX-License-Identifier: BSD-3-Clause
// The rules of the decision log, and of a participant.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "caisson/recipes/transactions.hpp"

namespace caisson::recipes {

inline constexpr std::string_view kDecisionsKind = "decisions";
inline constexpr std::string_view kParticipantKind = "participant/";

struct DecisionCommand {
  // The names are the participants; those that voted yes; the one that has applied the verdict.
  enum class Op : uint8_t { begin = 1, propose, applied };
  Op op = Op::propose;
  Position transaction{};
  std::set<std::string> names{};
  uint64_t ttl_ns = 0;
  auto fields() { return std::tie(op, transaction, names, ttl_ns); }
};

// A commit is kept until every participant has applied it. A forgotten transaction that a
// participant still has in doubt was therefore aborted, so participants do not report an abort.
class DecisionRules final : public Machine {
 public:
  static constexpr size_t kEndedMax = 4096;

  // A proposal is answered by the verdict.
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease lease, Context& /*context*/) override { decide(lease, Verdict::abort); }
  std::string save() const override { return encode(transactions_, ended_); }
  bool load(std::string_view saved) override { return decode(saved, transactions_, ended_); }
  bool may_grow(std::string_view command) const override;

  Result<Verdict> verdict(Position transaction) const;
  // The committed transactions that this participant has not reported as applied.
  std::vector<Position> awaiting(const std::string& participant) const;

  struct Decision {
    Verdict verdict = Verdict::undecided;
    std::set<std::string> awaited;
    auto fields() { return std::tie(verdict, awaited); }
  };
  const std::map<Position, Decision>& transactions() const { return transactions_; }

 private:
  void decide(Position transaction, Verdict verdict);
  void end(Position transaction);

  std::map<Position, Decision> transactions_;
  std::deque<Position> ended_;
};

struct ParticipantCommand {
  enum class Op : uint8_t { plain = 1, prepare, commit, abort };
  Op op = Op::plain;
  TransactionId id{};
  std::string_view bytes{};  // the resource's command, or the work
  auto fields() { return std::tie(op, id, bytes); }
};

// The transactions in doubt are part of the state, so every snapshot carries them over a trim. The
// list does not depend on the votes, so a program without the Resource finds the same ones.
class ParticipantRules final : public Machine {
 public:
  // A null resource votes no.
  explicit ParticipantRules(std::shared_ptr<Resource> resource) : resource_(std::move(resource)) {}

  // `prepare` is answered by the vote.
  Result<std::string> apply(std::string_view command, Context& context) override;
  void expire(Lease lease, Context& context) override;
  std::string save() const override;
  bool load(std::string_view saved) override;
  bool may_grow(std::string_view command) const override;

  std::vector<InDoubt> in_doubt() const;

 private:
  const std::shared_ptr<Resource> resource_;
  std::map<TransactionId, std::pair<InDoubt, bool>> voted_;  // true: yes
};

}  // namespace caisson::recipes
