// SPDX-License-Identifier: BSD-3-Clause
// R64: a node whose settings differ is refused, and the status names the key, both values and the
// node.
#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

using nlohmann::json;

struct Deviation {
  const char* name;
  void (*apply)(EngineOptions&);  // to replica 3
  const char* key;
  const char* here;
  const char* there;
};

void PrintTo(const Deviation& deviation, std::ostream* out) { *out << deviation.name; }

Shape shape_with(void (*deviate)(EngineOptions&), bool apart = false) {
  Shape shape;
  shape.logs = {"main", "audit"};
  shape.adjust = [deviate, apart](EngineOptions& options) {
    if (options.replica.value == 3) deviate(options);
    // As on separate machines, the nodes do not find each other's files.
    for (PeerOptions& peer : options.peers) {
      if (apart && peer.id != options.replica && !peer.directory.empty()) peer.directory += "-away";
    }
  };
  return shape;
}

json differences_at(Cluster& cluster, int id) {
  return json::parse(cluster.engine(id).status_json())["differences"];
}

class Settings : public testing::TestWithParam<Deviation> {};

TEST_P(Settings, NodeThatDiffersIsRefusedAndNamed) {
  const Deviation& deviation = GetParam();
  Cluster cluster(shape_with(deviation.apply, /*apart=*/true));
  ASSERT_NO_FATAL_FAILURE(cluster.create_all());
  cluster.open(1);
  cluster.open(3);
  ASSERT_FALSE(HasFatalFailure());
  const auto names = [&](int id, int other, const char* here, const char* there) {
    const json wanted{{"replica", other}, {"key", deviation.key}, {"here", here}, {"there", there}};
    const json found = differences_at(cluster, id);
    return std::count(found.begin(), found.end(), wanted) == 1;
  };
  EXPECT_TRUE(cluster.until(
      [&] {
        return names(1, 3, deviation.here, deviation.there) &&
               names(3, 1, deviation.there, deviation.here);
      },
      10 * kSecondNs))
      << differences_at(cluster, 1) << differences_at(cluster, 3);
  cluster.close(3);
  EXPECT_TRUE(cluster.until([&] { return differences_at(cluster, 1).empty(); }));
}

const Deviation kDeviations[] = {
    {"SwappedIds", [](EngineOptions& node) { std::swap(node.logs[0].id, node.logs[1].id); },
     "log[main].id", "1", "2"},
    {"Name", [](EngineOptions& node) { node.logs[1].name = "trail"; }, "log[id = 2].name",
     "\"audit\"", "\"trail\""},
    {"Ring", [](EngineOptions& node) { node.logs[0].ring_bytes *= 2; }, "log[main].ring_bytes",
     "4 MiB", "8 MiB"},
    {"Quorum", [](EngineOptions& node) { node.logs[0].quorum = Quorums::all; }, "log[main].quorum",
     "\"majority\"", "\"all\""},
    {"Founders", [](EngineOptions& node) { node.peers[1].spare = true; }, "log[main].founders",
     "[1, 2, 3]", "[1, 3]"},
    {"MissingLog", [](EngineOptions& node) { node.logs.pop_back(); }, "logs",
     "[\"audit\", \"main\"]", "[\"main\"]"},
};

INSTANTIATE_TEST_SUITE_P(Of, Settings, testing::ValuesIn(kDeviations),
                         [](const auto& with) { return with.param.name; });

TEST(SettingsThatMayDiffer, NodeIsAdmitted) {
  Cluster cluster(shape_with([](EngineOptions& node) {
    std::swap(node.logs[0], node.logs[1]);
    node.logs[0].outstanding_max /= 2;
    node.logs[0].salvage_bytes *= 2;
    node.suspect_after_us *= 2;
  }));
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  ASSERT_EQ(cluster.appender(cluster.leader())->append(bytes_of("x")).code, Code::ok);
  EXPECT_TRUE(cluster.until([&] { return cluster.contents(3).size() == 1; }));
  EXPECT_TRUE(differences_at(cluster, 3).empty());
}

}  // namespace
}  // namespace caisson::engine_test
