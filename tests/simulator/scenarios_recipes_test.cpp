// SPDX-License-Identifier: BSD-3-Clause
// The rules of a recipe on the simulated cluster: commands that are sent again, and snapshots and
// trims, while leaders fail.
#include <gtest/gtest.h>

#include "recipes/rules/map_rules.hpp"
#include "recipes/rules/replay.hpp"
#include "tests/simulator/script.hpp"

namespace caisson::simtest {
namespace {

using recipes::Record;

// A handle without the engine around it.
struct SimulatedHandle {
  // Appends at the leader until the record is committed. Its stream recognises a retry.
  Position append(const Record& record) {
    std::string payload;
    recipes::write_record(record, payload);
    ++sequence;
    for (int attempt = 0; attempt < 400; ++attempt, world.run_for(kMs / 4)) {
      const uint8_t leader = world.leader();
      if (leader == 0) continue;
      const auto answer = std::make_shared<std::optional<replication::Resolution>>();
      const OneAppend submission{
          {client, 1, sequence}, recipes::as_bytes(payload), Durability::persisted};
      world.record({.what = What::submit,
                    .id = {client, 1, sequence},
                    .digest = digest_of(submission.payload)});
      if (world.submit(leader, submission, [answer](const auto& done) { *answer = done; }) !=
          Code::ok)
        continue;
      if (world.random().below(12) == 0) strike(leader);
      world.run_until([&] { return answer->has_value(); }, 3 * kMs);
      if (*answer && (*answer)->code == Code::ok) return (*answer)->position;
    }
    world.breach("LIVE", "a record of a recipe is not committed");
    return {};
  }

  void strike(uint8_t leader) {
    world.run_for(world.random().below(20 * kUs));
    world.random().below(4) == 0 ? world.power_cut_all() : world.kill(leader);
    world.heal();
  }

  // Reads any replica, once it has committed `through`.
  void follow(Position through) {
    Machine& machine = world.machine(static_cast<uint8_t>(1 + world.random().below(3)));
    if (!world.run_until(
            [&] { return machine.turns() && machine.replica->log().committed() >= through; },
            60 * kMs))
      return world.breach("LIVE", "a replica does not catch up");
    const log::LogState& state = machine.replica->log();
    if (read < state.trimmed()) {
      replay.seek();
      read = state.trimmed();
    }
    for (log::EntryView view; state.read(read + 1, view) == Code::ok; read = read + 1) {
      if (view.header.kind != static_cast<uint8_t>(log::Kind::data)) continue;
      if (!replay.feed({read + 1, Term{view.header.term}, {view.header.client}, view.payload}))
        return world.breach("RECIPE", "an entry is refused");
    }
  }

  void snapshot_and_trim() {
    const uint64_t round = replay.round().number + 1;
    const Position begun = append({Record::Kind::snapshot, round});
    follow(begun);
    const auto saved = replay.take_won_snapshot();
    if (!saved) return;
    follow(append({Record::Kind::snapshot_part, round, 0, saved->size(), *saved}));
    world.run_for(kMs);
    if (world.leader() == 0) return;
    Machine& leader = world.machine(world.leader());
    world.inside(leader, [&] { (void)leader.replica->trim(Position{begun.value - 1}, nullptr); });
  }

  World& world;
  const uint64_t client;
  uint64_t sequence = 0, commands = 0;
  Position read{};
  recipes::MapRules map{};
  recipes::Replay replay{map, "map", client};
};

TEST(Recipes, EveryIncrementCountsOnceOverFailoversAndTrims) {
  uint64_t trims = 0;
  const Outcome sum = over_seeds(1, kSanitized ? 4 : 20, [&](uint64_t seed) {
    WorldOptions options = quiet_world(seed);
    options.trims = false;
    World world(options);
    Script(world).await_leader();
    std::array<SimulatedHandle, 2> handles{{{world, 7}, {world, 8}}};
    handles[0].append({Record::Kind::declare, 0, 0, 0, "map"});
    const std::string increment =
        recipes::encode(recipes::MapStep{recipes::MapStep::Op::increment, "n", {}, 1});
    Position last;
    for (int count = 1; count <= 60; ++count) {
      SimulatedHandle& handle = handles.at(world.random().below(2));
      Record record{Record::Kind::command, ++handle.commands, 0, 0, increment};
      last = handle.append(record);
      record.first = handle.read.value + 1;
      if (world.random().below(3) == 0) last = handle.append(record);  // the answer was lost
      handle.follow(last);
      if (world.random().below(8) == 0) handle.snapshot_and_trim();
      SimulatedHandle fresh{world, 9};
      fresh.follow(handle.read);
      for (const SimulatedHandle* const each : {&handle, &fresh}) {
        if (each->map.get("n").value_or(recipes::Value{}).bytes != std::to_string(count))
          world.breach("RECIPE", "increment " + std::to_string(count) + " does not count once");
      }
    }
    if (world.machine(1).turns() && world.machine(1).replica->log().trimmed().value > 10) ++trims;
    return conclude(world);
  });
  EXPECT_GT(sum.elections, 15u);
  EXPECT_GT(trims, 0u);
}

}  // namespace
}  // namespace caisson::simtest
