// SPDX-License-Identifier: BSD-3-Clause
// The memory beneath a file or a devdax device, as the kernel describes it in sysfs: whether it
// keeps its content without power, whether processor caches are saved, and how often its modules
// have failed to save what had reached them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "caisson/types.hpp"

namespace caisson::pmem {

// The unsafe shutdowns that the memory modules have counted. An unsafe shutdown is a loss of power
// after which a module could not save all that was in its buffers, so that flushed lines are lost.
struct Shutdowns {
  uint32_t modules = 0;  // checksum of the modules' serial numbers
  uint64_t unsafe = 0;   // of all modules together
  bool operator==(const Shutdowns&) const = default;
};

// How to open a region whose modules have counted an unsafe shutdown since it was last opened. Such
// a region may have lost lines that were flushed, a promise among them.
enum class UnsafeShutdown : uint8_t {
  refused,    // not opened: Code::amnesia
  tolerated,  // opened, but the next opening finds the same shutdown again
  forgiven,   // opened; from now on, only later shutdowns matter
};

// True if a region may have lost flushed lines between `noted` and `now`. If these are not counts
// of the same modules, the region was copied, and they say nothing.
bool lost_lines(const std::optional<Shutdowns>& noted, const std::optional<Shutdowns>& now);

struct Medium {
  uint32_t regions = 0;      // NVDIMM regions that hold the memory; 0: none is known
  std::string volatile_why;  // why stores do not survive a loss of power; empty: no reason is known
  bool caches_saved = false;           // processor caches are saved when the power fails (eADR)
  std::optional<Shutdowns> shutdowns;  // empty: a module does not count them
  // The module that could not save or restore its content at the last loss of power, and its flag.
  // The report ends with the next clean shutdown. Empty: no module reports that.
  std::string failed_backup;
};

// The sign that a region on `medium` has lost flushed lines since it has noted these counts, for a
// message. Empty: there is none.
std::string loss_since(const std::optional<Shutdowns>& noted, const Medium& medium);

// `sys` is /sys, or a copy of it; `device` is relative to it: dev/char/252:0, dev/block/259:0.
Medium medium_of(const std::filesystem::path& sys, const std::string& device);

// The persistence of a region on `medium` if libpmem2 reports `library` (adr or eadr). libpmem2
// alone is not enough: its environment can make it report eADR, and it takes every devdax device
// for persistent. Code::unsupported: the memory loses its content with the power.
Result<Persistence> persistence_on(const Medium& medium, bool devdax, Persistence library);

// The size of a devdax device, if it can hold regions. `about`: its directory in sysfs; `path`
// names it in an error. invalid: it is no devdax device, or can be mapped only in units above 2
// MiB.
Result<uint64_t> devdax_bytes(const std::filesystem::path& about, const std::string& path);

}  // namespace caisson::pmem
