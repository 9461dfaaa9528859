// SPDX-License-Identifier: BSD-3-Clause
// A client with one recipe, for the commands `map` and `lock`.
#pragma once

#include "caisson/client.hpp"
#include "caisson/recipes/state_machine.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

struct RecipeChoice {
  LogChoice log;
  double timeout_s = 10;
  uint64_t timeout_ns() const;
};
void add_recipe_choice(CLI::App* command, RecipeChoice& choice);

struct RecipeClient {
  std::unique_ptr<Client> client;
  Log* log = nullptr;
};
// Its waits end with no_quorum once no leader has answered for the timeout.
Result<RecipeClient> connect_for_recipe(const RecipeChoice& choice);
// Adds how to get a log for a recipe, if `error` refuses the log.
Error with_advice_on_logs(Error error);

template <class Recipe>
struct OpenRecipe {
  std::unique_ptr<Client> client;
  Recipe recipe;
};

// Writes nothing to the log.
template <class Recipe>
Result<OpenRecipe<Recipe>> open_recipe(const RecipeChoice& choice, bool read_only) {
  auto connected = connect_for_recipe(choice);
  if (!connected) return tl::unexpected(connected.error());
  auto recipe =
      Recipe::open(*connected->log, {.timeout_ns = choice.timeout_ns(), .read_only = read_only});
  if (!recipe) return tl::unexpected(with_advice_on_logs(recipe.error()));
  return OpenRecipe<Recipe>{std::move(connected->client), std::move(*recipe)};
}

// For --help.
inline constexpr const char* kLogsOfRecipes =
    "A map needs a log of its own, and so do the locks. The first write dedicates an empty log:\n"
    "  caisson log create --dir D map\n";

}  // namespace caisson::tools
