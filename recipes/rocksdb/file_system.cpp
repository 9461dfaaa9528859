// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/file_system.hpp"

#include <fcntl.h>

#include "recipes/checkpoint/checkpoint_files.hpp"
#include "recipes/checkpoint/local_file.hpp"
#include "recipes/rocksdb/info_log.hpp"

namespace caisson::recipes::rocks {

namespace {

using rocksdb::FileOptions;
using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

IOStatus not_logged(const std::string& change, const std::string& path) {
  return IOStatus::NotSupported("caisson cannot replicate " + change + " " + path +
                                ". Write a new file instead");
}

// Append() returns once a quorum has persisted the bytes, so Sync() has nothing left to do. The
// local file is never synced, because each opening of the database makes it anew.
class LoggedFile final : public FSWritableFile {
 public:
  LoggedFile(std::shared_ptr<RecordWriter> writer, Position id, LocalFile local, bool is_wal)
      : writer_(std::move(writer)), id_(id), local_(std::move(local)), is_wal_(is_wal) {}

  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions&, IODebugContext*) override {
    const std::string_view bytes(data.data(), data.size());
    if (auto sent = writer_->append(id_, bytes_, bytes, is_wal_); !sent) return status_of(sent);
    // Readers in other processes see each acknowledged write, and no write that the log may lack.
    const auto written = local_.write(bytes_, bytes);
    bytes_ += bytes.size();
    return written ? IOStatus::OK() : status_of(writer_->stop(written.error()).value());
  }
  IOStatus Flush(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Sync(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  bool IsSyncThreadSafe() const override { return true; }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return bytes_; }
  IOStatus Truncate(uint64_t bytes, const IOOptions&, IODebugContext*) override {
    return bytes == bytes_ ? IOStatus::OK() : not_logged("the truncation of", "an open file");
  }

 private:
  const std::shared_ptr<RecordWriter> writer_;
  const Position id_;
  LocalFile local_;
  const bool is_wal_;
  uint64_t bytes_ = 0;
};

class LoggedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  LoggedFileSystem(std::string directory, std::shared_ptr<RecordWriter> writer,
                   std::function<void(std::string_view)> created)
      : FileSystemWrapper(FileSystem::Default()),
        directory_(std::move(directory)),
        writer_(std::move(writer)),
        created_(std::move(created)) {}

