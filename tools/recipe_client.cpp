// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipe_client.hpp"

#include "core/config/address.hpp"

namespace caisson::tools {

uint64_t RecipeChoice::timeout_ns() const {
  // A connection needs a moment, also if the command has no time for waiting.
  constexpr double kTimeoutMinS = 0.5;
  return ns_of_seconds(std::max(timeout_s, kTimeoutMinS));
}

void add_recipe_choice(CLI::App* command, RecipeChoice& choice) {
  add_log_choice(command, choice.log);
  add_timeout(command, choice.timeout_s, "how long to wait for a leader");
}

Result<RecipeClient> connect_for_recipe(const RecipeChoice& choice) {
  const auto cluster = chosen_cluster(choice.log);
  if (!cluster) return tl::unexpected(cluster.error());
  const auto named = cluster->log(choice.log.log);
  if (!named) return tl::unexpected(named.error());
  ClientOptions options{.addresses = {},
                        .tls = cluster->client_tls(),
                        .cluster = cluster->uuid,
                        .name = cluster->client_name,
                        .timeout_ns = choice.timeout_ns(),
                        .no_quorum_after_ns = choice.timeout_ns()};
  for (const ClusterReplica& replica : cluster->replicas)
    options.addresses.push_back(engine::address_text(replica.host, replica.port));
  auto client = Client::connect(options);
  if (!client) return tl::unexpected(client.error());
  return (*client)->open_log((*named)->name).map([&](Log* log) {
    return RecipeClient{std::move(*client), log};
  });
}

Error with_advice_on_logs(Error error) {
  if (error.code == Code::invalid) {
    error.message +=
        ". Choose the log with --log; `cluster start --logs main,map,locks` makes a cluster with "
        "one for each use";
  }
  return error;
}

}  // namespace caisson::tools
