// SPDX-License-Identifier: BSD-3-Clause
// `lock`: holds a lock while a program runs, or until a signal.
#include <poll.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>

#include "base/text.hpp"
#include "caisson/recipes/coordination.hpp"
#include "tools/commands.hpp"
#include "tools/recipes/job.hpp"
#include "tools/recipes/lease_guard.hpp"
#include "tools/recipes/map_text.hpp"
#include "tools/recipes/recipe_client.hpp"

namespace caisson::tools {

namespace {

struct LockOptions {
  RecipeChoice choice;
  std::string name;
  std::vector<std::string> program;
  double ttl_s = 10;
  double wait_s = -1;  // for ever
  bool no_wait = false;
  bool escaped = false;
};

// A lease lasts at least its ttl from the moment at which its last renewal was sent. The last
// twentieth is left for a busy machine, and for clocks of different speeds.
struct LeasePlan {
  uint64_t ttl_ns;
  uint64_t renew_after_ns() const { return std::min<uint64_t>(ttl_ns / 10, 1'000'000'000); }
  uint64_t terminate_after_ns() const { return ttl_ns / 20 * 17; }
  uint64_t grace_ns() const { return ttl_ns / 10; }  // between SIGTERM and SIGKILL
};

// A command that has failed, or was told to end, tries for so long to give up its session.
constexpr uint64_t kHastyReleaseNs = 1'000'000'000;
// The end of a process that is no child of this one sends no signal.
constexpr uint64_t kJobLookNs = 50'000'000;

// The digits are padded, so that tokens compare as text.
std::string sortable_token(Token token) {
  return formatted("{:020}:{:020}", token.term, token.position);
}

bool renewal_may_pass(Code code) {
  return code == Code::timed_out || code == Code::again || code == Code::no_quorum ||
         code == Code::aged_out || code == Code::io;
}

class LockHolder {
 public:
  // `job` is null if there is no program.
  LockHolder(const LockOptions& options, recipes::Coordinator& locks, SignalQueue& signals,
             Job* job)
      : options_(options),
        plan_{nanoseconds_of(milliseconds_of(options.ttl_s))},
        locks_(locks),
        signals_(signals),
        job_(job) {}

  Result<Token> acquire(uint64_t called_ns);
  void start_program(Token token);
  // Renews the lease until the whole job has ended, or else until a signal. Fails if the
  // lease is lost, once the job has ended.
  Result<void> hold();
  void release(uint64_t timeout_ns);

 private:
  Result<void> renew();
  bool is_lost() const;
  bool is_done();
  void wait_until(uint64_t time_ns) const;

  const LockOptions& options_;
  const LeasePlan plan_;
  recipes::Coordinator& locks_;
  SignalQueue& signals_;
  Job* const job_;
  recipes::Session session_;
  uint64_t renewed_ns_ = 0;  // when the last successful renewal was sent
  bool told_to_end_ = false;
};

Result<void> LockHolder::renew() {
  const uint64_t sent_ns = lease_clock_ns();
  return locks_.renew(session_).map([&] { renewed_ns_ = sent_ns; });
}

Result<Token> LockHolder::acquire(uint64_t called_ns) {
  const uint64_t end_ns = options_.no_wait ? 0
                          : options_.wait_s < 0
                              ? kNoDeadline
                              : called_ns + nanoseconds_of(milliseconds_of(options_.wait_s));
  for (;;) {
    const auto session = locks_.open_session(plan_.ttl_ns);
    if (!session) return tl::unexpected(session.error());
    session_ = *session;
    auto token =
        locks_.lock_or_outlast(session_, options_.name, end_ns - std::min(end_ns, monotonic_ns()));
    // The wait does not say when it has last renewed the session.
    for (renewed_ns_ = 0; token && lease_clock_ns() - renewed_ns_ > plan_.ttl_ns / 2;) {
      if (const auto renewed = renew(); !renewed) token = tl::unexpected(renewed.error());
    }
    // A waiter that was paused has lost its session, and queues again.
    if (token || token.error().code != Code::fenced) return token;
  }
}

bool LockHolder::is_lost() const {
  if (job_ != nullptr) return job_->is_overdue() || job_->is_unguarded();
  return lease_clock_ns() >= renewed_ns_ + plan_.terminate_after_ns();
}

// Takes the signals that have come.
bool LockHolder::is_done() {
  while (const auto signal = signals_.take()) {
    if (job_ != nullptr) job_->take(*signal);
    told_to_end_ = true;
  }
  return job_ != nullptr ? job_->is_gone() : told_to_end_;
}

void LockHolder::wait_until(uint64_t time_ns) const {
  const uint64_t left_ns = time_ns - std::min(time_ns, lease_clock_ns());
  const int of_guard = job_ != nullptr ? job_->descriptor() : -1;
  std::array<pollfd, 2> both{{{signals_.descriptor(), POLLIN, 0}, {of_guard, POLLIN, 0}}};
  (void)poll(both.data(), both.size(), static_cast<int>((left_ns + 999'999) / 1'000'000));
}

Result<void> LockHolder::hold() {
  const InterruptScope scope([&] { return is_done() || is_lost(); });
  std::optional<Error> failure;  // of the last renewal
  uint64_t due_ns = renewed_ns_ + plan_.renew_after_ns();
  while (!is_done() && !is_lost() && (!failure || renewal_may_pass(failure->code))) {
    if (lease_clock_ns() < due_ns) {
      wait_until(due_ns);
      continue;
    }
    due_ns = lease_clock_ns() + plan_.renew_after_ns();
    const auto renewed = renew();
    failure = renewed ? std::nullopt : std::optional(renewed.error());
    if (job_ != nullptr) job_->terminate_at(renewed_ns_ + plan_.terminate_after_ns());
  }
  if (is_done() && !is_lost()) return {};
  const std::string silence = formatted(
      "its last renewal was {} ago", human_ns(static_cast<double>(lease_clock_ns() - renewed_ns_)));
  if (job_ != nullptr) {
    job_->terminate_at(lease_clock_ns());
    while (!is_done()) wait_until(lease_clock_ns() + kJobLookNs);
    if (job_->is_unguarded())
      return fail(Code::closed, "its process lease-guard was killed: signal only `caisson lock`");
  }
  return fail(
      failure ? failure->code : Code::timed_out,
      silence + (failure ? ": " + failure->message
                         : ", because this process or its machine was paused: use a longer --ttl"));
}

void LockHolder::release(uint64_t timeout_ns) {
  if (session_ == recipes::Session{}) return;
  const uint64_t end_ns = monotonic_ns() + timeout_ns;
  bool hurried = false;
  const InterruptScope scope([&] {
    const int number = signals_.take().value_or(Signal{}).number;
    hurried |= number == SIGINT || number == SIGTERM;
    return hurried || monotonic_ns() >= end_ns;
  });
  if (locks_.close_session(session_)) return;
  std::fprintf(stderr,
               "caisson: no leader has confirmed the release of lock '%s'; the next holder may "
               "have to wait for --ttl\n",
               as_field(options_.name).c_str());
}

void LockHolder::start_program(Token token) {
  job_->terminate_at(renewed_ns_ + plan_.terminate_after_ns());
  job_->start("CAISSON_LOCK_TOKEN", sortable_token(token), signals_);
}

// For codes that report() cannot derive from the error.
Exit report_of_lock(const Error& error, int exit_code, bool json) {
  if (json) {
    Json object = error_object(error);
    object["exit_code"] = exit_code;
    print_json(object);
  }
  (void)report(error, false);
  return static_cast<Exit>(exit_code);
}

// A shell ends its script at Ctrl-C only if the command has died of that signal.
Exit exit_by(Signal signal) {
  if (signal.of_terminal && signal.number == SIGINT) suffer_signal(SIGINT, false);
  return static_cast<Exit>(kExitBySignal + signal.number);
}

Result<void> print_lock(const std::string& name, Token token, bool json) {
  if (json) {
    Json object{{"ok", true}, {"token", sortable_token(token)}};
    add_bytes_field(object, "name", name);
    print_json(object);
  } else {
    std::puts(sortable_token(token).c_str());
  }
  return finish_output();
}

Exit lock_and_run(const LockOptions& options, bool json, SignalQueue& signals, Job* job) {
  const uint64_t called_ns = monotonic_ns();
  std::optional<Signal> ending;  // before the lock is held
  const auto is_ending = [&] { return (ending = ending ? ending : signals.take()).has_value(); };
  const InterruptScope scope(is_ending);
  auto open = open_recipe<recipes::Coordinator>(options.choice, false);
  if (!open) return is_ending() ? exit_by(*ending) : report(open.error(), json);
  LockHolder holder(options, open->recipe, signals, job);
  const auto token = holder.acquire(called_ns);
  if (is_ending() || !token) {
    holder.release(kHastyReleaseNs);
    if (ending) return exit_by(*ending);
    // No command of a waiter has an outcome that matters now.
    const Code code = token.error().code;
    return report({code == Code::timed_out ? Code::no_quorum : code, token.error().message}, json);
  }
  if (job != nullptr) {
    holder.start_program(*token);
  } else if (!print_lock(options.name, *token, json)) {
    holder.release(kHastyReleaseNs);
    return Exit::ok;  // run_command_line() reports the lost output
  }
  const auto held = holder.hold();
  if (!held) {
    const Exit exit = report_of_lock(
        {held.error().code,
         formatted("the lease of lock '{}' is lost{}; {}", as_field(options.name),
                   job != nullptr ? ", and the program was ended" : "", held.error().message)},
        static_cast<int>(Exit::lease_lost), json);
    holder.release(kHastyReleaseNs);
    return exit;
  }
  holder.release(options.choice.timeout_ns());
  if (job == nullptr) return Exit::ok;
  job->pass_on_interrupt();
  return static_cast<Exit>(job->exit_code().value_or(0));
}

Exit run_lock(const LockOptions& given, bool json) {
  LockOptions options = given;
  if (options.escaped && !restore_field(options.name)) return report_usage(kBadEscape, json);
  if (options.name.empty()) return report_usage("the name of the lock is empty: give one", json);
  auto signals = SignalQueue::open({SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2});
  if (!signals) return report(signals.error(), json);
  if (options.program.empty()) return lock_and_run(options, json, *signals, nullptr);
  if (const auto found = check_program(options.program[0]); !found) {
    const bool missing = found.error().code == Code::not_found;
    return report_of_lock(found.error(), missing ? kExitNoProgram : kExitCannotRun, json);
  }
  auto job = Job::prepare(options.program,
                          LeasePlan{nanoseconds_of(milliseconds_of(options.ttl_s))}.grace_ns());
  if (!job) return report(job.error(), json);
  return lock_and_run(options, json, *signals, &*job);
}

CLI::Validator seconds_from(int least) {
  const auto in_range = [least](const std::string& text) {
    double number = -1;
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    if (error == std::errc() && stop == end && number >= least && number <= 1e6)
      return std::string();
    return formatted("'{}' is not a possible time: use {} to 1000000 seconds", text, least);
  };
  return {in_range, "", ""};
}

}  // namespace

void add_lock(Commands& commands, std::vector<std::string> program) {
  auto options = std::make_shared<LockOptions>();
  options->program = std::move(program);
  CLI::App* command = commands.add(
      commands.app, "lock", "run a program while holding a lock",
      std::string(
          "  caisson lock --dir D --log locks nightly -- ./report.sh --all\n"
          "  caisson lock --dir D --log locks --no-wait --ttl 30 nightly -- ./report.sh\n"
          "  caisson lock --dir D --log locks nightly -- sh -c 'echo $CAISSON_LOCK_TOKEN'\n"
          "  caisson lock --dir D --log locks nightly\n\n"
          "Contenders get the lock in the order of their arrival. Without a program, the command\n"
          "prints the fencing token, and holds the lock until a signal. A program finds the token\n"
          "in CAISSON_LOCK_TOKEN. Compare tokens as text: each holder's is greater than all "
          "before.\n"
          "If renewals fail, all processes of the program get SIGTERM after 85 % of --ttl, and\n"
          "SIGKILL after 95 %. The exit code is then 28. Otherwise it is that of the program,\n"
          "128 + N after signal N, 127 if there is no such program, or 10 if the wait has ended.\n"
          "--wait and --no-wait give up only once the holder has renewed its lease, which it does\n"
          "every second. They wait for the end of a dead holder's lease, up to their own "
          "--ttl.\n") +
          kLogsOfRecipes,
      options, run_lock);
  command->add_option("NAME", options->name, "of the lock")->required();
  // For the help. run_program() has taken the words after --, so any word here lacks that mark.
  command->add_option("PROGRAM", options->program, "after --: the program and its arguments")
      ->check(CLI::Validator(
          [](const std::string& word) { return "write -- before '" + word + "'"; }, "", ""));
  add_recipe_choice(command, options->choice);
  add_escaped(command, options->escaped);
  command->add_option("--ttl", options->ttl_s, "how long the lock outlasts a holder that has died")
      ->check(seconds_from(1))
      ->type_name("SECONDS")
      ->capture_default_str();
  CLI::Option* const wait = command
                                ->add_option("--wait", options->wait_s,
                                             "how long to wait for the lock; for ever if not given")
                                ->check(seconds_from(0))
                                ->type_name("SECONDS");
  command->add_flag("--no-wait", options->no_wait, "the same as --wait 0")->excludes(wait);
}

}  // namespace caisson::tools
