// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/files/ownership.hpp"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/engine/catalogue/node_options.hpp"

namespace caisson::engine {

namespace {

std::string name_of_user(uid_t id) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> texts{};
  (void)::getpwuid_r(id, &entry, texts.data(), texts.size(), &found);
  return found != nullptr ? found->pw_name : std::to_string(id);
}

// Empty: this user owns the file, or may write it.
std::string foreign_owner(const std::filesystem::path& path) {
  struct stat about {};
  if (::stat(path.c_str(), &about) != 0 || about.st_uid == ::geteuid()) return "";
  if (::faccessat(AT_FDCWD, path.c_str(), R_OK | W_OK, AT_EACCESS) == 0 || errno != EACCES)
    return "";
  return formatted("{} belongs to user {}", path.string(), name_of_user(about.st_uid));
}

// Also looks at `directory` itself.
std::string first_foreign_in(const std::string& directory) {
  namespace fs = std::filesystem;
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
      formatted("if the node is to run as this user, have root give it the files (chown -R {}{})",
                name_of_user(::geteuid()), words)};
}

std::string warning_to_root(const std::string& directory) {
  struct stat about {};
  if (::geteuid() != 0 || ::stat(directory.c_str(), &about) != 0 || about.st_uid == 0) return "";
  const std::string owner = name_of_user(about.st_uid);
  return formatted(
      "this node runs as root, but {} belongs to user {}, who cannot open the files that root "
      "makes. Run it as that user (runuser -u {}, or the service)",
      directory, owner, owner);
}

}  // namespace caisson::engine
