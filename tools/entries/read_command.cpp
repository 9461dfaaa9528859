// SPDX-License-Identifier: BSD-3-Clause
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cinttypes>
#include <cstdio>
#include <optional>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/entries/read_session.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/encoding.hpp"
#include "tools/shared/moment.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/outside.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

struct ReadOptions {
  LogChoice choice;
  unsigned replica = 0;
  uint64_t from = 0;
  Token after;
  uint64_t to = UINT64_MAX;
  std::optional<std::string> since;
  std::optional<std::string> until;
  uint64_t wait_for = 0;
  uint64_t minimum = 0;
  std::string linearizable;
  bool stale = false;
  bool follow = false;
  bool positions = false;
  double timeout_s = 30;
  std::string history;
  Framing framing = Framing::lines;
};

// Set by SIGINT and SIGTERM. The entries read before are still written out.
std::atomic<bool> told_to_end{false};

void end_on_signals() {
  struct sigaction action {};
  action.sa_handler = [](int) { told_to_end.store(true); };
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
}

// How fresh a read is. linearizable: it contains all entries that were acknowledged before it
// began. session: it contains all entries up to the position that the user named. stale: neither is
// certain.
std::string freshness_of(const ReadSessionOptions& session) {
  if (session.linearizable) return "linearizable";
  return session.wait_for != Position{} ? "session" : "stale";
}

// Nothing: the user has asked for less than a linearizable read, or a mirror answers.
std::optional<ReadPath> read_path_of(const ReadOptions& options, const Cluster& cluster) {
  for (const ReadPath path : {ReadPath::log, ReadPath::leader, ReadPath::proof}) {
    if (options.linearizable == name(path)) return path;
  }
  const bool weaker = options.stale || options.replica != 0 || options.minimum != 0 ||
                      options.wait_for != 0 || cluster.of_mirrors;
  return weaker ? std::nullopt : std::optional(ReadPath::leader);
}

Json entry_object(const protocol::ReadEntry& entry, const std::string& freshness, Framing framing) {
  Json row{{"position", entry.position.value},
           {"term", entry.term.value},
           {"client", entry.identity.client},
           {"client_id", std::to_string(entry.identity.client)},
           {"incarnation", entry.identity.incarnation},
           {"sequence", entry.identity.sequence},
           {"payload_bytes", entry.payload.size()},
           {"freshness", freshness}};
  add_line(row, std::as_bytes(std::span(entry.payload.data(), entry.payload.size())), framing);
  return row;
}

// A reader that continues where it stopped asks for the next entry at most. A higher position means
// that it has read entries which this log does not hold, for example because the log was restored
// from an older copy. Such a reader would miss every entry appended up to that position.
void warn_of_a_gap(const Cluster& cluster, const std::string& log, Position from) {
  Position last;
  for (const ReplicaReport& report : ask_cluster_once(cluster)) {
    if (const LogStatus* const status = report.log(log)) {
      last = std::max(last, status->marks.committed);
    }
  }
  if (last == Position{0} || from <= last + 1) return;
  std::fprintf(stderr,
               "position %" PRIu64 " is ahead of log '%s', which ends at %" PRIu64
               ". If it was restored from an older copy, begin after that copy's last position\n",
               from.value, log.c_str(), last.value);
}

// Returns the mistake in --since and --until; empty: there is none.
std::string take_times(const ReadOptions& options, ReadSessionOptions& session) {
  const int64_t now_ns = wall_clock_ns();
  for (const auto& [option, text, ns] :
       {std::tuple("--since", &options.since, &session.since_ns),
        std::tuple("--until", &options.until, &session.until_ns)}) {
    if (!*text) continue;
    const auto moment = parse_moment(**text, now_ns);
    if (!moment) return formatted("{}: {}", option, moment.error().message);
    if (options.follow && *moment > now_ns)
      return formatted("{}: '{}' lies in the future: name an earlier time, or leave out --follow",
                       option, **text);
    *ns = *moment;
  }
  if (session.since_ns && session.since_ns == session.until_ns) {
    std::fputs(
        "--since and --until name the same moment, and a date means the start of its day: for a "
        "whole day, give --until the next date\n",
        stderr);
  }
  const bool reversed =
      session.since_ns && session.until_ns && *session.since_ns > *session.until_ns;
  return reversed ? "--since names a later time than --until: exchange them" : "";
}

// While no entry arrives.
constexpr std::chrono::seconds kMembershipLookEvery{5};

