// SPDX-License-Identifier: BSD-3-Clause
// Clusters in good and bad circumstances: each refusal has its own exit code and names the cure.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <optional>

#include "tests/cli/region_bytes.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"
#include "tools/shared/process.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;
namespace fs = std::filesystem;

Outcome start_one(const Replicas& replicas, int replica) {
  return replicas({"cluster", "start", "--json", "--replica", std::to_string(replica)});
}

// These two suites share one cluster each (tests/shared.txt).
class EmptyCluster : public testing::Test {
 protected:
  static void SetUpTestSuite() { shared_.emplace(); }
  static void TearDownTestSuite() { shared_.reset(); }

  static inline std::optional<Replicas> shared_;
};

class StoppedCluster : public EmptyCluster {
 protected:
  static void SetUpTestSuite() { shared_.emplace().stop(); }
};

TEST_F(EmptyCluster, StatusNamesEveryReplicaAndOneLeader) {
  const Replicas& replicas = *shared_;
  const Json status = replicas.status();
  ASSERT_EQ(status["replicas"].size(), 3u);
  int leaders = 0;
  for (const Json& replica : status["replicas"]) {
    EXPECT_EQ(replica["alive"], true);
    EXPECT_EQ(replica["state"], "running");
    EXPECT_GT(replica["pid"].get<int>(), 1);
    leaders += replica["logs"][0]["leads"].get<bool>() ? 1 : 0;
    for (const char* mark :
         {"submitted", "replicated", "persisted", "committed", "delivered", "applied", "trimmed"}) {
      EXPECT_TRUE(replica["logs"][0]["marks"].contains(mark)) << mark;
    }
  }
  EXPECT_EQ(leaders, 1);
  EXPECT_EQ(status["persistence"], "emulated");
  EXPECT_GT(status["logs"][0]["term"].get<uint64_t>(), 0u);
}

TEST(Cluster, AKilledReplicaIsShownDeadAndComesBack) {
  const Replicas replicas;
  const int follower = replicas.follower();
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(follower)}).exit, 0);
  EXPECT_EQ(replicas.status()["replicas"][static_cast<size_t>(follower) - 1]["state"], "dead");
  EXPECT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(follower)}).exit,
            code(Exit::not_found));
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const Outcome back = start_one(replicas, follower);
  EXPECT_EQ(back.exit, 0) << back.errors;
  EXPECT_EQ(back.json()["started"], Json::array({follower}));
  const std::string last = replicas({"tail"}).output;
  EXPECT_EQ(replicas.read(follower, {"--wait-for", last.substr(0, last.size() - 1)}), "one\n");
}

TEST(Cluster, StartingAgainStartsOnlyWhatIsMissingAndKeepsItsShape) {
  const Replicas replicas;
  ASSERT_EQ(replicas.append("kept\n").exit, 0);
  EXPECT_EQ(replicas({"cluster", "start", "--json"}).json()["started"].size(), 0u);
  EXPECT_EQ(replicas({"cluster", "start", "--replicas", "5"}).exit, code(Exit::exists));
  EXPECT_EQ(replicas({"cluster", "start", "--ring-bytes", "1MiB"}).exit, code(Exit::exists));
  replicas.stop();
  EXPECT_EQ(replicas({"status"}).exit, code(Exit::unreachable));
  EXPECT_EQ(replicas({"cluster", "start", "--json"}).json()["started"].size(), 3u);
  EXPECT_EQ(replicas({"read"}).output, "kept\n");
}

TEST(Cluster, WhereEveryCopyCommitsOneThatIsAwayStopsTheAppends) {
  const Replicas replicas({"--quorum", "all"});
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const Json view = replicas({"member", "list", "--json"}).json()["logs"][0];
  EXPECT_EQ(view["commit_quorum"], 3) << view;
  EXPECT_EQ(view["election_quorum"], 1);
  EXPECT_EQ(replicas({"cluster", "start", "--quorum", "majority"}).exit, code(Exit::exists));
  const int follower = replicas.follower();
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(follower)}).exit, 0);
  const Outcome stopped = replicas({"append", "--timeout", "2"}, "two\n");
  EXPECT_TRUE(stopped.exit == code(Exit::unreachable) || stopped.exit == code(Exit::timed_out))
      << stopped.exit << stopped.errors;
  EXPECT_EQ(replicas.read(follower % 3 + 1), "one\n");
  ASSERT_EQ(start_one(replicas, follower).exit, 0);
  ASSERT_EQ(replicas.append("three\n").exit, 0);
  for (const char* none : {"1", "4", "most"}) {
    EXPECT_EQ(replicas({"cluster", "start", "--quorum", none}).exit, code(Exit::usage)) << none;
  }
}

