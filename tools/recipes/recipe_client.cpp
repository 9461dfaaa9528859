// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipes/recipe_client.hpp"

namespace caisson::tools {

uint64_t RecipeChoice::timeout_ns() const {
  return nanoseconds_of(std::max(milliseconds_of(timeout_s), kSearchMin));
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
  const std::chrono::nanoseconds timeout(choice.timeout_ns());
  auto client = Client::connect(client_options_of(*cluster, timeout, choice.timeout_ns()));
  if (!client) return tl::unexpected(client.error());
  return (*client)->open_log((*named)->name).map([&](Log* log) {
    return RecipeClient{std::move(*client), log};
  });
}

Error with_advice_on_logs(Error error) {
  if (error.code == Code::invalid) {
    error.message += ". Choose the log with --log; `caisson log create` makes one for each use";
  }
  return error;
}

}  // namespace caisson::tools
