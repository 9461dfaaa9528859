// SPDX-License-Identifier: BSD-3-Clause
// The findings of `caisson doctor` for hardware that no machine of the tests has.
#include "tools/doctor/doctor.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "tests/pmem/scratch.hpp"
#include "tests/support/program.hpp"
#include "tools/doctor/doctor_deletions.hpp"
#include "tools/doctor/doctor_times.hpp"
#include "tools/doctor/doctor_verbs.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;
using tools::ddio_finding;
using tools::Finding;
using tools::RootPort;

constexpr uint64_t kTphDis = uint64_t{1} << 41;  // of PERFCTRLSTS_1

RootPort cascade_lake(std::optional<uint64_t> control) {
  return {"0000:16:00.0", 0x8086, 0x2030, control};
}

TEST(Doctor, DdioIsReadWhereItCanBe) {
  const Finding on = ddio_finding("mlx5_0", cascade_lake(0xd1));
  EXPECT_EQ(on.level, Finding::Level::note);
  EXPECT_THAT(on.found, HasSubstr("on: "));
  EXPECT_THAT(on.found, HasSubstr("0000:16:00.0"));
  EXPECT_THAT(on.cure, HasSubstr("verbs.past_caches = true"));
  const Finding off = ddio_finding("mlx5_0", cascade_lake(0x51 | kTphDis));
  EXPECT_EQ(off.level, Finding::Level::ok);
  EXPECT_THAT(off.found, HasSubstr("off: "));
}

TEST(Doctor, RingsThatNoAdapterCanPinAreNamed) {
  EngineOptions node;
  node.persistence = PersistenceMode::emulated;
  node.logs.resize(2);
  EXPECT_EQ(tools::rings_finding(node, {}).level, Finding::Level::ok);
  EXPECT_THAT(tools::rings_finding(node, {.limit_bytes = 100 << 20}).found,
              HasSubstr("take 128 MiB, and only 100 MiB"));
  node.replica = ReplicaId{1};
  for (uint8_t id = 1; id <= 3; ++id) node.peers.emplace_back().id = ReplicaId{id};
  EXPECT_THAT(tools::rings_finding(node, {.limit_bytes = 200 << 20}).found,
              HasSubstr("take 384 MiB, and only 200 MiB"));
  EXPECT_THAT(tools::rings_finding(node, {.files_in_memory = false}).cure, HasSubstr("\"disk\""));
  node.persistence = PersistenceMode::disk;
  EXPECT_EQ(tools::rings_finding(node, {.files_in_memory = false}).level, Finding::Level::ok);
}

TEST(Doctor, AdapterThatTheNodeNamesHasToExist) {
  VerbsOptions verbs;
  verbs.device = "no-such-adapter";
  EXPECT_EQ(tools::own_adapter_finding(verbs).level, Finding::Level::warn);
}

// As pmem/rpma's ddio.sh reads it: three bits decide, not one.
TEST(Doctor, DdioThatIsOffForPlainWritesOnlyIsNotOff) {
  for (const uint64_t control : {uint64_t{0x51}, 0x59 | kTphDis, 0xd1 | kTphDis, uint64_t{0x59}}) {
    const Finding finding = ddio_finding("mlx5_0", cascade_lake(control));
    EXPECT_EQ(finding.level, Finding::Level::note) << std::hex << control;
    EXPECT_THAT(finding.found, Not(HasSubstr("off: "))) << std::hex << control;
    EXPECT_FALSE(finding.cure.empty());
  }
}

TEST(Doctor, ClocksThatAskTheHypervisorAreSlow) {
  EXPECT_EQ(tools::clock_finding("tsc").level, Finding::Level::ok);
  EXPECT_EQ(tools::clock_finding("hyperv_clocksource_tsc_page").level, Finding::Level::ok);
  EXPECT_EQ(tools::clock_finding("hyperv_clocksource_msr").level, Finding::Level::warn);
}

