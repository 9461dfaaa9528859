// SPDX-License-Identifier: BSD-3-Clause
// The log file of an engine: its lines, its levels, and how it is opened anew.
#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/reports/engine_events.hpp"
#include "core/engine/reports/engine_housekeeper.hpp"

namespace caisson::engine {
namespace {

using replication::Role;

Event event_of_main() {
  static LogOptions log;
  log.name = "main";
  Event event;
  event.log = &log;
  return event;
}

// The lines about `ring` at this level and above, once one of them contains `awaited`.
std::vector<std::string> written(EventRing& ring, const std::string& level,
                                 const std::string& awaited) {
  EngineOptions options;
  options.log_file = "/dev/shm/caisson-housekeeper-" + std::to_string(getpid());
  options.log_level = level;
  {
    auto keeper = Housekeeper::start(options);
    EXPECT_TRUE(keeper) << keeper.error().message;
    if (!keeper) return {};
    (*keeper)->watch(ring);
    for (int i = 0; i < 200; ++i) {
      usleep(10'000);
      std::ifstream file(options.log_file);
      std::ostringstream text;
      text << file.rdbuf();
      if (text.str().find(awaited) != std::string::npos) break;
    }
  }
  std::ifstream file(options.log_file);
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  std::filesystem::remove(options.log_file);
  return lines;
}

TEST(Housekeeper, SeekingAQuorumInVainIsSaidOnce) {
  EventRing ring;
  Event event = event_of_main();
  event.term = Term{7};
  for (int i = 0; i < 100; ++i) {
    event.role = i % 2 == 0 ? Role::asking : Role::follower;
    ring.put(event);
  }
  event.term = Term{8};
  event.role = Role::leader;
  ring.put(event);
  const auto lines = written(ring, "info", "leader");
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_THAT(lines[0], ::testing::HasSubstr("log main: now asking (term 7"));
  EXPECT_THAT(lines[1], ::testing::HasSubstr("log main: now leader (term 8"));
}

TEST(Housekeeper, AReplicaThatCannotEndGrantsOnSharedMemoryNamesNoAdapter) {
  const auto reason = [](Code code) { return Fabric::stuck_reason(FabricKind::shm, code); };
  EXPECT_THAT(reason(Code::busy), ::testing::HasSubstr("wait for processes that may still write"));
  EXPECT_THAT(reason(Code::no_space), ::testing::HasSubstr("free some space"));
  EXPECT_THAT(reason(Code::io), ::testing::HasSubstr("max_map_count"));
  for (const Code code : {Code::busy, Code::no_space, Code::io})
    EXPECT_THAT(reason(code), ::testing::Not(::testing::HasSubstr("adapter")));
}

TEST(Housekeeper, EventThatNeedsAnOperatorIsAnErrorThatNamesTheLogAndTheCure) {
  EventRing ring;
  for (const Event::Kind kind : {Event::Kind::leader, Event::Kind::stalled, Event::Kind::fault,
                                 Event::Kind::recovered, Event::Kind::corrupt}) {
    Event event = event_of_main();
    event.kind = kind;
    event.committed = Position{41};
    event.at = 3;
    ring.put(event);
  }
  const auto lines = written(ring, "error", "Look after the memory");
  ASSERT_EQ(lines.size(), 3u) << "the others are no errors";
  EXPECT_THAT(lines[0], ::testing::HasSubstr("log main: this replica gives up the lead"));
  EXPECT_THAT(lines[0], ::testing::HasSubstr("(MTU)"));
  EXPECT_THAT(lines[1], ::testing::HasSubstr("corrupt after position 41"));
  EXPECT_THAT(lines[2], ::testing::HasSubstr("3 entries have become corrupt"));
}

// As logrotate does it: the file is moved away, then the process is told.
TEST(Housekeeper, AMovedLogFileIsLeftWhenItIsOpenedAnew) {
  const std::string directory = "/dev/shm/caisson-logs-" + std::to_string(getpid());
  std::filesystem::create_directories(directory);
  EngineOptions options;
  options.log_file = directory + "/log";
  const auto text = [&](const char* name) {
    std::ifstream file(directory + "/" + name);
    return std::string{std::istreambuf_iterator<char>(file), {}};
  };
  {
    auto keeper = Housekeeper::start(options);
    ASSERT_TRUE(keeper) << keeper.error().message;
    (*keeper)->say(false, "one");
    std::filesystem::rename(directory + "/log", directory + "/log.1");
    (*keeper)->say(false, "two");
    (*keeper)->reopen_log();
    (*keeper)->say(false, "three");
    // If the log file cannot be opened anew, the housekeeper continues to write to the old one.
    std::filesystem::rename(directory + "/log", directory + "/log.2");
    std::filesystem::create_directory(directory + "/log");
    (*keeper)->reopen_log();
    (*keeper)->say(false, "four");
  }
  EXPECT_THAT(text("log.1"),
              ::testing::AllOf(::testing::HasSubstr("one"), ::testing::HasSubstr("two")));
  EXPECT_THAT(text("log.2"),
              ::testing::AllOf(::testing::HasSubstr("three"), ::testing::HasSubstr("four"),
                               ::testing::HasSubstr("the old one stays in use")));
  std::filesystem::remove_all(directory);
}

TEST(Housekeeper, AFileItCannotWriteOrALevelThatIsNoneIsRefused) {
  EngineOptions options;
  options.log_file = "/proc/caisson/log";
  const auto nowhere = Housekeeper::start(options);
  ASSERT_FALSE(nowhere);
  EXPECT_EQ(nowhere.error().code, Code::denied);
  EXPECT_THAT(nowhere.error().message, ::testing::HasSubstr("logging.file"));
  options.log_file.clear();
  options.log_level = "loud";
  const auto loud = Housekeeper::start(options);
  ASSERT_FALSE(loud);
  EXPECT_EQ(loud.error().code, Code::invalid);
  EXPECT_THAT(loud.error().message, ::testing::HasSubstr("\"loud\" is unknown"));
}

}  // namespace
}  // namespace caisson::engine
