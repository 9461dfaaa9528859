// SPDX-License-Identifier: BSD-3-Clause
#include "tools/cluster/init_files.hpp"

#include <algorithm>
#include <vector>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

void add_metrics(CLI::App* command, MetricsOptions& metrics, size_t hosts_max) {
  CLI::Option* const port =
      command->add_option("--metrics-port", metrics.port, "serve metrics over HTTP there")
          ->check(CLI::Range(1, static_cast<int>(UINT16_MAX + 1 - hosts_max)));
  command
      ->add_option("--metrics-host", metrics.listen_host,
                   "the address for the metrics; :: is every one, without authentication")
      ->needs(port)
      ->capture_default_str();
}

Result<config::NodeAddress> host_named(const std::string& text, uint16_t port) {
  if (text.find_first_of(",; ") != std::string::npos)
    return fail(Code::invalid,
                formatted("'{}' is no host: give each host as an argument of its own", text));
  const bool bare_ipv6 = std::ranges::count(text, ':') > 1 && !text.starts_with('[');
  const bool has_port = !bare_ipv6 && !text.ends_with(']') && text.contains(':');
  const auto address =
      config::parse_address(has_port ? text : config::address_text(config::plain_host(text), port));
  if (address) return *address;
  return fail(Code::invalid,
              formatted("'{}' is no host: write NAME, NAME:PORT or [IPV6]:PORT", text));
}

void avoid_collisions(std::span<const config::NodeAddress> hosts, size_t index,
                      std::string& listen_host, MetricsOptions& metrics) {
  const config::NodeAddress& own = hosts[index];
  for (size_t i = 0; i < hosts.size(); ++i) {
    const bool both_loopback = hosts[i].host.starts_with("127.") && own.host.starts_with("127.");
    if (i == index || (hosts[i].host != own.host && !both_loopback)) continue;
    if (hosts[i].port == own.port) listen_host = own.host;
    if (i < index && metrics.port != 0) ++metrics.port;
  }
}

Result<void> make_home(const links::KeyPairFiles& authority, const std::filesystem::path& home,
                       const std::string& stem, const links::Identity& identity,
                       config::Scope scope, const links::Validity& validity) {
  return make_directories(home)
      .and_then([&] { return read_text(authority.certificate); })
      .and_then([&](const std::string& text) { return write_text(home / "authority.crt", text); })
      .and_then([&] {
        return links::issue_certificate(
            authority, identity, {home / (stem + ".crt"), home / (stem + ".key")}, validity, scope);
      });
}

Result<void> fill_new_directory(const std::filesystem::path& directory,
                                const std::function<Result<void>()>& write) {
  namespace fs = std::filesystem;
  std::error_code error;
  const bool existed = fs::exists(directory, error);
  if (existed && (!fs::is_directory(directory, error) || !fs::is_empty(directory, error))) {
    return fail(Code::exists,
                formatted("'{}' is not empty: name a new directory", directory.string()));
  }
  auto written = write();
  if (written) return written;
  const std::vector<fs::path> parts(fs::directory_iterator(directory, error), {});
  for (const fs::path& part : parts) fs::remove_all(part, error);
  if (!existed) fs::remove(directory, error);
  return written;
}

}  // namespace caisson::tools
