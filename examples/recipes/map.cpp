// SPDX-License-Identifier: BSD-3-Clause
// A key-value map: a transaction, a counter and a watch.
// Prints: moved: 1
// Prints: visits: 1
// Prints: changed: rooms/7
#include <caisson/recipes/map.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::map(Client& client) {
  Map hotel = must(Map::open(*must(client.open_log("map"))));
  must(hotel.put("rooms/7", "ada"));
  Watch rooms = must(hotel.watch("rooms/"));

  Transaction move;
  move.if_equal("rooms/7", "ada").if_version("rooms/8", {}).erase("rooms/7").put("rooms/8", "ada");
  std::cout << "moved: " << must(hotel.transact(move)).applied << '\n';
  std::cout << "visits: " << must(hotel.increment("visits")) << '\n';
  std::cout << "changed: " << must(hotel.next_change(rooms, kSecond_ns)).key << '\n';
  must(hotel.erase("rooms/8"));
}
