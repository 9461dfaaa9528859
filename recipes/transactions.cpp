// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/transactions.hpp"

#include "recipes/answers.hpp"
#include "recipes/feed.hpp"
#include "recipes/rules/transaction_rules.hpp"

namespace caisson::recipes {

std::string_view name(Verdict verdict) {
  return verdict == Verdict::commit ? "commit" : verdict == Verdict::abort ? "abort" : "undecided";
}

Result<Decisions> Decisions::open(Log& log, const Options& options) {
  return Handle::open(log, kDecisionsKind, std::make_shared<DecisionRules>(), options)
      .map([](Handle handle) { return Decisions(std::move(handle)); });
}

Result<void> Decisions::owns(const TransactionId& id) const {
  if (id.decisions == log().name()) return {};
  return of_log(log(), {Code::invalid, "the transaction is decided in the log " +
                                           quote(id.decisions) + ": ask there"});
}

Result<TransactionId> Decisions::begin(const std::vector<std::string>& participants,
                                       uint64_t ttl_ns) {
  const DecisionCommand command{
      DecisionCommand::Op::begin, {}, {participants.begin(), participants.end()}, ttl_ns};
  if (participants.empty() || command.names.size() != participants.size())
    return of_log(log(), {Code::invalid, "name one participant or more, and each one once"});
  return lease_of(submit(encode(command))).map([&](Position position) {
    return TransactionId{log().name(), position};
  });
}

Result<Verdict> Decisions::decide(const TransactionId& id, const std::vector<std::string>& yes) {
  const DecisionCommand command{
      DecisionCommand::Op::propose, id.position, {yes.begin(), yes.end()}};
  return owns(id).and_then([&] { return decoded<Verdict>(submit(encode(command))); });
}

Result<Verdict> Decisions::verdict(const TransactionId& id) {
  if (auto owned = owns(id); !owned) return tl::unexpected(owned.error());
  const auto known = rules<DecisionRules>().verdict(id.position);
  if (known && *known != Verdict::undecided) return known;  // a verdict never changes
  return sync().and_then([&] { return rules<DecisionRules>().verdict(id.position); });
}

Result<Participant> Participant::open(Log& log, std::string_view kind,
                                      std::shared_ptr<Resource> resource, const Options& options) {
  if (resource == nullptr || kind.empty() || kind.ends_with('/'))
    return of_log(log, {Code::invalid,
                        "a participant needs a Resource, and a kind without a '/' at its end"});
  return Handle::open(log, std::string(kParticipantKind) + std::string(kind),
                      std::make_shared<ParticipantRules>(std::move(resource)), options)
      .map([](Handle handle) { return Participant(std::move(handle)); });
}

Result<std::vector<InDoubt>> list_in_doubt(Log& log, uint64_t timeout_ns) {
  const auto rules = std::make_shared<ParticipantRules>(nullptr);
  return StateMachine::open(log, kParticipantKind, rules,
                            {.timeout_ns = timeout_ns, .read_only = true})
      .map([&](const StateMachine&) { return rules->in_doubt(); });
}

Result<Answer> Participant::submit(std::string_view command) {
  return Handle::submit(encode(ParticipantCommand{.bytes = command}));
}

Result<bool> Participant::prepare(const TransactionId& id, std::string_view work) {
  return decoded<bool>(
      Handle::submit(encode(ParticipantCommand{ParticipantCommand::Op::prepare, id, work})));
}

Result<std::vector<InDoubt>> Participant::in_doubt() {
  return sync().map([&] { return rules<ParticipantRules>().in_doubt(); });
}

Result<Verdict> Participant::conclude(Decisions& decisions, const TransactionId& id,
                                      Undecided undecided) {
  const uint64_t before = decisions.commands();
  auto verdict = decisions.verdict(id);
  if (verdict == Verdict::undecided && undecided == Undecided::propose_abort)
    verdict = decisions.decide(id, {});
  // Of a proposal, aged_out may also mean that its answer is lost.
  if (!verdict && verdict.error().code == Code::aged_out && decisions.commands() == before)
    verdict = Verdict::abort;
  if (!verdict || *verdict == Verdict::undecided) return verdict;
  const bool commits = *verdict == Verdict::commit;
  auto applied = send(encode(ParticipantCommand{
      commits ? ParticipantCommand::Op::commit : ParticipantCommand::Op::abort, id}));
  // The participant appends the commit before it reports, because the decision log may forget the
  // verdict after the last report.
  if (applied && commits)
    applied = decisions.send(
        encode(DecisionCommand{DecisionCommand::Op::applied, id.position, {log().name()}}));
  return applied.map([&] { return *verdict; });
}

Result<size_t> Participant::resolve(Decisions& decisions, Undecided undecided) {
  const auto open = decisions.sync().and_then([&] { return in_doubt(); });
  if (!open) return tl::unexpected(open.error());
  std::set<TransactionId> ids;
  for (const InDoubt& each : *open) {
    if (decisions.owns(each.id)) ids.insert(each.id);
  }
  // A process may have died between the commit in this log and its report.
  for (const Position position : decisions.rules<DecisionRules>().awaiting(log().name()))
    ids.insert({decisions.log().name(), position});
  size_t left = 0;
  for (const TransactionId& id : ids) {
    const auto verdict = conclude(decisions, id, undecided);
    if (!verdict) return tl::unexpected(verdict.error());
    if (*verdict == Verdict::undecided) ++left;
  }
  return left;
}

Result<Verdict> commit_atomically(Decisions& decisions, std::span<const Part> parts,
                                  uint64_t ttl_ns, TransactionId* begun) {
  if (begun != nullptr) *begun = {};
  std::vector<std::string> names;
  for (const Part& part : parts) {
    if (part.participant == nullptr) return fail(Code::invalid, "a Part needs its participant");
    names.push_back(part.participant->log().name());
  }
  const auto id = decisions.begin(names, ttl_ns);
  if (!id) return tl::unexpected(id.error());
  if (begun != nullptr) *begun = *id;
  size_t yes = 0;
  while (yes < parts.size() &&
         parts[yes].participant->prepare(*id, parts[yes].work).value_or(false))
    ++yes;
  names.resize(yes);
  const auto verdict = decisions.decide(*id, names);
  if (!verdict) return verdict;
  for (const Part& part : parts.first(std::min(yes + 1, parts.size())))
    (void)part.participant->conclude(decisions, *id,
                                     Undecided::wait);  // else its resolve() does it
  return verdict;
}

}  // namespace caisson::recipes
