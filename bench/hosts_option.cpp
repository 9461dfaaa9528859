// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts_option.hpp"

#include <netdb.h>

#include <array>
#include <cstdlib>
#include <sstream>

#include "core/config/toml_writer.hpp"

namespace caisson::bench {

namespace {

Result<tools::HostsFile> listed_hosts(const std::string& names, char between, std::string toml,
                                      std::string_view source) {
  std::istringstream list(names);
  for (std::string name; std::getline(list >> std::ws, name, between);)
    toml += "\n[[host]]\nname = " + engine::toml_string(name);
  return tools::parse_hosts(toml, source);
}

Result<tools::HostsFile> hosts_of_job() {
  if (std::getenv("SLURM_JOB_NODELIST") == nullptr)
    return fail(Code::invalid,
                "--hosts is required outside of a Slurm job: name a file, or hosts as in a,b,c");
  tools::HostsFile here;
  here.launcher = {"sh", "-c", "{command}"};
  return tools::run_on(here, {"this machine", {}, {}, {}},
                       R"(scontrol show hostnames "$SLURM_JOB_NODELIST" 2>&1)",
                       std::chrono::seconds(60), "/dev/null")
      .and_then([](const std::string& names) {
        return listed_hosts(
            names, '\n',
            R"(launcher = ["srun", "--overlap", "-N1", "-n1", "-w", "{host}", "sh", "-c", "{command}"])",
            "SLURM_JOB_NODELIST");
      });
}

// Prefers an address that other machines can reach, because Debian gives a machine's own name one
// on loopback. Empty: there is none.
std::string ip_address_of(const std::string& name) {
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, nullptr, &found) != 0) return {};
  std::string address;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if ((address.empty() || address.starts_with("127.") || address == "::1") &&
        ::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0)
      address = text.data();
  }
  ::freeaddrinfo(found);
  return address;
}

}  // namespace

Result<tools::HostsFile> hosts_of(const std::string& given) {
  std::error_code error;
  const bool listed =
      given.find(',') != std::string::npos && !std::filesystem::exists(given, error);
  auto hosts = given.empty() ? hosts_of_job()
               : listed      ? listed_hosts(given, ',', "", "--hosts")
                             : tools::load_hosts(given);
  if (!hosts || hosts->fabric != FabricKind::verbs) return hosts;
  for (tools::BenchHost& host : hosts->hosts) {
    if (host.verbs.address.empty()) continue;
    const std::string address = ip_address_of(host.verbs.address);
    if (address.empty()) {
      return fail(Code::not_found,
                  "this machine knows no address of '" + host.verbs.address +
                      "': correct the name, or write the host's address into a file of hosts");
    }
    host.verbs.address = address;
  }
  return hosts;
}

}  // namespace caisson::bench
