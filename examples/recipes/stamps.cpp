// SPDX-License-Identifier: BSD-3-Clause
// An order and its bill in two logs, and a checkpoint over both.
// Prints: the order precedes the bill: 1
// Prints: the cut has both: 1
#include <caisson/recipes/stamps.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::stamps(Client& client) {
  Log& orders = *must(client.open_log("orders"));
  Log& bills = *must(client.open_log("bills"));
  Clock shop("shop"), office("office");
  const Completion order = shop.append(orders, *must(orders.appender()), "tea");

  const auto entries = must(orders.subscribe(order.position));
  Entry entry;
  if (entries->next_wait(entry, 10 * kSecond_ns) != Code::ok) std::exit(1);
  const std::string bill = "bill for " + std::string(office.read(orders, entry));
  const Completion billed = office.append(bills, *must(bills.appender()), bill);
  std::cout << "the order precedes the bill: " << happened_before(shop.now(), office.now()) << '\n';

  Log* const both[] = {&orders, &bills};
  const Cut cut = must(consistent_cut(both, 10 * kSecond_ns));
  std::cout << "the cut has both: "
            << (cut.at("orders") >= order.position && cut.at("bills") >= billed.position) << '\n';
}
