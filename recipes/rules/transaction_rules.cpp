// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/transaction_rules.hpp"

#include "base/text.hpp"
#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

Result<Verdict> DecisionRules::verdict(Position transaction) const {
  const auto found = transactions_.find(transaction);
  if (found != transactions_.end()) return found->second.verdict;
  return fail(Code::aged_out,
              formatted("transaction {} has ended long ago: look at the state of its participants",
                        transaction));
}

void DecisionRules::end(Position transaction) {
  ended_.push_back(transaction);
  if (ended_.size() <= kEndedMax) return;
  transactions_.erase(ended_.front());
  ended_.pop_front();
}

void DecisionRules::decide(Position transaction, Verdict verdict) {
  const auto found = transactions_.find(transaction);
  if (found == transactions_.end()) return;
  Decision& decision = found->second;
  if (decision.verdict != Verdict::undecided) return;  // the first decision counts
  decision.verdict = verdict;
  if (verdict == Verdict::abort) decision.awaited.clear();
  if (decision.awaited.empty()) end(transaction);
}

Result<std::string> DecisionRules::apply(std::string_view bytes, Context& context) {
  using Op = DecisionCommand::Op;
  DecisionCommand command;
  if (!decode(bytes, command) || command.op < Op::begin || command.op > Op::applied)
    return malformed("a decision log");
  if (command.op == Op::begin) {
    transactions_[context.start_lease(command.ttl_ns)].awaited = std::move(command.names);
    return std::string();
  }
  const auto found = transactions_.find(command.transaction);
  if (found != transactions_.end() && command.op == Op::propose) {
    context.end_lease(command.transaction);
    decide(command.transaction,
           command.names == found->second.awaited ? Verdict::commit : Verdict::abort);
  } else if (found != transactions_.end() && found->second.verdict == Verdict::commit) {
    const size_t erased = std::erase_if(found->second.awaited, [&](const std::string& name) {
      return command.names.contains(name);
    });
    if (erased != 0 && found->second.awaited.empty()) end(command.transaction);
  }
  return verdict(command.transaction).map([](Verdict known) { return encode(known); });
}

bool DecisionRules::may_grow(std::string_view bytes) const {
  DecisionCommand command;
  return !decode(bytes, command) || command.op == DecisionCommand::Op::begin;
}

std::vector<Position> DecisionRules::awaiting(const std::string& participant) const {
  std::vector<Position> found;
  for (const auto& [position, decision] : transactions_) {
    if (decision.verdict == Verdict::commit && decision.awaited.contains(participant))
      found.push_back(position);
  }
  return found;
}

Result<std::string> ParticipantRules::apply(std::string_view bytes, Context& context) {
  using Op = ParticipantCommand::Op;
  ParticipantCommand command;
  if (!decode(bytes, command) || command.op < Op::plain || command.op > Op::abort)
    return malformed("a participant");
  if (command.op == Op::plain)
    return resource_ != nullptr ? resource_->apply(command.bytes, context) : std::string();
  if (command.op == Op::prepare) {
    const auto [at, first] = voted_.try_emplace(command.id);
    if (first) {
      at->second = {{command.id, context.token().position, std::string(command.bytes)},
                    resource_ != nullptr && resource_->prepare(command.id, command.bytes)};
    }
    return encode(at->second.second);
  }
  const auto ended = voted_.extract(command.id);
  if (!ended || !ended.mapped().second || resource_ == nullptr) return std::string();
  const std::string& work = ended.mapped().first.work;
  if (command.op == Op::commit) resource_->commit(command.id, work);
  if (command.op == Op::abort) resource_->abort(command.id, work);
  return std::string();
}

void ParticipantRules::expire(Lease lease, Context& context) {
  if (resource_ != nullptr) resource_->expire(lease, context);
}

std::string ParticipantRules::save() const {
  return encode(voted_) + (resource_ != nullptr ? resource_->save() : std::string());
}

bool ParticipantRules::load(std::string_view saved) {
  Decoder decoder(saved);
  return decoder(voted_) && (resource_ == nullptr || resource_->load(decoder.rest()));
}

bool ParticipantRules::may_grow(std::string_view bytes) const {
  using Op = ParticipantCommand::Op;
  ParticipantCommand command;
  if (!decode(bytes, command) || command.op == Op::prepare) return true;
  return command.op == Op::plain && resource_ != nullptr && resource_->may_grow(command.bytes);
}

std::vector<InDoubt> ParticipantRules::in_doubt() const {
  std::vector<InDoubt> all;
  all.reserve(voted_.size());
  for (const auto& each : voted_) all.push_back(each.second.first);
  return all;
}

}  // namespace caisson::recipes
