// SPDX-License-Identifier: BSD-3-Clause
#include "base/recipe_record_format.hpp"
#include "recipes/rules/coordination_rules.hpp"
#include "recipes/rules/escrow_rules.hpp"
#include "recipes/rules/group_rules.hpp"
#include "recipes/rules/ledger_rules.hpp"
#include "recipes/rules/map_rules.hpp"
#include "recipes/rules/pair_rules.hpp"
#include "recipes/rules/reservation_rules.hpp"
#include "recipes/rules/resilient_rules.hpp"
#include "recipes/rules/transaction_rules.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

// One log for each kind of rules, with every operation. Position 2 starts the lease that they name.
void recipes_seeds(const AddSeed& add) {
  using namespace recipes;
  const Lease lease{2};
  const auto command = [&](int rules, uint8_t op) -> std::string {
    switch (rules) {
      case 0: return encode(MapStep{MapStep::Op{op}, "key", "1", 1});
      case 1: return encode(CoordinationCommand{CoordinationCommand::Op{op}, lease, "key", "v", 1});
      case 2: return encode(EscrowCommand{EscrowCommand::Op{op}, "n", 1, 0, 9, 1, lease + 1});
      case 3: return encode(ReservationCommand{ReservationCommand::Op{op}, "seat", "ada", 1});
      case 4: return encode(Operation{"id", "ada", op});
      case 5: return encode(PairCommand{PairCommand::Op{op}, lease, 1, "state", {"record"}});
      case 6: return encode(ResilientCommand{ResilientCommand::Op{op}, "in", "source", {{}, 1}});
      case 7: return encode(DecisionCommand{DecisionCommand::Op{op}, lease, {"a"}, 1});
      case 8: return encode(ParticipantCommand{ParticipantCommand::Op{op}, {"d", lease}, "work"});
      default:
        return encode(
            GroupCommand{GroupCommand::Op{op}, lease, "m", 0, Order::total, {}, lease + 1, true});
    }
  };
  for (int rules = 0; rules < 10; ++rules) {
    std::string log(1, static_cast<char>(rules)), entry;
    const auto append = [&](const Record& record) {
      write_record(record, entry);
      Encoder{log}(entry);
    };
    append({Record::Kind::declare, 0, 0, 0, "k"});
    uint64_t number = 0;
    for (const int op : {1, 1, 5, 4, 2, 6, 3})
      append({Record::Kind::command, ++number, 0, 0, command(rules, static_cast<uint8_t>(op))});
    append({Record::Kind::attach, 0, 0, 0, "name"});
    append({Record::Kind::expire, 3, 3, 1});
    append({Record::Kind::snapshot, 1});
    // The token, the kind, and empty tables.
    const std::string saved = encode(Token{Term{1}, Position{11}}, "k") +
                              std::string(23 + (rules == 0 || rules == 4 || rules == 8 ? 1u
                                                : rules == 5                           ? 5u
                                                : rules == 9                           ? 4u
                                                                                       : 2u),
                                          '\0');
    append({Record::Kind::snapshot_part, 1, 0, saved.size(), saved});
    append({Record::Kind::command, ++number, 0, 0, command(rules, 1)});
    add(log);
    log[0] = static_cast<char>(100 + rules);
    add(log);
  }
}

}  // namespace caisson::fuzz
