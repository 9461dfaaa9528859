// SPDX-License-Identifier: BSD-3-Clause
#include "tests/cli/advice.hpp"

#include <gtest/gtest.h>
#include <signal.h>

#include <string_view>

#include "tools/shared/exit_codes.hpp"

namespace caisson::test {

namespace {

constexpr std::string_view kName = "caisson ";

// The end of the command that begins at `from`: a line ends it, and so does what ends a clause,
// unless it is quoted.
size_t end_of(const std::string& text, size_t from) {
  bool quoted = false;
  for (size_t at = from; at < text.size(); ++at) {
    if (text[at] == '\\' && !quoted) {
      ++at;
    } else if (text[at] == '\'') {
      quoted = !quoted;
    } else if (!quoted && std::string_view("\n,;()`").find(text[at]) != std::string_view::npos) {
      return at;
    } else if (!quoted && text[at] == '.' && (at + 1 == text.size() || text[at + 1] == ' ')) {
      return at;
    }
  }
  return text.size();
}

}  // namespace

std::vector<std::string> advised(const std::string& text) {
  std::vector<std::string> commands;
  for (size_t at = 0; at < text.size();) {
    const bool line = at == 0 || text[at - 1] == '\n';
    if (line && text.compare(at, 4, "    ") == 0 && text[at + 4] != ' ') {
      const size_t end = std::min(text.find('\n', at), text.size());
      commands.push_back(text.substr(at + 4, end - at - 4));
      at = end;
    } else if (text.compare(at, kName.size(), kName) == 0) {
      const size_t end = end_of(text, at);
      const std::string command = text.substr(at, end - at);
      // Others are only named: the message cannot know the path.
      for (const char* const option : {" --dir ", " --config ", " --from "}) {
        if (command.find(option) == std::string::npos) continue;
        commands.push_back(command);
        break;
      }
      at = end;
    } else {
      ++at;
    }
  }
  return commands;
}

std::string advised(const std::string& text, const std::string& part) {
  for (const std::string& command : advised(text)) {
    if (command.find(part) != std::string::npos) return command;
  }
  ADD_FAILURE() << "no command with '" << part << "' is advised: " << text;
  return "false";
}

Outcome follow(const std::string& command, const std::string& input) {
  const std::string path = std::filesystem::path(program()).parent_path().string();
  return run_other({"/bin/sh", "-c", "PATH='" + path + "':$PATH; " + command}, input);
}

void follow_all(const std::string& text) {
  const std::vector<std::string> commands = advised(text);
  EXPECT_FALSE(commands.empty()) << text;
  for (const std::string& command : commands) {
    Outcome done;
    // On a busy machine a leader may be late.
    EXPECT_TRUE(eventually([&] {
      done = follow(command);
      return done.exit != static_cast<int>(tools::Exit::unreachable);
    }));
    EXPECT_EQ(done.exit, 0) << command << "\n" << done.output << done.errors;
  }
}

OddCluster::OddCluster(const Arguments& more, bool on_disk)
    : scratch_(on_disk),
      directory_(scratch_.path() / "a disk" / ("it's " + scratch_.path().filename().string())) {
  Arguments shape{"--ring-bytes", "1MiB"};
  if (on_disk) shape.insert(shape.end(), {"--persistence", "disk"});
  shape.insert(shape.end(), more.begin(), more.end());
  start(shape);
}

void OddCluster::restart() {
  EXPECT_EQ((*this)({"cluster", "stop"}).exit, 0);
  start({});
}

void OddCluster::start(Arguments more) {
  more.insert(more.begin(), {"cluster", "start", "--json"});
  const Outcome started = (*this)(more);
  EXPECT_EQ(started.exit, 0) << started.output;
  if (started.exit != 0) return;
  const Json result = started.json();
  for (const Json& replica : result["replicas"]) processes_.push_back(replica["pid"]);
}

OddCluster::~OddCluster() {
  (void)(*this)({"cluster", "stop"});
  for (const pid_t process : processes_) {
    // Of a number that was given to another process meanwhile, the program is another one.
    const std::string command = read_file("/proc/" + std::to_string(process) + "/cmdline");
    if (command.find(directory_.string()) != std::string::npos) kill(process, SIGKILL);
  }
}

std::filesystem::path OddCluster::data(int replica) const {
  return directory_ / ("replica-" + std::to_string(replica)) / "data";
}

std::filesystem::path OddCluster::region(int replica) const {
  return data(replica) / "logs/main/region";
}

Outcome OddCluster::operator()(Arguments arguments, const std::string& input) const {
  arguments.insert(arguments.end(), {"--dir", directory_.string()});
  return run(arguments, input);
}

}  // namespace caisson::test
