// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/lost_regions.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "base/files.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "pmem/backing_file.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kDeleted =
    " (deleted)";  // the kernel's mark for the name of a deleted file

std::string canonical(const std::string& path) {
  std::error_code error;
  const fs::path whole = fs::weakly_canonical(fs::absolute(path, error), error);
  std::string text = (error ? fs::path(path) : whole).string();
  while (text.size() > 1 && text.back() == '/') text.pop_back();
  return text;
}

bool below(const std::string& path, const std::string& directory) {
  return directory.empty() || path.starts_with(directory == "/" ? directory : directory + "/");
}

// The number that a directory in /proc has as its name; 0: the name is no number.
pid_t process_in(const fs::path& entry) {
  const std::string name = entry.filename().string();
  pid_t pid = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), pid);
  return error == std::errc() && end == name.data() + name.size() ? pid : 0;
}

// The owner of a region holds its exclusive lock. Not every kernel shows locks, and only a region
// in memory records its owner, so either sign counts.
bool runs_replica(const fs::path& through, pid_t pid) {
  std::string info;
  if (read_file(formatted("/proc/{}/fdinfo/{}", pid, through.filename().string()), info) == 0 &&
      info.contains(formatted("FLOCK  ADVISORY  WRITE {} ", pid)))
    return true;
  const auto file = pmem::BackingFile::open(through, pmem::BackingFile::Access::peer);
  return file && pmem::recorded_owner(*file).pid == static_cast<uint64_t>(pid);
}

// A process may still hold the file that an enlargement has replaced.
bool was_enlarged(const fs::path& name, const std::string& through) {
  const auto record = engine::read_record(name.parent_path().parent_path().parent_path());
  const auto old = engine::superblock_at(through);
  if (!record || !old) return false;
  const catalogue::Log* const listed = record->catalogue.log(old->identity.log);
  return listed != nullptr ? listed->settings.ring_bytes > old->ring_bytes
                           : record->catalogue.is_deleted(old->identity.log);
}

// Adds the regions that `pid` has open, each once.
void look_into(pid_t pid, const std::string& directory, std::vector<OpenRegion>& found) {
  std::map<std::pair<dev_t, ino_t>, size_t> places;  // in `found`
  std::error_code error;
  const fs::path descriptors = formatted("/proc/{}/fd", pid);
  for (fs::directory_iterator it(descriptors, error), end; !error && it != end;
       it.increment(error)) {
    std::error_code closed;
    std::string name = fs::read_symlink(it->path(), closed).string();
    if (name.ends_with(kDeleted)) name.resize(name.size() - kDeleted.size());
    const fs::path path = name;
    if (path.filename() != "region" || path.parent_path().parent_path().filename() != "logs" ||
        !below(name, directory)) {
      continue;
    }
    struct stat info {};
    if (::stat(it->path().c_str(), &info) != 0 || !S_ISREG(info.st_mode)) continue;
    const std::string through = it->path().string();
    if (info.st_nlink == 0 && was_enlarged(path, through)) continue;
    const auto [place, is_new] = places.try_emplace({info.st_dev, info.st_ino}, found.size());
    if (is_new) {
      found.push_back(
          {name, path.parent_path().filename().string(), through, pid, info.st_nlink == 0, false});
    }
    // Only one of several descriptors shows the lock.
    found[place->second].owned |= runs_replica(through, pid);
  }
}

// The newest view in any of `sources`. It names the voters, and so the quorums.
log::Membership newest_view(const std::vector<std::string>& sources) {
  log::Membership newest;
  for (const std::string& source : sources) {
    const auto superblock = engine::superblock_at(source);
    if (superblock && superblock->membership.view >= newest.view) newest = superblock->membership;
  }
  return newest;
}

// The replicas whose region files can be read. Left out are those that run on a deleted file,
// because the file that now has its name is another region. Adds all readable files to `sources`.
ReplicaSet with_files(const EngineOptions& node, const std::string& log,
                      const std::vector<OpenRegion>& open, std::vector<std::string>& sources) {
  ReplicaSet sound;
  for (const PeerOptions& peer : node.peers) {
    const std::string& home = peer.id == node.replica ? node.directory : peer.directory;
    if (home.empty()) continue;  // on another machine
    const std::string path = canonical(engine::region_path(home, log));
    const bool replaced = std::any_of(open.begin(), open.end(), [&](const OpenRegion& each) {
      return each.deleted && each.owned && each.name == path;
    });
    if (!engine::superblock_at(path)) continue;
    sources.push_back(path);
    if (!replaced) sound.add(peer.id);
  }
  return sound;
}

