// SPDX-License-Identifier: BSD-3-Clause
// R65: a backup of several logs splits no atomic commit, and `backup verify` says so.
#include "tools/backup/backup_cut.hpp"

#include <gmock/gmock.h>

#include <thread>

#include "caisson/client.hpp"
#include "caisson/recipes/stamps.hpp"
#include "tests/cli/restored.hpp"
#include "tests/client/served_cluster.hpp"
#include "tests/recipes/toy_log.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using engine_test::kPatienceNs;
using engine_test::must;
using recipes::Verdict;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using tools::Exit;
using tools::LogTies;
namespace fs = std::filesystem;

// The copies of a decision log and of one participant, which hold the first steps of one commit:
//
//   decisions:  2 begin              3 verdict             4 report
//   left:                2 prepare              3 commit
std::vector<LogTies> copies_through(uint64_t decisions, uint64_t left) {
  std::vector<LogTies> logs(2);
  logs[0].name = "decisions";
  logs[0].committed = logs[0].tail = Position{decisions};
  logs[1].name = "left";
  logs[1].committed = logs[1].tail = Position{left};
  logs[0].least = logs[1].least = Position{1};
  const Position id{2};
  if (decisions >= 2) logs[0].decisions[id] = {};
  if (decisions >= 3) logs[0].decisions[id] = {Position{3}, Verdict::commit, {"left"}};
  if (decisions >= 4) logs[0].reports.push_back({Position{4}, id, "left"});
  if (left >= 2) logs[1].parts[{"decisions", id}] = {Position{2}, {}, false};
  if (left >= 3) logs[1].parts[{"decisions", id}] = {Position{2}, Position{3}, true};
  return logs;
}

TEST(BackupCut, EveryPairOfCopiesEndsAtTheLastStepThatHasAllItsCauses) {
  for (uint64_t decisions = 1; decisions <= 4; ++decisions) {
    for (uint64_t left = 1; left <= 3; ++left) {
      SCOPED_TRACE(testing::Message() << decisions << " and " << left);
      const auto logs = copies_through(decisions, left);
      const bool consistent = decisions == left || decisions == left + 1;
      EXPECT_EQ(tools::splits_of(logs).empty(), consistent);
      const tools::BackupCut cut = tools::cut_backup(logs, {Position{1}, Position{1}});
      EXPECT_THAT(cut.splits, ElementsAre());
      EXPECT_THAT(cut.ends, ElementsAre(Position{std::min(decisions, left + 1)},
                                        Position{std::min(left, decisions)}));
    }
  }
}

// The logs of a takeover may have lost different parts. No acknowledged entry is dropped for that.
TEST(BackupCut, SettledEntryWithoutItsCauseStaysAndIsReported) {
  const tools::BackupCut cut = tools::cut_backup(copies_through(2, 3), {Position{2}, Position{3}});
  EXPECT_THAT(cut.ends, ElementsAre(Position{2}, Position{3}));
  EXPECT_THAT(cut.splits, ElementsAre(HasSubstr("log 'left' holds a step of transaction 2")));
}

TEST(BackupCut, LogNeverEndsBeforeItsSnapshot) {
  auto logs = copies_through(2, 3);
  logs[1].least = Position{3};
  const tools::BackupCut cut = tools::cut_backup(logs, {Position{1}, Position{1}});
  EXPECT_EQ(cut.ends[1], Position{3});
  EXPECT_TRUE(cut.trimmed_too_far);
}

struct Bank {
  explicit Bank(const fs::path& cluster)
      : client(must(Client::connect((cluster / "client.toml").string()))),
        decisions(must(recipes::Decisions::open(log("decisions"), {.timeout_ns = kPatienceNs}))),
        left(account("left", ada)),
        right(account("right", bob)) {}
  Log& log(const char* name) const { return *must(client->open_log(name)); }
  recipes::Participant account(const char* name, std::shared_ptr<recipes::Account> of) const {
    return must(recipes::Participant::open(log(name), "account", std::move(of),
                                           {.timeout_ns = kPatienceNs}));
  }
  // The padding makes the rings wrap soon.
  void transfer(int amount) {
    const std::string padding(2000, ' ');
    const std::string gain = std::to_string(amount) + padding;
    const std::string loss = std::to_string(-amount) + padding;
    const std::array parts{recipes::Part{&right, gain}, recipes::Part{&left, loss}};
    EXPECT_EQ(must(commit_atomically(decisions, parts, kPatienceNs)), Verdict::commit);
  }
  void resolve() {
    for (recipes::Participant* const each : {&left, &right}) {
      EXPECT_EQ(must(each->resolve(decisions, recipes::Undecided::propose_abort)), 0U);
      must(each->sync());
    }
  }

