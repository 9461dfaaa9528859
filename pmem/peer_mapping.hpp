// SPDX-License-Identifier: BSD-3-Clause
// Another process's region, as a writer on the same machine sees it: its control cells and its
// ring.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/file_identity.hpp"
#include "pmem/backing_file.hpp"
#include "pmem/manifest.hpp"
#include "pmem/ring_mapping.hpp"

namespace caisson::pmem {

// Thread: one. The owner may re-home segments at any time; the mapping follows only in refresh().
class PeerMapping {
 public:
  // `persistence` must equal the owner's. Codes: amnesia · wrong_version · damaged · denied · io.
  // Maps everything and touches every page, so keep it off critical paths. An onlooker only reads:
  // a store to its mapping is a fault.
  static Result<std::unique_ptr<PeerMapping>> open(
      const std::string& path, Persistence persistence,
      BackingFile::Access access = BackingFile::Access::peer);

  // Follows the newest manifest: remaps the segments that have moved, nothing else. Fast where the
  // new slots had been prepared by warm(). Code::again: the owner was writing the manifest just
  // now. Code::io: some segments may still have their old slots, so nothing may be stored to the
  // mapping.
  [[nodiscard]] Code refresh();

  // Calls refresh(), and maps the slots that the owner is likely to use next, so that a later
  // refresh() is fast.
  [[nodiscard]] Code warm();

  // Takes a lock that ends with this mapping. Once the lock is free, the owner knows that nothing
  // can be stored through the mapping any more (presence.hpp). False: there is no lock, or it would
  // prove nothing.
  bool hold_presence(const ProcessIdentity& self) const;

  // Generation of the manifest that the mapping shows.
  uint64_t manifest_generation() const { return generation_; }
  // The newest generation that the owner has written. If it differs from manifest_generation(), a
  // refresh() is due.
  uint64_t owner_generation() const;

  const Geometry& geometry() const { return geometry_; }
  const std::array<uint8_t, 16>& uuid() const { return uuid_; }
  std::byte* ring_data() const { return ring_.data(); }
  // True if the region's path leads to another file by now, such as a copy that was put in its
  // place. The replica then uses the new file, even if the uuid is the same. Takes system calls.
  bool replaced() const;
  // True if a page of the mapping was lost: nothing that was read from it or stored to it counts.
  bool poisoned() const { return mark_.found(); }
  std::span<std::byte> control() const { return {header_.data() + kControlAt, kControlBytes}; }

 private:
  PeerMapping() = default;
  Result<void> load_identity();
  Result<Manifest> read_manifest(uint64_t& generation);

  BackingFile file_;
  FileIdentity file_identity_;
  Persistence persistence_ = Persistence::none;
  int protection_ = 0;  // PROT_*
  Geometry geometry_;
  std::array<uint8_t, 16> uuid_{};
  uint64_t manifest_slot_bytes_ = 0;
  PoisonMark mark_;
  HeaderMapping header_;
  SlotFile slots_;
  RingMapping ring_;
  std::unique_ptr<PreparedSlots> prepared_;
  std::vector<uint32_t> mapped_slots_;
  std::vector<std::byte> manifest_copy_;
  uint64_t generation_ = 0;
  uint64_t warmed_generation_ = 0;  // the one that warm() has prepared for
  uint64_t warmed_bytes_ = 0;
};

}  // namespace caisson::pmem
