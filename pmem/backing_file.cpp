// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/backing_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#ifndef CAISSON_WITHOUT_PMDK
#include <libpmem2.h>
#endif

#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/invariant.hpp"
#include "base/parts.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "pmem/checksum.hpp"
#include "pmem/lost_memory.hpp"
#include "pmem/region_format.hpp"
#include "pmem/region_place.hpp"

namespace caisson::pmem {
namespace {

std::string directory_of(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path().string();
  return parent.empty() ? "." : parent;
}

// Returns the path of a device below /sys/dev, such as char/252:0.
std::string device_number(const char* kind, dev_t device) {
  return formatted("{}/{}:{}", kind, major(device), minor(device));
}

// If the disk had no room for a page, a store to it would raise SIGBUS later. So all room is taken
// now. The limit of file sizes is checked first, because exceeding it raises a signal, too.
Result<void> allocate(int fd, const std::string& path, uint64_t from, uint64_t bytes) {
  struct rlimit limit {};
  if (::getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY &&
      bytes > limit.rlim_cur) {
    return fail(Code::no_space, formatted("{}: {} bytes exceed this process's file size limit of "
                                          "{}: raise it with ulimit -f, or choose a smaller ring",
                                          path, bytes, limit.rlim_cur));
  }
  // Allocates only from the old end on, because the file system walks the whole range, allocated or
  // not.
  const int error =
      ::posix_fallocate(fd, static_cast<off_t>(from), static_cast<off_t>(bytes - from));
  if (error == 0) return {};
  return tl::unexpected(os_error(formatted("cannot allocate {} bytes for", bytes), path, error));
}

// A region is written in place, so a copy made of hard links would change with the original.
// Therefore a file with a second name is refused. If an interrupted publish() has left that name,
// it is removed instead.
Result<void> expect_one_name(int fd, const std::string& path) {
  struct stat info {};
  if (::fstat(fd, &info) != 0) return tl::unexpected(os_error("cannot examine", path, errno));
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_of(path), error)) {
    if (info.st_nlink == 1) return {};
    struct stat other {};
    const std::string name = entry.path().string();
    const bool ours = name.starts_with(path + ".creating.") && ::stat(name.c_str(), &other) == 0 &&
                      other.st_dev == info.st_dev && other.st_ino == info.st_ino;
    if (ours && ::unlink(name.c_str()) == 0) --info.st_nlink;
  }
  if (info.st_nlink == 1) return {};
  const std::string from = shell_word(path), to = shell_word(path + ".own");
  return fail(Code::busy, "region " + path +
                              " shares its file with another copy (hard links, as cp -l makes "
                              "them), so two replicas would overwrite each other's data. Give "
                              "this one a file of its own: cp -a " +
                              from + " " + to + " && mv " + to + " " + from);
}

// A copy of a region file may have holes where the original had zeros. A store into a hole on a
// full disk raises the same signal as a lost page, so the room is taken before the file is mapped.
Result<void> fill_holes(int fd, const std::string& path, uint64_t bytes) {
  struct stat info {};
  constexpr uint64_t kBlockBytes = 512;  // the unit of st_blocks on every file system
  if (::fstat(fd, &info) != 0) return tl::unexpected(os_error("cannot examine", path, errno));
  const uint64_t held = static_cast<uint64_t>(info.st_blocks) * kBlockBytes;
  if (held >= bytes || ::fallocate(fd, 0, 0, static_cast<off_t>(bytes)) == 0) return {};
  const int error = errno;
  if (error == EOPNOTSUPP) return {};  // the file system cannot promise room
  const std::string lacks = formatted("{} bytes", bytes - held);
  if (error != ENOSPC && error != EDQUOT) {
    return tl::unexpected(os_error("cannot allocate " + lacks + " for", path, error));
  }
  return fail(Code::no_space, path +
                                  " was copied with holes, and its file system has no room to "
                                  "fill them with " +
                                  lacks + " (" + std::strerror(error) +
                                  "): free some space there, and try again; no data are lost");
}

}  // namespace

