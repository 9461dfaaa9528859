// SPDX-License-Identifier: BSD-3-Clause
// A mail leaves once, although the first sender fails after it has left.
// Prints: mail 1 to ada
#include <caisson/recipes/resilient.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

struct Mailer : Process {
  std::vector<std::string> step(std::string_view customer) override {
    return {"mail " + std::to_string(++mails) + " to " + std::string(customer)};
  }
  std::string save() const override { return encode(mails); }
  bool load(std::string_view saved) override { return decode(saved, mails); }
  uint64_t mails = 0;
};

void example::resilient(Client& client) {
  Log& log = *must(client.open_log("mailer"));
  Receiver inbox;  // belongs to the receiver
  const auto deliver = [&](const Output& output) -> Result<void> {
    if (inbox.is_new(output.token)) std::cout << output.bytes << '\n';
    return {};
  };
  auto first = must(ResilientProcess::open(log, "mailer", std::make_shared<Mailer>()));
  must(first.input("ada"));
  (void)first.send_outputs([&](const Output& output) -> Result<void> {
    must(deliver(output));
    return fail(Code::io, "the connection broke");
  });
  auto second = must(ResilientProcess::open(log, "mailer", std::make_shared<Mailer>()));
  must(second.send_outputs(deliver));
}
