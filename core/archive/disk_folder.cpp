// SPDX-License-Identifier: BSD-3-Clause
// The folder of an archive in a file system.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "base/time_histogram.hpp"
#include "core/archive/folder.hpp"

namespace caisson::archive {

namespace {

constexpr uint64_t kEarlyPieceBytes = uint64_t{256} << 10;

tl::unexpected<Error> file_error(const char* verb, const std::string& path, int number) {
  return fail(code_of_large_file(number),
              formatted("cannot {} {}: {}", verb, path, std::generic_category().message(number)));
}

Result<void> outcome(const char* verb, const std::string& path, int number) {
  if (number != 0) return file_error(verb, path, number);
  return {};
}

class SegmentOnDisk final : public File {
 public:
  SegmentOnDisk(Descriptor file, std::string path, std::shared_ptr<FlushTimer> flushes)
      : file_(std::move(file)), path_(std::move(path)), flushes_(std::move(flushes)) {}

  Result<void> read(uint64_t at_bytes, std::span<std::byte> out) const override {
    while (!out.empty()) {
      const ssize_t got = pread(file_.fd(), out.data(), out.size(), static_cast<off_t>(at_bytes));
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return fail(Code::damaged, file_error("read", path_, errno).value().message);
      if (got == 0) return fail(Code::damaged, path_ + " is cut short");
      out = out.subspan(static_cast<size_t>(got));
      at_bytes += static_cast<uint64_t>(got);
    }
    return {};
  }
  Result<uint64_t> bytes() const override {
    struct stat about {};
    if (fstat(file_.fd(), &about) != 0) return file_error("examine", path_, errno);
    return static_cast<uint64_t>(about.st_size);
  }
  void uncache() const override { (void)posix_fadvise(file_.fd(), 0, 0, POSIX_FADV_DONTNEED); }

  Result<void> write(uint64_t at_bytes, std::span<const std::byte> bytes) override {
    const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    const int number = file_.write_at(at_bytes, text);
    // Whole pieces go to the disk at once, because a flush of many would hold up those of a ring on
    // the same disk. This leaves each error to flush().
    const auto from = static_cast<off_t>(at_bytes / kEarlyPieceBytes * kEarlyPieceBytes);
    const auto to =
        static_cast<off_t>((at_bytes + bytes.size()) / kEarlyPieceBytes * kEarlyPieceBytes);
    if (to > from) (void)sync_file_range(file_.fd(), from, to - from, SYNC_FILE_RANGE_WRITE);
    return outcome("write", path_, number);
  }
  Result<void> shorten(uint64_t bytes) override {
    return outcome("shorten", path_,
                   ftruncate(file_.fd(), static_cast<off_t>(bytes)) == 0 ? 0 : errno);
  }
  Result<void> flush() override {
    struct stat about {};
    const int number = flushes_->time(
        [&] { return fdatasync(file_.fd()) == 0 && fstat(file_.fd(), &about) == 0 ? 0 : errno; });
    if (number != 0) return file_error("flush", path_, number);
    if (about.st_nlink == 0) return fail(Code::not_found, path_ + " was deleted");
    return {};
  }

 private:
  const Descriptor file_;
  const std::string path_;
  const std::shared_ptr<FlushTimer> flushes_;
};

class DiskFolder final : public Folder {
 public:
  DiskFolder(std::string path, std::shared_ptr<FlushTimer> flushes)
      : path_(std::move(path)), flushes_(std::move(flushes)) {}

  std::string path() const override { return path_; }
  Result<std::vector<std::string>> names() const override {
    std::vector<std::string> found;
    std::error_code error;
    for (std::filesystem::directory_iterator at(path_, error), end; !error && at != end;
         at.increment(error)) {
      found.push_back(at->path().filename());
    }
    if (error && error.value() != ENOENT) return file_error("list", path_, error.value());
    return found;
  }
  Result<std::unique_ptr<File>> open(const std::string& name, Use use) override {
    if (use == Use::create) {
      if (const int number = make_path(path_); number != 0)
        return file_error("make", path_, number);
    }
    const int flags = use == Use::read    ? O_RDONLY
                      : use == Use::write ? O_RDWR
                                          : O_RDWR | O_CREAT | O_TRUNC;
    // The chain values in a segment are a secret of the replicas (P14).
    Descriptor file(path_of(name), flags, 0600);
    if (const int number = errno; !file) return file_error("open", path_of(name), number);
    return std::make_unique<SegmentOnDisk>(std::move(file), path_of(name), flushes_);
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    std::error_code error;
    std::filesystem::rename(path_of(from), path_of(to), error);
    return outcome("rename", path_of(from), error.value());
  }
  Result<void> remove(const std::string& name) override {
    std::error_code error;
    std::filesystem::remove(path_of(name), error);
    return outcome("remove", path_of(name), error.value());
  }
  Result<void> flush() override {
    return outcome("flush", path_, flushes_->time([&] { return sync_names(path_); }));
  }
  Room room() const override {
    struct statvfs about {};
    if (statvfs(path_.c_str(), &about) != 0 || about.f_blocks == 0) return {};
    return {about.f_bavail * about.f_frsize, about.f_blocks * about.f_frsize};
  }

 private:
  std::string path_of(const std::string& name) const { return path_ + "/" + name; }

  const std::string path_;
  const std::shared_ptr<FlushTimer> flushes_;
};

}  // namespace

std::shared_ptr<Folder> folder_at(const std::string& path, std::shared_ptr<FlushTimer> flushes) {
  if (flushes == nullptr) flushes = std::make_shared<FlushTimer>();
  return std::make_shared<DiskFolder>(path, std::move(flushes));
}

}  // namespace caisson::archive
