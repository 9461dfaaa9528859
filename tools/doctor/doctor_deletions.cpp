// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor/doctor_deletions.hpp"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/lost_regions.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;
using Level = Finding::Level;

constexpr uid_t kSystemUserMax = 999;  // logind leaves the files of these users alone

// The last RemoveIPC in logind's configuration below `root`. It defaults to yes.
bool removes_ipc(const fs::path& root) {
  std::vector<fs::path> parts;
  std::error_code error;
  for (const char* const folder : {"usr/lib/systemd", "etc/systemd", "run/systemd"}) {
    for (fs::directory_iterator it(root / folder / "logind.conf.d", error), end;
         !error && it != end; it.increment(error)) {
      if (it->path().extension() == ".conf") parts.push_back(it->path());
    }
  }
  std::sort(parts.begin(), parts.end(),
            [](const fs::path& a, const fs::path& b) { return a.filename() < b.filename(); });
  parts.insert(parts.begin(), root / "etc/systemd/logind.conf");
  bool removes = true;
  for (const fs::path& part : parts) {
    const auto text = read_text(part);
    std::istringstream lines(text ? *text : "");
    for (std::string line; std::getline(lines, line);) {
      std::erase(line, ' ');
      if (!line.starts_with("RemoveIPC=")) continue;
      const std::string value = line.substr(line.find('=') + 1);
      removes = value != "no" && value != "false" && value != "off" && value != "0";
    }
  }
  return removes;
}

}  // namespace

Finding login_manager_finding(const fs::path& root, uid_t user) {
  const std::string subject = "files in /dev/shm after a logout (RemoveIPC)";
  std::error_code error;
  const bool there = fs::exists(root / "usr/lib/systemd/systemd-logind", error) ||
                     fs::exists(root / "lib/systemd/systemd-logind", error);
  if (!there) return {subject, Level::ok, "kept: there is no systemd-logind", ""};
  if (!removes_ipc(root)) return {subject, Level::ok, "kept: RemoveIPC=no", ""};
  if (user <= kSystemUserMax) {
    return {subject, Level::ok,
            "kept, because this is a system user; files of ordinary users are deleted", ""};
  }
  return {subject, Level::warn,
          "systemd-logind deletes this user's files there, regions among them, while their "
          "processes run",
          "write RemoveIPC=no into /etc/systemd/logind.conf and restart systemd-logind, run the "
          "nodes as a system user, or choose another directory"};
}

void examine_deletions(std::vector<Finding>& findings) {
  findings.push_back(login_manager_finding("/", getuid()));
  std::set<std::string> homes;
  for (const OpenRegion& region : open_regions("")) {
    if (!region.deleted || !region.owned || !homes.insert(home_of(region.name)).second) continue;
    const std::string home = home_of(region.name);
    findings.push_back(
        {"region " + region.name, Level::warn,
         formatted("its file was deleted, and process {} still holds its content", region.pid),
         "do not stop the process, and run this first: " +
             (cluster_exists(home) ? "caisson status --dir " + shell_word(home)
                                   : rescue_command(home))});
  }
}

}  // namespace caisson::tools
