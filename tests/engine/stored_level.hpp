// SPDX-License-Identifier: BSD-3-Clause
// Reads and changes the format level in the region file of a stopped replica.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "core/log/superblock_format.hpp"
#include "pmem/file_region.hpp"
#include "tests/support/must.hpp"

namespace caisson::engine_test {

inline constexpr uint32_t kLevelOf020 = log::kFormatLevelMin;
inline constexpr uint32_t kOwnLevel = log::kFormatLevelMax;

inline log::Superblock superblock_in(const std::string& file) {
  const auto region = test::must(pmem::FileRegion::open_read_only(file));
  return test::must(region->read_superblock().and_then(log::decode_superblock));
}

// A release at `level` leaves such a file.
inline void write_level(const std::string& file, uint32_t level) {
  log::Superblock superblock = superblock_in(file);
  superblock.level = level;
  const auto region =
      test::must(pmem::FileRegion::open(file, pmem::PersistenceChoice::emulated, 0));
  ASSERT_EQ(region->write_superblock(log::encode(superblock), pmem::Region::Slots::both), Code::ok);
}

}  // namespace caisson::engine_test
