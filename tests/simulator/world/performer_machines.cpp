// SPDX-License-Identifier: BSD-3-Clause
// The faults of ordered connections and of disks.
#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/world/archived_world.hpp"
#include "tests/simulator/world/performer.hpp"

namespace caisson::simtest {

using transport::sim::SimStreams;
using transport::sim::Traffic;

bool Performer::reset(const Action& action, uint8_t id) {
  SimStreams* const streams = world_.streams();
  if (streams == nullptr) return false;
  Random random(action.salt);
  const Traffic traffic = random.permille(800) ? Traffic::entries : Traffic::beats;
  return streams->reset(ReplicaId{id}, ReplicaId{other_than(id, action.other)}, traffic,
                        static_cast<SimStreams::Seen>(random.below(4)));
}

bool Performer::stall(const Action& action, uint8_t id) {
  SimStreams* const streams = world_.streams();
  if (streams == nullptr || world_.size() == 1) return false;
  for (const uint8_t to : world_.ids()) {
    if (to == id || (action.other != 0 && to != other_than(id, action.other))) continue;
    streams->set_stalled(ReplicaId{id}, ReplicaId{to}, true);
    world_.after(action.for_ns,
                 [streams, id, to] { streams->set_stalled(ReplicaId{id}, ReplicaId{to}, false); });
  }
  return true;
}

bool Performer::disk_hang(const Action& action, uint8_t id) {
  SimDisk* const disk = world_.machine(id).disk.get();
  if (disk == nullptr) return false;
  disk->hang_until(world_.now() + action.for_ns);
  restart_after_failure(id, action.for_ns);
  return true;
}

bool Performer::disk_failure(const Action& action, uint8_t id) {
  SimDisk* const disk = world_.machine(id).disk.get();
  if (disk == nullptr) return false;
  disk->fail_next_flush(action.salt % 2 == 0 ? SimDisk::Failure::lost : SimDisk::Failure::readable);
  restart_after_failure(id, action.for_ns);
  return true;
}

// As an operator does, who reads in the status that the disk has failed.
void Performer::restart_after_failure(uint8_t id, uint64_t after_ns) {
  world_.after(after_ns, [this, id] {
    if (!stopped_) world_.restart_if_disk_failed(id);
  });
}

bool Performer::harm_archive(const Action& action, uint8_t id) {
  if (archived_ == nullptr) return false;
  if (action.what == Fault::archive_rot) return archived_->spoil(id, Random(action.salt));
  ArchiveDisk& disk = archived_->disk(id);
  if (action.what == Fault::archive_failure) {
    disk.failing_flushes = 1;
  } else {
    disk.capacity_bytes = 0;
    world_.after(action.for_ns, [&disk] { disk.capacity_bytes = UINT64_MAX; });
  }
  return true;
}

}  // namespace caisson::simtest
