// SPDX-License-Identifier: BSD-3-Clause
// Runs the example of one recipe. Each file beside this one is an example, and says what it prints
// on a new cluster.
#include <map>

#include "examples/recipes/example.hpp"

int main(int argc, char** argv) {
  const std::map<std::string, void (*)(caisson::Client&)> all{
      {"state_machine", example::state_machine}, {"map", example::map},
      {"coordination", example::coordination},   {"escrow", example::escrow},
      {"reservations", example::reservations},   {"ledger", example::ledger},
      {"apologies", example::apologies},         {"process_pair", example::process_pair},
      {"resilient", example::resilient},         {"stamps", example::stamps},
      {"transactions", example::transactions},   {"group", example::group}};
  const std::string first = argc > 1 ? argv[1] : "";
  if (first == "--logs") {
    std::cout << "tickets,map,coordination,stock,seats,east,west,clicks,pair,mailer,orders,bills,"
                 "decisions,savings,checking,chat\n";
    return 0;
  }
  if (argc == 3 && all.contains(first)) {
    all.at(first)(*must(caisson::Client::connect(argv[2])));
    return 0;
  }
  std::cout << "Usage:\n  caisson cluster start --dir D --ring-bytes 4MiB --logs $(" << argv[0]
            << " --logs)\n  " << argv[0] << " EXAMPLE D/client.toml\nExamples:";
  for (const auto& each : all) std::cout << ' ' << each.first;
  std::cout << '\n';
  return first == "--help" ? 0 : 2;
}