  const char* Name() const override { return "caisson"; }

  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<FSWritableFile>* out, IODebugContext* debug) override {
    const auto name = name_of(path);
    if (!name) return target()->NewWritableFile(path, options, out, debug);
    const auto id = writer_->create(*name);
    if (!id) return status_of(id.error());
    // An older file of this name may share its bytes with the checkpoint, and is not overwritten.
    auto file = remove_tree(path).and_then(
        [&] { return LocalFile::open(path, O_WRONLY | O_CREAT | O_EXCL); });
    if (!file) return status_of(writer_->stop(file.error()).value());
    created_(*name);
    *out = std::make_unique<LoggedFile>(writer_, *id, std::move(*file), path.ends_with(".log"));
    return IOStatus::OK();
  }

  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* debug) override {
    const auto name = name_of(path);
    if (!name) return target()->DeleteFile(path, options, debug);
    // A child that destroys an inherited iterator comes here, and the parent still needs the file.
    if (writer_->inherited()) return status_of(error_in_a_child());
    IOStatus deleted = target()->DeleteFile(path, options, debug);
    return deleted.ok() ? status_of(writer_->remove(*name)) : deleted;
  }

  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    const auto old_name = name_of(from);
    const auto new_name = name_of(to);
    if (!old_name && !new_name) return target()->RenameFile(from, to, options, debug);
    if (writer_->inherited()) return status_of(error_in_a_child());
    IOStatus renamed = target()->RenameFile(from, to, options, debug);
    if (!renamed.ok()) return renamed;
    if (!old_name) return adopt(to, *new_name);
    return status_of(new_name ? writer_->rename(*old_name, *new_name) : writer_->remove(*old_name));
  }

  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    IOStatus linked = target()->LinkFile(from, to, options, debug);
    const auto name = name_of(to);
    return linked.ok() && name ? adopt(to, *name) : linked;
  }

  IOStatus NewLogger(const std::string& path, const IOOptions&,
                     std::shared_ptr<rocksdb::Logger>* out, IODebugContext*) override {
    return new_info_log(path, out);
  }

  // ---- Changes that have no record. RocksDB does without each of them. ----

  IOStatus ReopenWritableFile(const std::string& path, const FileOptions& options,
                              std::unique_ptr<FSWritableFile>* out,
                              IODebugContext* debug) override {
    if (name_of(path)) return not_logged("the reopening of", path);
    return target()->ReopenWritableFile(path, options, out, debug);
  }
  IOStatus ReuseWritableFile(const std::string& path, const std::string& old_path,
                             const FileOptions& options, std::unique_ptr<FSWritableFile>* out,
                             IODebugContext* debug) override {
    if (name_of(path) || name_of(old_path)) return not_logged("the reuse of", old_path);
    return target()->ReuseWritableFile(path, old_path, options, out, debug);
  }
  IOStatus NewRandomRWFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* out,
                           IODebugContext* debug) override {
    if (name_of(path)) return not_logged("writes inside of", path);
    return target()->NewRandomRWFile(path, options, out, debug);
  }
  IOStatus Truncate(const std::string& path, size_t bytes, const IOOptions& options,
                    IODebugContext* debug) override {
    if (name_of(path)) return not_logged("the truncation of", path);
    return target()->Truncate(path, bytes, options, debug);
  }

 private:
  std::optional<std::string_view> name_of(std::string_view path) const {
    return logged_name(directory_, path);
  }

  // Logs a whole file that RocksDB has moved or linked into the directory: an ingested or imported
  // table file, or the output of a CompactionService.
  IOStatus adopt(const std::string& path, std::string_view name) {
    const auto sent = send_file(path, name);
    return sent ? IOStatus::OK() : status_of(writer_->stop(sent.error()).value());
  }

  Result<void> send_file(const std::string& path, std::string_view name) {
    const auto bytes = file_bytes(path);
    if (!bytes) return tl::unexpected(bytes.error());
    const auto id = writer_->create(name);
    if (!id) return tl::unexpected(id.error());
    Listed sent;
    return read_on(path, sent, *bytes, [&](uint64_t offset_bytes, std::string_view piece) {
      return writer_->append(*id, offset_bytes, piece, /*is_wal=*/false);
    });
  }

  const std::string directory_;
  const std::shared_ptr<RecordWriter> writer_;
  const std::function<void(std::string_view)> created_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> logged_file_system(
    std::string directory, std::shared_ptr<RecordWriter> writer,
    std::function<void(std::string_view)> created) {
  return std::make_shared<LoggedFileSystem>(std::move(directory), std::move(writer),
                                            std::move(created));
}

// RocksDB joins some paths with two slashes.
std::optional<std::string_view> logged_name(std::string_view directory, std::string_view path) {
  if (!path.starts_with(directory)) return std::nullopt;
  const size_t begin = path.find_first_not_of('/', directory.size());
  if (begin == directory.size() || begin == std::string_view::npos) return std::nullopt;
  if (!is_file_name(path.substr(begin))) return std::nullopt;
  return path.substr(begin);
}

IOStatus status_of(const Error& error) {
  switch (error.code) {
    case Code::fenced: return IOStatus::IOFenced(error.message);
    case Code::no_space: return IOStatus::NoSpace(error.message);
    default: return IOStatus::IOError(error.message);
  }
}

IOStatus status_of(const Result<void>& result) {
  return result ? IOStatus::OK() : status_of(result.error());
}

}  // namespace caisson::recipes::rocks
