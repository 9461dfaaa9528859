// SPDX-License-Identifier: BSD-3-Clause
// The ways to name the hosts of a benchmark.
#include <gmock/gmock.h>

#include "bench/hosts/hosts_option.hpp"
#include "bench/hosts/perftest.hpp"
#include "tests/support/must.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {
namespace {

TEST(BenchHosts, ListGetsAddressesAndMemoryThatCanBePinned) {
  const auto hosts = must(bench::hosts_of("localhost, 127.0.0.2"));
  EXPECT_EQ(hosts.directory, "/dev/shm");
  ASSERT_EQ(hosts.hosts.size(), 2U);
  EXPECT_THAT(hosts.hosts[0].verbs.address, testing::AnyOf("127.0.0.1", "::1"));
  EXPECT_EQ(hosts.hosts[1].verbs.address, "127.0.0.2");
  EXPECT_THAT(bench::hosts_of("localhost,10.77.0.2").error().message,
              testing::HasSubstr("cannot reach"));
  EXPECT_TRUE(bench::hosts_of("fe80::1%ib7,fe80::2%ib7"));
  EXPECT_THAT(bench::hosts_of("a,,b").error().message, testing::HasSubstr("--hosts"));
}

TEST(BenchHosts, SlurmJobNamesItsOwn) {
  const Scratch scratch;
  write_file(scratch.path() / "scontrol",
             "#!/bin/sh\n[ \"$*\" = 'show hostnames 127.0.0.[1-3]' ] && seq -f 127.0.0.%g 3\n");
  permissions(scratch.path() / "scontrol", std::filesystem::perms::owner_all);
  const char* const before = getenv("PATH");
  const std::string path = before != nullptr ? before : "/usr/bin";
  setenv("PATH", (scratch.path().string() + ":" + path).c_str(), 1);
  setenv("SLURM_JOB_NODELIST", "127.0.0.[1-3]", 1);
  const auto hosts = bench::hosts_of("");
  unsetenv("SLURM_JOB_NODELIST");
  setenv("PATH", path.c_str(), 1);
  ASSERT_TRUE(hosts) << hosts.error().message;
  EXPECT_EQ(hosts->launcher.front(), "srun");
  EXPECT_EQ(hosts->hosts.at(2).name, "127.0.0.3");
}

TEST(BenchHosts, PerftestTakesTheAdapterAndTheClassOfTheNode) {
  const auto hosts = must(bench::parse_hosts(R"(traffic_class = 104
[[host]]
name = "a"
[[host]]
name = "b"
verbs = { device = "mlx5_1", port = 2, gid_index = 3, service_level = 4 })",
                                             "hosts.toml"))
                         .hosts;
  EXPECT_EQ(hosts[1].verbs.address, "");
  EXPECT_EQ(bench::perftest_path(hosts[0], hosts[0]), " -R --tos=104");
  EXPECT_EQ(bench::perftest_path(hosts[1], hosts[1]), " --tclass=104 -S 4 -d mlx5_1 -i 2 -x 3");
}

TEST(BenchHosts, HostThatCannotRunANodeIsNamedBeforeAnyMeasurement) {
  const Scratch scratch;
  const auto file = scratch.path() / "hosts.toml";
  write_file(file, R"(launcher = ["sh", "-c", "{command}"]
program = ")" + program() +
                       R"("
[[host]]
name = "localhost"
verbs = { device = "none0" })");
  const Outcome done = run({"bench", "cluster", "--hosts", file, "--out", scratch.path() / "out"});
  EXPECT_NE(done.exit, 0);
  EXPECT_THAT(done.errors, testing::HasSubstr("localhost: adapter of this node: cannot be used"));
}

}  // namespace
}  // namespace caisson::test
