// SPDX-License-Identifier: BSD-3-Clause
// A backup goes on where the primary has fallen silent.
// Prints: checkpoint: total 10
// Prints: redo: add 5
// Prints: old primary: fenced
#include <caisson/recipes/process_pair.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::process_pair(Client& client) {
  Log& log = *must(client.open_log("pair"));
  ProcessPair primary = must(ProcessPair::open(log));
  must(primary.take_over(/*ttl_ns=*/kSecond_ns / 2, /*wait_ns=*/kNoDeadline));
  must(primary.checkpoint("total 10"));  // 1984: the state after a step
  primary.note("add 5");                 // 1986: records, which are durable at the commit
  must(primary.commit());
  primary.note("add 1");

  ProcessPair backup = must(ProcessPair::open(log));
  const Takeover taken = must(backup.take_over(10 * kSecond_ns, kNoDeadline));
  std::cout << "checkpoint: " << taken.checkpoint << '\n';
  for (const std::string& record : taken.records) std::cout << "redo: " << record << '\n';
  std::cout << "old primary: " << name(primary.commit().error().code) << '\n';
  must(backup.step_down());
}
