// SPDX-License-Identifier: BSD-3-Clause
// The disk of a virtual machine, seen from outside. scripts/guest/disks.bash has its files.
#pragma once

#include <cstdint>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

#include "base/files.hpp"

namespace caisson::test {

// Valid from the boot of the machine to the first look after its next power cut.
class GuestDisk {
 public:
  struct Sector {
    uint64_t at_bytes;
    std::string bytes;
  };

  // `medium`: the file with the flushed bytes.
  explicit GuestDisk(const std::filesystem::path& medium);

  // No flush ends from now on, until release() or a power cut. Writes still reach the cache.
  void hold() const { command('p'); }
  void release() const { command('r'); }
  // Each write fails from now on, until a power cut.
  void fail() const;

  // The sectors whose bytes in the cache differ from the medium. The cache stays readable here
  // after a power cut. A block of zeros is left out, because it looks like a hole in the cache.
  std::vector<Sector> unflushed() const;
  // Unflushed sectors hold the start of a superblock.
  bool is_writing_a_superblock() const;
  // After a power cut: writes each of the sectors to the medium, or not. Returns how many it wrote.
  size_t keep_some(const std::vector<Sector>& sectors, std::mt19937_64& random) const;

 private:
  void command(char letter) const;

  std::string path_;
  Descriptor medium_;
  Descriptor cache_;
};

}  // namespace caisson::test
