// SPDX-License-Identifier: BSD-3-Clause
// Cuts, clogs and mends the links of a world, and heals it after its faults.
#include <utility>

#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/world/world.hpp"

namespace caisson::simtest {

transport::sim::SimStreams* World::streams() {
  return fabric_->frames() != nullptr ? fabric_->frames()->streams() : nullptr;
}

void World::cut(uint8_t from, uint8_t to, bool data, bool control) {
  if (data) fabric_->set_cut(ReplicaId{from}, ReplicaId{to}, true);
  if (!control) return;
  control_cut_[from][to] = true;
  if (!options_.link_notices) return;
  for (const auto& [a, b] : {std::pair{from, to}, std::pair{to, from}}) {
    if (!machine(a).up()) continue;
    after(random_.below(300 * kUs), [this, seer = a, peer = b, life = machine(a).life] {
      Machine& m = machine(seer);
      const bool apart = control_cut_[seer][peer] || control_cut_[peer][seer];
      if (m.up() && m.life == life && apart) m.detector->on_link(ReplicaId{peer}, false);
    });
  }
}

void World::clog(uint8_t from, uint8_t to, bool data, bool control) {
  if (data) fabric_->hold(ReplicaId{from}, ReplicaId{to});
  if (control) clogged_.try_emplace({from, to});
}

void World::unclog(uint8_t from, uint8_t to) {
  fabric_->release(ReplicaId{from}, ReplicaId{to});
  const auto waiting = clogged_.extract({from, to});
  if (waiting.empty()) return;
  for (std::string& bytes : waiting.mapped()) {
    after(random_.below(options_.message_ns_max + 1), [this, from, to, bytes = std::move(bytes)] {
      deliver(ReplicaId{from}, ReplicaId{to}, bytes);
    });
  }
}

void World::mend(uint8_t from, uint8_t to) {
  fabric_->set_cut(ReplicaId{from}, ReplicaId{to}, false);
  unclog(from, to);
  control_cut_[from][to] = false;
  if (control_cut_[to][from]) return;
  for (const auto& [a, b] : {std::pair{from, to}, std::pair{to, from}}) {
    if (machine(a).up() && machine(b).up()) machine(a).detector->on_link(ReplicaId{b}, true);
  }
}

void World::isolate(uint8_t id) {
  for (const uint8_t other : ids()) {
    if (other == id) continue;
    cut(id, other);
    cut(other, id);
  }
}

void World::heal() {
  tell("everything is healed");
  for (const uint8_t a : ids()) {
    for (const uint8_t b : ids()) {
      if (a != b) mend(a, b);
      if (streams() != nullptr) streams()->set_stalled(ReplicaId{a}, ReplicaId{b}, false);
    }
  }
  fabric_->options().flip_permille = 0;
  options_.message_loss_permille = 0;
  for (const uint8_t id : ids()) {
    Machine& m = machine(id);
    m.plan = {};
    // A clock that was set back would stand still until it caught up.
    m.clock_drift_ppm = 0;
    m.clock_offset_ns =
        m.clock_seen_ns > now_ns_ ? static_cast<int64_t>(m.clock_seen_ns - now_ns_) : 0;
    m.slowness = 1;
    fabric_->set_slowness(m.id, 1);
    if (m.disk != nullptr) m.disk->heal();
    resume(id);
    restart_if_disk_failed(id);
    if (!m.up()) start(id);
  }
}

}  // namespace caisson::simtest
