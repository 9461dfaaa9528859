// SPDX-License-Identifier: BSD-3-Clause
// A log comes to a running engine, and leaves it, while the other logs go on.
#include <future>

#include "core/engine/engine_impl.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

class LogTable : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster_.start());
    ASSERT_NE(cluster_.leader("stays"), 0);
  }
  engine::EngineImpl& node(int id) { return engine::EngineAccess::of(cluster_.engine(id)); }
  // A change waits for the turns of an inline poller.
  Code outside(const std::function<Result<void>()>& change) {
    auto done = std::async(std::launch::async, change);
    while (done.wait_for(std::chrono::seconds(0)) != std::future_status::ready) cluster_.turn();
    const Result<void> result = done.get();
    return result ? Code::ok : result.error().code;
  }
  // `absent` has no replica of this log now.
  bool appends(const char* log, const std::string& text, int absent = 0) {
    return cluster_.until([&] {
      for (int id = 1; id <= 3; ++id) {
        if (id == absent || !cluster_.log(id, log).leadership().is_self) continue;
        if (const auto appender = cluster_.appender(id, {}, log))
          return appender->append_async(bytes_of(text), 0) == Code::ok &&
                 cluster_.until([&] { return cluster_.contents(id, log).size() > held_[log]; }) &&
                 ++held_[log] != 0;
      }
      return false;
    });
  }

  Cluster cluster_{{.runs_inline = GetParam(), .logs = {"stays", "moves"}}};
  std::map<std::string, size_t> held_;
};

TEST_P(LogTable, RemovedFollowerComesBackAndCatchesUp) {
  ASSERT_TRUE(appends("moves", "before"));
  const int id = cluster_.leader("moves") % 3 + 1;
  Log& old_handle = cluster_.log(id, "moves");
  ASSERT_EQ(outside([&] { return node(id).remove_log("moves"); }), Code::ok);
  EXPECT_EQ(old_handle.wait_for(Position{1000}, kPatienceNs), Code::closed);
  EXPECT_EQ(old_handle.status()->role, "closed");
  EXPECT_FALSE(cluster_.engine(id).open_log("moves"));
  EXPECT_EQ(cluster_.engine(id).status()->logs.size(), 1u);
  ASSERT_TRUE(appends("moves", "meanwhile", id));
  ASSERT_TRUE(appends("stays", "undisturbed"));
  ASSERT_EQ(outside([&] { return node(id).add_log(cluster_.options(id).logs[1]); }), Code::ok);
  const std::vector<std::string> all{"before", "meanwhile"};
  EXPECT_TRUE(cluster_.until([&] { return cluster_.contents(id, "moves") == all; }));
}

TEST_P(LogTable, LeaderIsNotRemoved) {
  ASSERT_TRUE(appends("moves", "before"));
  const int id = cluster_.leader("moves");
  EXPECT_EQ(outside([&] { return node(id).remove_log("moves"); }), Code::again);
  EXPECT_TRUE(appends("moves", "after"));
}

TEST_P(LogTable, RefusesWhatItCannotDo) {
  LogOptions log = cluster_.options(1).logs[1];
  EXPECT_EQ(outside([&] { return node(1).add_log(log); }), Code::invalid) << "it is there already";
  log.name = "never-created";
  log.id = 3;
  log.archive.clear();  // the other log has locked it
  EXPECT_EQ(outside([&] { return node(1).add_log(log); }), Code::amnesia);
  EXPECT_EQ(outside([&] { return node(1).remove_log(log.name); }), Code::not_found);
  EXPECT_TRUE(appends("moves", "undisturbed"));
  cluster_.engine(1).close();
  EXPECT_EQ(outside([&] { return node(1).remove_log("moves"); }), Code::closed);
}

INSTANTIATE_TEST_SUITE_P(Pollers, LogTable, testing::Bool(), poller_kind);

}  // namespace
}  // namespace caisson::engine_test
