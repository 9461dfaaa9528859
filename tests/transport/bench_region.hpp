// SPDX-License-Identifier: BSD-3-Clause
// The region of one replica of a bench, mapped or on a disk.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "pmem/disk_file.hpp"
#include "tests/support/must.hpp"

namespace caisson::transport::testing {

using test::must;

struct BenchRegion {
  void open_mapped(const std::string& path, pmem::PersistenceChoice persistence) {
    region = must(pmem::FileRegion::open(path, persistence));
  }
  void open_on_disk(const std::string& path) {
    auto file = must(pmem::DiskFile::open(path, {}, {}));
    disk = file.get();
    region = must(pmem::DiskRegion::open(std::move(file), disk->layout(), path));
  }

  std::unique_ptr<pmem::MappableRegion> region;
  pmem::DiskFile* disk = nullptr;  // of the region
};

}  // namespace caisson::transport::testing
