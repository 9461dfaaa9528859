// SPDX-License-Identifier: BSD-3-Clause
// `caisson lock`.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <map>
#include <sstream>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"
#include "tools/shared/process.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;

Arguments lock_words(const Replicas& replicas, Arguments options, const std::string& script = "") {
  options.insert(options.begin(), {"lock", "door", "--dir", replicas.directory()});
  if (!script.empty()) options.insert(options.end(), {"--", "sh", "-c", script});
  return options;
}

// A command in the background, whose output begins once it has the lock.
class Contender : public Background {
 public:
  Contender(const Replicas& replicas, const std::string& name, const Arguments& options,
            const std::string& script = "")
      : Background(lock_words(replicas, options, script), "", replicas.scratch() / name),
        file_(replicas.scratch() / name) {}

  std::string output() const { return read_file(file_); }
  std::string errors() const { return read_file(file_.string() + ".err"); }
  bool gets_the_lock() const {
    return eventually([&] { return output().ends_with('\n'); });
  }
  int exit() {
    return eventually([&] { return !runs(); }) ? wait() : -1;
  }

 private:
  std::filesystem::path file_;
};

// Prints the id of a second process of its group, which only SIGKILL ends in time.
const char* const kStubbornScript =
    "trap '' TERM; sleep 60 & trap 'echo terminated' TERM; echo $!; wait; wait";

bool process_lives(const std::string& id) {
  const auto process = tools::identify(std::stoi(id));
  return process && tools::alive(*process);
}

TEST(LockCommand, ProgramRunsAsItWouldInAShell) {
  const Replicas replicas;
  const auto locked = [&](const std::string& script) {
    return run(lock_words(replicas, {"--no-wait"}, script), "input");
  };
  const Outcome first = locked("cat; exit 42");
  EXPECT_EQ(first.exit, 42);
  EXPECT_EQ(first.output, "input");
  EXPECT_EQ(locked("[ a,b = a,b ]").exit, 0);
  EXPECT_EQ(locked("kill -PIPE $$").exit, 128 + SIGPIPE);
  const std::string heritage = "ls /proc/self/fd; exec grep SigBlk /proc/self/status";
  EXPECT_EQ(locked(heritage).output, run_other({"/bin/sh", "-c", heritage}).output);
  EXPECT_FALSE(process_lives(locked("sleep 60 & echo $!").output)) << "it has outlived the lock";

  Contender signalled(replicas, "signalled", {}, "trap 'exit 5' USR1; echo; sleep 60 & wait");
  ASSERT_TRUE(signalled.gets_the_lock());
  EXPECT_EQ(run(lock_words(replicas, {"--", "no-such-program"})).exit, 127);
  EXPECT_EQ(run(lock_words(replicas, {"--", "/etc/passwd"})).exit, 126);
  EXPECT_THAT(run(lock_words(replicas, {"true"})).errors, HasSubstr("write -- before 'true'"));
  signalled.signal(SIGUSR1);
  EXPECT_EQ(signalled.exit(), 5);

  // The program reads from a terminal, also within a pipeline, and then the script does.
  const int terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
  ASSERT_TRUE(terminal >= 0 && unlockpt(terminal) == 0);
  ASSERT_EQ(write(terminal, "1\n2\n3\n", 6), 6);
  const std::string reads = R"("$0" lock --dir "$1" door -- head -1)";
  const Outcome typed =
      run_other({"/bin/sh", "-c", R"(exec timeout 20 setsid -wc sh -c "$0" "$1" "$2" < "$3")",
                 reads + "; " + reads + " | cat; head -1", program(), replicas.directory(),
                 ptsname(terminal)});
  EXPECT_EQ(typed.output, "1\n2\n3\n") << typed.errors;
  close(terminal);
}

TEST(LockCommand, ContendersTakeTurnsInOrderOverAFailover) {
  const Replicas replicas;
  // A contender is in the queue after its second entry.
  const auto queued = [&](size_t contenders) {
    return eventually([&] {
      std::map<uint64_t, int> entries;
      std::istringstream lines(replicas({"read", "--json"}).output);
      for (std::string line; std::getline(lines, line);) ++entries[Json::parse(line)["client"]];
      return static_cast<size_t>(std::ranges::count_if(
                 entries, [](const auto& each) { return each.second >= 2; })) == contenders;
    });
  };
  const std::string token = "echo $CAISSON_LOCK_TOKEN";
  Contender holder(replicas, "holder", {"--ttl", "4"}, token + "; exec sleep 60");
  ASSERT_TRUE(holder.gets_the_lock());
  const uint64_t held_ms = now_ms();
  Contender impatient(replicas, "impatient", {"--ttl", "600"}, token);
  ASSERT_TRUE(queued(2));
  Contender second(replicas, "second", {});
  ASSERT_TRUE(queued(3));
  Contender third(replicas, "third", {}, token);
  ASSERT_TRUE(queued(4));
  impatient.signal(SIGINT);
  EXPECT_EQ(impatient.exit(), 128 + SIGINT);

  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "leader"}).exit, 0);
  EXPECT_EQ(run(lock_words(replicas, {"--no-wait"}, token)).exit, code(Exit::busy));
  const uint64_t left_ms = 4000 - std::min<uint64_t>(now_ms() - held_ms, 4000);
  const Outcome late =
      run(lock_words(replicas, {"--wait", std::to_string(left_ms) + "e-3"}, token));
  EXPECT_EQ(late.exit, code(Exit::busy)) << late.errors;
  EXPECT_EQ(second.output() + third.output() + impatient.output(), "");
  holder.signal(SIGTERM);
  EXPECT_EQ(holder.exit(), 128 + SIGTERM) << holder.errors();
  ASSERT_TRUE(second.gets_the_lock());
  EXPECT_EQ(third.output(), "");
  second.signal(SIGINT);
  EXPECT_EQ(second.exit(), 0);
  EXPECT_EQ(third.exit(), 0);
  EXPECT_THAT(holder.output(), testing::MatchesRegex("[0-9]{20}:[0-9]{20}\n"));
  EXPECT_LT(holder.output(), second.output());
  EXPECT_LT(second.output(), third.output());
}