Exit run_read(const ReadOptions& options, bool json) {
  if (options.positions && options.framing == Framing::length32) {
    return report_usage(
        "--positions works only with --frame lines: use --json to get positions with length32",
        json);
  }
  ReadSessionOptions session_options;
  if (const std::string bad = take_times(options, session_options); !bad.empty())
    return report_usage(bad, json);
  const auto cluster = chosen_for_reading(options.choice, options.replica);
  if (!cluster) return report(cluster.error(), json);
  const auto log = cluster->log(options.choice.log);
  if (!log) return report(log.error(), json);
  session_options.log = (*log)->name;
  session_options.replica = ReplicaId{static_cast<uint8_t>(options.replica)};
  session_options.seen = options.after;
  session_options.from =
      options.after != Token{} ? options.after.position + 1 : Position{options.from};
  session_options.to = Position{options.to};
  session_options.wait_for = Position{std::max(options.wait_for, options.minimum)};
  session_options.linearizable = read_path_of(options, *cluster);
  session_options.follow = options.follow;
  session_options.timeout = milliseconds_of(options.timeout_s);
  const auto history = open_history(options.history);
  if (!history) return report(history.error(), json);
  session_options.history = history->get();
  if (options.from > 1 && !cluster->of_mirrors)
    warn_of_a_gap(*cluster, (*log)->name, session_options.from);
  if (options.follow) end_on_signals();
  const InterruptScope on_signal([] { return told_to_end.load(); });
  ReadSession session(*cluster, session_options);
  const std::string freshness = freshness_of(session_options);
  FrameWriter writer(STDOUT_FILENO, options.framing);
  bool warned = false;
  bool took = false;
  auto next_look = Clock::now() + kMembershipLookEvery;
  const auto take = [&](const protocol::ReadEntry& entry) -> Result<bool> {
    took = true;
    const auto payload = std::as_bytes(std::span(entry.payload.data(), entry.payload.size()));
    Result<void> written;
    if (json) {
      const std::string text = entry_object(entry, freshness, options.framing)
                                   .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) +
                               "\n";
      written = writer.write_raw(text);
    } else {
      written = writer.write(entry.position, payload, options.positions);
    }
    if (!written) return tl::unexpected(written.error());
    return !told_to_end.load() && !writer.reader_gone();
  };
  const auto pause = [&]() -> Result<bool> {
    if (const auto flushed = writer.flush(); !flushed) return tl::unexpected(flushed.error());
    if (took) next_look = Clock::now() + kMembershipLookEvery;
    took = false;
    if (!warned && Clock::now() >= next_look) {
      warned = warn_if_outside(*cluster, (*log)->name, session_options.replica);
      next_look = Clock::now() + kMembershipLookEvery;
    }
    return !told_to_end.load() && !writer.reader_gone();
  };
  const auto ended = session.run(take, pause);
  const auto flushed = writer.flush();
  const auto kept = *history ? (*history)->flush() : Result<void>{};
  if (ended && !kept) return report(kept.error(), json);
  if (told_to_end.load()) return Exit::ok;
  if (!ended) return report(ended.error(), json);
  if (!flushed) return report(flushed.error(), json);
  if (!options.follow) warn_if_outside(*cluster, (*log)->name, session_options.replica);
  return Exit::ok;
}

}  // namespace

void add_read(Commands& commands) {
  auto options = std::make_shared<ReadOptions>();
  CLI::App* command = commands.add(
      commands.app, "read", "write the payloads of committed entries to standard output",
      "  caisson read --dir D > FILE\n"
      "  caisson read --dir D --replica 3 --wait-for 50000 --to 50000\n"
      "  caisson read --dir D --follow --positions\n"
      "  caisson read --dir D --since '2 hours ago' --until 14:30\n"
      "  caisson read --dir D --json --after 8403713:50000\n"
      "  caisson read --dir D --frame length32 > FILE\n"
      "  caisson read --dir D --replica 2 --linearizable proof\n"
      "  caisson read --dir D --replica 3 --min-position 50000\n\n"
      "Freshness:\n"
      "  by default, or --linearizable   all entries that were acknowledged before are there\n"
      "  --min-position or --wait-for    all entries up to that position are there\n"
      "  --stale, --replica, a mirror    the newest entries may be missing\n"
      "With --json there is one object for each entry; its \"freshness\" says which of them "
      "holds.\n\n"
      "Each payload is followed by a newline. If the last line of an input had none, it comes "
      "back\n"
      "without one, so that the input is read back byte for byte. A payload that contains a "
      "newline\n"
      "needs --frame length32, --json, --positions or a terminal.\n",
      options, run_read);
  add_log_choice(command, options->choice);
  command
      ->add_option("--replica", options->replica,
                   "read what this replica knows; the leader if not given")
      ->check(CLI::Range(1, 63));
  CLI::Option* const from =
      add_position(command, "--from", options->from,
                   "first position; the first one that the log holds if not given");
  CLI::Option* const since =
      command
          ->add_option("--since", options->since,
                       "begin at this time: 2026-03-01, '2026-03-01 14:30', 14:30, yesterday, 90m; "
                       "local unless it ends in Z or +01:00")
          ->excludes(from);
  command->add_option("--until", options->until, "end before this time");
  add_token(command, "--after", options->after,
            "go on after this entry of an earlier read; exit code 27 if the log has lost it")
      ->excludes(from, since);
  add_position(command, "--to", options->to, "last position");
  add_position(command, "--wait-for", options->wait_for, "wait until this position is committed");
  add_position(command, "--min-position", options->minimum,
               "a session read: first wait until the replica has committed this position");
  command
      ->add_option(
          "--linearizable", options->linearizable,
          "miss no entry that was acknowledged before; log: by an entry in the log, leader: "
          "by asking the leader to prove that it leads, proof: by a proof of this replica")
      ->check(CLI::IsMember({"log", "leader", "proof"}));
  command
      ->add_flag("--stale", options->stale,
                 "ask the leader for no proof; it may have been deposed without knowing it")
      ->excludes("--linearizable");
  command->add_flag("--follow", options->follow,
                    "continue as entries are committed, until the command is interrupted");
  command->add_flag("--positions", options->positions,
                    "write the position and a tab before each line");
  add_timeout(command, options->timeout_s, "how long to wait for --wait-for, or for a leader");
  add_history(command, options->history);
  add_framing(command, options->framing);
}

}  // namespace caisson::tools
