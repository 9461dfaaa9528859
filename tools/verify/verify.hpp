// SPDX-License-Identifier: BSD-3-Clause
// Judges the log of a stopped replica without changing a byte: its entries, how far they are
// committed, and whether the log ends in a normal tail or in damage (P16).
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "caisson/types.hpp"
#include "core/log/log_state.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/region.hpp"

namespace caisson::tools {

enum class Verdict : uint8_t {
  sound,       // every entry chains up to a clean end
  unfinished,  // a torn entry or an incomplete batch lies after the last complete batch; it was
               // never acknowledged
  damaged,     // acknowledged bytes are gone or corrupt
};

struct SlotReport {
  bool valid = false;
  uint64_t generation = 0;
  std::string what;  // the reason if it is not valid
};

struct LogReport {
  Verdict verdict = Verdict::sound;
  std::string reason;  // the reason for a verdict other than sound
  Position position;   // the first position that is missing
  log::Superblock superblock;
  std::array<SlotReport, 2> slots;  // A and B
  log::Cursor tail;                 // last entry that chains
  log::Cursor batch_tail;           // last complete batch
  Position committed;  // known to be committed, by the superblock or by an entry's hint
  std::vector<log::TermRun> terms;
  uint64_t entries = 0;  // trim + 1 … tail
  uint64_t data_entries = 0;
  uint64_t payload_bytes = 0;
  uint64_t ring_bytes = 0;
};

// The region file that `path` means: `path` itself, or the only one in that directory.
Result<std::filesystem::path> find_region_file(const std::filesystem::path& path);

// Opens a region read-only. busy: a live process runs the replica · amnesia, not_found, damaged,
// wrong_version, denied.
Result<std::unique_ptr<const pmem::Region>> open_offline(const std::filesystem::path& file);

// Both slots of the superblock as they lie in the file.
Result<std::array<SlotReport, 2>> examine_slots(const std::filesystem::path& file);

// Follows the chain from the trim point on. `visit`, if given, sees every entry in order; false
// ends the loop early, and the verdict is then incomplete.
using Visit = std::function<bool(const log::EntryHeader&, std::span<const std::byte> payload)>;
Result<LogReport> examine_log(const pmem::Region& region, const Visit& visit = {});

}  // namespace caisson::tools
