// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/ownership.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "base/users.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/memory_mark.hpp"

namespace caisson::engine {

namespace {

namespace fs = std::filesystem;

// As chown and runuser take it.
std::string user_word(uid_t id) { return name_of_user(id).value_or(std::to_string(id)); }

// A configuration may name a directory like /var/lib by mistake, which nobody must give away. Data
// directories and archives have a lock file from their first use on.
bool is_only_for_a_node(const fs::path& directory) {
  std::error_code error;
  if (fs::is_regular_file(directory / "lock", error)) return true;
  fs::directory_iterator each(directory, error);
  // A node that root has created is private, so that its lock file cannot be seen. So is /root.
  if (error == std::errc::permission_denied)
    return fs::absolute(directory, error).parent_path().has_relative_path();
  if (each != fs::directory_iterator() && each->path().filename() == "lost+found")
    each.increment(error);
  return !error && each == fs::directory_iterator();
}

// Empty: this user owns the file, or may write it.
std::string foreign_owner(const fs::path& path) {
  struct stat about {};
  if (::stat(path.c_str(), &about) != 0 || about.st_uid == ::geteuid()) return "";
  if (::faccessat(AT_FDCWD, path.c_str(), R_OK | W_OK, AT_EACCESS) == 0 || errno != EACCES)
    return "";
  return formatted("{} belongs to user {}", path.string(), user_word(about.st_uid));
}

// Also looks at `directory` itself.
std::string first_foreign_in(const std::string& directory) {
  std::string found = foreign_owner(directory);
  std::error_code error;
  for (fs::recursive_directory_iterator each(directory, error), end;
       found.empty() && !error && each != end; each.increment(error)) {
    if (each->path().filename() == "lost+found") {
      each.disable_recursion_pending();
    } else {
      found = foreign_owner(each->path());
    }
  }
  return found;
}

}  // namespace

std::optional<ForeignFiles> find_foreign_files(const EngineOptions& file) {
  std::vector<std::string> directories{file.directory};
  const EngineOptions in_force = options_in_force(file).value_or(file);
  for (const LogOptions& log : in_force.logs) {
    if (!log.archive.empty() && !log.archive.starts_with(file.directory + "/"))
      directories.push_back(log.archive);
  }
  std::erase_if(directories, [](const std::string& each) { return !is_only_for_a_node(each); });
  directories.push_back(marks_directory(file.directory));
  std::string first;
  std::string words;
  for (const std::string& directory : directories) {
    const std::string found = first_foreign_in(directory);
    if (found.empty()) continue;
    if (first.empty()) first = found;
    words += " " + shell_word(directory);
  }
  if (first.empty()) return std::nullopt;
  return ForeignFiles{
      first,
      formatted("if the node is to run as this user, and only its files lie there, have root give "
                "them to it (chown -R {}{})",
                user_word(::geteuid()), words)};
}

std::string warning_to_root(const std::string& directory) {
  struct stat about {};
  if (::geteuid() != 0 || ::stat(directory.c_str(), &about) != 0 || about.st_uid == 0) return "";
  const std::string owner = user_word(about.st_uid);
  return formatted(
      "this node runs as root, but {} belongs to user {}, who cannot open the files that root "
      "makes. Run it as that user (runuser -u {}, or the service)",
      directory, owner, owner);
}

}  // namespace caisson::engine