Error os_error(const std::string& what, const std::string& path, int error) {
  const std::string text = what + " " + path + ": " + std::strerror(error);
  switch (const Code code = code_of_large_file(error)) {
    case Code::not_found: return {code, text + ": create the directory first"};
    case Code::denied: return {code, text + ": give this user the right to read and write there"};
    case Code::no_space:
      return {code, text + ": free some space, or give a new log a smaller ring"};
    case Code::exists:
      return {code, text + ": an existing region is never overwritten: name another file"};
    default:
      return {code, error == ENOMEM ? text + ": free memory, or raise vm.max_map_count" : text};
  }
}

Result<void> sync_directory(const std::string& directory) {
  const int error = sync_names(directory);
  if (error != 0) return tl::unexpected(os_error("cannot sync directory", directory, error));
  return {};
}

BackingFile::~BackingFile() {
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
}

BackingFile::BackingFile(BackingFile&& other) noexcept { *this = std::move(other); }

BackingFile& BackingFile::operator=(BackingFile&& other) noexcept {
  std::swap(descriptor_, other.descriptor_);
  std::swap(path_, other.path_);
  std::swap(temporary_, other.temporary_);
  std::swap(bytes_, other.bytes_);
  std::swap(device_, other.device_);
  return *this;
}

Result<BackingFile> BackingFile::create(const std::string& path, uint64_t bytes) {
  BackingFile file;
  file.path_ = path;
  struct stat info {};
  if (::stat(path.c_str(), &info) == 0) {
    if (!S_ISCHR(info.st_mode)) return tl::unexpected(os_error("cannot create", path, EEXIST));
    auto device = open(path, Access::owner);
    if (device && device->bytes() < bytes) {
      return fail(
          Code::no_space,
          formatted(
              "{} has {} bytes, the region needs {}: choose a smaller ring or a larger device",
              path, device->bytes(), bytes));
    }
    return device;
  }
  file.descriptor_ =
      Descriptor(directory_of(path), O_TMPFILE | O_RDWR, data_mode_in(directory_of(path)));
  if (!file.descriptor_ && (errno == EOPNOTSUPP || errno == EISDIR)) {
    file.temporary_ = formatted("{}.creating.{}", path, ::getpid());
    file.descriptor_ = Descriptor(file.temporary_, O_CREAT | O_EXCL | O_RDWR);
    if (!file.descriptor_) file.temporary_.clear();
  }
  if (!file.descriptor_) return tl::unexpected(os_error("cannot create a region at", path, errno));
  if (auto locked = file.lock(Access::owner); !locked) return tl::unexpected(locked.error());
  if (auto got = allocate(file.descriptor_.fd(), path, 0, bytes); !got)
    return tl::unexpected(got.error());
  file.bytes_ = bytes;
  return file;
}

Result<void> BackingFile::publish() {
  if (device_) return {};
  if (::fsync(descriptor_.fd()) != 0) return tl::unexpected(os_error("cannot sync", path_, errno));
  // A link, unlike a rename, never replaces what is there.
  const std::string self = formatted("/proc/self/fd/{}", descriptor_.fd());
  if (::linkat(AT_FDCWD, self.c_str(), AT_FDCWD, path_.c_str(), AT_SYMLINK_FOLLOW) != 0) {
    return tl::unexpected(os_error("cannot create", path_, errno));
  }
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
  temporary_.clear();
  return sync_directory(directory_of(path_));
}

Result<BackingFile> BackingFile::open(const std::string& path, Access access) {
  BackingFile file;
  file.path_ = path;
  const bool reads = access == Access::read_only || access == Access::onlooker;
  const int mode = reads ? O_RDONLY : O_RDWR;
  file.descriptor_ = Descriptor(path, mode);
  if (!file.descriptor_ && errno == ENOENT) {
    return fail(Code::amnesia,
                "region " + path +
                    " is missing: put this same file back, or correct the path; without it " +
                    kLostMemoryCure);
  }
  if (!file.descriptor_ && mode == O_RDONLY && (errno == EACCES || errno == EPERM)) {
    return fail(Code::denied, "cannot open region " + path + ": " + std::strerror(errno) +
                                  ": give this user the right to read it");
  }
  if (!file.descriptor_) return tl::unexpected(os_error("cannot open region", path, errno));
  if (auto sized = file.refresh_size(); !sized) return tl::unexpected(sized.error());
  if (auto locked = file.lock(access); !locked) return tl::unexpected(locked.error());
  if (access == Access::owner && !file.device_) {
    if (auto alone = expect_one_name(file.descriptor_.fd(), path); !alone) {
      return tl::unexpected(alone.error());
    }
    if (auto filled = fill_holes(file.descriptor_.fd(), path, file.bytes_); !filled) {
      return tl::unexpected(filled.error());
    }
  }
  return file;
}

