// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/store/snapshot_directory.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>

#include "base/chance.hpp"
#include "base/deadline.hpp"
#include "base/text.hpp"

namespace caisson::recipes::store {

namespace {

// A machine may have missed a failed write, so no snapshot counts that leaves less room than this.
constexpr uint64_t kRoomLeftBytesMin = 1 << 20;
// A listing has only files, so this one stands for an empty folder. No load() sees it.
constexpr char kEmptyFolderMark[] = ".caisson-empty";

Listing initial_state(const LogIdentity& log) {
  return {
      .log = log, .position = kBeforeAllCommands, .files = {}, .kind = CheckpointKind::snapshot};
}

// Files that no listing names are deleted, so the directory must hold nothing of others.
Result<void> expect_only_own_files(const std::string& directory) {
  const std::set<std::string> own{kListingName, kNextListingName, kFilesName,  "incoming",
                                  "saving",     "loading",        "lost+found"};
  const auto refuse = [&](const std::string& name) {
    return fail(Code::exists, formatted("{} holds '{}', which belongs to no snapshot. Name an "
                                        "empty directory in StoreOptions::directory",
                                        directory, name));
  };
  const auto names = names_in(directory);
  if (!names) return tl::unexpected(names.error());
  const bool begun = file_bytes(directory + "/" + kFilesName).has_value();
  for (const std::string& name : *names) {
    if (begun ? !own.contains(name) : name != "lost+found") return refuse(name);
  }
  for (const std::string& name :
       names_in(directory + "/" + kFilesName).value_or(std::vector<std::string>())) {
    if (name.find_first_not_of("0123456789") != std::string::npos) return refuse("files/" + name);
  }
  return {};
}

// The paths of all files below `directory`, relative to it.
Result<std::vector<std::string>> files_below(const std::string& directory) {
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    const auto type = at->symlink_status(error).type();
    if (type == std::filesystem::file_type::directory) {
      if (!is_empty(at->path(), error)) continue;
      // The next step enters the folder.
      const auto mark = LocalFile::open(at->path() / kEmptyFolderMark, O_WRONLY | O_CREAT);
      if (!mark) return tl::unexpected(mark.error());
      continue;
    }
    paths.push_back(at->path().lexically_relative(directory));
    if (type != std::filesystem::file_type::regular || !is_file_path(paths.back())) {
      return fail(
          Code::invalid,
          formatted(
              "save() has written '{}'. Write only ordinary files, with paths of at most {} bytes",
              paths.back(), kNameBytesMax));
    }
  }
  if (error) return file_error("list", directory, error.value());
  return paths;
}

// 0: there is no such file.
ino_t inode_of(const std::string& path) {
  struct stat status {};
  return stat(path.c_str(), &status) == 0 ? status.st_ino : 0;
}

}  // namespace

Result<std::shared_ptr<SnapshotDirectory>> SnapshotDirectory::open(const std::string& directory,
                                                                   const LogIdentity& log,
                                                                   const GuardedMachine& machine) {
  auto lock = lock_directory(directory);
  if (!lock) return tl::unexpected(lock.error());
  const auto saved = read_listing(directory);
  const Code code = saved ? Code::ok : saved.error().code;
  if (code != Code::ok && code != Code::not_found && code != Code::damaged)
    return tl::unexpected(saved.error());
  if (saved && (saved->log != log || saved->kind != CheckpointKind::snapshot)) {
    return fail(Code::wrong_cluster, directory +
                                         " holds the files of another cluster or log, or of a "
                                         "RocksDB. Move it away, or name another directory");
  }
  auto opened = std::make_shared<SnapshotDirectory>(directory, std::move(*lock),
                                                    saved.value_or(initial_state(log)), machine);
  Result<void> done = saved ? Result<void>() : expect_only_own_files(directory);
  if (done) done = make_directory(directory + "/" + kFilesName);
  // A process may have died between renaming the listing and persisting that name.
  if (done) done = sync_directory(directory);
  // Without their listing, the files stay until there is another snapshot.
  if (done && saved && saved->position != kBeforeAllCommands) done = opened->delete_unlisted();
  for (const std::string& unfinished :
       {opened->incoming_directory(), opened->saving_directory(), opened->loading_directory()}) {
    if (done) done = remove_tree(unfinished);
  }
  if (!done) return tl::unexpected(done.error());
  if (code == Code::damaged) {
    opened->note_save_error(Error{
        code,
        formatted("{}/{} is corrupt. This replica saves or fetches another snapshot by itself",
                  directory, kListingName)});
  }
  return opened;
}

Result<void> SnapshotDirectory::begin() {
  const std::lock_guard guard(mutex_);
  if (file_bytes(directory() + "/" + kListingName)) return {};
  return write_listing(directory(), *checkpoint());
}

