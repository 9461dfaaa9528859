// SPDX-License-Identifier: BSD-3-Clause
// Two orders share a stock without a lock.
// Prints: second order: held
// Prints: left: 3
#include <caisson/recipes/escrow.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::escrow(Client& client) {
  Escrow stock = must(Escrow::open(*must(client.open_log("stock"))));
  must(stock.create("tea", /*value=*/10, /*low=*/0, /*high=*/1000));
  const Lease order = must(stock.hold("tea", -7, 60 * kSecond_ns));
  std::cout << "second order: " << name(stock.hold("tea", -5, 60 * kSecond_ns).error().code)
            << '\n';
  must(stock.confirm(order));
  std::cout << "left: " << must(stock.read("tea")).value << '\n';
}
