// SPDX-License-Identifier: BSD-3-Clause
#include "tests/vm/guest_disk.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>

#include "tests/support/program.hpp"

namespace caisson::test {

namespace {

constexpr size_t kSectorBytes = 512;
constexpr off_t kCacheBlockBytes = 4096;

std::string block_at(const Descriptor& file, off_t at) {
  std::string bytes(kCacheBlockBytes, '\0');
  EXPECT_EQ(pread(file.fd(), bytes.data(), bytes.size(), at), kCacheBlockBytes);
  return bytes;
}

}  // namespace

GuestDisk::GuestDisk(const std::filesystem::path& medium)
    : path_(medium), medium_(path_, O_RDWR), cache_(path_ + ".cache", O_RDONLY) {
  EXPECT_TRUE(medium_ && cache_) << path_ << " is not being served";
}

// The filter answers with the capital letter once the command is in force.
void GuestDisk::command(char letter) const {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  (path_ + ".hold").copy(address.sun_path, sizeof address.sun_path - 1);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  char answer = 0;
  const bool answered = connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
                        write(fd, &letter, 1) == 1 && read(fd, &answer, 1) == 1;
  close(fd);
  EXPECT_TRUE(answered && answer == std::toupper(letter)) << address.sun_path;
}

void GuestDisk::fail() const { write_file(path_ + ".fails", ""); }

std::vector<GuestDisk::Sector> GuestDisk::unflushed() const {
  std::vector<Sector> sectors;
  for (off_t at = 0; (at = lseek(cache_.fd(), at, SEEK_DATA)) >= 0; at += kCacheBlockBytes) {
    const std::string cached = block_at(cache_, at);
    if (cached.find_first_not_of('\0') == std::string::npos) continue;
    const std::string flushed = block_at(medium_, at);
    for (size_t i = 0; i < cached.size(); i += kSectorBytes) {
      if (cached.compare(i, kSectorBytes, flushed, i, kSectorBytes) != 0)
        sectors.push_back({static_cast<uint64_t>(at) + i, cached.substr(i, kSectorBytes)});
    }
  }
  return sectors;
}

// "CSLG" is the magic of a superblock (docs/internals/format.md).
bool GuestDisk::is_writing_a_superblock() const {
  return std::ranges::any_of(unflushed(), [](const Sector& sector) {
    return sector.bytes.find("CSLG") != std::string::npos;
  });
}

size_t GuestDisk::keep_some(const std::vector<Sector>& sectors, std::mt19937_64& random) const {
  size_t kept = 0;
  for (const Sector& sector : sectors) {
    if (random() % 2 == 0) continue;
    EXPECT_EQ(medium_.write_at(sector.at_bytes, sector.bytes), 0);
    ++kept;
  }
  return kept;
}

}  // namespace caisson::test
