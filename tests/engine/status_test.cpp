// SPDX-License-Identifier: BSD-3-Clause
// The status as types, as JSON, and in the manual.
#include <gmock/gmock.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "core/client/status_json.hpp"
#include "core/client/status_shapes.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::client::status_table {
namespace {

using engine_test::bytes_of;
using engine_test::Led;

// Calls `row(path, presence, meaning)` for each field in T, and goes into those for which it
// returns true.
template <class T, class Row>
void walk(const std::string& path, const Row& row) {
  if constexpr (Optional<T>) {
    walk<typename T::value_type>(path, row);
  } else if constexpr (List<T>) {
    walk<typename T::value_type>(path + "[]", row);
  } else if constexpr (Record<T>) {
    fields(Of<T>(), [&](const char* name, auto member, Presence presence, const char* meaning) {
      const std::string inner = path.empty() ? name : path + "." + name;
      if (row(inner, presence, meaning))
        walk<std::remove_cvref_t<decltype(std::declval<T>().*member)>>(inner, row);
    });
  }
}

template <class T>
std::string manual_table(const std::set<std::string>& explained_elsewhere = {"logs"}) {
  std::string table = "| field | meaning |\n| --- | --- |\n";
  walk<T>("", [&](const std::string& path, Presence presence, const char* meaning) {
    table += "| `" + path + (presence == kIfSet ? "`? | " : "` | ") + meaning + " |\n";
    return !explained_elsewhere.contains(path);
  });
  return table + "\n";
}

std::string source_text(const std::string& path) {
  const char* const root = getenv("CAISSON_SOURCE_DIR");
  std::string text;
  std::getline(std::ifstream(std::string(root != nullptr ? root : ".") + "/" + path), text, '\0');
  return text;
}

TEST(StatusFields, TheManualRepeatsTheTable) {
  const std::string page = source_text("docs/reference/status.md") + "\n";
  for (const std::string& table :
       {manual_table<NodeStatus>(), manual_table<LogStatus>(),
        manual_table<monitoring::MirrorStatus>({"certificates", "logs[].readers", "logs[].mirrors",
                                                "logs[].archive", "logs[].retention"})})
    EXPECT_NE(page.find(table), std::string::npos) << "docs/reference/status.md lacks this:\n"
                                                   << table;
}

TEST(StatusFields, AnswersOfTheLastReleaseKeepEveryFieldAndValue) {
  std::istringstream lines(source_text("tests/released/fe34d883/status.jsonl"));
  int answers = 0;
  for (std::string line; std::getline(lines, line); ++answers) {
    const auto status = decode_status(line);
    ASSERT_TRUE(status) << status.error().message;
    const auto again = nlohmann::json::parse(json_of(*status));
    for (const auto& change : nlohmann::json::diff(nlohmann::json::parse(line), again))
      EXPECT_EQ(change.at("op"), "add") << change;
  }
  EXPECT_GE(answers, 3);
}

// A node of 0.2.0 lists such a stand-in for each log of the cluster that it lacks.
TEST(StatusFields, StandInIsNoLogOfTheNode) {
  const char* const answer = R"({"logs": [{"name": "far", "stand_in": true}, {"name": "near"}]})";
  const auto status = decode_status(answer);
  ASSERT_TRUE(status) << status.error().message;
  ASSERT_EQ(status->logs.size(), 1U);
  EXPECT_EQ(status->logs[0].name, "near");
  EXPECT_EQ(log_part_of(answer, "far"), "{}");
}

TEST(StatusFields, UnknownFieldIsIgnoredAndAnotherTypeIsRefused) {
  const auto later = decode_status(R"({"new": 1, "logs": [{"name": "a", "role": "relay"}]})");
  ASSERT_TRUE(later) << later.error().message;
  EXPECT_EQ(later->logs.at(0).role, "relay");
  EXPECT_FALSE(later->logs.at(0).elections_begun);
  for (const char* const wrong : {"", "[]", R"({"logs": 1})", R"({"logs": [{"term": "x"}]})",
                                  R"({"logs": [{"term": 1e50}]})"}) {
    const auto status = decode_status(wrong);
    EXPECT_EQ(status ? Code::ok : status.error().code, Code::invalid) << wrong;
    EXPECT_EQ(log_part_of(wrong, "a"), "{}") << wrong;
  }
}

TEST(StatusFields, ReadersThroughFollowsTheSlowestReader) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  const Position first = led.appender->append(bytes_of("one")).position;
  const Position second = led.appender->append(bytes_of("two")).position;
  {
    const auto reader = led.log().subscribe(second);
    ASSERT_TRUE(reader);
    EXPECT_EQ(led.log().status()->readers_through, first);
  }
  EXPECT_EQ(led.log().status()->readers_through, second);
}

TEST(StatusFields, FormerLeaderSaysNothingOfTheStateOfMembers) {
  Led led;
  const auto knows_states = [&] {
    const auto members = led.log().status()->members.members;
    return std::ranges::any_of(members, [](const auto& member) { return !member.state.empty(); });
  };
  ASSERT_TRUE(led.cluster.until(knows_states));
  const ReplicaId next{static_cast<uint8_t>(led.leader % 3 + 1)};
  ASSERT_EQ(led.appender->append(bytes_of("in step"), {.durability = Durability::all}).code,
            Code::ok);
  ASSERT_EQ(led.log().hand_over(next, 5'000'000'000), Code::ok);
  EXPECT_FALSE(knows_states());
}

TEST(StatusFields, ElectionThatFailsIsBegunAndNotWon) {
  engine_test::Cluster cluster;
  cluster.create_all();
  ASSERT_NO_FATAL_FAILURE(cluster.open(1));
  EXPECT_TRUE(cluster.until([&] { return cluster.log(1).status()->elections_begun >= 2u; }));
  const auto node = cluster.engine(1).status();
  ASSERT_TRUE(node);
  EXPECT_EQ(node->logs.at(0).elections, 0u);
  EXPECT_EQ(node->links.at("2"), "down");
}

}  // namespace
}  // namespace caisson::client::status_table
