// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as the entries of a recipe's log. The rules refuse or apply them, and a snapshot
// of the state loads as the same state.
#include "recipes/rules/coordination_rules.hpp"
#include "recipes/rules/delivery.hpp"
#include "recipes/rules/escrow_rules.hpp"
#include "recipes/rules/ledger_rules.hpp"
#include "recipes/rules/map_rules.hpp"
#include "recipes/rules/pair_rules.hpp"
#include "recipes/rules/promises.hpp"
#include "recipes/rules/replay.hpp"
#include "recipes/rules/reservation_rules.hpp"
#include "recipes/rules/resilient_rules.hpp"
#include "recipes/rules/transaction_rules.hpp"
#include "tests/fuzz/fuzz.hpp"

namespace {

using namespace caisson;
using namespace caisson::recipes;

struct Echo : Process {
  std::vector<std::string> step(std::string_view input) override { return {std::string(input)}; }
  std::string save() const override { return {}; }
  bool load(std::string_view saved) override { return saved.empty(); }
};

std::unique_ptr<Machine> rules_of(uint8_t choice) {
  switch (choice % 10) {
    case 0: return std::make_unique<MapRules>();
    case 1: return std::make_unique<CoordinationRules>();
    case 2: return std::make_unique<EscrowRules>();
    case 3: return std::make_unique<ReservationRules>();
    case 4: return std::make_unique<LedgerRules>();
    case 5: return std::make_unique<PairRules>();
    case 6: return std::make_unique<ResilientRules>(std::make_shared<Echo>());
    case 7: return std::make_unique<DecisionRules>();
    case 8: return std::make_unique<ParticipantRules>(nullptr);
    default: return std::make_unique<GroupRules>();
  }
}

}  // namespace

// The first byte chooses the rules, and whether the log begins at a trim. Strings follow.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const auto machine = rules_of(data[0]);
  auto* const group = dynamic_cast<GroupRules*>(machine.get());
  if (group != nullptr) group->listening = true;
  Replay replay(*machine, "k", 1);
  if (data[0] >= 100) replay.seek();
  LeaseTimer timer(0);
  Decoder input(as_text(fuzz::as_bytes(data + 1, size - 1)));
  Position position;
  for (std::string_view payload; input(payload);) {
    position = position + 1;
    Promises promises;
    Stamp stamp;
    (void)decode(payload, promises);
    (void)decode(payload, stamp);
    (void)machine->may_grow(payload);
    if (!replay.feed({position, Term{1}, {1, 1, 1}, as_bytes(payload)})) return 0;
    timer.update(replay.leases(), replay.term(), position.value);
    (void)timer.take_due(replay.leases(), position.value);
  }
  if (group != nullptr) {
    Delivery delivery;
    delivery.join("g", Lease{3});
    delivery.feed("g", group->news, position);
    while (delivery.next()) continue;
  }
  const auto copy = rules_of(data[0]);
  fuzz::require(copy->load(machine->save()), "a saved state loads");
  fuzz::require(copy->save().size() == machine->save().size(), "a loaded state is the saved one");
  return 0;
}
