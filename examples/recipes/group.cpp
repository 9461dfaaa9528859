// SPDX-License-Identifier: BSD-3-Clause
// A chat whose second member gets the earlier messages as its state.
// Prints: state: hello
// Prints: view of 2
// Prints: ada: welcome
#include <caisson/recipes/group.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::group(Client& client) {
  Log& chat = *must(client.open_log("chat"));
  std::string history;
  GroupProcess ada("ada"), bob("bob");
  must(ada.join(chat, {.save = [&] { return history; }}));
  must(ada.send("chat", "hello"));
  must(bob.join(chat));
  for (size_t members = 0; members < 2;) {
    const GroupEvent event = must(ada.next(10 * kSecond_ns));
    if (event.kind == GroupEvent::Kind::message) history += event.bytes;
    members = event.members.size();
  }
  must(ada.send("chat", "welcome", Order::causal));

  std::cout << "state: " << must(bob.next(10 * kSecond_ns)).bytes << '\n';
  std::cout << "view of " << must(bob.next(10 * kSecond_ns)).members.size() << '\n';
  const GroupEvent message = must(bob.next(10 * kSecond_ns));
  std::cout << message.sender.name << ": " << message.bytes << '\n';
  must(ada.leave("chat"));
  must(bob.leave("chat"));
}
