// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/advice.hpp"

#include <algorithm>
#include <utility>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "recipes/checkpoint/whereabouts.hpp"

namespace caisson::tools {

namespace {

std::string elsewhere(ReplicaId id, const std::string& what) {
  return formatted("# where replica {} runs: {}", id, what);
}

// True if this node has run a store or a RocksDB. All other nodes then have to run it, too.
bool runs_program(const EngineOptions& node) {
  if (node.directory.empty()) return false;  // the file of a client
  return std::ranges::any_of(node.logs, [&](const LogOptions& log) {
    return std::ranges::any_of(recipes::kCheckpointKinds, [&](recipes::CheckpointKind kind) {
      return !recipes::find_directory(kind, node, log.name).value_or("").empty();
    });
  });
}

}  // namespace

std::string command_on(const Cluster& cluster, const std::string& verb) {
  return "caisson " + verb + " " + cluster.option();
}

std::string command_on(const Cluster& cluster, const std::string& verb, ReplicaId id) {
  return formatted("{} --replica {}", command_on(cluster, verb), id);
}

std::string files_command(const Cluster& cluster, const std::string& verb, ReplicaId id) {
  if (!cluster.node) return command_on(cluster, verb, id);
  const bool here = !cluster.configuration(id).empty();
  return here ? command_on(cluster, verb) : elsewhere(id, "caisson " + verb);
}

std::string stop_command(const Cluster& cluster, ReplicaId id) {
  if (!cluster.node) return command_on(cluster, "cluster kill", id) + " --signal TERM";
  const auto process = running(cluster, id);
  return process ? formatted("kill {}", process->pid) : elsewhere(id, "end its process");
}

std::string start_command(const Cluster& cluster, ReplicaId id, Memory memory) {
  const bool empty = memory == Memory::empty;
  if (!cluster.node) return command_on(cluster, "cluster start", id) + (empty ? " --join" : "");
  const std::filesystem::path file = cluster.configuration(id);
  const std::string word = file.empty() ? "ITS-FILE" : shell_word(file.string());
  std::string command = "caisson node --config " + word + (empty ? " --create --join" : "");
  if (runs_program(*cluster.node)) {
    if (!empty) return elsewhere(id, "start your program with " + word);
    command += " --no-start  # and then start your program";
  }
  if (file.empty()) return elsewhere(id, command);
  const std::string unit = runs_program(*cluster.node) ? "" : service_of(file, "/");
  if (unit.empty()) return command;
  return (empty ? "runuser -u caisson -- " + command + " --no-start && " : "") +
         "systemctl start " + shell_word(unit);
}

std::string service_of(const std::filesystem::path& file, const std::filesystem::path& root) {
  std::error_code error;
  const auto whole = std::filesystem::absolute(file, error).lexically_normal();
  const bool packaged = exists(root / "run/systemd/system", error) &&
                        exists(root / "lib/systemd/system/caisson@.service", error);
  return packaged && whole.parent_path() == root / "etc/caisson" && whole.extension() == ".toml"
             ? "caisson@" + whole.stem().string()
             : "";
}

std::vector<std::string> readmit_commands(const Cluster& cluster, ReplicaId id) {
  std::vector<std::string> commands;
  if (running(cluster, id)) commands.push_back(stop_command(cluster, id));
  commands.push_back(files_command(cluster, "member readmit", id));
  commands.push_back(start_command(cluster, id));
  commands.push_back(command_on(cluster, "member add", id));
  return commands;
}

std::vector<std::string> admit_commands(const Cluster& cluster,
                                        const std::vector<ReplicaReport>& reports, ReplicaId id,
                                        const std::string& log) {
  std::vector<std::pair<std::string, std::string>> parts;  // of each log: its name, and the role
  for (const ClusterLog& each : cluster.logs) {
    if (!log.empty() && each.name != log) continue;
    const auto members = newest_view(reports, each.name).members;
    std::string part = members.empty() ? "voter" : "";
    for (const MemberStatus& member : members) {
      if (member.replica == id) part = member.away ? "voter" : member.part;
    }
    parts.emplace_back(each.name, part);
  }
  // One command for all logs is enough if the replica has the same role in all of them.
  const bool alike =
      parts.size() == cluster.logs.size() &&
      std::ranges::all_of(parts, [&](auto& each) { return each.second == parts[0].second; });
  if (alike) parts.resize(1);
  std::vector<std::string> commands;
  for (const auto& [name, part] : parts) {
    const std::string only = alike ? "" : " --log " + name;
    const std::string add = command_on(cluster, "member add", id) + only;
    if (part == "learner" || part == "standby") {
      // A standby's new region joins as a learner first. The second command makes it a standby.
      commands.push_back(add + " --learner");
      if (part == "standby") commands.push_back(add + " --standby");
    } else if (!part.empty()) {  // empty: a spare, which stays one
      commands.push_back(
          formatted("{} --by {}{}", command_on(cluster, "member replace", id), id, only));
    }
  }
  return commands;
}

std::vector<std::string> replace_commands(const Cluster& cluster,
                                          const std::vector<ReplicaReport>& reports, ReplicaId id,
                                          const std::string& log, const Remains& remains) {
  std::vector<std::string> commands;
  const bool seen = process_visible(cluster, id);
  if (!seen || running(cluster, id)) {
    // A kill is enough, because the old region is not used again. `cluster kill` returns once the
    // process is gone.
    commands.push_back(cluster.node ? stop_command(cluster, id)
                                    : command_on(cluster, "cluster kill", id));
  }
  if (!remains.aside.empty()) {
    const std::string move =
        "mv " + shell_word(remains.old.string()) + " " + shell_word(remains.aside.string());
    commands.push_back(seen && !remains.old.empty() ? move : elsewhere(id, "move its region away"));
  }
  commands.push_back(start_command(cluster, id, Memory::empty));
  for (std::string& command : admit_commands(cluster, reports, id, log)) {
    commands.push_back(std::move(command));
  }
  return commands;
}

std::string command_lines(const std::vector<std::string>& commands) {
  std::string text;
  for (const std::string& command : commands) text += "    " + command + "\n";
  return text;
}

}  // namespace caisson::tools