// A new name for the copies of the logs. It is not beside the cluster, because the program that
// deleted the cluster may delete that place, too.
std::string place_for(const std::string& directory) {
  const std::string name = "/var/tmp/" + fs::path(canonical(directory)).filename().string();
  std::string place = name + "-saved";
  for (int n = 2; fs::exists(fs::symlink_status(place)); ++n) {
    place = formatted("{}-saved-{}", name, n);
  }
  return place;
}

}  // namespace

std::string home_of(const std::string& region) {
  const fs::path data = fs::path(region).parent_path().parent_path().parent_path();
  const bool of_cluster =
      data.filename() == "data" && data.parent_path().filename().string().starts_with("replica-");
  return (of_cluster ? data.parent_path().parent_path() : data).string();
}

std::vector<OpenRegion> open_regions(const std::string& directory) {
  std::vector<OpenRegion> found;
  const std::string home = directory.empty() ? "" : canonical(directory);
  std::error_code error;
  for (fs::directory_iterator it("/proc", error), end; !error && it != end; it.increment(error)) {
    if (const pid_t pid = process_in(it->path()); pid != 0) look_into(pid, home, found);
  }
  return found;
}

std::vector<LostLog> lost_logs(const std::string& directory, const EngineOptions* node) {
  std::vector<OpenRegion> open = open_regions(directory);
  // Other clusters may be in deeper directories. Their regions are left out.
  const std::string home = canonical(directory);
  std::erase_if(open, [&](const OpenRegion& each) {
    return home_of(each.name) != home && !each.name.starts_with(home + "/logs/");
  });
  std::map<std::string, LostLog> logs;
  for (const OpenRegion& region : open) {
    if (!region.deleted || !region.owned) continue;
    LostLog& log = logs[region.log];
    log.name = region.log;
    log.processes.push_back(region.pid);
  }
  std::vector<LostLog> lost;
  for (auto& [name, log] : logs) {
    for (const OpenRegion& region : open) {
      if (region.log == name) log.sources.push_back(region.through);
    }
    if (node != nullptr) {
      const ReplicaSet sound = with_files(*node, name, open, log.sources);
      if (newest_view(log.sources).suffices(sound)) continue;
    }
    lost.push_back(std::move(log));
  }
  return lost;
}

std::vector<LostLog> lost_logs(const Cluster& cluster) {
  const auto node = engine::load_node(cluster.configuration(cluster.replicas.front().id));
  return lost_logs(cluster.directory.string(), node ? &*node : nullptr);
}

std::string process_list(const std::vector<LostLog>& logs) {
  std::set<pid_t> processes;
  for (const LostLog& log : logs) processes.insert(log.processes.begin(), log.processes.end());
  std::string text;
  for (const pid_t pid : processes) text += (text.empty() ? "" : " ") + std::to_string(pid);
  return text;
}

std::string rescue_command(const std::string& directory) {
  return "caisson backup make --dir " + shell_word(canonical(directory)) + " --to " +
         shell_word(place_for(directory));
}

std::string rescue_command(const Cluster& cluster) {
  if (cluster.node && cluster.node->replica == ReplicaId{})
    return "# where each of them runs, with the file of its node: caisson backup make";
  return "caisson backup make " + cluster.option() + " --to " +
         shell_word(place_for(cluster.directory.string()));
}

Error files_deleted(const std::string& directory, const std::vector<LostLog>& logs) {
  const std::string processes = process_list(logs);
  return {Code::busy, "the files of the cluster in '" + directory +
                          "' were deleted, but its logs are still in the memory of processes " +
                          processes +
                          ": do not stop them before the logs are saved. To save the logs: " +
                          rescue_command(directory) +
                          "; if you do not need the logs, end the processes: kill " + processes};
}

}  // namespace caisson::tools
