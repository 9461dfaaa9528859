// SPDX-License-Identifier: BSD-3-Clause
// The machines of a world whose regions lie on disks: their openings, their waits for a flush, and
// the checks that compare a replica with its disk.
#include <algorithm>
#include <utility>

#include "core/log/superblock_format.hpp"
#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/world/world.hpp"

namespace caisson::simtest {

namespace {

// As it would be found after a power cut that keeps no unflushed sector.
log::Superblock flushed_superblock(const Machine& m) {
  const auto bytes = m.region->read_superblock();
  if (!bytes) return {};
  return log::decode_superblock(*bytes).value_or(log::Superblock{});
}

// The lower one of the promises in the two flushed slots.
Term flushed_promise(const Machine& m) {
  Term lowest{UINT64_MAX};
  for (const unsigned index : {0U, 1U}) {
    const auto slot = m.disk->flushed_slot(index);
    if (!slot) return Term{};
    lowest = std::min(lowest,
                      log::decode_superblock(slot->payload).value_or(log::Superblock{}).promised);
  }
  return lowest;
}

}  // namespace

void World::make_disk(Machine& m) {
  const auto waits = [this, &m] {
    if (!std::exchange(m.waits, true)) m.waits_since_ns = now_ns_;
  };
  m.disk = std::make_unique<SimDisk>(
      *m.region, options_.disk, random_.next(),
      SimDisk::Host{[this] { return now_ns_; },
                    [this, id = m.id](std::string_view call) { pass(id, call); }, waits},
      counters_.disks);
}

Code World::load_region(Machine& m) {
  auto region = m.disk->open_region();
  if (!region) return region.error().code;
  m.loaded = std::move(*region);
  return Code::ok;
}

// As in the engine, a poller that waits serves no frames, and its heartbeats end after a while.
bool World::still_waits(Machine& m) {
  if (now_ns_ < m.disk->waits_until_ns()) {
    if (now_ns_ - m.waits_since_ns < options_.suspect_after_ns) {
      fabric_->frames()->serve_beats(m.id);
      m.heartbeats->beat();
    }
    return true;
  }
  m.waits = false;
  for (const auto& send : std::exchange(m.unsent, {})) send();
  for (auto& arrived : std::exchange(m.inbox, {})) after(0, std::move(arrived));
  return false;
}

void World::expect_flushed(const Machine& m, const control::SealReply& reply) {
  if (reply.code == Code::ok && flushed_promise(m) < reply.term) {
    breach("P2", "replica " + std::to_string(m.id.value) + " answers the seal of term " +
                     std::to_string(reply.term.value) + " before both slots have the promise");
  }
}

// A power cut may keep a late sector, whose header names a lost entry as committed. The replica
// then counts as damaged (P16). No power cut excuses a log that ends below the saved cursor (P24).
void World::explain_damage(const Machine& m, bool damaged_before) {
  if (m.wrecked || m.replica->status().role != replication::Role::damaged) return;
  const Position cursor = flushed_superblock(m).validated.position;
  const Position tail = m.replica->log().batch_tail().position;
  if (cursor > tail) {
    breach("P24", "replica " + std::to_string(m.id.value) + " has saved its cursor at " +
                      std::to_string(cursor.value) + ", and its disk has entries through " +
                      std::to_string(tail.value));
  } else if (!damaged_before) {
    ++counters_.late_sectors;
    tell("replica " + std::to_string(m.id.value) + " takes a late sector for damage");
  }
}

bool World::marked_damaged(const Machine& m) {
  return flushed_superblock(m).damaged_through.value != 0;
}

void World::restart_if_disk_failed(uint8_t id) {
  const Machine& m = machine(id);
  if (!m.up() || m.disk == nullptr || !m.disk->failed()) return;
  kill(id);
  start(id);
}

}  // namespace caisson::simtest
