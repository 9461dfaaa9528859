// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/file_system.hpp"

#include <fcntl.h>

#include <mutex>
#include <optional>
#include <vector>

#include "recipes/rocksdb/local_file.hpp"

namespace caisson::recipes::rocks {

namespace {

using rocksdb::FileOptions;
using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// RocksDB never tries to recover from these two errors by itself.
IOStatus status_of(const Error& error) {
  return error.code == Code::fenced ? IOStatus::IOFenced(error.message)
                                    : IOStatus::IOError(error.message);
}

IOStatus status_of(const Result<void>& result) {
  return result ? IOStatus::OK() : status_of(result.error());
}

IOStatus not_logged(const std::string& change, const std::string& path) {
  return IOStatus::NotSupported("caisson cannot replicate " + change + " " + path +
                                ". Write a new file instead");
}

// The local bytes of a file that is being written. They are never synced, because each opening of
// the database makes them anew.
class LocalCopy {
 public:
  LocalCopy(LocalFile file, std::shared_ptr<Writer> writer)
      : writer_(std::move(writer)), file_(std::move(file), 0) {}

  Result<void> append(std::string_view bytes) {
    const std::lock_guard guard(mutex_);
    return final_if_failed(file_.append(bytes));
  }
  Result<void> flush() {
    const std::lock_guard guard(mutex_);
    return final_if_failed(file_.flush());
  }

 private:
  Result<void> final_if_failed(const Result<void>& done) {
    if (!done) return writer_->stop(done.error());
    return {};
  }

  const std::shared_ptr<Writer> writer_;
  std::mutex mutex_;
  BufferedFile file_;
};

// Append() returns once a quorum has persisted the bytes, so Sync() has nothing left to do.
class LoggedFile final : public FSWritableFile {
 public:
  LoggedFile(std::shared_ptr<Writer> writer, Position id, std::shared_ptr<LocalCopy> local,
             bool is_wal)
      : writer_(std::move(writer)), id_(id), local_(std::move(local)), is_wal_(is_wal) {}
  // RocksDB may drop a file without closing it. The writer keeps an error of this flush.
  ~LoggedFile() override { (void)local_->flush(); }

  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions&, IODebugContext*) override {
    const std::string_view bytes(data.data(), data.size());
    if (auto sent = writer_->append(id_, bytes_, bytes, is_wal_); !sent) return status_of(sent);
    bytes_ += bytes.size();
    return status_of(local_->append(bytes));
  }
  // A put makes no system call, because the local write-ahead log is flushed only for a reader.
  IOStatus Flush(const IOOptions&, IODebugContext*) override {
    return is_wal_ ? IOStatus::OK() : status_of(local_->flush());
  }
  IOStatus Sync(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  bool IsSyncThreadSafe() const override { return true; }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return status_of(local_->flush()); }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return bytes_; }
  IOStatus Truncate(uint64_t bytes, const IOOptions&, IODebugContext*) override {
    return bytes == bytes_ ? IOStatus::OK() : not_logged("the truncation of", "an open file");
  }

 private:
  const std::shared_ptr<Writer> writer_;
  const Position id_;
  const std::shared_ptr<LocalCopy> local_;
  const bool is_wal_;
  uint64_t bytes_ = 0;
};

class LoggedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  LoggedFileSystem(std::string directory, std::shared_ptr<Writer> writer)
      : FileSystemWrapper(FileSystem::Default()),
        directory_(std::move(directory)),
        writer_(std::move(writer)) {}

  const char* Name() const override { return "caisson"; }

  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<FSWritableFile>* out, IODebugContext* debug) override {
    const auto name = logged_name(path);
    if (!name) return target()->NewWritableFile(path, options, out, debug);
    const auto id = writer_->create(*name);
    if (!id) return status_of(id.error());
    // An older file of this name may share its bytes with the checkpoint, and is not overwritten.
    auto file = remove_tree(path).and_then(
        [&] { return LocalFile::open(path, O_WRONLY | O_CREAT | O_EXCL); });
    if (!file) return status_of(writer_->stop(file.error()).value());
    auto local = std::make_shared<LocalCopy>(std::move(*file), writer_);
    if (is_wal(path)) {
      const std::lock_guard guard(mutex_);
      std::erase_if(wals_, [](const auto& wal) { return wal.expired(); });
      wals_.emplace_back(local);
    }
    *out = std::make_unique<LoggedFile>(writer_, *id, std::move(local), is_wal(path));
    return IOStatus::OK();
  }

  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* debug) override {
    IOStatus deleted = target()->DeleteFile(path, options, debug);
    const auto name = logged_name(path);
    return deleted.ok() && name ? status_of(writer_->remove(*name)) : deleted;
  }

  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    const auto old_name = logged_name(from);
    const auto new_name = logged_name(to);
    if (new_name && !old_name) return not_logged("a move to", to);
    IOStatus renamed = target()->RenameFile(from, to, options, debug);
    if (!renamed.ok() || !old_name) return renamed;
    return status_of(new_name ? writer_->rename(*old_name, *new_name) : writer_->remove(*old_name));
  }

  // ---- Readers of the write-ahead log: checkpoints, backups, GetUpdatesSince() ----

  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* out,
                             IODebugContext* debug) override {
    if (auto flushed = flush_for_reader(path); !flushed) return status_of(flushed);
    return target()->NewSequentialFile(path, options, out, debug);
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, uint64_t* bytes,
                       IODebugContext* debug) override {
    if (auto flushed = flush_for_reader(path); !flushed) return status_of(flushed);
    return target()->GetFileSize(path, options, bytes, debug);
  }

  // ---- Changes that have no record. RocksDB does without each of them. ----

  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    if (logged_name(to)) return not_logged("a link to", to);
    if (auto flushed = flush_for_reader(from); !flushed) return status_of(flushed);
    return target()->LinkFile(from, to, options, debug);
  }
  IOStatus ReopenWritableFile(const std::string& path, const FileOptions& options,
                              std::unique_ptr<FSWritableFile>* out,
                              IODebugContext* debug) override {
    if (logged_name(path)) return not_logged("the reopening of", path);
    return target()->ReopenWritableFile(path, options, out, debug);
  }
  IOStatus ReuseWritableFile(const std::string& path, const std::string& old_path,
                             const FileOptions& options, std::unique_ptr<FSWritableFile>* out,
                             IODebugContext* debug) override {
    if (logged_name(path) || logged_name(old_path)) return not_logged("the reuse of", old_path);
    return target()->ReuseWritableFile(path, old_path, options, out, debug);
  }
  IOStatus NewRandomRWFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* out,
                           IODebugContext* debug) override {
    if (logged_name(path)) return not_logged("writes inside of", path);
    return target()->NewRandomRWFile(path, options, out, debug);
  }
  IOStatus Truncate(const std::string& path, size_t bytes, const IOOptions& options,
                    IODebugContext* debug) override {
    if (logged_name(path)) return not_logged("the truncation of", path);
    return target()->Truncate(path, bytes, options, debug);
  }

 private:
  static bool is_wal(const std::string& path) { return path.ends_with(".log"); }

  // RocksDB joins some paths with two slashes.
  std::optional<std::string_view> logged_name(std::string_view path) const {
    if (!path.starts_with(directory_)) return std::nullopt;
    const size_t begin = path.find_first_not_of('/', directory_.size());
    if (begin == directory_.size() || begin == std::string_view::npos) return std::nullopt;
    if (!is_file_name(path.substr(begin))) return std::nullopt;
    return path.substr(begin);
  }

  Result<void> flush_for_reader(const std::string& path) {
    if (!is_wal(path)) return {};
    const std::lock_guard guard(mutex_);
    for (const auto& wal : wals_) {
      const auto local = wal.lock();
      if (auto flushed = local ? local->flush() : Result<void>{}; !flushed) return flushed;
    }
    return {};
  }

  const std::string directory_;
  const std::shared_ptr<Writer> writer_;
  std::mutex mutex_;  // guards wals_
  std::vector<std::weak_ptr<LocalCopy>> wals_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> logged_file_system(std::string directory,
                                                        std::shared_ptr<Writer> writer) {
  return std::make_shared<LoggedFileSystem>(std::move(directory), std::move(writer));
}

}  // namespace caisson::recipes::rocks
