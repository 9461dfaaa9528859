// SPDX-License-Identifier: BSD-3-Clause
#include "bench/peers/report.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <sstream>

namespace caisson::bench::peers {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

Json system(const std::string& name, const std::string& title, int copies = 3) {
  return {{"name", name},
          {"title", title},
          {"copies", copies},
          {"timed_at", "in the process"},
          {"how", "as " + title + " does it"}};
}

Json run(const std::string& name, int size_bytes, int outstanding, double p50_ns, double per_s,
         int batch = 1, int timed_every = 1) {
  return {{"system", name},         {"size_bytes", size_bytes},   {"outstanding", outstanding},
          {"batch", batch},         {"p50_ns", p50_ns},           {"p99_ns", 2 * p50_ns},
          {"appends_per_s", per_s}, {"timed_every", timed_every}, {"version", "1.2"}};
}

Json measured(const Json& systems, const Json& runs) {
  return {{"processor", "a processor"},
          {"cores", 4},
          {"date", "2026-01-02"},
          {"systems", systems},
          {"runs", runs}};
}

Json two_systems() {
  return measured({system("caisson", "caisson"), system("other", "Other")},
                  {run("caisson", 64, 1, 400, 2e6), run("caisson", 64, 1, 300, 3e6),
                   run("caisson", 64, 1, 900, 1e6), run("caisson", 64, 1024, 5000, 16e6),
                   run("caisson", 64, 1024, 5000, 20e6, 16), run("caisson", 65536, 16, 9000, 1e5),
                   run("other", 64, 1, 40'000, 2e4), run("other", 64, 1, 1, 4e4, 1, 16),
                   run("other", 64, 64, 90'000, 8e4), run("other", 64, 512, 90'000, 7e4)});
}

TEST(PeersReport, FiguresAreMediansAtTheBestNumberOutstanding) {
  const auto result = summarise(two_systems());
  ASSERT_TRUE(result) << result.error().message;
  const Json& ours = (*result)["systems"][0]["figures"];
  EXPECT_EQ(ours["p50_ns"], 400);
  EXPECT_EQ(ours["p99_ns"], 800);
  EXPECT_EQ(ours["appends_per_s"], 16e6);
  EXPECT_EQ(ours["appends_outstanding"], 1024);
  EXPECT_EQ(ours["batched_per_s"], 20e6);
  EXPECT_EQ(ours["bytes_per_s"], 65536 * 1e5);
  const Json& other = (*result)["systems"][1];
  EXPECT_EQ(other["version"], "1.2");
  EXPECT_EQ(other["figures"]["p50_ns"], 40'000) << "a run that times few appends has no median";
  EXPECT_EQ(other["figures"]["appends_outstanding"], 64);
  EXPECT_FALSE(other["figures"].contains("bytes_per_s"));
  EXPECT_EQ(other["faster"]["caisson"]["p50_ns"], 100);
  EXPECT_EQ(other["faster"]["caisson"]["appends_per_s"], 200);
}

TEST(PeersReport, TableHasOneCellForEachHeading) {
  const std::string table = to_markdown(*summarise(two_systems()));
  EXPECT_THAT(table, HasSubstr("Measured on a processor, 4 cores, 2026-01-02."));
  EXPECT_THAT(table, HasSubstr("| Other 1.2 | 3 | in the process | 40.0 µs | 80.0 µs | 80.0 k | "
                               "– | – | 100 ×, 200 × |\n"));
}

TEST(PeersReport, TableOfADiskSaysWhichCopiesAreFlushed) {
  Json input = two_systems();
  EXPECT_THAT(to_markdown(*summarise(input)), Not(HasSubstr("flushed")));
  input["disk"] = "ext4";
  input["systems"][0]["flushed"] = "2 of 3";
  EXPECT_FALSE(summarise(input)) << "one system does not say what it flushes";
  input["systems"][1]["flushed"] = "only the primary";
  const auto result = summarise(input);
  ASSERT_TRUE(result) << result.error().message;
  const std::string table = to_markdown(*result);
  EXPECT_THAT(table, HasSubstr("4 cores, one disk with ext4, 2026-01-02."));
  EXPECT_THAT(table, HasSubstr("| system | copies | flushed when acknowledged | timed |"));
  EXPECT_THAT(table, HasSubstr("| Other 1.2 | 3 | only the primary | in the process | 40.0 µs |"));
  EXPECT_THAT(to_html(*result), HasSubstr("<td>only the primary</td>"));
}

TEST(PeersReport, DefaultOptionsAreComparedBeforeTheInlinePoller) {
  const auto result = summarise(measured(
      {system("caisson-default", "caisson"), system("caisson", "inline"), system("other", "Other")},
      {run("caisson-default", 64, 1, 4, 3), run("caisson", 64, 1, 2, 6),
       run("other", 64, 1, 8, 1)}));
  ASSERT_TRUE(result);
  const std::string table = to_markdown(*result);
  EXPECT_THAT(table, HasSubstr("| caisson is faster: p50, appends/s | caisson inline is faster"));
  EXPECT_THAT(table, HasSubstr("| 2.0 ×, 3.0 × | 4.0 ×, 6.0 × |"));
}

TEST(PeersReport, PageIsWholeAndLoadsNothing) {
  const std::string page = to_html(*summarise(two_systems()));
  EXPECT_THAT(page, HasSubstr("<polyline"));
  EXPECT_THAT(page, HasSubstr("as Other does it"));
  EXPECT_THAT(page, HasSubstr("</html>"));
  for (const char* elsewhere : {"http", "src=", "@import", "nan", "inf"}) {
    EXPECT_THAT(page, Not(HasSubstr(elsewhere)));
  }
}

// Bars that Markdown takes for the end of a cell.
size_t cell_ends(const std::string& line) {
  size_t ends = 0;
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '\\') {
      ++i;
    } else if (line[i] == '|') {
      ++ends;
    }
  }
  return ends;
}

TEST(PeersReport, HostileNamesStayText) {
  for (const std::string name :
       {"a|b", "a\\|b", "a\\", "two\nlines\r\n| --- |", "<script>alert(1)</script>", "\"'><b>",
        "`code` *bold* _it_ [x](y)", "&amp;", "\x01\x1b[31m", "§ ünï ← 日本"}) {
    Json input = two_systems();
    input["processor"] = name;
    input["systems"][1]["title"] = name;
    input["systems"][1]["how"] = name;
    const auto result = summarise(input);
    ASSERT_TRUE(result) << name;
    std::istringstream lines(to_markdown(*result));
    std::vector<size_t> cells;
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with("|")) cells.push_back(cell_ends(line));
    }
    ASSERT_EQ(cells.size(), 4u) << name;
    EXPECT_EQ(std::count(cells.begin(), cells.end(), cells.front()), 4) << name;
    EXPECT_THAT(to_markdown(*result), Not(HasSubstr("<script"))) << name;
    const std::string page = to_html(*result);
    EXPECT_THAT(page, Not(HasSubstr("<script"))) << name;
    EXPECT_THAT(page, Not(HasSubstr("<b>"))) << name;
  }
}

