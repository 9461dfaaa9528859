// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/errors.hpp"
#include "base/file_identity.hpp"
#include "base/files.hpp"
#include "base/users.hpp"
#include "tools/shared/kept_file.hpp"

namespace caisson::tools {

namespace {

// The user's name if there is one, else the number.
std::string this_user() {
  const uid_t id = geteuid();
  const auto name = name_of_user(id);
  const std::string number = std::to_string(id);
  return name ? "user '" + *name + "' (" + number + ")" : "user " + number;
}

// The reason why this user cannot use `path`, as a clause with a remedy; empty: there is none.
std::string obstacle(const std::filesystem::path& path, int rights, const char* to_do) {
  if (faccessat(AT_FDCWD, path.c_str(), rights, AT_EACCESS) == 0) return "";
  const std::string where = " '" + path.string() + "'";
  if (errno == EROFS) return ";" + where + " is mounted read-only: name another place";
  if (errno != EACCES && errno != EPERM) return "";
  return "; " + this_user() + " has no right to " + to_do + where +
         ": give this user that right, or name another place";
}

Error file_error(const std::filesystem::path& path, const char* what, Right wanted, int number) {
  return with_missing_right(system_error("'" + path.string() + "' " + what, number), path, wanted);
}

}  // namespace

Error system_error(const std::string& what, int error_number) {
  const Code code = error_number == EADDRINUSE ? Code::busy : code_of_large_file(error_number);
  const char* const cure =
      code == Code::no_space ? "; free some space there, or name another place" : "";
  return Error{code, what + ": " + std::strerror(error_number) + cure};
}

std::string missing_right(const std::filesystem::path& path, Right wanted) {
  std::error_code error;
  const auto whole = std::filesystem::absolute(path, error).lexically_normal();
  if (error) return "";
  std::filesystem::path at, file, directory;  // the last parts of the path that exist
  for (const std::filesystem::path& part : whole) {
    at /= part;
    struct stat info {};
    if (stat(at.c_str(), &info) != 0) break;
    (S_ISDIR(info.st_mode) ? directory : file) = at;
    if (!S_ISDIR(info.st_mode)) break;
    // A directory that this user may not enter hides the rest of the path.
    if (auto closed = obstacle(at, X_OK, "enter"); !closed.empty()) return closed;
  }
  if (wanted == Right::read) return obstacle(file.empty() ? directory : file, R_OK, "read");
  const std::string closed = obstacle(directory, W_OK, "write to");
  return closed.empty() && !file.empty() ? obstacle(file, W_OK, "write to") : closed;
}

Error with_missing_right(Error error, const std::filesystem::path& path, Right wanted) {
  if (error.code == Code::denied) error.message += missing_right(path, wanted);
  return error;
}

Result<std::string> read_text(const std::filesystem::path& path) {
  std::string text;
  const int error = read_file(path, text);
  if (error != 0) return tl::unexpected(file_error(path, "cannot be read", Right::read, error));
  return text;
}

std::string first_line(const std::filesystem::path& path) {
  const auto text = read_text(path);
  return text ? text->substr(0, text->find('\n')) : std::string();
}

Result<void> write_text(const std::filesystem::path& path, const std::string& text) {
  const int error = replace_content(path, text, kPublicMode);
  if (error != 0) return tl::unexpected(file_error(path, "cannot be written", Right::write, error));
  return {};
}

Result<void> overwrite_text(const std::filesystem::path& path, const std::string& text) {
  const Descriptor file(path, O_RDWR);
  std::string whole = text;
  const off_t before = file ? lseek(file.fd(), 0, SEEK_END) : -1;
  if (before > static_cast<off_t>(whole.size())) whole.resize(static_cast<size_t>(before), '\n');
  const int error = before >= 0 ? file.write_at(0, whole) : errno;
  if (error == 0) return {};
  return tl::unexpected(system_error("'" + path.string() + "' cannot be written", error));
}

Result<void> make_directories(const std::filesystem::path& path) {
  std::error_code error(make_path(path), std::generic_category());
  if (!error) std::filesystem::create_directories(path, error);  // refuses a file of this name
  if (error) {
    return tl::unexpected(with_missing_right(
        system_error("directory '" + path.string() + "' cannot be made", error.value()), path,
        Right::write));
  }
  return {};
}

Result<FileLock> FileLock::take(const std::filesystem::path& path) {
  Descriptor file(path, O_RDWR | O_CREAT);
  if (!file) {
    return tl::unexpected(file_error(path, "cannot be locked", Right::write, errno));
  }
  if (flock(file.fd(), LOCK_EX | LOCK_NB) != 0) {
    const int error_number = errno;
    if (error_number == EWOULDBLOCK) {
      return fail(Code::busy, "another command works on '" + path.parent_path().string() +
                                  "'; wait until it has ended");
    }
    return tl::unexpected(system_error("'" + path.string() + "' cannot be locked", error_number));
  }
  // The previous owner of the lock may have removed this file together with its other files. A lock
  // on a removed file excludes no other command.
  if (leads_to(path.string(), file.fd())) return FileLock(std::move(file));
  return take(path);
}

}  // namespace caisson::tools
