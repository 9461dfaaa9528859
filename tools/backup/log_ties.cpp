// SPDX-License-Identifier: BSD-3-Clause
#include "tools/backup/log_ties.hpp"

#include "caisson/recipes/stamps.hpp"
#include "core/archive/retention.hpp"
#include "recipes/rules/replay.hpp"
#include "recipes/rules/resilient_rules.hpp"
#include "recipes/rules/transaction_rules.hpp"

namespace caisson::tools {

namespace {

using recipes::DecisionCommand;
using recipes::ParticipantCommand;
using recipes::ResilientCommand;

// Gets the commands of any recipe from its Replay, which leaves out repetitions as a handle does.
class TieReader final : public recipes::Machine {
 public:
  explicit TieReader(LogTies& ties) : ties_(ties), replay_(*this, "", 0) {
    if (ties.trimmed) replay_.seek();
  }

  void take(const Entry& entry) {
    note_stamp(entry);
    if (!is_recipe_) return;
    const bool seeking = replay_.seeking();
    is_recipe_ = replay_.feed(entry).has_value();
    if (is_recipe_ && seeking && !replay_.seeking()) ties_.least = entry.position;
    ties_.participates = participates();
  }

  Result<std::string> apply(std::string_view command, recipes::Context& context) override {
    if (decides()) note_decision(command, context);
    if (participates()) note_part(command, context.token().position);
    if (replay_.kind().starts_with(recipes::kResilientKind))
      note_output(command, context.token().position);
    return std::string();
  }
  void expire(recipes::Lease lease, recipes::Context& context) override {
    decisions_.expire(lease, context);
    note_verdict(lease, {}, context.token().position);
  }
  std::string save() const override { return {}; }
  bool load(std::string_view saved) override {
    if (decides() && decisions_.load(saved)) {
      for (const auto& [transaction, known] : decisions_.transactions()) {
        ties_.decisions[transaction] = {{}, known.verdict, known.awaited};
      }
    }
    if (recipes::ParticipantRules rules(nullptr); participates() && rules.load(saved)) {
      for (const recipes::InDoubt& each : rules.in_doubt()) ties_.parts[each.id] = {};
    }
    return true;
  }

 private:
  bool decides() const { return replay_.kind() == recipes::kDecisionsKind; }
  bool participates() const { return replay_.kind().starts_with(recipes::kParticipantKind); }

  void note_stamp(const Entry& entry) {
    const auto stamped = recipes::unstamp(entry.payload);
    if (!stamped) return;
    for (const auto& [log, position] : stamped->stamp.causes) {
      if (log == ties_.name || position <= latest_causes_[log]) continue;
      latest_causes_[log] = position;
      ties_.causes.push_back({entry.position, log, position});
    }
  }

  void note_verdict(Position transaction, const std::set<std::string>& yes, Position at) {
    const auto known = ties_.decisions.find(transaction);
    if (known == ties_.decisions.end() || known->second.verdict != recipes::Verdict::undecided)
      return;
    const auto verdict = decisions_.verdict(transaction).value_or(recipes::Verdict::undecided);
    known->second = {at, verdict,
                     verdict == recipes::Verdict::commit ? yes : std::set<std::string>()};
  }

  void note_decision(std::string_view bytes, recipes::Context& context) {
    DecisionCommand command;
    if (!recipes::decode(bytes, command) || !decisions_.apply(bytes, context)) return;
    const Position at = context.token().position;
    if (command.op == DecisionCommand::Op::begin) ties_.decisions[at] = {};
    if (command.op == DecisionCommand::Op::propose)
      note_verdict(command.transaction, command.names, at);
    if (command.op != DecisionCommand::Op::applied) return;
    for (const std::string& name : command.names) {
      ties_.reports.push_back({at, command.transaction, name});
    }
  }

  void note_part(std::string_view bytes, Position at) {
    using Op = ParticipantCommand::Op;
    ParticipantCommand command;
    if (!recipes::decode(bytes, command)) return;
    if (command.op == Op::prepare)
      ties_.parts.try_emplace(command.id, LogTies::Part{at, {}, false});
    const auto part = ties_.parts.find(command.id);
    const bool concludes = command.op == Op::commit || command.op == Op::abort;
    if (!concludes || part == ties_.parts.end() || part->second.concluded != Position{}) return;
    part->second.concluded = at;
    part->second.commits = command.op == Op::commit;
  }

  void note_output(std::string_view bytes, Position at) {
    ResilientCommand command;
    if (!recipes::decode(bytes, command)) return;
    if (command.op == ResilientCommand::Op::input_from)
      ties_.inputs.emplace_back(at, command.token.input);
    if (command.op == ResilientCommand::Op::sent) ties_.sent.push_back(at);
  }

  LogTies& ties_;
  recipes::Replay replay_;
  bool is_recipe_ = true;
  recipes::DecisionRules decisions_;
  recipes::Cut latest_causes_;
};

}  // namespace

LogTies read_ties(const std::string& name, const engine::CopiedLog& log) {
  LogTies ties;
  ties.name = name;
  // The first entry of a log is its founding view.
  // The last snapshot of a recipe may have left the ring for the archive.
  const bool with_archive = log.archive && archive::holds_state(log.archive->segments());
  const Position trimmed = with_archive ? log.archive->before().position : log.report.trimmed;
  ties.trimmed = trimmed > Position{1};
  ties.least = std::max(trimmed, Position{1});
  ties.tail = log.tail.position;
  ties.terms.insert(log.superblock.trim.term);
  TieReader reader(ties);
  const auto take = [&](const log::EntryHeader& header, std::span<const std::byte> payload) {
    ties.terms.insert(Term{header.term});
    if (static_cast<log::Kind>(header.kind) != log::Kind::data) return;
    reader.take(engine::entry_of(header, payload));
  };
  if (with_archive)
    (void)log.archive->for_each(take);  // its copy, and read_backup(), report damage
  log.for_each(take);
  ties.least = std::max(ties.least, log.report.trimmed);
  // A recipe trims its log only up to a snapshot that is committed.
  ties.committed = std::max(log.report.through, ties.least);
  return ties;
}

}  // namespace caisson::tools