TEST(PeersReport, LocalLogIsNotComparedWithAClient) {
  Json client = system("caisson-client", "client");
  client["timed_at"] = "at the client";
  const auto result = summarise(measured(
      {client, system("one", "One", 1), system("three", "Three")},
      {run("caisson-client", 64, 1, 5, 1), run("one", 64, 1, 1, 1), run("three", 64, 1, 10, 1)}));
  ASSERT_TRUE(result);
  EXPECT_FALSE((*result)["systems"][1].contains("faster"));
  EXPECT_EQ((*result)["systems"][2]["faster"]["caisson-client"]["p50_ns"], 2);
  EXPECT_THAT(to_markdown(*result), HasSubstr("| 2.0 ×, 1.0 × |"));
}

TEST(PeersReport, WithoutCaissonNothingIsCompared) {
  const auto result = summarise(
      measured(Json::array({system("other", "Other")}), Json::array({run("other", 64, 1, 1, 1)})));
  ASSERT_TRUE(result);
  EXPECT_FALSE((*result)["systems"][0].contains("faster"));
  EXPECT_THAT(to_markdown(*result), Not(HasSubstr("faster")));
  EXPECT_THAT(to_html(*result), HasSubstr("Nothing was measured."));
}

TEST(PeersReport, MalformedResultIsRefused) {
  Json without_processor = two_systems();
  without_processor.erase("processor");
  Json without_rate = two_systems();
  without_rate["runs"][0].erase("appends_per_s");
  Json stopped = two_systems();
  stopped["runs"][0]["appends_per_s"] = 0;
  Json words = two_systems();
  words["runs"][0]["p50_ns"] = "fast";
  Json nameless = two_systems();
  nameless["systems"][1]["title"] = nullptr;
  for (const Json& input : {Json(), Json(7), Json::array(), Json::object(), without_processor,
                            without_rate, stopped, words, nameless}) {
    const auto result = summarise(input);
    ASSERT_FALSE(result) << input;
    EXPECT_EQ(result.error().code, Code::invalid);
    EXPECT_THAT(result.error().message, HasSubstr("bench/peers/run"));
  }
}

}  // namespace
}  // namespace caisson::bench::peers
