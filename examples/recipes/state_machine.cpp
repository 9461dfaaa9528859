// SPDX-License-Identifier: BSD-3-Clause
// A dispenser of tickets, as a state machine of your own.
// Prints: ada has ticket 1
// Prints: a new handle knows of 1
#include <caisson/recipes/state_machine.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

struct Dispenser : Machine {
  Result<std::string> apply(std::string_view customer, Context& /*context*/) override {
    return std::string(customer) + " has ticket " + std::to_string(++issued);
  }
  std::string save() const override { return encode(issued); }
  bool load(std::string_view saved) override { return decode(saved, issued); }
  uint64_t issued = 0;
};

void example::state_machine(Client& client) {
  Log& log = *must(client.open_log("tickets"));
  auto desk = must(StateMachine::open(log, "dispenser", std::make_shared<Dispenser>()));
  std::cout << must(desk.submit("ada")).bytes << '\n';

  const auto copy = std::make_shared<Dispenser>();
  auto display = must(StateMachine::open(log, "dispenser", copy));
  must(display.sync());  // makes the next read linearizable
  std::cout << "a new handle knows of " << copy->issued << '\n';
}
