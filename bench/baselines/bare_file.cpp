// SPDX-License-Identifier: BSD-3-Clause
#include "bench/baselines/bare_file.hpp"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "pmem/disk.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

using pmem::kBlockBytes;

// A flush may begin and end inside a block.
constexpr uint64_t kFileBufferBytes = BareFile::kFlushBytesMax + kBlockBytes;

}  // namespace

BareFile::BareFile(const std::filesystem::path& path, uint64_t file_bytes)
    : path_(path),
      file_bytes_(std::max(file_bytes, 2 * kFlushBytesMax)),
      blocks_(static_cast<char*>(std::aligned_alloc(kBlockBytes, kFileBufferBytes)), &std::free),
      file_(path_, O_WRONLY | O_CREAT | O_EXCL) {}

Result<std::unique_ptr<BareFile>> BareFile::create(const std::filesystem::path& path,
                                                   uint64_t file_bytes) {
  std::unique_ptr<BareFile> bare(new BareFile(path, file_bytes));
  if (!bare->file_ || bare->blocks_ == nullptr)
    return tl::unexpected(tools::system_error("'" + bare->path_ + "' cannot be made", errno));
  // Where the file system refuses this, the writes go through the page cache, as those of a log do.
  (void)fcntl(bare->file_.fd(), F_SETFL, O_DIRECT);
  // Some disks store zeros faster than other bytes.
  for (uint64_t i = 0; i < kFileBufferBytes; ++i)
    bare->blocks_.get()[i] = static_cast<char>(i * 131);
  while (bare->end_bytes_ + kFlushBytesMax <= bare->file_bytes_) {
    if (const auto written = bare->flush(kFlushBytesMax); !written)
      return tl::unexpected(written.error());
  }
  return bare;
}

Result<void> BareFile::flush(uint64_t bytes) {
  if (end_bytes_ + bytes > file_bytes_) end_bytes_ = 0;
  const uint64_t from = end_bytes_ / kBlockBytes * kBlockBytes;
  end_bytes_ += bytes;
  const uint64_t to = (end_bytes_ + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
  const iovec blocks{blocks_.get(), to - from};
  const ssize_t written = pwritev2(file_.fd(), &blocks, 1, static_cast<off_t>(from), RWF_DSYNC);
  if (std::cmp_equal(written, to - from)) return {};
  const int error = written < 0 ? errno : ENOSPC;
  return tl::unexpected(tools::system_error("'" + path_ + "' cannot be written", error));
}

}  // namespace caisson::bench
