// SPDX-License-Identifier: BSD-3-Clause
#include "tests/vm/guest_connections.hpp"

#include <map>
#include <sstream>
#include <string_view>

namespace caisson::test {

namespace {

// In the 3 s between two looks, the load sends about 100,000 bytes, and heartbeats about 2,000.
constexpr const char* kTwoLooks =
    "look() { ss -tinHO state established dst 10.77.0.0/28; }; look; sleep 3; echo; look";
constexpr uint64_t kBusyBytes = 15'000;

struct Traffic {
  uint64_t sent_bytes = 0;
  uint64_t received_bytes = 0;
};

uint64_t counter(const std::string& line, std::string_view name) {
  const size_t at = line.find(name);
  return at == std::string::npos ? 0 : std::stoull(line.substr(at + name.size()));
}

// Reads the lines of one look, each "QUEUED QUEUED HOST:PORT HOST:PORT DETAILS".
std::map<std::string, Traffic> traffic_by_port(std::istream& said) {
  std::map<std::string, Traffic> traffic;
  for (std::string line; std::getline(said, line) && !line.empty();) {
    std::string queued, here, there;
    std::istringstream(line) >> queued >> queued >> here >> there;
    const std::string& dialler = here.ends_with(":" + std::to_string(kGuestPort)) ? there : here;
    traffic[dialler.substr(dialler.find(':') + 1)] = {counter(line, "bytes_sent:"),
                                                      counter(line, "bytes_received:")};
  }
  return traffic;
}

}  // namespace

GuestConnections connections_of(const GuestCluster& cluster, int n) {
  std::istringstream said(cluster.shell(n, kTwoLooks));
  auto before = traffic_by_port(said);
  GuestConnections found;
  for (const auto& [port, now] : traffic_by_port(said)) {
    const uint64_t sent = now.sent_bytes - before[port].sent_bytes;
    const uint64_t received = now.received_bytes - before[port].received_bytes;
    if (sent == 0 || received == 0) {
      found.others.push_back(port);
    } else {
      (sent + received >= kBusyBytes ? found.of_entries : found.of_heartbeats).push_back(port);
    }
  }
  return found;
}

}  // namespace caisson::test
