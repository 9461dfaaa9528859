// SPDX-License-Identifier: BSD-3-Clause
// Clicks are acknowledged early. A click that is lost afterwards is printed.
// Prints: every click is committed, or was apologised for
#include <caisson/recipes/apologies.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::apologies(Client& client) {
  EarlyOptions options;
  options.client = 42;
  options.journal = "clicks.journal";
  options.persistence = PersistenceMode::emulated;
  options.apologise = [](const LostAppend& lost) {
    std::cout << "sorry: " << lost.payload << '\n';
  };
  EarlyAppender clicks = must(EarlyAppender::open(*must(client.open_log("clicks")), options));
  must(clicks.append("ada likes tea"));
  must(clicks.settle());
  std::cout << "every click is committed, or was apologised for\n";
}