TEST(LockCommand, ProgramEndsBeforeItsLeaseDoes) {
  const Replicas replicas;
  for (const int fault : {SIGSTOP, SIGKILL}) {
    Contender holder(replicas, "holder", {"--ttl", fault == SIGSTOP ? "2" : "1"}, kStubbornScript);
    ASSERT_TRUE(holder.gets_the_lock());
    const std::string id = std::to_string(std::stoi(holder.output()));
    holder.signal(fault);
    // No other handle is open that could end the lease.
    const Outcome next =
        run(lock_words(replicas, {"--no-wait"}, "cat /proc/" + id + "/cmdline; :"));
    EXPECT_EQ(next.exit, 0) << next.errors;
    ASSERT_EQ(next.output, "") << "both have run at once";
    if (fault == SIGKILL) continue;
    holder.signal(SIGCONT);
    EXPECT_EQ(holder.exit(), code(Exit::lease_lost));
    EXPECT_THAT(holder.output(), HasSubstr("terminated"));
  }

  Contender holder(replicas, "holder", {"--ttl", "2"}, kStubbornScript);
  ASSERT_TRUE(holder.gets_the_lock());
  Contender waiter(replicas, "waiter", {"--ttl", "2", "--timeout", "1"});
  replicas.stop();
  EXPECT_TRUE(eventually([&] { return !process_lives(holder.output()); }, 2000));
  EXPECT_EQ(holder.exit(), code(Exit::lease_lost));
  EXPECT_THAT(holder.errors(), HasSubstr("the lease of lock 'door' is lost"));
  EXPECT_EQ(waiter.exit(), code(Exit::unreachable)) << waiter.errors();
}

// Prints the ids of a step that ignores SIGTERM, and of the guard.
std::string script_with_step(const std::string& launcher) {
  return launcher + R"( sh -c 'trap "" TERM; echo $$ $0; exec sleep 50' $PPID; :)";
}

void expect_next_holder_alone(const Replicas& replicas, const Contender& former) {
  const std::string step = std::to_string(std::stoi(former.output()));
  const Outcome next =
      run(lock_words(replicas, {"--wait", "20"}, "cat /proc/" + step + "/cmdline; :"));
  EXPECT_EQ(next.exit, 0) << next.errors;
  EXPECT_EQ(next.output, "") << "both have run at once";
}

pid_t guard_of(const Contender& holder) {
  return std::stoi(holder.output().substr(holder.output().find(' ')));
}

TEST(LockCommand, StepOutsideOfTheGroupEndsBeforeTheLockIsFree) {
  const Replicas replicas;
  for (const char* const launcher : {"timeout 50", "setsid -w"}) {
    Contender holder(replicas, "holder", {}, script_with_step(launcher));
    ASSERT_TRUE(holder.gets_the_lock());
    holder.signal(SIGTERM);
    expect_next_holder_alone(replicas, holder);
    ASSERT_FALSE(HasFailure()) << launcher;
    EXPECT_EQ(holder.exit(), 128 + SIGTERM) << holder.errors();
  }
}

TEST(LockCommand, GuardHasItsOwnCommandLineAndOutlivesTheCommand) {
  const Replicas replicas;
  Contender holder(replicas, "holder", {"--ttl", "3"}, script_with_step("timeout 50"));
  ASSERT_TRUE(holder.gets_the_lock());
  const std::string show = "tr '\\0' ' ' </proc/" + std::to_string(guard_of(holder)) + "/cmdline";
  EXPECT_THAT(run_other({"/bin/sh", "-c", show}).output,
              testing::MatchesRegex("lease-guard[ 0-9]*"));
  holder.signal(SIGKILL);
  expect_next_holder_alone(replicas, holder);
}

TEST(LockCommand, KilledGuardLeavesNoStepBehind) {
  const Replicas replicas;
  Contender holder(replicas, "holder", {}, script_with_step("timeout 50"));
  ASSERT_TRUE(holder.gets_the_lock());
  ASSERT_EQ(kill(guard_of(holder), SIGKILL), 0);
  expect_next_holder_alone(replicas, holder);
  EXPECT_EQ(holder.exit(), code(Exit::lease_lost));
  EXPECT_THAT(holder.errors(), HasSubstr("lease-guard was killed"));
}

TEST(LockCommand, ChildFromBeforeTheCommandIsSpared) {
  const Replicas replicas;
  for (const char* const script : {"true", "kill -9 $PPID; sleep 50"}) {
    const Outcome done =
        run_other({"/bin/sh", "-c",
                   R"(sleep 50 >&- 2>&- & echo $!; exec "$0" lock --dir "$1" door -- sh -c "$2")",
                   program(), replicas.directory(), script});
    ASSERT_TRUE(process_lives(done.output)) << script;
    kill(std::stoi(done.output), SIGKILL);
  }
}

}  // namespace
}  // namespace caisson::test
