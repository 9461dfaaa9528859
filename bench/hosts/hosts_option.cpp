// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/hosts_option.hpp"

#include <netdb.h>

#include <array>
#include <cstdlib>
#include <sstream>

#include "core/config/config.hpp"
#include "core/config/toml_writer.hpp"

namespace caisson::bench {

namespace {

Result<HostsFile> listed_hosts(const std::string& names, char between, std::string toml,
                               std::string_view source) {
  std::istringstream list(names);
  for (std::string name; std::getline(list >> std::ws, name, between);)
    toml += "\n[[host]]\nname = " + config::toml_string(name);
  return parse_hosts(toml, source);
}

Result<HostsFile> hosts_of_job() {
  if (std::getenv("SLURM_JOB_NODELIST") == nullptr)
    return fail(Code::invalid,
                "--hosts is required outside of a Slurm job: name a file, or hosts as in a,b,c");
  HostsFile here;
  here.launcher = {"sh", "-c", "{command}"};
  return run_on(here, {"this machine", {}, {}, {}},
                R"(scontrol show hostnames "$SLURM_JOB_NODELIST" 2>&1)", std::chrono::seconds(60),
                "/dev/null")
      .and_then([](const std::string& names) {
        return listed_hosts(
            names, '\n',
            R"(launcher = ["srun", "--overlap", "-N1", "-n1", "-w", "{host}", "sh", "-c", "{command}"])",
            "SLURM_JOB_NODELIST");
      });
}

bool is_loopback(const std::string& address) {
  return address.starts_with("127.") || address == "::1";
}

// Prefers an address that other machines can reach, because Debian gives a machine's own name one
// on loopback. Empty: there is none.
std::string ip_address_of(const std::string& name) {
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, nullptr, &found) != 0) return {};
  std::string address;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if ((address.empty() || is_loopback(address)) &&
        ::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0)
      address = text.data();
  }
  ::freeaddrinfo(found);
  return address;
}

}  // namespace

Result<HostsFile> hosts_of(const std::string& given) {
  std::error_code error;
  const bool listed = given.contains(',') && !std::filesystem::exists(given, error);
  auto hosts = given.empty() ? hosts_of_job()
               : listed      ? listed_hosts(given, ',', "", "--hosts")
                             : load_hosts(given);
  if (!hosts || hosts->fabric != FabricKind::verbs) return hosts;
  for (BenchHost& host : hosts->hosts) {
    // The scope of an IPv6 address names an interface of that host.
    if (host.verbs.address.empty() || host.verbs.address.contains(':')) continue;
    const std::string address = ip_address_of(host.verbs.address);
    if (address.empty()) {
      return fail(Code::not_found,
                  "this machine knows no address of '" + host.verbs.address +
                      "': correct the name, or write the host's address into a file of hosts");
    }
    host.verbs.address = address;
  }
  const auto on_loopback = [](const BenchHost& host) { return is_loopback(host.verbs.address); };
  const auto here = std::ranges::find_if(hosts->hosts, on_loopback);
  if (here != hosts->hosts.end() && !std::ranges::all_of(hosts->hosts, on_loopback)) {
    return fail(
        Code::invalid,
        here->name + " has the address " + here->verbs.address +
            " here, which the other hosts cannot reach: name it by the address of its adapter");
  }
  return hosts;
}

void add_hosts_choice(CLI::App* command, HostsChoice& choice, const std::string& logs_help) {
  command
      ->add_option("--hosts", choice.hosts,
                   "the machines: a TOML file, or names as in a,b,c (those of the Slurm job)")
      ->required(std::getenv("SLURM_JOB_NODELIST") == nullptr);
  command
      ->add_option("--round-trip-us", choice.round_trip_us,
                   "of the nodes, in place of that in the file of hosts (1000)")
      ->check(CLI::Range(config::kRoundTripUsMin, config::kRoundTripUsMax));
  command->add_option("--logs", choice.logs, logs_help)
      ->check(CLI::Range(size_t{1}, config::kLogsMax));
}

Result<HostsFile> chosen_hosts(const HostsChoice& choice) {
  auto hosts = hosts_of(choice.hosts);
  if (!hosts) return hosts;
  if (choice.round_trip_us != 0) hosts->round_trip_us = choice.round_trip_us;
  for (const BenchHost& host : hosts->hosts) {
    if (choice.logs == 1 || host.device.empty()) continue;
    return fail(Code::invalid, "--logs: the device of " + host.name +
                                   " holds one log. Leave out the keys device and persistence, so "
                                   "that the rings lie in memory");
  }
  return hosts;
}

}  // namespace caisson::bench