TEST(Cluster, AForeignProcessIsNeverSignalled) {
  const Replicas replicas;
  const int follower = replicas.follower();
  const fs::path pid_file = replicas.directory() / ("replica-" + std::to_string(follower)) / "pid";
  const std::string before = read_file(pid_file);
  // The right id, another start time: as if the id had been reused.
  write_file(pid_file, std::to_string(getpid()) + before.substr(before.find(' ')));
  EXPECT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(follower)}).exit,
            code(Exit::busy));
  write_file(pid_file, before);
  EXPECT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(follower)}).exit, 0);
}

TEST(Cluster, AReplicaWhoseRegionIsGoneIsRefusedAndTheOthersGoOn) {
  const Replicas replicas;
  ASSERT_EQ(replicas.append("kept\n").exit, 0);
  const int follower = replicas.follower();
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(follower)}).exit, 0);
  fs::remove(replicas.region(follower));
  const Outcome refused = start_one(replicas, follower);
  EXPECT_EQ(refused.exit, code(Exit::amnesia)) << refused.errors;
  EXPECT_EQ(refused.json()["error"]["code"], "amnesia");
  EXPECT_FALSE(fs::exists(replicas.region(follower)));
  EXPECT_EQ(replicas.append("more\n").exit, 0);
}

TEST(Cluster, ARegionOfAnotherClusterIsRefused) {
  const Replicas one, other;
  const int follower = one.follower();
  ASSERT_EQ(one({"cluster", "kill", "--replica", std::to_string(follower)}).exit, 0);
  other.stop();
  fs::copy_file(other.region(follower), one.region(follower), fs::copy_options::overwrite_existing);
  const Outcome refused = start_one(one, follower);
  EXPECT_EQ(refused.exit, code(Exit::wrong_cluster)) << refused.errors;
}

TEST(Cluster, ARegionOfANewerFormatIsRefused) {
  const Replicas replicas;
  replicas.stop();
  make_newer(replicas.region(2));
  const Outcome refused = start_one(replicas, 2);
  EXPECT_EQ(refused.exit, code(Exit::wrong_version)) << refused.errors;
  EXPECT_EQ(run({"log", "verify", replicas.region(2).string()}).exit, code(Exit::wrong_version));
}

TEST_F(StoppedCluster, APortInUseIsNamed) {
  const Replicas& replicas = *shared_;
  const Json cluster = Json::parse(read_file(replicas.directory() / "cluster.json"));
  const auto port = cluster["replicas"][0]["port"].get<uint16_t>();
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  inet_pton(AF_INET, "127.0.0.1", &address.sin_addr);
  ASSERT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  ASSERT_EQ(listen(fd, 1), 0);
  const Outcome refused = start_one(replicas, 1);
  close(fd);
  EXPECT_EQ(refused.exit, code(Exit::busy)) << refused.errors;
  EXPECT_THAT(refused.errors, HasSubstr(std::to_string(port)));
}

TEST_F(EmptyCluster, TwoProcessesNeverRunOneReplica) {
  const Replicas& replicas = *shared_;
  const Outcome second =
      run({"node", "--config", (replicas.directory() / "replica-1" / "node.toml").string()});
  EXPECT_EQ(second.exit, code(Exit::busy)) << second.errors;
  EXPECT_EQ(run({"log", "verify", replicas.data(1).string()}).exit, code(Exit::busy));
}

TEST(Cluster, AFullFileSystemIsNamedAndNothingIsLeftBehind) {
  const Scratch scratch;
  const fs::path small = scratch.path() / "small";
  fs::create_directory(small);
  if (mount("tmpfs", small.c_str(), "tmpfs", 0, "size=8m") != 0) {
    GTEST_SKIP() << "mounting a small file system needs root";
  }
  const Outcome refused =
      run({"cluster", "start", "--dir", (small / "cluster").string(), "--ring-bytes", "16MiB"});
  EXPECT_EQ(refused.exit, code(Exit::no_space)) << refused.errors;
  EXPECT_TRUE(fs::is_empty(small));
  EXPECT_EQ(umount(small.c_str()), 0);
}

