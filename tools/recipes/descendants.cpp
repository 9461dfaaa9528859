// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recipes/descendants.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <sstream>
#include <utility>

#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

std::map<pid_t, std::vector<pid_t>> children_by_parent() {
  std::map<pid_t, std::vector<pid_t>> children;
  std::error_code error;
  if (std::filesystem::read_symlink("/proc/self", error) != std::to_string(getpid())) return {};
  for (std::filesystem::directory_iterator at("/proc", error), end; !error && at != end;
       at.increment(error)) {
    pid_t process = 0, parent = 0;
    if (!(std::istringstream(at->path().filename().string()) >> process)) continue;
    // The name of the command ends with the last bracket, and may contain any character.
    const std::string line = read_text(at->path() / "stat").value_or("");
    char state = 0;
    if (std::istringstream(line.substr(line.rfind(')') + 1)) >> state >> parent)
      children[parent].push_back(process);
  }
  return children;
}

}  // namespace

std::vector<pid_t> descendants(const std::vector<pid_t>& spared) {
  siginfo_t any{};
  if (waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) != 0) return {};  // there is no child
  auto children = children_by_parent();
  std::vector<pid_t> found{getpid()};
  for (size_t i = 0; i < found.size(); ++i) {
    for (const pid_t child : std::exchange(children[found[i]], {})) {
      if (std::ranges::count(spared, child) == 0) found.push_back(child);
    }
  }
  found.erase(found.begin());
  return found;
}

}  // namespace caisson::tools
