// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/world/schedule.hpp"

#include <algorithm>
#include <numeric>

#include "tests/simulator/world/chaos.hpp"

namespace caisson::simtest {

namespace {

struct FaultKind {
  std::string_view name;
  uint32_t common;  // weights are drawn up to this one
};

constexpr std::array<FaultKind, kFaults> kFaultKinds = {{{"crash", 5},
                                                         {"crash-inside", 5},
                                                         {"power", 3},
                                                         {"power-inside", 5},
                                                         {"power-all", 1},
                                                         {"power-all-inside", 1},
                                                         {"pause", 5},
                                                         {"slow", 3},
                                                         {"cut-one-way", 4},
                                                         {"cut-both-ways", 3},
                                                         {"isolate", 3},
                                                         {"clog", 4},
                                                         {"clock-jump", 2},
                                                         {"clock-drift", 2},
                                                         {"evict", 3},
                                                         {"slot-loss", 3},
                                                         {"bit-rot", 2},
                                                         {"stale-sector", 2},
                                                         {"misdirected", 2},
                                                         {"memory-lost", 3},
                                                         {"member", 4},
                                                         {"standby", 2},
                                                         {"hand-over", 3},
                                                         {"hold", 2},
                                                         {"trim", 2},
                                                         {"discard", 2},
                                                         {"take-over", 1},
                                                         {"put-back", 0},
                                                         {"made-anew", 0},
                                                         {"reset", 0},
                                                         {"stall", 0},
                                                         {"disk-hang", 0},
                                                         {"disk-failure", 0},
                                                         {"archive-full", 0},
                                                         {"archive-failure", 0},
                                                         {"archive-rot", 0}}};

// Those that are drawn with each other; each later one is drawn for itself.
constexpr size_t kMixed = static_cast<size_t>(Fault::put_back);

void sort_by_time(Schedule& day) {
  std::stable_sort(day.actions.begin(), day.actions.end(),
                   [](const Action& a, const Action& b) { return a.at_ns < b.at_ns; });
}

uint64_t amount_of(Fault what, Random& random) {
  switch (what) {
    case Fault::crash_inside:
    case Fault::power_inside:
    case Fault::power_all_inside: return 1 + random.below(random.permille(500) ? 30 : 300);
    case Fault::slow: return random.permille(500) ? 10 : 100;
    case Fault::cut_one_way:
    case Fault::cut_both_ways:
    case Fault::clog: return random.permille(600) ? 3 : random.between(1, 2);
    default: return random.next() >> 32;
  }
}

void draw_actions(Schedule& day, Random& random) {
  std::array<uint64_t, kMixed> weights;
  for (size_t i = 0; i < kMixed; ++i) {
    weights[i] = random.permille(500) ? 0 : random.between(1, kFaultKinds[i].common);
  }
  const uint64_t all = std::accumulate(weights.begin(), weights.end(), uint64_t{0});
  const uint8_t machines = day.world.replicas + day.world.spares;
  const uint64_t longest_ns = random.between(500, 6'000) * kUs;
  std::vector<Action> actions(random.between(10, 14 + day.run_ns / kMs));
  for (Action& a : actions) {
    a.at_ns = random.below(day.run_ns);
    uint64_t dice = random.below(all);
    size_t kind = 0;
    while (kind + 1 < kMixed && dice >= weights[kind]) dice -= weights[kind++];
    a.what = static_cast<Fault>(kind);
    a.target =
        random.permille(400) ? uint8_t{0} : static_cast<uint8_t>(random.between(1, machines));
    a.other = static_cast<uint8_t>(random.between(1, machines));
    a.for_ns = random.below(longest_ns);
    a.amount = amount_of(a.what, random);
    a.salt = random.next();
  }
  day.actions.insert(day.actions.end(), actions.begin(), actions.end());
}

// Memory that goes back in time: on one day in four.
void draw_put_back(Schedule& day, Random random) {
  if (!random.permille(250)) return;
  for (uint64_t i = random.between(1, 3); i > 0; --i) {
    Action a;
    a.what = Fault::put_back;
    a.at_ns = random.below(day.run_ns);
    a.for_ns = random.between(500, 6'000) * kUs;
    a.target = static_cast<uint8_t>(random.below(day.world.replicas + 1u));
    a.salt = random.next();
    day.actions.push_back(a);
  }
}

// A founder's region that is made anew, on one day in four: late in one case of three.
void draw_made_anew(Schedule& day, Random random) {
  if (day.world.replicas < 3 || !random.permille(250)) return;
  if (!random.permille(333)) return add_made_anew_early(day, random.split());
  Action a;
  a.what = Fault::made_anew;
  a.at_ns = random.below(day.run_ns);
  a.for_ns = random.between(500, 6'000) * kUs;
  a.target = static_cast<uint8_t>(random.between(1, day.world.replicas));
  day.actions.push_back(a);
}

// A standby has to learn first; then, on some days, it is all that is left.
void draw_standby(Schedule& day, Random& random) {
  day.world.spares = std::max<uint8_t>(day.world.spares, 1);
  day.world.auto_apply = true;
  day.world.standby = {.bytes = random.between(8, 48) * 1024};
  day.world.standby_refuses = random.permille(300);
  // An append larger than the standby's bound is refused for ever, even if the log took it before
  // there was a standby. So no client makes one.
  for (ClientOptions& client : day.clients) client.large_permille = 0;
  Action a;
  a.what = Fault::standby;
  a.other = static_cast<uint8_t>(day.world.replicas + 1);
  for (int i = 0; i < 3; ++i) {
    a.at_ns = random.between(kMs, day.run_ns / 2);
    day.actions.push_back(a);
  }
  if (random.permille(500)) return;
  a.what = Fault::take_over;
  a.at_ns = random.between(day.run_ns / 2, day.run_ns - kMs);
  a.for_ns = random.below(kMs);
  a.salt = random.next();
  day.actions.push_back(a);
}

// Up to `most` actions of one class, on two days of three.
void draw_some(Schedule& day, Fault what, uint64_t most, Random& random) {
  const uint8_t machines = day.world.replicas + day.world.spares;
  for (uint64_t i = random.permille(333) ? 0 : random.between(1, most); i > 0; --i) {
    Action& a = day.actions.emplace_back();
    a.what = what;
    a.at_ns = random.below(day.run_ns);
    a.target = static_cast<uint8_t>(random.permille(400) ? 0 : random.between(1, machines));
    a.other = static_cast<uint8_t>(random.permille(300) ? 0 : random.between(1, machines));
    // Some last longer than the patience of a leader, and than the limit of a flush.
    a.for_ns = random.below(random.permille(800) ? 4 * kMs : 20 * kMs);
    a.salt = random.next();
  }
}

// Ordinary machines: ordered connections, and disks on seven days of eight. A flush lengthens
// starts and elections, so these days are twice as long.
void draw_machines(Schedule& day, Random random) {
  day.run_ns *= 2;
  for (Action& a : day.actions) a.at_ns *= 2;
  WorldOptions& world = day.world;
  world.fabric.frames = world.fabric.ordered = true;
  world.spares_are_far = world.standby.bytes % 2048 != 0;  // half of the days with a standby
  world.fabric.frame_bytes = 1024U << random.below(7);
  world.fabric.stream_buffer_bytes = uint64_t{512} << random.below(9);
  world.demotes_absent = random.permille(600);
  world.moves_lead = random.permille(600);
  draw_some(day, Fault::reset, 10, random);
  draw_some(day, Fault::stall, 3, random);
  if (random.permille(125)) return;
  world.disks = true;
  world.disk.flush_ns_max = random.between(5, 80) * kUs;
  world.disk.late_flush_permille = static_cast<uint32_t>(random.below(20));
  world.disk.fails_after_ns = 12 * kMs;
  world.cursor_persist_idle_ns = random.between(300, 3'000) * kUs;
  draw_some(day, Fault::disk_hang, 2, random);
  draw_some(day, Fault::disk_failure, 3, random);
  // A small ring is full before an absent voter returns.
  if (world.demotes_absent) world.ring_bytes = 128 * 1024;
}

void draw_archives(Schedule& day, Random random) {
  day.archives = true;
  day.world.disk.fails_after_ns = 60 * kMs;  // a flush that hangs ends well
  if (random.permille(300)) day.retention_bytes = random.between(64, 512) * 1024;
  if (random.permille(200)) day.retention_age_ns = random.between(8, 30) * kMs;
  draw_some(day, Fault::archive_full, 2, random);
  draw_some(day, Fault::archive_failure, 3, random);
  draw_some(day, Fault::archive_rot, 4, random);
}

ClientOptions draw_client(uint64_t id, const WorldOptions& world, Random& random) {
  ClientOptions o;
  o.client = id;
  o.window = static_cast<uint32_t>(random.between(1, world.ring_bytes / 4096));
  o.pace_ns = random.between(5, 200) * kUs;
  if (random.permille(250)) {
    o.volatile_permille = o.local_permille = 200;
    o.forgetful = random.permille(600);
  }
  return o;
}

}  // namespace

void add_made_anew_early(Schedule& day, Random random) {
  constexpr std::array kAway = {Fault::crash, Fault::power, Fault::pause, Fault::isolate};
  const uint8_t founders = day.world.replicas;
  Action away, anew, leader;
  anew.what = Fault::made_anew;
  anew.target = static_cast<uint8_t>(random.between(1, founders));
  away.what = kAway[random.below(kAway.size())];
  away.target = static_cast<uint8_t>((anew.target + random.below(founders - 1u)) % founders + 1);
  leader.what = kAway[random.below(kAway.size())];
  // The first leader serves after one to three milliseconds.
  away.at_ns = random.below(4 * kMs);
  anew.at_ns = away.at_ns + random.below(3 * kMs);
  leader.at_ns = anew.at_ns + random.below(2 * kMs);
  for (Action* const a : {&away, &anew, &leader}) {
    a->for_ns = random.between(1'000, 8'000) * kUs;
    a->salt = random.next();
    day.actions.push_back(*a);
  }
  sort_by_time(day);
}

std::string_view name(Fault fault) { return kFaultKinds[static_cast<size_t>(fault)].name; }

std::optional<Fault> fault_of(std::string_view name) {
  for (size_t i = 0; i < kFaults; ++i) {
    if (kFaultKinds[i].name == name) return static_cast<Fault>(i);
  }
  return std::nullopt;
}

Schedule draw_schedule(uint64_t seed) {
  Random random(seed * 11 + 5);
  Schedule day;
  day.world = swarm_world(seed);
  if (random.permille(40)) day.world.replicas = 6;
  day.world.demotes_slow = random.permille(200);
  const uint64_t clients = random.between(1, 4);
  for (uint64_t id = 1; id <= clients; ++id) {
    day.clients.push_back(draw_client(id, day.world, random));
  }
  day.reader = random.permille(700);
  day.run_ns = random.between(8, 25) * kMs;
  day.events_min = 10'000;
  day.faults_min = 5;
  if (random.permille(250)) draw_standby(day, random);
  draw_actions(day, random);
  draw_put_back(day, Random(seed * 17 + 3));
  draw_made_anew(day, Random(seed * 19 + 7));
  if (seed >= kMachinesSeedFirst) {
    draw_machines(day, Random(seed * 23 + 11));
    if (seed >= kArchivesSeedFirst) draw_archives(day, Random(seed * 29 + 13));
  } else if (seed >= kFramesSeedFirst) {
    day.world.fabric.frames = true;
    day.world.fabric.frame_loss_permille = static_cast<uint32_t>(random.below(100));
    day.world.fabric.frame_flip_permille = static_cast<uint32_t>(random.below(10));
  }
  sort_by_time(day);
  return day;
}

}  // namespace caisson::simtest
