// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/options.hpp"

#include <charconv>

#include "base/name_hash.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/duration.hpp"
#include "core/replication/term_jump.hpp"
#include "tools/shared/environment.hpp"
#include "tools/shared/mirror_file.hpp"

namespace caisson::tools {

CLI::Option* add_directory(CLI::App* command, std::string& directory,
                           const std::string& description) {
  const auto named = [](const std::string& text) -> std::string {
    if (text.empty()) return "the name is empty: give the name of a directory";
    // The shell does not replace the ~ in --dir=~/data.
    std::error_code ignored;
    if (text.front() != '~' || std::filesystem::exists(text, ignored)) return "";
    return "'" + text +
           "': the shell has not replaced the ~: write --dir ~/… with a blank instead of =";
  };
  return command->add_option("--dir", directory, description)
      ->required()
      ->check(CLI::Validator(named, "", ""));
}

void add_cluster_choice(CLI::App* command, LogChoice& choice) {
  CLI::Option* const directory = add_directory(command, choice.directory);
  command
      ->add_option("--config", choice.configuration,
                   "instead of --dir: the configuration file of a node or a client")
      ->type_name("FILE")
      ->excludes(directory);
  require_cluster(command, LogsMeant::all);
}

std::string LogChoice::option() const {
  return configuration.empty() ? "--dir " + shell_word(directory)
                               : "--config " + shell_word(configuration);
}

Result<Cluster> chosen_cluster(const LogChoice& choice) {
  return choice.configuration.empty() ? load_cluster(choice.directory)
                                      : load_cluster_of_file(choice.configuration);
}

Result<Cluster> chosen_for_reading(const LogChoice& choice, unsigned replica) {
  if (choice.configuration.empty() || !names_mirrors(choice.configuration))
    return chosen_cluster(choice);
  if (replica == 0) return load_mirrors_of_file(choice.configuration);
  return fail(Code::invalid,
              "mirrors have no numbers: leave out --replica, and name the file of "
              "the mirror that is to answer");
}

CLI::Option* add_position(CLI::App* command, const std::string& name, uint64_t& position,
                          const std::string& description) {
  const auto positive = [](const std::string& text) {
    uint64_t number = 0;
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    const bool good = error == std::errc() && stop == end && number != 0;
    return good ? std::string() : "'" + text + "' is not a position: use a whole number from 1";
  };
  return command->add_option(name, position, description)
      ->check(CLI::Validator(positive, "", ""))
      ->type_name("POSITION");
}

namespace {

std::optional<Token> parse_token(std::string_view text) {
  const auto number = [](std::string_view digits, uint64_t& out) {
    const char* const end = digits.data() + digits.size();
    const auto [stop, error] = std::from_chars(digits.data(), end, out);
    return error == std::errc() && stop == end && out != 0 && out != UINT64_MAX;
  };
  Token token;
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos || !number(text.substr(0, colon), token.term.value) ||
      !number(text.substr(colon + 1), token.position.value)) {
    return std::nullopt;
  }
  return token;
}

}  // namespace

CLI::Option* add_token(CLI::App* command, const std::string& name, Token& token,
                       const std::string& description) {
  const auto well_formed = [](const std::string& text) -> std::string {
    if (parse_token(text)) return "";
    return "'" + text + "' is not a token: write its term and its position, as in 8403713:50000";
  };
  return command
      ->add_option_function<std::string>(
          name, [&token](const std::string& text) { token = parse_token(text).value_or(Token{}); },
          description)
      ->check(CLI::Validator(well_formed, "", ""))
      ->type_name("TERM:POSITION");
}

void add_highest_token(CLI::App* command, Token& token) {
  const auto leaves_room = [](const std::string& text) -> std::string {
    if (parse_token(text).value_or(Token{}).term <= replication::kNamedTermMax) return "";
    return formatted("'{}' leaves no room for later terms: check it; a term is at most {}", text,
                     replication::kNamedTermMax);
  };
  add_token(command, "--highest-token", token,
            "the highest fencing token that any resource has seen; all new ones are greater")
      ->check(CLI::Validator(leaves_room, "", ""));
}

void add_log_choice(CLI::App* command, LogChoice& choice) {
  add_cluster_choice(command, choice);
  command->add_option("--log", choice.log, "name; the cluster's first log if not given");
  require_cluster(command, LogsMeant::one);
}

void add_framing(CLI::App* command, Framing& framing) {
  command
      ->add_option_function<std::string>(
          "--frame",
          [&framing](const std::string& text) {
            framing = text == "length32" ? Framing::length32 : Framing::lines;
          },
          "lines: one entry for each line; length32: four bytes of length, little endian, and then "
          "the payload")
      ->check(CLI::IsMember({"lines", "length32"}))
      ->default_str("lines");
}

void add_history(CLI::App* command, std::string& file) {
  command
      ->add_option("--history", file,
                   "add every operation to this file, as JSON lines for a checker")
      ->type_name("FILE");
}

CLI::Option* add_timeout(CLI::App* command, double& seconds, const std::string& description) {
  const auto in_range = [](std::string& text) {
    if (const auto ms = config::duration_ms_of(text); ms && *ms <= 1'000'000'000)
      text = formatted("{}.{:03}", *ms / 1000, *ms % 1000);
    double number = -1;
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    const bool good = error == std::errc() && stop == end && number >= 0 && number <= 1e6;
    return good ? std::string()
                : "'" + text + "' is not a time: use 0 to 1000000 seconds, as in 5, 500ms or 2m";
  };
  return command->add_option("--timeout", seconds, description)
      ->transform(CLI::Validator(in_range, "", ""))
      ->type_name("SECONDS")
      ->capture_default_str();
}

Result<Durability> parse_durability(std::string_view text) {
  for (const Durability level : {Durability::volatile_, Durability::local, Durability::replicated,
                                 Durability::persisted, Durability::all}) {
    if (text == name(level)) return level;
  }
  return fail(Code::invalid,
              "'" + std::string(text) +
                  "' is not a durability level: use volatile, local, replicated, persisted "
                  "or all");
}

uint64_t stream_id(std::string_view text) {
  uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  if (error == std::errc() && stop == end && number != 0) return number;
  const uint64_t hash = hash_of_name(text);
  return hash == 0 ? 1 : hash;
}

}  // namespace caisson::tools
