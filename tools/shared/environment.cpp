// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/environment.hpp"

#include <cstdlib>

namespace caisson::tools {

namespace {

std::string variable_text(const char* variable) {
  const char* const value = std::getenv(variable);
  return value != nullptr ? value : "";
}

void take_variable(CLI::Option* option, const char* variable) {
  const std::string value = variable_text(variable);
  if (option != nullptr && !value.empty()) option->add_result(value)->run_callback();
}

// A forgotten variable must not choose the entries that are deleted.
bool deletes_entries(CLI::App& command) {
  const std::string& group = command.get_parent()->get_name();
  const CLI::Option* const consent = command.get_option_no_throw("--i-accept-loss");
  return command.get_name() == "trim" || group == "salvage" ||
         (group == "log" &&
          (command.get_name() == "purge" || (consent != nullptr && !consent->empty())));
}

void settle_cluster(CLI::App& command) {
  CLI::Option* const directory = command.get_option("--dir");
  CLI::Option* const file = command.get_option_no_throw("--config");
  if (directory->empty() && (file == nullptr || file->empty()) && !deletes_entries(command)) {
    if (!variable_text("CAISSON_DIR").empty() && !variable_text("CAISSON_CONFIG").empty()) {
      throw CLI::ValidationError(
          "CAISSON_DIR and CAISSON_CONFIG are both set: unset one, or name the cluster with an "
          "option");
    }
    take_variable(directory, "CAISSON_DIR");
    take_variable(file, "CAISSON_CONFIG");
  }
  if (!directory->empty()) return;
  if (deletes_entries(command) && (file == nullptr || file->empty()) &&
      !(variable_text("CAISSON_DIR") + variable_text("CAISSON_CONFIG")).empty())
    throw CLI::RequiredError(
        "this command deletes entries, and so takes no variable: --dir or --config");
  if (file == nullptr) throw CLI::RequiredError("--dir");
  if (file->empty() || file->results().front().empty())
    throw CLI::RequiredError("--dir (or, of nodes made by hand, --config)");
}

void settle_log(CLI::App& command) {
  CLI::Option* const log = command.get_option("--log");
  if (!log->empty()) return;
  take_variable(log, "CAISSON_LOG");
  if (!log->empty() && deletes_entries(command))
    throw CLI::ValidationError(
        "CAISSON_LOG is set, but this command deletes entries: name the log with --log");
}

}  // namespace

void require_cluster(CLI::App* command, LogsMeant logs) {
  command->get_option("--dir")->required(false);
  command->parse_complete_callback([command, logs] {
    settle_cluster(*command);
    if (logs == LogsMeant::one) settle_log(*command);
  });
}

}  // namespace caisson::tools
