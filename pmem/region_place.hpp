// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <string>

#include "caisson/types.hpp"

namespace caisson::pmem {

// Tests whether a file system has what regions and the files beside them need: writes, shared
// mappings, and links that never replace a file. Leaves no file behind. unsupported: the file
// system of `directory` lacks one of them, as exFAT and hugetlbfs do. Other errors are ignored
// here, because the functions that create files in `directory` report them.
Result<void> expect_place_for_regions(const std::string& directory);

// Checks that a flush of a file reaches a disk of this machine. `fd` is that file or its directory,
// which `path` names; -1: open `path`. unsupported: it lies in memory, or on another machine.
Result<void> expect_local_disk(const std::string& path, int fd = -1);

// `path`, or the nearest directory above it that exists.
std::string nearest_existing(const std::string& path);
// unsupported: files at `path` are sure to end with the power. It need not exist yet.
Result<void> expect_lasting_place(const std::string& path);
// A warning if `path` lies on an overlay, which hides where its files go. Otherwise empty.
std::string overlay_warning(const std::string& path);

}  // namespace caisson::pmem
