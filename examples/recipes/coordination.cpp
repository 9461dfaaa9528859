// SPDX-License-Identifier: BSD-3-Clause
// A lock with its fence, an election, a unique name, an ephemeral entry and a service.
// Prints: the disk admits the holder: 1
// Prints: the disk admits the earlier holder: 0
// Prints: leader: host-a
// Prints: second claim: exists
// Prints: instances: 1
// Prints: instances after the session: 0
#include <caisson/recipes/coordination.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

void example::coordination(Client& client) {
  Coordinator site = must(Coordinator::open(*must(client.open_log("coordination"))));
  const Session session =
      must(site.open_session(10 * kSecond_ns));  // call renew() within that time

  Fence disk;  // belongs to the resource
  const Token earlier = must(site.lock(session, "disk", kSecond_ns));
  must(site.unlock(session, "disk"));
  std::cout << "the disk admits the holder: "
            << disk.admit(must(site.lock(session, "disk", kSecond_ns))) << '\n';
  std::cout << "the disk admits the earlier holder: " << disk.admit(earlier) << '\n';

  must(site.campaign(session, "scheduler", "host-a", kSecond_ns));
  std::cout << "leader: " << must(site.await_leader("scheduler", {}, kSecond_ns)).value << '\n';

  must(site.claim("user/ada", "account 17"));
  std::cout << "second claim: " << name(site.claim("user/ada", "account 18").error().code) << '\n';

  must(site.set_ephemeral(session, "jobs/42", "running"));
  must(site.announce(session, "web", "a", "192.0.2.1:443"));
  std::cout << "instances: " << must(site.instances("web")).size() << '\n';
  must(site.close_session(session));
  std::cout << "instances after the session: " << must(site.instances("web")).size() << '\n';
}