  std::shared_ptr<recipes::Account> ada = std::make_shared<recipes::Account>();
  std::shared_ptr<recipes::Account> bob = std::make_shared<recipes::Account>();
  std::unique_ptr<Client> client;
  recipes::Decisions decisions;
  recipes::Participant left, right;
};

class BackupOfABank : public testing::Test {
 protected:
  fs::path make(const std::string& name, Arguments more = {}) const {
    fs::path to = replicas.scratch() / name;
    more.insert(more.begin(), {"backup", "make", "--to", to});
    const Outcome made = replicas(more);
    EXPECT_EQ(made.exit, 0) << made.errors;
    return to;
  }
  // Puts the copy of one log in the place of another, as a release without cuts may have made it.
  static void graft(const fs::path& from, const std::string& log, const fs::path& to) {
    fs::copy_file(from / log / "backup", to / log / "backup", fs::copy_options::overwrite_existing);
    Json list = Json::parse(read_file(to / "backup.json"));
    for (Json& row : list["logs"]) {
      if (row["log"] == log) row = Json::parse(read_file(from / "backup.json"))["logs"][0];
    }
    list.erase("cut");
    write_file(to / "backup.json", list.dump());
  }
  static Outcome verify(const fs::path& backup) {
    return run({"backup", "verify", "--from", backup, "--strict", "--json"});
  }

  const Replicas replicas{{"--logs", "left", "decisions", "right", "--ring-bytes", "1MiB"}};
  Bank bank{replicas.directory()};
};

TEST_F(BackupOfABank, CopiesUnderLoadRestoreEveryTransferWholeOrNotAtAll) {
  std::vector<fs::path> backups;
  {
    const std::jthread load([&](const std::stop_token& stop) {
      for (int amount = 1; !stop.stop_requested(); amount = -amount) bank.transfer(amount);
    });
    Log& left = bank.log("left");
    for (int round = 0; round < 6; ++round) {
      if (round == 3) {
        EXPECT_TRUE(eventually([&] { return left.marks().trimmed > Position{1}; }));
      }
      backups.push_back(make(std::to_string(round)));
    }
  }
  for (const fs::path& backup : backups) {
    const Outcome sound = verify(backup);
    EXPECT_TRUE(sound.exit == 0 && sound.json()["cut"] == true) << sound.output;
  }
  for (const fs::path& backup : {backups[2], backups[5]}) {
    const Restored clone(backup, backup.string() + "-clone");
    ASSERT_EQ(clone.started.exit, 0) << clone.made.output << clone.started.output;
    Bank restored(clone.directory());
    restored.resolve();
    EXPECT_EQ(restored.ada->balance + restored.bob->balance, 200);
    EXPECT_EQ(restored.ada->committed, restored.bob->committed) << "the same transactions";
    restored.transfer(1);
  }
}

TEST_F(BackupOfABank, VerifyNamesTheTransactionThatABackupSplits) {
  bank.transfer(1);
  const fs::path early = make("early", {"--log", "left"});
  EXPECT_THAT(verify(early).errors, HasSubstr("with log 'decisions', which this backup lacks"));
  bank.transfer(1);
  const fs::path whole = make("whole");
  EXPECT_EQ(verify(whole).exit, 0);
  graft(early, "left", whole);
  const Outcome split = verify(whole);
  EXPECT_EQ(split.exit, code(Exit::missed));
  EXPECT_EQ(split.json()["cut"], false);
  EXPECT_THAT(split.errors, HasSubstr("whose cause in log 'left' is missing"));
  EXPECT_EQ(run({"backup", "verify", "--from", whole}).exit, 0) << "its entries are sound";
  const Outcome restored = run({"restore", "--from", whole, "--dir", replicas.scratch() / "clone"});
  EXPECT_EQ(restored.exit, 0);
  EXPECT_THAT(restored.errors, HasSubstr("no consistent cut"));
}

TEST(BackupOfStamps, VerifyFindsAStampedEntryWithoutItsCause) {
  const Replicas replicas({"--logs", "cause", "effect"});
  const fs::path backup = replicas.scratch() / "backup";
  const auto client = must(Client::connect((replicas.directory() / "client.toml").string()));
  Log& effect = *must(client->open_log("effect"));
  recipes::Clock clock("writer");
  clock.observe("cause", Position{1000});
  ASSERT_EQ(clock.append(effect, *must(effect.appender()), "too early", kPatienceNs).code,
            Code::ok);
  replicas.stop();
  const Outcome made = replicas({"backup", "make", "--to", backup, "--json"});
  EXPECT_EQ(made.json()["cut"], false) << made.output;
  EXPECT_THAT(made.errors, HasSubstr("log 'effect' holds an entry whose cause in log 'cause'"));
}

}  // namespace
}  // namespace caisson::test
