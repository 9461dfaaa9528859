// SPDX-License-Identifier: BSD-3-Clause
// A world in which each machine runs the product's archive on a disk of its own (R53). It remembers
// every committed entry, and in the end reads all of them back on every replica.
#pragma once

#include "core/archive/archive.hpp"
#include "core/archive/reader.hpp"
#include "tests/simulator/world/archive_disk.hpp"
#include "tests/simulator/world/world.hpp"

namespace caisson::simtest {

struct ArchivedOptions {
  ReplicaSet without{};  // these machines have no archive
  bool fetches = true;  // false: no piece reaches a peer, so each archive has to be whole by itself
  archive::Retention retention{};
  uint64_t mark_after_ns = 300 * kUs;
  bool applies_from_archive = false;  // without auto_apply
};

class ArchivedWorld {
 public:
  ArchivedWorld(WorldOptions options, const ArchivedOptions& archived);

  World& world() { return world_; }
  ArchiveDisk& disk(uint8_t id) { return *nodes_[id].disk; }
  monitoring::ArchiveStatus status(uint8_t id) const;
  // The user asks for this trim until it has succeeded.
  void trim(Position p) { wanted_trim_ = std::max(wanted_trim_, p); }
  Position trimmed() const { return trimmed_; }  // by any committed mark
  Position committed() const { return Position{entries_.empty() ? 0 : entries_.rbegin()->first}; }
  uint64_t committed_at_ns(Position p) const { return entries_.at(p.value).at_ns; }
  Offset committed_end() const;
  std::string describe() const;
  // Flips a bit of a segment, or deletes it. Only one machine ever suffers that, and only while
  // another one has all its entries. False: nothing was done.
  bool spoil(uint8_t id, Random random);
  void set_back(Position last);  // a takeover has given up all later entries
  void heal_disks();
  // One for each member that does not get every untrimmed entry in time.
  std::vector<Violation> lacks();

  std::array<int64_t, kReplicaIdMax + 1> wall_offset_ns{};
  ReplicaSet late;  // their archives do not open yet

 private:
  struct Node {
    std::shared_ptr<ArchiveDisk> disk;
    std::unique_ptr<archive::Archive> archive;
    std::optional<archive::Reader> reader;  // of the application
    uint64_t life = 0;
    uint64_t power_cuts = 0;
    Position noted;
  };
  struct Committed {
    log::Cursor cursor;
    uint64_t at_ns = 0;
  };

  WorldOptions with_archives(WorldOptions options);
  void open(Machine& m, Node& node);
  bool send(ReplicaId from, ReplicaId to, std::string frame);
  void note_entries(const log::LogState& log, Node& node);
  void retain(Position expired);
  void turn(Machine& m, Node& node);
  void turn_all();
  std::string first_fault(uint8_t id);

  const ArchivedOptions options_;
  World world_;
  std::array<Node, kReplicaIdMax + 1> nodes_;
  std::map<uint64_t, Committed> entries_;
  Position wanted_trim_;
  Position trimmed_;
  uint8_t spoilt_ = 0;
};

}  // namespace caisson::simtest