std::shared_ptr<const Listing> SnapshotDirectory::usable() const {
  const bool corrupt = damage().has_value();
  const auto latest = checkpoint();
  return corrupt ? std::make_shared<const Listing>(initial_state(latest->log)) : latest;
}

StateCondition SnapshotDirectory::condition() const {
  StateCondition now = CheckpointDirectory::condition();
  if (!now.apply_error && machine_.hangs()) {
    now.apply_error = {Code::timed_out,
                       "a call of its machine, or a query, has not returned for 5 s. If that "
                       "lasts, restart this replica"};
    now.stalled = true;
  }
  // Such a replica makes progress, so it keeps its vote.
  if (!now.apply_error && monotonic_ns() >= behind_from_ns_) {
    now.apply_error = {Code::again,
                       "its application is behind the log, and its callers wait. Keep the other "
                       "replicas until it has caught up. If it never does, send fewer commands"};
  }
  if (!now.snapshot_error && monotonic_ns() >= save_overdue_ns_) {
    now.snapshot_error = {Code::timed_out, "its save takes long. If the files in " +
                                               saving_directory() +
                                               " do not grow, restart this replica"};
    now.stalled = true;
  }
  return now;
}

// A save has a minute, and the time of the last snapshot at 10 MB/s.
void SnapshotDirectory::set_saving(bool saving) {
  save_overdue_ns_ =
      saving ? deadline_in(60'000'000'000 + 100 * checkpoint()->bytes()) : kNoDeadline;
}

Result<void> SnapshotDirectory::install(const Listing& listing) {
  return take_over(listing, [this](Position id) { return incoming_path_of(id); });
}

Result<void> SnapshotDirectory::adopt(Token last) {
  const auto listing = list_saved_files(last);
  if (!listing) return tl::unexpected(listing.error());
  return take_over(
      *listing, [&](Position id) { return saving_directory() + "/" + listing->files.at(id).name; });
}

// Makes the files durable, too.
Result<Listing> SnapshotDirectory::list_saved_files(Token last) {
  if (free_bytes(directory()) < kRoomLeftBytesMin)
    return file_error("write a snapshot to", directory(), ENOSPC);
  const auto names = files_below(saving_directory());
  if (!names) return tl::unexpected(names.error());
  const auto previous = checkpoint();
  std::map<ino_t, Position> previous_ids;
  for (const auto& [id, file] : previous->files) previous_ids[inode_of(path_of(id))] = id;

  Listing listing = initial_state(previous->log);
  listing.position = last.position;
  listing.term = last.term;
  const Position first_id{random_word() / 2 + 1};
  for (const std::string& name : *names) {
    const std::string path = saving_directory() + "/" + name;
    auto file = LocalFile::open(path, O_RDONLY);
    const auto bytes = file ? file->bytes() : tl::unexpected(file.error());
    if (!bytes) return tl::unexpected(bytes.error());
    Listed listed;
    Result<void> done;
    // A link keeps its checksum, because a new one would vouch for bytes that have become corrupt.
    if (const auto same = previous_ids.find(inode_of(path)); same != previous_ids.end()) {
      listed = previous->files.at(same->second);
      if (listed.bytes > *bytes || damage()) done = verify(same->second, listed);
    }
    listed.name = name;
    if (done) done = read_on(path, listed, *bytes);
    if (done) done = file->sync();
    if (!done) return tl::unexpected(done.error());
    listing.files.emplace(first_id + listing.files.size(), std::move(listed));
  }
  return listing;
}

Result<void> SnapshotDirectory::take_over(const Listing& listing,
                                          const std::function<std::string(Position id)>& place_of) {
  const std::lock_guard guard(mutex_);
  if (listing.position < covered()) return {};  // a save and a transfer have overlapped
  // The directory may have been deleted, and the machine then has the only state.
  if (auto made = make_directory(directory() + "/" + kFilesName); !made) return made;
  for (const auto& [id, file] : listing.files) {
    if (auto moved = rename_file(place_of(id), path_of(id)); !moved) return moved;
  }
  if (auto committed = commit(listing); !committed) return committed;
  forget_findings();
  return {};
}

Result<void> SnapshotDirectory::check_out(const Listing& listing) {
  doubt_all_files();
  Result<void> done = remove_tree(loading_directory());
  if (done) done = make_directory(loading_directory());
  for (const auto& [id, file] : listing.files) {
    const std::filesystem::path target = loading_directory() + "/" + file.name;
    if (done) done = make_directory(target.parent_path());
    if (target.filename() == kEmptyFolderMark) continue;
    // A linked file that has grown since is cut by a copy.
    const bool exact = file_bytes(path_of(id)) == file.bytes;
    if (done) done = place(id, file, target, exact);
  }
  return done;
}

void SnapshotDirectory::sweep() {
  const std::lock_guard guard(mutex_);
  if (has_older()) (void)delete_unlisted();  // the next snapshot reports a failure
}

}  // namespace caisson::recipes::store
