// SPDX-License-Identifier: BSD-3-Clause
#include <unistd.h>

#include <cinttypes>
#include <cstdio>

#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/entries/line_stream.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/status.hpp"
#include "tools/shared/waiting.hpp"

namespace caisson::tools {

namespace {

using std::chrono::microseconds;

constexpr size_t kListedLinesMax = 100'000;
// While answers are outstanding and there is no new input, the command pauses between two looks at
// the input. The pause grows from the first to the second value. An answer ends it early; new input
// does not.
constexpr microseconds kAnswerWait{1'000};
constexpr microseconds kAnswerWaitMax{20'000};
// After a line has waited so long, the command finds out whether an operator has to act.
constexpr std::chrono::seconds kTellAfter{2};

struct AppendCommandOptions {
  LogChoice choice;
  std::string stream;
  bool resume = false;
  std::string durability = "persisted";
  double timeout_s = 60;
  std::string history;
  Framing framing = Framing::lines;
};

class Append {
 public:
  Append(const Cluster& cluster, const LineStreamOptions& session_options, Framing framing,
         bool json)
      : cluster_(cluster),
        log_(session_options.log),
        session_(cluster, session_options),
        framing_(framing),
        progress_(json) {}

  Result<void> run() {
    start_ = Clock::now();
    if (const auto opened = session_.open(); !opened) return opened;
    reader_.emplace(STDIN_FILENO, framing_,
                    static_cast<uint32_t>(
                        std::min<uint64_t>(session_.facts().entry_bytes_max, kFrameBytesMax)));
    while (!ended_ || !session_.idle()) {
      if (const auto read = take_input(); !read) {
        // The lines read before the error are still appended.
        problem_ = read.error();
        ended_ = true;
      }
      if (session_.idle()) continue;
      // Wait for answers if there is no room or no more input. Otherwise look for answers, and read
      // on.
      const bool open = !ended_ && session_.has_room();
      const auto wait = !open ? kAnswerWaitMax
                        : reader_->ready()
                            ? microseconds(0)
                            : next_pause(session_.waited(), kAnswerWait, kAnswerWaitMax);
      if (const auto turned = session_.turn(wait); !turned) return turned;
      tell_of_full_ring();
      show_progress();
    }
    if (!problem_ && ended_) check_length();
    return problem_ ? Result<void>(tl::unexpected(*problem_)) : Result<void>{};
  }

  Json result(const Result<void>& ended, Exit exit) {
    const double seconds = std::chrono::duration<double>(Clock::now() - start_).count();
    Json terms = Json::array();
    for (const Term term : account_.terms) terms.push_back(term.value);
    Json object{{"ok", exit == Exit::ok},
                {"entries", account_.acknowledged},
                {"first_position", position(account_.first)},
                {"last_position", position(account_.last)},
                {"seconds", seconds},
                {"retries", account_.sent_again},
                {"terms", terms},
                {"skipped", skipped()},
                {"stream", account_.stream.client},
                {"stream_id", std::to_string(account_.stream.client)},
                {"incarnation", account_.stream.incarnation},
                {"indefinite_lines", lines(account_.indefinite)},
                {"not_appended_lines", lines(not_appended())},
                {"apologies", apologies()}};
    if (!ended)
      object["error"] = {{"code", name(ended.error().code)}, {"message", ended.error().message}};
    object["exit_code"] = static_cast<int>(exit);
    return object;
  }

  // Lines that the log already held.
  uint64_t skipped() const { return skipped_ + account_.recognised; }
  // Payload size of the line that has waited longest.
  uint64_t waiting_bytes() const { return session_.front_bytes(); }

  // Lost lines and unknown outcomes come before the code of the error, because a script has to act
  // on them.
  Exit exit_for(const Result<void>& ended) const {
    if (ended) return Exit::ok;
    if (account_.lost) return Exit::apology;
    if (!account_.indefinite.empty()) return Exit::indefinite;
    return exit_of(ended.error().code);
  }

  void print(const Result<void>& ended) {
    progress_.clear();
    const double seconds = std::chrono::duration<double>(Clock::now() - start_).count();
    std::fprintf(ended ? stdout : stderr,
                 "%" PRIu64 " entries, positions %" PRIu64 " to %" PRIu64 ", in %.3f s; %" PRIu64
                 " sent again, %zu terms",
                 account_.acknowledged, account_.first.value, account_.last.value, seconds,
                 account_.sent_again, account_.terms.size());
    if (skipped() > 0) {
      std::fprintf(ended ? stdout : stderr, "; %" PRIu64 " were in the log already", skipped());
    }
    std::fputc('\n', ended ? stdout : stderr);
    for (const Apology& each : account_.apologies) {
      std::fprintf(stderr,
                   "caisson: apology: lines %" PRIu64 " to %" PRIu64 " of incarnation %" PRIu32
                   " were acknowledged and are lost (noted at position %" PRIu64 ")\n",
                   each.first_sequence, each.last_sequence, each.incarnation, each.noted.value);
    }
    if (ended) return;
    print_lines("fate unknown: " + session_.how_to_resume(), account_.indefinite);
    print_lines("not appended", not_appended());
  }

  // Tells the log that the user has seen the apologies.
  void take_apologies() { session_.take_apologies(); }

 private:
  Json apologies() const {
    Json list = Json::array();
    for (const Apology& each : account_.apologies) {
      list.push_back({{"incarnation", each.incarnation},
                      {"first_line", each.first_sequence},
                      {"last_line", each.last_sequence},
                      {"noted_at", each.noted.value}});
    }
    return list;
  }
  static Json position(Position at) { return at.value == 0 ? Json(nullptr) : Json(at.value); }

  static Json lines(const std::vector<uint64_t>& numbers) {
    Json list = Json::array();
    for (const uint64_t number : numbers) {
      if (list.size() == kListedLinesMax) break;
      list.push_back(number);
    }
    return list;
  }

  static void print_lines(const std::string& what, const std::vector<uint64_t>& numbers) {
    if (numbers.empty()) return;
    std::fprintf(stderr, "caisson: lines %" PRIu64 " to %" PRIu64 ": %s\n", numbers.front(),
                 numbers.back(), what.c_str());
  }

  // Takes as much input as is there and fits. Waits only while no answer is outstanding.
  Result<void> take_input() {
    while (!ended_ && session_.has_room()) {
      if (!reader_->ready()) {
        const auto filled = reader_->fill(session_.idle() ? -1 : 0);
        if (!filled) return tl::unexpected(filled.error());
        if (!*filled) return {};
        continue;
      }
      std::span<const std::byte> payload;
      const auto taken = reader_->next(payload);
      if (!taken) {
        if (taken.error().code != Code::io) refused_line_ = reader_->taken() + 1;
        return tl::unexpected(taken.error());
      }
      if (!*taken) {
        ended_ = true;
      } else if (reader_->taken() < session_.next_line()) {
        ++skipped_;
      } else {
        session_.push(payload);
      }
    }
    return {};
  }

  // An input with fewer lines than the log holds of this stream may be a new file, whose lines were
  // skipped by mistake. It is the old file if the log recognises its last line, but the log can
  // compare only the latest lines. An empty input has no line to lose.
  void check_length() {
    const uint64_t lines = reader_->taken();
    if (lines == 0 || lines >= account_.resumed_behind) return;
    if (account_.recognised_through >= lines) return;
    problem_ = Error{
        Code::identity_reused,
        formatted("the input ends with line {}, but the log holds {} lines of this stream. The "
                  "input may have been cut short or replaced; the log can no longer compare so old "
                  "a line. Nothing was appended. Append a new file under another --stream; or "
                  "leave out --resume, and the stream begins again, with every line",
                  lines, account_.resumed_behind)};
  }

  std::vector<uint64_t> not_appended() const {
    std::vector<uint64_t> numbers = account_.not_appended;
    if (refused_line_ != 0) numbers.push_back(refused_line_);
    return numbers;
  }

  // Reports once that the append waits for an operator. The longer the wait, the rarer the checks.
  void tell_of_full_ring() {
    const auto waited = session_.waited();
    if (waited < kTellAfter) look_after_ = kTellAfter;
    if (told_ || waited < look_after_) return;
    look_after_ = 2 * waited;
    // The cause may be an overload, which questions to all nodes would make worse.
    const ReplicaId leader = session_.facts().leader;
    if (leader == ReplicaId{} || !seems_full(cluster_, leader, log_, session_.front_bytes()))
      return;
    const std::string why = why_full(cluster_, log_, session_.front_bytes());
    if (why.empty()) return;
    told_ = true;
    progress_.clear();
    std::fprintf(stderr, "caisson: append waits: %s\n", why.c_str());
  }

  void show_progress() {
    if (!progress_.due()) return;
    const double seconds = std::chrono::duration<double>(Clock::now() - start_).count();
    const auto acknowledged = static_cast<double>(account_.acknowledged);
    const ReplicaId leader = session_.facts().leader;
    progress_.show(
        human_count(acknowledged) + " entries, " + human_count(acknowledged / seconds) + "/s, " +
        (leader.value == 0 ? "looking for a leader" : formatted("leader: replica {}", leader)));
  }

  const Cluster& cluster_;
  const std::string log_;
  LineStream session_;
  const LineAccount& account_ = session_.account();
  Framing framing_;
  Progress progress_;
  std::optional<FrameReader> reader_;
  std::optional<Error> problem_;
  Clock::time_point start_;
  bool ended_ = false;
  bool told_ = false;  // the wait for a full ring was reported
  Clock::duration look_after_ = kTellAfter;
  uint64_t skipped_ = 0;       // lines that were not even compared
  uint64_t refused_line_ = 0;  // a line that no entry can hold; 0: none
};

Exit run_append(const AppendCommandOptions& options, bool json) {
  const auto durability = parse_durability(options.durability);
  if (!durability) {
    const Error& error = durability.error();
    if (error.code == Code::invalid) return report_usage("--durability: " + error.message, json);
    return report(error, json);
  }
  if (options.resume && options.stream.empty()) {
    return report_usage("--resume needs --stream: the name of the stream to continue", json);
  }
  const auto cluster = chosen_cluster(options.choice);
  if (!cluster) return report(cluster.error(), json);
  const auto log = cluster->log(options.choice.log);
  if (!log) return report(log.error(), json);
  LineStreamOptions session_options;
  session_options.log = (*log)->name;
  session_options.client = options.stream.empty() ? 0 : stream_id(options.stream);
  session_options.resume = options.resume;
  session_options.durability = *durability;
  session_options.timeout = milliseconds_of(options.timeout_s);
  const auto history = open_history(options.history);
  if (!history) return report(history.error(), json);
  session_options.history = history->get();
  Append append(*cluster, session_options, options.framing, json);
  auto ended = append.run();
  if (!ended && (ended.error().code == Code::timed_out || ended.error().code == Code::held)) {
    const std::string why = why_full(*cluster, (*log)->name, append.waiting_bytes());
    if (!why.empty()) ended = fail(ended.error().code, ended.error().message + ": " + why);
  }
  if (*history) {
    const auto kept = (*history)->flush();
    if (ended && !kept) ended = kept;
  }
  const std::string number = std::to_string(session_options.client);
  if (append.skipped() > 0 && options.stream.starts_with('0') && options.stream.ends_with(number)) {
    std::fprintf(stderr, "caisson: '%s' is the stream %s: leading zeros do not count\n",
                 options.stream.c_str(), number.c_str());
  }
  const Exit exit = append.exit_for(ended);
  if (!ended) std::fprintf(stderr, "caisson: %s\n", ended.error().message.c_str());
  if (json) {
    print_json(append.result(ended, exit));
  } else {
    append.print(ended);
  }
  append.take_apologies();
  return exit;
}

}  // namespace

void add_append(Commands& commands) {
  auto options = std::make_shared<AppendCommandOptions>();
  CLI::App* command = commands.add(
      commands.app, "append", "append standard input, one entry a line",
      "  caisson append --dir D < FILE\n"
      "  caisson append --dir D --stream backup-7 --resume < FILE   continue after a kill\n"
      "  printf '\\002\\0\\0\\0hi' | caisson append --dir D --frame length32 --json\n\n"
      "If a leader dies, lines that are not acknowledged go to the next leader under the same\n"
      "numbers. No line is lost, and none appears twice.\n"
      "Exit code 6: the fate of the named lines is unknown. Run the command again with the same\n"
      "--stream, --resume and input.\n"
      "Exit code 26, only with a --durability below persisted: the named lines were acknowledged\n"
      "and are lost with their leader.\n",
      options, run_append);
  add_log_choice(command, options->choice);
  command->add_option("--stream", options->stream,
                      "the stream of these lines: a number or a name; a random one if not given");
  command->add_flag("--resume", options->resume,
                    "continue the stream: skip the lines that the log already holds");
  command
      ->add_option("--durability", options->durability,
                   "when a line counts as appended: volatile, local, replicated, persisted or all")
      ->capture_default_str();
  add_timeout(command, options->timeout_s, "the longest that one line may wait to be acknowledged");
  add_history(command, options->history);
  add_framing(command, options->framing);
}

}  // namespace caisson::tools
