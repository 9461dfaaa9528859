// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/info_log.hpp"

namespace caisson::recipes::rocks {

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class LossyFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::Append;
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    FSWritableFileOwnerWrapper::Append(data, options, debug).PermitUncheckedError();
    return IOStatus::OK();
  }
};

class LossyFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  LossyFileSystem() : FileSystemWrapper(FileSystem::Default()) {}

  const char* Name() const override { return "caisson-info-log"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* out,
                           IODebugContext* debug) override {
    IOStatus made = target()->NewWritableFile(path, options, out, debug);
    if (made.ok()) *out = std::make_unique<LossyFile>(std::move(*out));
    return made;
  }
};

}  // namespace

IOStatus new_info_log(const std::string& path, std::shared_ptr<rocksdb::Logger>* out) {
  // The wrapper's NewLogger() would ask its target for the file.
  // NOLINTNEXTLINE(bugprone-parent-virtual-call)
  return LossyFileSystem().FileSystem::NewLogger(path, {}, out, nullptr);
}

}  // namespace caisson::recipes::rocks
