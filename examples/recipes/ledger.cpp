// SPDX-License-Identifier: BSD-3-Clause
// Two branches cash cheques independently, and find the overdraft when they merge.
// Prints: ada is overdrawn: -50
#include <caisson/recipes/ledger.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::ledger(Client& client) {
  Ledger east = must(Ledger::open(*must(client.open_log("east"))));
  Ledger west = must(Ledger::open(*must(client.open_log("west"))));
  must(east.record({"salary", "ada", 100}));
  must(west.merge(east));
  must(east.record({"cheque 1", "ada", -80}));
  must(west.record({"cheque 2", "ada", -70}));
  must(east.merge(west));
  for (const auto& [account, balance] : must(east.overdrawn()))
    std::cout << account << " is overdrawn: " << balance << '\n';
}
