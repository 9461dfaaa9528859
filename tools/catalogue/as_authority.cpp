// SPDX-License-Identifier: BSD-3-Clause
#include "tools/catalogue/as_authority.hpp"

#include <cerrno>
#include <cstdlib>

#include "tools/cluster/cert_command.hpp"
#include "tools/cluster/init_files.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

// The nodes' clocks may differ from this one in either direction.
constexpr links::Validity kValidityForOneChange{std::chrono::hours(-1), std::chrono::hours(1)};

// A client's file is only read, because the nodes may refuse its certificate.
Result<std::vector<ClusterReplica>> nodes_named_by(const LogChoice& choice) {
  if (!choice.configuration.empty()) {
    const std::filesystem::path file = choice.configuration;
    if (const auto text = config::read_config_file(file); text && config::is_client_config(*text)) {
      return config::parse_client_config(*text, file.string(), config::base_of(file))
          .map([](const ClientOptions& client) {
            std::vector<ClusterReplica> nodes;
            for (const std::string& each : client.addresses) {
              if (const auto address = config::parse_address(each))
                nodes.push_back({{}, address->host, address->port});
            }
            return nodes;
          });
    }
  }
  return chosen_cluster(choice).map([](const Cluster& cluster) { return cluster.replicas; });
}

Result<void> write_client_of_authority(const std::filesystem::path& authority,
                                       const Cluster& client) {
  const links::KeyPairFiles files{authority / "authority.crt", authority / "authority.key"};
  return cluster_of(files.certificate)
      .and_then([&](const config::ClusterUuid& cluster) {
        return make_home(files, client.directory, "client",
                         links::Identity::of_client(cluster, "authority"), config::Scope::authority,
                         kValidityForOneChange);
      })
      .and_then([&] { return write_client_file(client); });
}

}  // namespace

Exit run_change_as_authority(const std::filesystem::path& authority, CatalogueChange change,
                             const std::string& done, bool json) {
  const auto nodes = nodes_named_by(change.choice);
  if (!nodes) return report(nodes.error(), json);
  // Beside the authority's key, the new key is exposed to no further user or disk.
  std::string home = (authority / "change-XXXXXX").string();
  if (::mkdtemp(home.data()) == nullptr) {
    const int error = errno;
    return report(system_error("--authority: cannot write in " + authority.string(), error), json);
  }
  Cluster client;
  client.directory = home;
  client.replicas = *nodes;
  change.choice.configuration = client.client_file().string();
  const auto written = write_client_of_authority(authority, client);
  const Exit outcome = written ? run_change(change, done, json) : report(written.error(), json);
  std::error_code ignored;
  std::filesystem::remove_all(home, ignored);
  return outcome;
}

}  // namespace caisson::tools
