// SPDX-License-Identifier: BSD-3-Clause
// `map watch`: prints the changes of a map as they are committed.
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>

#include "base/text.hpp"
#include "caisson/recipes/map.hpp"
#include "tools/commands.hpp"
#include "tools/recipes/map_text.hpp"
#include "tools/recipes/recipe_client.hpp"
#include "tools/recipes/signal_queue.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

struct WatchOptions {
  RecipeChoice choice;
  std::string prefix;
  uint64_t from = 0;
  uint64_t after = 0;
  bool initial = false;
  bool escaped = false;
  bool exact = false;
  bool keys_only = false;
};

// Standard output, without a buffer. A signal ends its wait for a reader that takes nothing.
class WatchOutput {
 public:
  explicit WatchOutput(const SignalQueue& signals) : signals_(signals.descriptor()) {}

  // True after a signal, and once the reader has ended.
  bool is_over() const {
    const auto [output, signals] = look(0, 0);
    return cut_ || output.revents != 0 || signals.revents != 0;
  }

  Result<void> write(std::string_view text) {
    while (!text.empty() && !cut_) {
      const auto [output, signals] = look(POLLOUT, -1);
      cut_ = output.revents == 0 && signals.revents != 0;
      if (output.revents == 0) continue;
      // A pipe that has room takes so much without a wait.
      const ssize_t count =
          ::write(STDOUT_FILENO, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
      if (count >= 0) {
        text.remove_prefix(static_cast<size_t>(count));
      } else if (errno == EPIPE) {
        cut_ = true;
      } else if (errno != EAGAIN && errno != EINTR) {
        return tl::unexpected(system_error("standard output cannot be written", errno));
      }
    }
    return {};
  }

 private:
  std::array<pollfd, 2> look(short events, int timeout_ms) const {
    std::array<pollfd, 2> both{{{STDOUT_FILENO, events, 0}, {signals_, POLLIN, 0}}};
    (void)poll(both.data(), both.size(), timeout_ms);
    return both;
  }
  const int signals_;
  bool cut_ = false;
};

// Empty if the options leave the change out.
std::string line_of_change(const recipes::Change& change, const WatchOptions& options, bool json) {
  if (options.exact && change.key != options.prefix) return {};
  const char* const kind = change.value ? "put" : "erase";
  const bool with_value = change.value && !options.keys_only;
  if (!json) {
    return formatted("{}\t{}\t{}{}\n", change.version, kind, as_field(change.key),
                     with_value ? "\t" + as_field(*change.value) : "");
  }
  Json row{{"version", change.version.value}, {"change", kind}};
  add_bytes_field(row, "key", change.key);
  if (with_value) add_bytes_field(row, "value", *change.value);
  return row.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

// In the order of their versions, so that the versions of the output never fall.
Result<std::vector<recipes::Change>> initial_changes(recipes::Map& map, std::string_view prefix) {
  return map.list(prefix).map([](const std::map<std::string, recipes::Value>& keys) {
    std::vector<recipes::Change> changes;
    changes.reserve(keys.size());
    for (const auto& [key, value] : keys) changes.push_back({key, value.bytes, value.version});
    std::ranges::stable_sort(changes, {}, &recipes::Change::version);
    return changes;
  });
}

Position first_watched(const recipes::Map& map, const WatchOptions& options) {
  const Position next = map.applied() + 1;
  if (options.from == 0 && options.after == 0) return next;
  const Position first{std::max(options.from, std::min(options.after, UINT64_MAX - 1) + 1)};
  if (first > next) {
    const std::string warning = formatted(
        "version {} is ahead of log '{}', which ends at {}. If it was restored from an older copy, "
        "list the keys again\n",
        first, map.log().name(), map.applied());
    std::fputs(warning.c_str(), stderr);
  }
  return first;
}

Result<void> watch_map(const WatchOptions& options, bool json, WatchOutput& output) {
  auto open = open_recipe<recipes::Map>(options.choice, true);
  if (!open) return tl::unexpected(open.error());
  recipes::Map& map = open->recipe;
  const auto initial =
      options.initial ? initial_changes(map, options.prefix) : std::vector<recipes::Change>();
  if (!initial) return tl::unexpected(initial.error());
  auto watch = map.watch_from(options.prefix, first_watched(map, options));
  if (!watch) return tl::unexpected(watch.error());
  for (const recipes::Change& change : *initial) {
    if (auto written = output.write(line_of_change(change, options, json)); !written)
      return written;
  }
  // The output ends with a whole transaction, so that --after can go on from its last line.
  for (Position last;;) {
    const auto change = map.next_change(*watch, kNoDeadline);
    if ((!change || change->version != last) && output.is_over()) return {};
    if (!change && change.error().code == Code::timed_out) continue;
    if (!change) return tl::unexpected(change.error());
    last = change->version;
    if (auto written = output.write(line_of_change(*change, options, json)); !written)
      return written;
  }
}

Exit run_map_watch(const WatchOptions& given, bool json) {
  WatchOptions options = given;
  if (options.escaped && !restore_field(options.prefix)) return report_usage(kBadEscape, json);
  const auto signals = SignalQueue::open({SIGINT, SIGTERM});
  if (!signals) return report(signals.error(), json);
  WatchOutput output(*signals);
  const InterruptScope scope([&] { return output.is_over(); });
  const auto watched = watch_map(options, json, output);
  return watched || output.is_over() ? Exit::ok : report(watched.error(), json);
}

}  // namespace

void add_map_watch(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<WatchOptions>();
  CLI::App* command = commands.add(
      group, "watch", "print the changes of the keys with a prefix, until it is interrupted",
      std::string(
          "  caisson map watch --dir D --log map rooms/\n"
          "  caisson map watch --dir D --log map --initial --json rooms/\n"
          "  caisson map watch --dir D --log map --after 12 --exact rooms/7\n\n"
          "Each line has a version, `put` or `erase`, a key and a value, with tabs between them,\n"
          "escaped as for bash's printf %b. With --json there is one object for each change.\n"
          "The exit code is 16 once no leader has answered for --timeout, and 17 if the log has\n"
          "dropped the version.\n") +
          kLogsOfRecipes,
      options, run_map_watch);
  CLI::Option* const prefix =
      command->add_option("PREFIX", options->prefix, "all keys if not given");
  add_recipe_choice(command, options->choice);
  CLI::Option* const from =
      add_position(command, "--from", options->from, "begin with the changes of this version")
          ->type_name("VERSION");
  CLI::Option* const after =
      add_position(command, "--after", options->after,
                   "go on after this version of `map list`, or of an earlier watch")
          ->type_name("VERSION")
          ->excludes(from);
  command->add_flag("--initial", options->initial, "first print a put for each key that exists")
      ->excludes(from, after);
  command->add_flag("--exact", options->exact, "only the key PREFIX itself")->needs(prefix);
  command->add_flag("--prefix")
      ->description("the default: every key that begins with PREFIX")
      ->excludes("--exact");
  add_escaped(command, options->escaped);
  command->add_flag("--keys-only", options->keys_only, "leave out the values");
}

}  // namespace caisson::tools