TEST(Doctor, SlowDisksAndFarPeersGetLimitsThatItThenAccepts) {
  EngineOptions node;
  node.choose_fabric(FabricKind::tcp);
  EXPECT_EQ(tools::limits_finding(node, 200'000, 500'000).level, Finding::Level::ok);
  EXPECT_THAT(tools::limits_finding(node, 200'000, 8'000'000).cure,
              HasSubstr("round_trip_us = 50000, suspect_after_us = 500000"));
  EXPECT_THAT(tools::limits_finding(node, 40'000'000, 500'000).cure,
              HasSubstr("round_trip_us = 100000, suspect_after_us = 1000000"));
  node.round_trip_us = 100'000;
  node.suspect_after_us = 1'000'000;
  EXPECT_EQ(tools::limits_finding(node, 40'000'000, 500'000).level, Finding::Level::ok);
}

class DevdaxFinding : public ::testing::Test {
 protected:
  // A device as the kernel describes it, part of what `above` names.
  Finding of(const std::string& above, const std::string& align) {
    namespace fs = std::filesystem;
    const fs::path device = directory.path() / "devices" / above / "dax0.0";
    const fs::path link = directory.path() / "bus/dax/devices/dax0.0";
    fs::create_directories(device);
    fs::create_directories(link.parent_path());
    fs::remove(link);
    fs::create_directory_symlink(device, link);
    std::ofstream(device / "size") << "68719476736\n";
    std::ofstream(device / "align") << align << '\n';
    return tools::devdax_finding(directory.path(), "dax0.0", true);
  }
  const Scratch directory;
};

TEST_F(DevdaxFinding, MemoryThatLosesItsContentAndLargeUnitsAreWarnedOf) {
  EXPECT_EQ(of("ndbus0/region0/dax0.1", "2097152").level, Finding::Level::ok);
  const Finding large = of("ndbus0/region0/dax0.1", "1073741824");
  EXPECT_EQ(large.level, Finding::Level::warn);
  EXPECT_THAT(large.cure, HasSubstr("--align=2M"));
  const Finding volatile_memory = of("platform/hmem.0", "2097152");
  EXPECT_EQ(volatile_memory.level, Finding::Level::warn);
  EXPECT_THAT(volatile_memory.found, HasSubstr("loses its content"));
}

// Nothing that cannot be read is taken for off.
TEST(Doctor, DdioThatCannotBeReadIsNotOff) {
  RootPort later = cascade_lake(0x00);
  later.device = 0x347a;  // of a later Xeon: another register, or none
  RootPort other = cascade_lake(0x00);
  other.vendor = 0x1022;
  for (const auto& port : {std::optional<RootPort>{}, std::optional(cascade_lake(std::nullopt)),
                           std::optional(later), std::optional(other)}) {
    const Finding finding = ddio_finding("mlx5_0", port);
    EXPECT_EQ(finding.level, Finding::Level::note);
    EXPECT_THAT(finding.found, Not(HasSubstr("off")));
    EXPECT_FALSE(finding.cure.empty());
  }
}

TEST(Doctor, LoginManagerThatDeletesRegionsIsNamed) {
  const Scratch root;
  const auto found = [&](uid_t user) { return tools::login_manager_finding(root.path(), user); };
  EXPECT_EQ(found(1000).level, Finding::Level::ok) << "there is none";
  fs::create_directories(root.path() / "usr/lib/systemd");
  write_file(root.path() / "usr/lib/systemd/systemd-logind", "");
  EXPECT_EQ(found(1000).level, Finding::Level::warn);
  EXPECT_THAT(found(1000).cure, HasSubstr("RemoveIPC=no"));
  EXPECT_EQ(found(0).level, Finding::Level::ok);
  fs::create_directories(root.path() / "etc/systemd/logind.conf.d");
  write_file(root.path() / "etc/systemd/logind.conf", "[Login]\n#RemoveIPC=yes\nRemoveIPC=yes\n");
  EXPECT_EQ(found(1000).level, Finding::Level::warn);
  write_file(root.path() / "etc/systemd/logind.conf.d/10-keep.conf", "[Login]\nRemoveIPC = no\n");
  EXPECT_EQ(found(1000).level, Finding::Level::ok);
}

// The program is compiled for SSE4.2, and so are initialisers that run before main().
TEST(Doctor, AProcessorWithoutSse42IsToldInWords) {
  const Arguments old{"/usr/bin/qemu-x86_64", "-cpu", "kvm64", program(), "doctor"};
  ASSERT_EQ(access(old[0].c_str(), X_OK), 0) << "scripts/setup installs qemu-user";
  const Outcome outcome = run_other(old);
  EXPECT_EQ(outcome.exit, static_cast<int>(tools::Exit::unsupported)) << outcome.errors;
  EXPECT_THAT(outcome.errors, HasSubstr("SSE4.2"));
  EXPECT_EQ(outcome.output, "");
}

}  // namespace
}  // namespace caisson::test
