// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/command_line.hpp"

#include <signal.h>

#include <algorithm>
#include <cstring>

#include "tools/shared/command.hpp"
#include "tools/shared/standard_streams.hpp"

namespace caisson::tools {

namespace {

// The message about the first word that stands in place of a command and is none; empty: there is
// no such word.
std::string unknown_command(const CLI::App& app, int argc, const char* const* argv) {
  const CLI::App* group = &app;
  std::string path = "caisson";
  for (int i = 1; i < argc; ++i) {
    if (argv[i][0] == '-') continue;
    if (group->get_require_subcommand_min() == 0) return "";
    const auto commands = group->get_subcommands(
        [&](const CLI::App* command) { return command->check_name(argv[i]); });
    if (commands.empty()) {
      std::string message = "there is no command '" + path;
      return message.append(" ").append(argv[i]).append("'; see ").append(path).append(" --help");
    }
    group = commands.front();
    path += std::string(" ") + argv[i];
  }
  return "";
}

Exit on_parse_error(const CLI::App& app, const CLI::ParseError& error, int argc,
                    const char* const* argv) {
  const bool json = wants_json(argc, argv);
  if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success)) {
    (void)app.exit(error);  // --help: prints it
    return Exit::ok;
  }
  const std::string unknown = unknown_command(app, argc, argv);
  return report_usage(unknown.empty() ? std::string(error.what()) + "; see --help" : unknown, json);
}

}  // namespace

void prepare_process() {
  prepare_standard_streams();
  // If the reader of a pipe has ended, writes fail with an error, and the process goes on.
  signal(SIGPIPE, SIG_IGN);
  // Writes fail in the same way if a log file has reached the limit of this user (ulimit -f).
  signal(SIGXFSZ, SIG_IGN);
}

std::string_view command_word(int argc, const char* const* argv) {
  for (int i = 1; i < argc; ++i) {
    if (argv[i][0] != '-') return argv[i];
  }
  return "";
}

bool wants_json(int argc, const char* const* argv) {
  return std::any_of(argv + 1, argv + argc,
                     [](const char* word) { return !std::strcmp(word, "--json"); });
}

int run_command_line(int argc, const char* const* argv,
                     const std::function<void(Commands&)>& add_commands) {
  CLI::App app("caisson: a replicated, durable, ordered log", "caisson");
  app.require_subcommand(1);
  app.footer("Each command explains itself: caisson COMMAND --help.");
  Commands commands{app, {}, false};
  add_commands(commands);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return static_cast<int>(on_parse_error(app, error, argc, argv));
  }
  const Exit exit = commands.chosen(commands.json);
  const auto written = finish_output();
  // If the reader has ended, it needs no more output. This is no failure.
  if (written || written.error().code == Code::closed) return static_cast<int>(exit);
  // Lost output is a failure. A failure that was reported before keeps its exit code.
  const bool good = exit == Exit::ok || exit == Exit::unfinished || exit == Exit::missed;
  if (good) return static_cast<int>(report(written.error(), false));
  return static_cast<int>(exit);
}

}  // namespace caisson::tools
