// SPDX-License-Identifier: BSD-3-Clause
// Shared parts of all commands: registration, results, errors, progress.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "caisson/types.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::tools {

using Json = nlohmann::ordered_json;

// The chosen command. It runs after parsing, so that bad arguments never start anything.
using Action = std::function<Exit(bool json)>;

struct Commands {
  CLI::App& app;
  Action chosen;
  bool json = false;

  // Adds a command below `parent`, with --json, and with its examples under --help. `run` is called
  // if the command line names this command. `options` lives as long as the program.
  template <class Options>
  CLI::App* add(CLI::App& parent, const std::string& name, const std::string& description,
                const std::string& examples, const std::shared_ptr<Options>& options,
                Exit (*run)(const Options&, bool json)) {
    CLI::App* command = parent.add_subcommand(name, description);
    command->add_flag("--json", json, "print the result as one JSON object");
    command->footer("Examples:\n" + examples + "\nExit codes: docs/reference/cli.md.");
    command->callback([this, options, run] {
      chosen = [options, run](bool as_json) { return run(*options, as_json); };
    });
    return command;
  }
};

// Writes to standard output. finish_output() reports a failure.
void print_text(std::string_view text);
// One JSON object on standard output, and a line feed.
void print_json(const Json& object);
// Writes out buffered output. io, no_space: some of the output is lost · closed: its reader has
// ended.
Result<void> finish_output();
// Reports an error: as text on standard error, and with `json` also as an object on standard
// output.
Exit report(const Error& error, bool json);
// Reports an error as JSON, for the process that reads this one's output.
inline int report_json(const Error& error) { return static_cast<int>(report(error, true)); }
Exit report_usage(const std::string& message, bool json);
// The object that report() prints.
Json error_object(const Error& error);

// "12.3 MiB", "1.21 us", "20.4 M", for people.
std::string human_bytes(double bytes);
std::string human_ns(double ns);
std::string human_count(double count);

// Sizes on the command line: 4096, 64KiB, 1GiB; decimal suffixes (KB) are powers of ten.
Result<uint64_t> parse_bytes(std::string_view text);
// A CLI11 option that takes a size, written as for parse_bytes().
CLI::Option* add_bytes(CLI::App* command, const std::string& name, uint64_t& bytes,
                       const std::string& description);

// A line on the terminal that is rewritten in place; silent unless standard error is a terminal.
class Progress {
 public:
  explicit Progress(bool quiet = false);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  bool due();  // true a few times a second: then show() a new line
  void show(const std::string& line);
  void clear();

 private:
  bool enabled_;
  bool shown_ = false;
  std::chrono::steady_clock::time_point next_{};
};

}  // namespace caisson::tools