TEST(Cluster, ExistingFilesStayWhenNoClusterCanBeMade) {
  const Scratch scratch;
  write_file(scratch.path() / "client.key", "precious");
  const Outcome refused = run({"cluster", "start", "--dir", scratch.path(), "--json"});
  EXPECT_EQ(refused.exit, code(Exit::exists)) << refused.output;
  EXPECT_EQ(read_file(scratch.path() / "client.key"), "precious");
  EXPECT_FALSE(fs::exists(scratch.path() / "authority.key")) << "what was made is gone";
}

// As another user, in `directory`.
Outcome as_nobody(const fs::path& directory, const std::string& arguments) {
  return run_other({"/bin/sh", "-c",
                    "cd " + directory.string() +
                        " && exec setpriv --reuid=65534 --regid=65534 --clear-groups " + program() +
                        " " + arguments});
}

TEST(Cluster, MissingRightsAreNamed) {
  if (geteuid() != 0) GTEST_SKIP() << "becoming somebody else needs root";
  const Scratch scratch;
  fs::permissions(scratch.path(), fs::perms(0755));
  const std::string where = "'" + scratch.path().string() + "'";
  for (const fs::path& directory : {fs::path("cluster"), scratch.path() / "cluster"}) {
    const Outcome refused = as_nobody(scratch.path(), "cluster start --dir " + directory.string());
    EXPECT_EQ(refused.exit, code(Exit::denied)) << refused.errors;
    EXPECT_THAT(refused.errors, HasSubstr("(65534) has no right to write to " + where));
  }
  fs::permissions(scratch.path(), fs::perms(0700));
  const Outcome closed =
      as_nobody("/", "cluster start --dir " + (scratch.path() / "cluster").string());
  EXPECT_EQ(closed.exit, code(Exit::denied)) << closed.errors;
  EXPECT_THAT(closed.errors, HasSubstr("(65534) has no right to enter " + where));
}

TEST(Cluster, MissingRightToANodesDirectoryIsNamed) {
  if (geteuid() != 0) GTEST_SKIP() << "becoming somebody else needs root";
  const Replicas replicas;
  replicas.stop();
  const fs::path home = replicas.directory() / "replica-1";
  for (const fs::path& directory : {replicas.scratch(), replicas.directory(), home})
    fs::permissions(directory, fs::perms(0755));
  fs::permissions(home / "node.key", fs::perms(0644));
  fs::remove_all(replicas.data(1));
  ASSERT_THAT(read_file(home / "node.toml"), HasSubstr("directory = \"data\""));
  const Outcome refused = as_nobody(home, "node --config node.toml --create --join");
  EXPECT_EQ(refused.exit, code(Exit::denied)) << refused.errors;
  EXPECT_THAT(refused.errors,
              HasSubstr("(65534) has no right to write to '" + home.string() + "'"));
}

TEST(Cluster, RunAsRootIsWarnedOfAndItsFilesGetACure) {
  if (geteuid() != 0) GTEST_SKIP() << "becoming somebody else needs root";
  const Replicas replicas({"--ring-bytes", "1MiB", "--archive"});
  replicas.stop();
  const fs::path home = replicas.directory() / "replica-1";
  fs::permissions(replicas.scratch(), fs::perms(0755));
  ASSERT_EQ(run_other({"/bin/chown", "-R", "65534", replicas.directory().string()}).exit, 0);
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  EXPECT_TRUE(eventually(
      [&] { return std::ranges::distance(fs::directory_iterator(home / "archive/main")) > 1; }));
  replicas.stop();
  EXPECT_THAT(read_file(home / "log"), HasSubstr("this node runs as root, but"));
  // As those of a log that was created meanwhile.
  ASSERT_EQ(run_other({"/bin/chown", "-R", "0", replicas.data(1).string() + ".marks"}).exit, 0);

  const auto doctor = [&] { return as_nobody(home, "doctor --config node.toml").output; };
  const auto marks_of_root = [&] {
    return run_other({"/usr/bin/find", home.string(), "-path", "*.marks/*", "-uid", "0"}).output;
  };
  EXPECT_THAT(doctor(), HasSubstr("belongs to user root"));
  EXPECT_NE(marks_of_root(), "");
  const Outcome refused = as_nobody(home, "node --config node.toml");
  EXPECT_EQ(refused.exit, code(Exit::denied)) << refused.errors;
  const size_t cure = refused.errors.find("chown -R");
  ASSERT_NE(cure, std::string::npos) << refused.errors;
  const std::string command = refused.errors.substr(cure, refused.errors.find(')', cure) - cure);
  ASSERT_EQ(run_other({"/bin/sh", "-c", "cd " + home.string() + " && " + command}).exit, 0)
      << command;
  EXPECT_THAT(doctor(), testing::Not(HasSubstr("belongs to user")));
  EXPECT_EQ(marks_of_root(), "");
}