Result<void> BackingFile::lock(Access access) {
  if (access == Access::peer || access == Access::onlooker) return {};
  const int kind = access == Access::owner ? LOCK_EX : LOCK_SH;
  if (::flock(descriptor_.fd(), kind | LOCK_NB) == 0) return {};
  if (errno != EWOULDBLOCK) return tl::unexpected(os_error("cannot lock region", path_, errno));
  const ProcessIdentity owner = recorded_owner(*this);
  // The owner record may not name the holder of the lock, because a reader writes no record, and an
  // owner that crashed leaves a stale one.
  const std::string holder = owner.known() && !proven_dead(owner)
                                 ? describe(owner) + ", which runs this replica"
                                 : std::string("another process");
  return fail(Code::busy, "region " + path_ + " is in use by " + holder +
                              ": stop it first; two processes never run one replica");
}

Result<void> BackingFile::refresh_size() {
  struct stat info {};
  if (::fstat(descriptor_.fd(), &info) != 0)
    return tl::unexpected(os_error("cannot examine", path_, errno));
  device_ = S_ISCHR(info.st_mode);
  if (device_) {
    auto bytes = devdax_bytes("/sys/dev/" + device_number("char", info.st_rdev), path_);
    if (!bytes) return tl::unexpected(bytes.error());
    bytes_ = *bytes;
    return {};
  }
  if (!S_ISREG(info.st_mode)) {
    return fail(Code::invalid, path_ + " is neither a file nor a devdax device: name the region");
  }
  bytes_ = static_cast<uint64_t>(info.st_size);
  return {};
}

Result<void> BackingFile::grow(uint64_t bytes) {
  if (bytes <= bytes_) return {};
  if (device_) {
    return fail(Code::no_space, path_ + " cannot grow: it is a device; use a larger one");
  }
  struct stat info {};
  if (::fstat(descriptor_.fd(), &info) != 0)
    return tl::unexpected(os_error("cannot examine", path_, errno));
  if (static_cast<uint64_t>(info.st_size) < bytes_) {
    return fail(Code::damaged, path_ + " has been cut short while it was in use");
  }
  if (auto got = allocate(descriptor_.fd(), path_, bytes_, bytes); !got) {
    (void)!::ftruncate(descriptor_.fd(), static_cast<off_t>(bytes_));
    return got;
  }
  bytes_ = bytes;
  return {};
}

Medium BackingFile::medium() const {
  struct stat info {};
  if (::fstat(descriptor_.fd(), &info) != 0) return {};
  return medium_of("/sys", "dev/" + (device_ ? device_number("char", info.st_rdev)
                                             : device_number("block", info.st_dev)));
}

#ifdef CAISSON_WITHOUT_PMDK
Result<Persistence> established_persistence(const BackingFile& /*file*/) {
  return tl::unexpected(lacks_pmdk());
}
#else
Result<Persistence> established_persistence(const BackingFile& file) {
  const std::string cure =
      ": put the region on an fsdax file system (mount -o dax) or a devdax device, or configure "
      "persistence = \"emulated\", which survives the death of every process but not power loss";
  pmem2_source* source = nullptr;
  pmem2_config* config = nullptr;
  pmem2_map* map = nullptr;
  const bool mapped =
      pmem2_source_from_fd(&source, file.fd()) == 0 && pmem2_config_new(&config) == 0 &&
      pmem2_config_set_required_store_granularity(config, PMEM2_GRANULARITY_CACHE_LINE) == 0 &&
      pmem2_map_new(&map, config, source) == 0;
  const std::string reason = mapped ? "" : pmem2_errormsg();
  const bool eadr = mapped && pmem2_map_get_store_granularity(map) == PMEM2_GRANULARITY_BYTE;
  if (map != nullptr) pmem2_map_delete(&map);
  if (config != nullptr) pmem2_config_delete(&config);
  if (source != nullptr) pmem2_source_delete(&source);
  if (!mapped) {
    return fail(Code::unsupported,
                file.path() + " does not keep stores through power loss (" + reason + ")" + cure);
  }
  // The environment can make libpmem2 report anything (PMEM2_FORCE_GRANULARITY), so the kernel is
  // asked, too.
  HeaderMapping probe;
  if (!probe.map(file, kPageBytes, PROT_READ, Persistence::adr)) {
    return fail(Code::unsupported, file.path() + " cannot be mapped with MAP_SYNC" + cure);
  }
  const auto known =
      persistence_on(file.medium(), file.device(), eadr ? Persistence::eadr : Persistence::adr);
  if (!known) {
    return fail(known.error().code, file.path() + " does not keep stores through power loss (" +
                                        known.error().message + ")" + cure);
  }
  return known;
}
#endif

