// SPDX-License-Identifier: BSD-3-Clause
// `append --resume` goes on only behind the input that the log holds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;

constexpr int kStream = static_cast<int>(tools::Exit::stream);

class Resume : public ::testing::Test {
 protected:
  Outcome resume(const std::string& input, const std::string& stream = "s") const {
    return replicas_.append(input, {"--stream", stream, "--resume"});
  }
  // The input is refused at `line`, and the log stays as it is.
  void expect_refused(const std::string& input, uint64_t line) const {
    const std::string before = replicas_({"read"}).output;
    const Outcome refused = resume(input);
    EXPECT_EQ(refused.exit, kStream) << refused.output;
    EXPECT_THAT(refused.errors, HasSubstr("line " + std::to_string(line) + " "));
    EXPECT_THAT(refused.errors, HasSubstr("Nothing was appended"));
    EXPECT_EQ(refused.json()["entries"], 0);
    EXPECT_EQ(refused.json()["not_appended_lines"][0], line);
    EXPECT_TRUE(refused.json()["indefinite_lines"].empty());
    EXPECT_EQ(replicas_({"read"}).output, before);
  }

  const Replicas replicas_;
};

TEST_F(Resume, LineThatWasHalfWrittenIsRefusedOnceItIsWhole) {
  ASSERT_EQ(resume("one\nhalf a li").exit, 0);
  expect_refused("one\nhalf a line\nthree\n", 2);
  expect_refused("one\nhalf a li\nthree\n", 2);
}

TEST_F(Resume, EveryRememberedLineIsCompared) {
  ASSERT_EQ(resume(some_lines(3'000)).exit, 0);
  std::string edited = some_lines(3'001);
  ASSERT_EQ(resume(edited).json()["entries"], 1) << "the same input, grown by a line";
  const size_t at = edited.find("\n2990 ");
  ASSERT_NE(at, std::string::npos);
  edited[at + 1] = '3';
  expect_refused(edited + "more\n", 2990);
}

TEST_F(Resume, ReplacedFileIsRefusedWhateverItsLength) {
  ASSERT_EQ(resume(some_lines(3'000)).exit, 0);
  const std::string rotated = some_lines(4'000, 2);
  EXPECT_EQ(resume(rotated).exit, kStream);
  const Outcome brief = resume("new 1\nnew 2\n");
  EXPECT_EQ(brief.exit, kStream);
  EXPECT_THAT(brief.errors, HasSubstr("ends with line 2, but the log holds 3000 lines"));
  EXPECT_EQ(resume("").exit, 0) << "an empty file loses nothing";
  EXPECT_EQ(replicas_({"read"}).output, some_lines(3'000));
}

TEST_F(Resume, ContentIsComparedBehindATrimAndARestart) {
  const Json appended = resume("1\n2\n3\n").json();
  const std::string last = std::to_string(appended["last_position"].get<uint64_t>());
  ASSERT_TRUE(eventually([&] { return replicas_({"trim", "--through", last}).exit == 0; }));
  replicas_.stop();
  ASSERT_EQ(replicas_({"cluster", "start"}).exit, 0);
  expect_refused("1\n2\nx\n4\n", 3);
  EXPECT_EQ(resume("1\n2\n3\n4\n").json()["skipped"], 3);
  EXPECT_EQ(replicas_({"read"}).output, "4\n");
}

TEST_F(Resume, LinesThatAreTooOldToCompareCountAsSkipped) {
  const std::string last = resume(some_lines(300)).json()["last_position"].dump();
  ASSERT_TRUE(eventually([&] { return replicas_({"trim", "--through", last}).exit == 0; }));
  replicas_.stop();
  ASSERT_EQ(replicas_({"cluster", "start"}).exit, 0);
  const Json resumed = resume(some_lines(301)).json();
  EXPECT_EQ(resumed["skipped"], 300);
  EXPECT_EQ(resumed["entries"], 1);
}

TEST_F(Resume, LeadingZerosNameTheSameStreamAndLoseNothing) {
  ASSERT_EQ(resume("a\n", "7").exit, 0);
  EXPECT_EQ(resume("b\n", "007").exit, kStream);
  const Outcome same = replicas_({"append", "--stream", "007", "--resume"}, "a\nc\n");
  EXPECT_EQ(same.exit, 0) << same.errors;
  EXPECT_THAT(same.errors, HasSubstr("'007' is the stream 7"));
  EXPECT_EQ(replicas_({"read"}).output, "a\nc\n");
}

// jq and others keep numbers as floating point.
TEST_F(Resume, NumberOfAnAnonymousStreamSurvivesFloatingPoint) {
  const Json first = replicas_.append("1\n2\n").json();
  const auto rounded = static_cast<uint64_t>(first["stream"].get<double>());
  EXPECT_EQ(rounded, first["stream"]);
  EXPECT_EQ(first["stream_id"], std::to_string(rounded));
  EXPECT_EQ(resume("1\n2\n", std::to_string(rounded)).json()["skipped"], 2);
  const Json entry = replicas_({"read", "--json", "--to", first["first_position"].dump()}).json();
  EXPECT_EQ(entry["client_id"], first["stream_id"]);
}

// One-time clients are forgotten first: a name that was never seen is known to be new.
TEST(ManyStreams, NewNamedStreamIsResumedBehindManyAnonymousOnes) {
  const Replicas replicas({"--ring-bytes", "1MiB"});
  ASSERT_EQ(replicas.append("kept\n", {"--stream", "old"}).exit, 0);
  // Eight lines each: a checkpoint has room for 141 of them.
  const std::string clients = "for i in $(seq 160); do seq 8 | " + program() + " append --dir " +
                              replicas.directory().string() + " >/dev/null || exit 1; done";
  ASSERT_EQ(run_other({"/bin/sh", "-c", clients}).exit, 0);
  const auto trim = [&] {
    const std::string last = std::to_string(std::stoull(replicas({"tail"}).output));
    return replicas({"trim", "--through", last}).exit == 0;
  };
  ASSERT_TRUE(eventually(trim));
  const Outcome fresh = replicas.append("a\n", {"--stream", "never-seen", "--resume"});
  EXPECT_EQ(fresh.exit, 0) << fresh.errors;
  const Outcome old = replicas.append("kept\nmore\n", {"--stream", "old", "--resume"});
  EXPECT_EQ(old.json()["skipped"], 1) << old.errors;
  const Outcome anonymous =
      replicas.append("x\n", {"--stream", std::to_string(uint64_t{1} << 52), "--resume"});
  EXPECT_EQ(anonymous.exit, kStream);
  EXPECT_THAT(anonymous.errors, HasSubstr("it is new, or the log has forgotten it"));
  EXPECT_THAT(anonymous.errors, HasSubstr("Without --resume it begins again"));
}

}  // namespace
}  // namespace caisson::test
