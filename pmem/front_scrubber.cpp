// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/front_scrubber.hpp"

#include <algorithm>
#include <cstring>

#include "base/unheld_read.hpp"

namespace caisson::pmem {

namespace {

// A flush may have to wait for one look.
constexpr size_t kSalvagePieceBytes = size_t{256} << 10;
constexpr size_t kBlankPiecesMax = 16;

}  // namespace

bool is_blank(std::span<const std::byte> bytes) {
  return bytes[0] == std::byte{0} && std::memcmp(&bytes[0], &bytes[1], bytes.size() - 1) == 0;
}

void FrontScrubber::compare(uint64_t at, std::span<const std::byte> memory,
                            std::vector<Repair>& repairs) {
  const BlockMemory all(memory.size());
  const bool readable = disk_.read(at, all.bytes()) == 0;
  for (size_t i = 0; i < memory.size(); i += kBlockBytes) {
    const auto wanted = memory.subspan(i, kBlockBytes);
    const auto stored = all.bytes().subspan(i, kBlockBytes);
    // A block that was unreadable at the start is blank in memory, and the disk has its only copy.
    if (is_blank(wanted)) continue;
    const bool read = readable || disk_.read(at + i, stored) == 0;
    if (read && std::memcmp(stored.data(), wanted.data(), kBlockBytes) == 0) continue;
    repairs.push_back({BlockMemory(kBlockBytes), at + i});
    std::ranges::copy(wanted, repairs.back().block.bytes().begin());
  }
}

std::vector<FrontScrubber::Repair> FrontScrubber::look(std::span<const std::byte> front,
                                                       std::span<const std::byte> salvage) {
  std::vector<Repair> repairs;
  compare(0, front, repairs);
  // The owner may store meanwhile; see Disk::note_salvage_ahead().
  [[maybe_unused]] const UnheldRead unheld;
  const size_t first = salvage_next_;
  for (size_t blank = 0; blank < kBlankPiecesMax && !salvage.empty(); ++blank) {
    const size_t at = salvage_next_;
    const auto piece = salvage.subspan(at, std::min(kSalvagePieceBytes, salvage.size() - at));
    salvage_next_ = (at + piece.size()) % salvage.size();
    const bool used = !is_blank(piece);
    if (used) compare(front.size() + at, piece, repairs);
    if (used || salvage_next_ == first) break;
  }
  return repairs;
}

}  // namespace caisson::pmem