Result<Persistence> persistence_of_disk(const BackingFile& file) {
  if (file.device()) {
    return fail(Code::unsupported,
                file.path() + " is persistent memory: use persistence = \"real\"");
  }
  return expect_local_disk(file.path(), file.fd()).map([] { return Persistence::disk; });
}

int map_flags_for(Persistence persistence) {
  const bool real = persistence == Persistence::adr || persistence == Persistence::eadr;
  return real ? MAP_SHARED_VALIDATE | MAP_SYNC : MAP_SHARED;
}

ProcessIdentity recorded_owner(const BackingFile& file) {
  OwnerRecord record{};
  HeaderMapping header;
  const uint64_t n = kOwnerAt + kOwnerBytes;
  if (file.bytes() < n || !header.map(file, n, PROT_READ, Persistence::none)) return {};
  std::memcpy(&record, header.data() + kOwnerAt, sizeof record);
  const bool sound = checksum(kChecksumSeed, &record.process, sizeof record.process) == record.crc;
  return sound ? record.process : ProcessIdentity{};
}

HeaderMapping::~HeaderMapping() { unmap(); }

void HeaderMapping::unmap() {
  guard_.release();
  if (data_ != nullptr) ::munmap(data_, bytes_);
  data_ = nullptr;
}

Result<void> HeaderMapping::map(const BackingFile& file, uint64_t n, int protection,
                                Persistence persistence, PoisonMark* mark) {
  if (file.device()) n = round_up(n, kDeviceAlignBytes);
  void* got = ::mmap(nullptr, n, protection, map_flags_for(persistence), file.fd(), 0);
  if (got == MAP_FAILED) return tl::unexpected(os_error("cannot map", file.path(), errno));
  ::madvise(got, n, MADV_DONTFORK);
  unmap();
  data_ = static_cast<std::byte*>(got);
  bytes_ = n;
  if (guard_.guard(data_, n, mark != nullptr ? *mark : own_mark_) != Code::ok) {
    unmap();
    return fail(
        Code::too_large,
        formatted("cannot map {}: this process guards {} mappings already; open fewer logs in it",
                  file.path(), kGuardedRangesMax));
  }
  kernels_ = choose_kernels(persistence);
  if (persistence == Persistence::disk) flush_failed_ = mark != nullptr ? mark : &own_mark_;
  return {};
}

std::span<const std::byte> HeaderMapping::bytes(uint64_t at, uint64_t n) const {
  return {data_ + at, n};
}

void HeaderMapping::store(uint64_t at, const void* source, size_t n) {
  CAISSON_INVARIANT(at <= bytes_ && n <= bytes_ - at, "a store lies within its mapping");
  std::byte* to = data_ + at;
  if (n == sizeof(uint64_t) && at % sizeof(uint64_t) == 0) {
    // The generation of a slot is written by one store, so that it is never torn.
    uint64_t word;
    std::memcpy(&word, source, sizeof word);
    std::atomic_ref<uint64_t>(*reinterpret_cast<uint64_t*>(to)).store(word);
    kernels_.flush_lines(to, n);
    return;
  }
  kernels_.copy(to, source, n);
}

void HeaderMapping::persist(uint64_t at, uint64_t n) {
  CAISSON_INVARIANT(at <= bytes_ && n <= bytes_ - at, "persisted bytes lie within their mapping");
  kernels_.flush_lines(data_ + at, n);
  store_fence();
  const uint64_t page = at / kPageBytes * kPageBytes;
  if (flush_failed_ != nullptr && ::msync(data_ + page, at + n - page, MS_SYNC) != 0)
    flush_failed_->set(nullptr);
}

}  // namespace caisson::pmem
