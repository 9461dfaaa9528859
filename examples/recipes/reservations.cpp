// SPDX-License-Identifier: BSD-3-Clause
// A seat is reserved while its buyer pays.
// Prints: bob: busy
// Prints: sold to ada
#include <caisson/recipes/reservations.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::reservations(Client& client) {
  Reservations seats = must(Reservations::open(*must(client.open_log("seats"))));
  must(seats.offer("7A"));
  must(seats.reserve("7A", "ada", 600 * kSecond_ns));
  std::cout << "bob: " << name(seats.reserve("7A", "bob", 600 * kSecond_ns).error().code) << '\n';
  must(seats.purchase("7A", "ada"));
  std::cout << "sold to " << must(seats.read("7A")).buyer << '\n';
}
