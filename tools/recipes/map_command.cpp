// SPDX-License-Identifier: BSD-3-Clause
// `map get`, `map put`, `map erase` and `map list`.
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>

#include "base/text.hpp"
#include "caisson/recipes/map.hpp"
#include "tools/commands.hpp"
#include "tools/recipes/map_text.hpp"
#include "tools/recipes/recipe_client.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/standard_streams.hpp"

namespace caisson::tools {

namespace {

struct MapOptions {
  RecipeChoice choice;
  std::string key;  // or the prefix
  std::string value;
  CLI::Option* value_given = nullptr;  // an empty argument is a value, too
  uint64_t if_version = 0;
  bool if_absent = false;
  bool prefix = false;
  bool escaped = false;
  bool all = false;
  bool keys_only = false;
  bool versions = false;
};

using MapAction = Result<void> (*)(recipes::Map& map, const MapOptions& options, bool json);

Exit with_map(MapOptions options, bool json, bool read_only, MapAction step) {
  if (options.escaped && !(restore_field(options.key) && restore_field(options.value)))
    return report_usage(kBadEscape, json);
  auto open = open_recipe<recipes::Map>(options.choice, read_only);
  const auto done = open ? step(open->recipe, options, json) : tl::unexpected(open.error());
  return done ? Exit::ok : report(done.error(), json);
}

std::string key_named(std::string_view key) { return "key '" + as_field(key) + "'"; }

Result<recipes::Outcome> write_map(recipes::Map& map, const recipes::Transaction& steps) {
  return map.transact(steps).map_error([](const Error& error) {
    if (error.code != Code::timed_out && error.code != Code::aged_out) return error;
    return Error{Code::indefinite,
                 "the write may take effect or not, so look at the key before "
                 "you repeat it: " +
                     error.message};
  });
}

// Returns the refusal if the condition of the options does not hold.
Result<recipes::Outcome> write_map_if(recipes::Map& map, const MapOptions& options,
                                      recipes::Transaction& steps) {
  if (options.if_absent || options.if_version != 0)
    steps.if_version(options.key, Position{options.if_version});
  auto outcome = write_map(map, steps);
  if (!outcome || outcome->applied) return outcome;
  if (options.if_absent) {
    return fail(Code::exists,
                key_named(options.key) + " exists: leave out --if-absent to replace its value");
  }
  return fail(Code::exists, formatted("{} does not have version {}, and stays as it is: read it "
                                      "again with `map get --versions`",
                                      key_named(options.key), options.if_version));
}

Result<void> get_key(recipes::Map& map, const MapOptions& options, bool json) {
  const auto found = map.get(options.key);
  if (!found) return tl::unexpected(found.error());
  if (!*found) {
    return fail(Code::not_found, formatted("log '{}' has no {}: `map list` shows its keys",
                                           map.log().name(), key_named(options.key)));
  }
  const recipes::Value& value = **found;
  if (json) {
    Json object{{"ok", true}, {"version", value.version.value}};
    add_bytes_field(object, "key", options.key);
    add_bytes_field(object, "value", value.bytes);
    print_json(object);
    return {};
  }
  if (options.versions) print_text(formatted("{}\t", value.version));
  print_text(value.bytes);
  if (isatty(STDOUT_FILENO) == 1 && !value.bytes.ends_with('\n')) print_text("\n");
  return {};
}

// Stops once it has more than `bytes_max`.
Result<std::string> value_from_input(size_t bytes_max) {
  if (standard_input_was_closed())
    return fail(Code::io, "standard input is closed: give the value as an argument, or in a pipe");
  if (isatty(STDIN_FILENO) == 1) std::fputs("type the value, and end it with Ctrl-D\n", stderr);
  std::string value;
  std::array<char, 65'536> part;
  while (value.size() <= bytes_max) {
    const ssize_t count = read(STDIN_FILENO, part.data(), part.size());
    if (count == 0) break;
    if (count > 0) {
      value.append(part.data(), static_cast<size_t>(count));
    } else if (errno == EAGAIN) {
      pollfd input{STDIN_FILENO, POLLIN, 0};
      (void)poll(&input, 1, -1);
    } else if (errno != EINTR) {
      return tl::unexpected(system_error("standard input cannot be read", errno));
    }
  }
  return value;
}

Result<void> put_key(recipes::Map& map, const MapOptions& options, bool json) {
  const size_t bytes_max = map.command_bytes_max();
  const auto value =
      options.value_given->count() != 0 ? options.value : value_from_input(bytes_max);
  if (!value) return tl::unexpected(value.error());
  if (value->size() > bytes_max) {
    return fail(Code::too_large,
                formatted("key and value may have about {} bytes together in log '{}': split the "
                          "value, or use a log with a larger ring",
                          bytes_max, map.log().name()));
  }
  return write_map_if(map, options, recipes::Transaction().put(options.key, *value))
      .map([&](const recipes::Outcome& outcome) {
        if (json) return print_json({{"ok", true}, {"version", outcome.version.value}});
        print_text(formatted("{}\n", outcome.version));
      });
}

// Returns the number of keys. Each transaction takes as many of them as fit.
Result<size_t> erase_prefix(recipes::Map& map, std::string_view prefix) {
  const auto found = map.list(prefix);
  if (!found) return tl::unexpected(found.error());
  size_t erased = 0;
  for (auto next = found->begin(); next != found->end();) {
    recipes::Transaction steps;
    size_t count = 0;
    for (; next != found->end(); ++next, ++count) {
      const size_t more = recipes::Transaction().erase(next->first).command().size();
      if (count != 0 && steps.command().size() + more > map.command_bytes_max()) break;
      steps.erase(next->first);
    }
    if (const auto done = write_map(map, steps); !done) {
      return fail(done.error().code, formatted("{} of {} keys are erased; then: {}", erased,
                                               found->size(), done.error().message));
    }
    erased += count;
  }
  return erased;
}

Result<void> erase_keys(recipes::Map& map, const MapOptions& options, bool json) {
  const auto erased =
      options.prefix || options.all
          ? erase_prefix(map, options.key)
          : write_map_if(map, options, recipes::Transaction().get(options.key).erase(options.key))
                .map([](const recipes::Outcome& outcome) -> size_t {
                  return outcome.values.at(0) ? 1 : 0;
                });
  return erased.map([&](size_t count) {
    if (json)
      return print_json({{"ok", true}, {"erased", count}, {"version", map.applied().value}});
    print_text(formatted("{}\n", count));
  });
}

Result<void> list_keys(recipes::Map& map, const MapOptions& options, bool json) {
  const auto found = map.list(options.key);
  if (!found) return tl::unexpected(found.error());
  if (json) {
    Json keys = Json::array();
    for (const auto& [key, value] : *found) {
      Json& row = keys.emplace_back(Json{{"version", value.version.value}});
      add_bytes_field(row, "key", key);
      if (!options.keys_only) add_bytes_field(row, "value", value.bytes);
    }
    print_json({{"ok", true}, {"version", map.applied().value}, {"keys", std::move(keys)}});
    return {};
  }
  if (options.versions) print_text(formatted("{}\n", map.applied()));
  for (const auto& [key, value] : *found) {
    if (options.versions) print_text(formatted("{}\t", value.version));
    print_text(as_field(key) + (options.keys_only ? "" : "\t" + as_field(value.bytes)) + "\n");
  }
  return {};
}

Exit run_map_get(const MapOptions& options, bool json) {
  return with_map(options, json, true, options.prefix ? list_keys : get_key);
}

Exit run_map_list(const MapOptions& options, bool json) {
  return with_map(options, json, true, list_keys);
}

// An empty key most often comes from a shell variable without a value.
Exit run_map_put(const MapOptions& options, bool json) {
  if (options.key.empty()) return report_usage("the key is empty: give a key", json);
  return with_map(options, json, false, put_key);
}

Exit run_map_erase(const MapOptions& options, bool json) {
  if (options.key.empty() && !options.all)
    return report_usage("give a key or a prefix that is not empty, or --all for every key", json);
  return with_map(options, json, false, erase_keys);
}

CLI::Option* add_if_version(CLI::App* command, MapOptions& options) {
  return add_position(command, "--if-version", options.if_version,
                      "only if the key has this version; otherwise the exit code is 9")
      ->type_name("VERSION");
}

void add_map_get(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MapOptions>();
  CLI::App* command = commands.add(
      group, "get", "print the value of a key",
      std::string("  caisson map get --dir D --log map rooms/7\n"
                  "  caisson map get --config client.toml --log map logo > logo.png\n\n"
                  "The value is written byte for byte; only a terminal gets a newline after it.\n"
                  "The exit code is 8 if the key is absent, and 0 if its value is empty.\n") +
          kLogsOfRecipes,
      options, run_map_get);
  command->add_option("KEY", options->key, "the key")->required();
  add_recipe_choice(command, options->choice);
  add_escaped(command, options->escaped);
  command->add_flag("--versions", options->versions,
                    "write the key's version and a tab before the value");
  CLI::Option* const prefix = command->add_flag("--prefix", options->prefix,
                                                "every key that begins with KEY, as `map list`");
  command->add_flag("--keys-only", options->keys_only, "leave out the values")->needs(prefix);
}

void add_map_put(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MapOptions>();
  CLI::App* command = commands.add(
      group, "put", "set the value of a key, and print its new version",
      std::string("  caisson map put --dir D --log map rooms/7 ada\n"
                  "  caisson map put --dir D --log map logo < logo.png\n"
                  "  caisson map put --dir D --log map --if-version 12 rooms/7 grace\n"
                  "  caisson map put --dir D --log map --if-absent -- flags --verbose\n\n") +
          kLogsOfRecipes,
      options, run_map_put);
  command->add_option("KEY", options->key, "the key")->required();
  options->value_given =
      command->add_option("VALUE", options->value, "all of standard input if not given");
  add_recipe_choice(command, options->choice);
  add_escaped(command, options->escaped);
  CLI::Option* const if_version = add_if_version(command, *options);
  command
      ->add_flag("--if-absent", options->if_absent,
                 "only if the key is absent; otherwise the exit code is 9")
      ->excludes(if_version);
}

void add_map_erase(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MapOptions>();
  CLI::App* command =
      commands.add(group, "erase", "erase keys, and print how many there were",
                   std::string("  caisson map erase --dir D --log map rooms/7\n"
                               "  caisson map erase --dir D --log map --prefix rooms/\n\n") +
                       kLogsOfRecipes,
                   options, run_map_erase);
  command->alias("del");
  CLI::Option* const key = command->add_option("KEY", options->key, "the key, or the prefix");
  add_recipe_choice(command, options->choice);
  add_escaped(command, options->escaped);
  CLI::Option* const if_version = add_if_version(command, *options);
  command->add_flag("--prefix", options->prefix, "every key that begins with KEY")
      ->excludes(if_version);
  command->add_flag("--all", options->all, "every key of the map")->excludes(if_version, key);
}

void add_map_list(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MapOptions>();
  CLI::App* command = commands.add(
      group, "list", "print the keys with a prefix, and their values",
      std::string("  caisson map list --dir D --log map rooms/\n"
                  "  caisson map list --dir D --log map --keys-only\n"
                  "  caisson map list --dir D --log map --json\n\n"
                  "Each line has a key, a tab and a value, escaped as for bash's printf %b.\n"
                  "--versions and --json also print the version of the whole map.\n"
                  "`map watch --after` goes on from that version without a gap.\n") +
          kLogsOfRecipes,
      options, run_map_list);
  command->add_option("PREFIX", options->key, "all keys if not given");
  command->add_flag("--prefix")->description("the default: every key that begins with PREFIX");
  add_recipe_choice(command, options->choice);
  add_escaped(command, options->escaped);
  command->add_flag("--keys-only", options->keys_only, "leave out the values");
  command->add_flag("--versions", options->versions,
                    "write the map's version as the first line, and each key's before the key");
}

}  // namespace

void add_map(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("map", "keys and values in a log");
  group->require_subcommand(1);
  add_map_get(commands, *group);
  add_map_put(commands, *group);
  add_map_erase(commands, *group);
  add_map_list(commands, *group);
  add_map_watch(commands, *group);
}

}  // namespace caisson::tools