TEST(Cluster, NoCureGivesAwayADirectoryOfOthers) {
  if (geteuid() != 0) GTEST_SKIP() << "becoming somebody else needs root";
  const Replicas replicas;
  replicas.stop();
  const fs::path home = replicas.directory() / "replica-1";
  for (const fs::path& directory : {replicas.scratch(), replicas.directory(), home})
    fs::permissions(directory, fs::perms(0755));
  fs::remove_all(replicas.data(1));
  fs::remove_all(replicas.data(1).string() + ".marks");
  fs::remove(home / "data");
  const auto doctor = [&] { return as_nobody(home, "doctor --config node.toml").output; };
  fs::create_directories(home / "data/lost+found");
  EXPECT_THAT(doctor(), HasSubstr("chown -R"));
  fs::create_directory(home / "data/lock");  // as in /var
  EXPECT_THAT(doctor(), testing::Not(HasSubstr("chown -R")));
  fs::remove_all(home / "data");
  const Outcome created =
      run({"node", "--config", home / "node.toml", "--create", "--join", "--no-start"});
  ASSERT_EQ(created.exit, 0) << created.errors;
  EXPECT_THAT(doctor(), HasSubstr("chown -R"));
}

TEST(Cluster, ReplicaThatIsEndingIsAwaitedAndStarted) {
  const Replicas replicas;
  for (int round = 0; round < 3; ++round) {
    const std::string id = std::to_string(round + 1);
    const pid_t asked = replicas.status()["replicas"][static_cast<size_t>(round)]["pid"];
    ASSERT_EQ(::kill(asked, SIGTERM), 0);
    const Outcome started = replicas({"cluster", "start", "--replica", id, "--json"});
    ASSERT_EQ(started.exit, 0) << started.errors;
    EXPECT_EQ(started.json()["started"].dump(), "[" + id + "]");
    const Json now = started.json()["replicas"][static_cast<size_t>(round)];
    EXPECT_EQ(now["state"], "running");
    EXPECT_NE(now["pid"], asked) << "it was asked to end";
  }
}

TEST(Cluster, ReplicaThatTakesItsSignalAndEndsSlowlyIsRestarted) {
  const Replicas replicas;
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "3"}).exit, 0);
  const auto like_first_release = tools::spawn(
      {.arguments = {"/bin/sh", "-c", "trap 'kill $!; sleep 1; exit' TERM; sleep 20 & echo; wait"},
       .error_file = {},
       .cores = {}});
  ASSERT_TRUE(like_first_release && tools::read_line(like_first_release->output_fd, 20'000));
  ::close(like_first_release->output_fd);
  ASSERT_TRUE(
      tools::write_pid_file(replicas.directory() / "replica-3/pid", like_first_release->process));
  const Outcome asked =
      replicas({"cluster", "kill", "--replica", "3", "--signal", "TERM", "--json"});
  ASSERT_EQ(asked.exit, 0) << asked.errors;
  EXPECT_EQ(asked.json()["pid"], like_first_release->process.pid);
  const Outcome started = replicas({"cluster", "start", "--replica", "3", "--json"});
  ASSERT_EQ(started.exit, 0) << started.output;
  EXPECT_EQ(started.json()["started"].dump(), "[3]");
}

TEST(Cluster, StartSaysThatItsReplicaHasEndedMeanwhile) {
  const Replicas replicas;
  for (const std::string id : {"1", "2", "3"})
    ASSERT_EQ(replicas({"cluster", "kill", "--replica", id}).exit, 0);
  auto start = std::async(std::launch::async, [&] {
    return replicas({"cluster", "start", "--replica", "1"});
  });
  ASSERT_TRUE(eventually([&] { return replicas.status()["replicas"][0]["state"] == "running"; }));
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "1"}).exit, 0);
  // A node answers a moment before it says that it is ready.
  EXPECT_THAT(start.get().errors,
              testing::ContainsRegex("replica 1 (has ended meanwhile|did not become ready)"));
}

