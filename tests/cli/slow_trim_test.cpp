// SPDX-License-Identifier: BSD-3-Clause
// A trim has writes of its own, which may take longer than the second that a leader waits for them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

void trim_on_a_slow_disk(const std::string& archive_flag) {
  const Replicas one(
      {"--replicas", "1", "--persistence", "disk", "--ring-bytes", "1MiB", archive_flag});
  const std::filesystem::path hold = one.scratch() / "hold";
  const auto library =
      std::filesystem::read_symlink("/proc/self/exe").replace_filename("libheld_flush.so");
  one.stop();
  const Outcome started = run_other({"/usr/bin/env", "LD_PRELOAD=" + library.string(),
                                     "CAISSON_TEST_HOLD_FLUSHES=" + hold.string(), program(),
                                     "cluster", "start", "--dir", one.directory()});
  ASSERT_EQ(started.exit, 0) << started.errors;
  const std::string last = one.append("one\n", {"--json"}).json()["last_position"].dump();

  write_file(hold, "");
  Background waiting({"trim", "--dir", one.directory(), "--through", last, "--timeout", "120"}, "",
                     one.scratch() / "out");
  const Outcome hasty = one({"trim", "--through", last, "--timeout", "3"});
  EXPECT_EQ(hasty.exit, code(tools::Exit::unreachable));
  EXPECT_THAT(hasty.errors, testing::HasSubstr("within 3 s, and may still take effect"));
  EXPECT_TRUE(waiting.runs());
  std::filesystem::remove(hold);
  EXPECT_EQ(waiting.wait(), 0) << read_file(one.scratch() / "out.err");
  EXPECT_EQ(one.read(1), "");
}

TEST(SlowTrim, CommandWaitsAsLongAsItsTimeout) { trim_on_a_slow_disk("--no-archive"); }
TEST(SlowTrim, CommandWaitsInALogWithAnArchive) { trim_on_a_slow_disk("--archive"); }

}  // namespace
}  // namespace caisson::test