TEST_F(EmptyCluster, ClientsOfAnotherClusterAreTurnedAway) {
  const Replicas& one = *shared_;
  const Replicas other;
  // The address of one, the certificates of the other.
  Json file = Json::parse(read_file(other.directory() / "cluster.json"));
  const Json target = Json::parse(read_file(one.directory() / "cluster.json"));
  file["replicas"] = target["replicas"];
  write_file(other.scratch() / "saved", read_file(other.directory() / "cluster.json"));
  write_file(other.directory() / "cluster.json", file.dump());
  const Outcome refused = other({"tail", "--replica", "1", "--timeout", "2"});
  EXPECT_TRUE(refused.exit == code(Exit::denied) || refused.exit == code(Exit::wrong_cluster))
      << refused.exit << refused.errors;
  write_file(other.directory() / "cluster.json", read_file(other.scratch() / "saved"));
}

TEST_F(StoppedCluster, NumberThatDoesNotFitItsFieldIsRefused) {
  const Replicas& replicas = *shared_;
  const fs::path path = replicas.directory() / "cluster.json";
  const std::string sound = read_file(path);
  for (const Json& port : {Json(65'536), Json(-1), Json(1e50), Json(1.5)}) {
    Json file = Json::parse(sound);
    file["replicas"][0]["port"] = port;
    write_file(path, file.dump());
    const Outcome refused = replicas({"status"});
    EXPECT_EQ(refused.exit, code(Exit::configuration)) << port;
    EXPECT_THAT(refused.errors, HasSubstr("'port' is " + port.dump()));
  }
  write_file(path, sound);
}

TEST_F(StoppedCluster, KillWithoutALeaderNamesTheReplicasThatAreMissing) {
  const Replicas& replicas = *shared_;
  const Outcome refused = replicas({"cluster", "kill", "--replica", "leader"});
  EXPECT_EQ(refused.exit, code(Exit::unreachable));
  EXPECT_THAT(refused.errors, HasSubstr("has no leader now\n  replica 1: "));
}

TEST(Cluster, NodesAtTwoAddressesOfLoopbackStartAsInitWroteThem) {
  const Scratch scratch;
  const auto home = scratch.path() / "made";
  ASSERT_EQ(run({"cluster", "init", "--dir", home, "--persistence", "emulated", "--ring-bytes",
                 "1MiB", "--metrics-port", "7920", "127.0.9.1", "127.0.9.2"})
                .exit,
            0);
  const auto start = [&](const std::string& node) {
    return Background({"node", "--config", home / node / "node.toml", "--create"}, "",
                      home / node / "log");
  };
  const Background first = start("node-1");
  const Background second = start("node-2");
  EXPECT_TRUE(eventually([&] {
    return run({"append", "--config", home / "client/client.toml", "--timeout", "5"}, "x\n").exit ==
           0;
  })) << read_file(home / "node-1/log.err")
      << read_file(home / "node-2/log.err");
}

TEST(Cluster, ABadConfigurationIsNamedWithItsKey) {
  const Scratch scratch;
  write_file(scratch.path() / "node.toml", "[node]\nreplicaa = 1\n");
  const Outcome refused =
      run({"node", "--config", (scratch.path() / "node.toml").string(), "--json"});
  EXPECT_EQ(refused.exit, code(Exit::configuration));
  EXPECT_THAT(refused.errors, HasSubstr("node.replicaa"));
  EXPECT_EQ(run({"node", "--config", (scratch.path() / "absent.toml").string()}).exit,
            code(Exit::not_found));
}

TEST_F(StoppedCluster, CertificatesAreMadeAndShown) {
  const Replicas& replicas = *shared_;
  const Scratch scratch;
  const std::string out = scratch / "alice";
  const Arguments make = {
      "cert",  "make",  "--json", "--authority", replicas.directory().string(), "--client",
      "alice", "--out", out};
  EXPECT_EQ(run(make).exit, 0);
  EXPECT_EQ(run(make).exit, code(Exit::exists));
  const Json shown = run({"cert", "show", out + ".crt", "--json"}).json();
  EXPECT_THAT(shown["uris"][0].get<std::string>(), HasSubstr("/client/alice"));
  EXPECT_EQ(shown["valid_now"], true);
}

}  // namespace
}  // namespace caisson::test
