// SPDX-License-Identifier: BSD-3-Clause
// Clerks that are joined by a network and disks of the test's own.
#pragma once

#include <gtest/gtest.h>

#include <random>

#include "core/catalogue/catalogue_format.hpp"
#include "core/catalogue/clerk.hpp"

namespace caisson::catalogue {

inline ReplicaId id_of(uint64_t number) { return ReplicaId{static_cast<uint8_t>(number)}; }

// Of five nodes the first three vote. There is the log "main".
inline Catalogue usual_draft() {
  EngineOptions file;
  for (uint16_t id = 1; id <= 5; ++id) file.peers.push_back({id_of(id), "host", id, "", id > 3});
  file.logs.emplace_back().name = "main";
  file.logs.back().id = 1;
  return draft_of(file);
}

class Nodes {
 public:
  struct Frame {
    ReplicaId from, to;
    Message message;
  };
  struct Machine final : Host {
    Machine(Nodes& its_nodes, ReplicaId its_id) : nodes(its_nodes), id(its_id) { restart(); }
    void restart() { clerk.emplace(*this, disk.value_or(Record{id, random()}), disk.has_value()); }
    void wipe() {
      disk.reset();
      for (Node& node : file.nodes) node.part = Part::spare;
      restart();
    }
    const Catalogue& known() const { return clerk->agreement().catalogue(); }

    void send(ReplicaSet to, const Message& message) override {
      for_each(to, [&](ReplicaId each) { nodes.flying.push_back({id, each, message}); });
    }
    bool save(const Record& record) override {
      if (record.catalogue.version != 0) {
        const Catalogue& first =
            nodes.agreed.try_emplace(record.catalogue.version, record.catalogue).first->second;
        EXPECT_TRUE(first == record.catalogue) << "two catalogues have version " << first.version;
      }
      if (!full) disk = record;
      return !full;
    }
    uint64_t random() override { return nodes.chance(); }
    Catalogue draft() override { return file; }
    Verdict object_to(const Catalogue& /*next*/, bool /*reopens*/) override { return objection; }

    Nodes& nodes;
    const ReplicaId id;
    Catalogue file = usual_draft();
    std::optional<Record> disk;
    bool full = false;
    Verdict objection;
    std::optional<Clerk> clerk;
  };

  explicit Nodes(uint64_t seed = 1) : chance(seed) {
    for (uint64_t id = 1; id <= 5; ++id)
      machines_.push_back(std::make_unique<Machine>(*this, id_of(id)));
  }
  Machine& operator[](uint64_t id) { return *machines_.at(id - 1); }

  // Each frame arrives as often as `fate` says. With a negative number it stays under way.
  void step() {
    now_ms += 20;
    for (Frame& frame : std::exchange(flying, {})) {
      const int times = fate(frame);
      for (int i = 0; i < times && apart.has(frame.from) == apart.has(frame.to); ++i)
        (*this)[frame.to.value].clerk->take(frame.from, frame.message, now_ms);
      if (times < 0) flying.push_back(std::move(frame));
    }
    for (const auto& each : machines_) {
      const ReplicaSet side = apart.has(each->id) ? apart : ReplicaSet{0b111110} - apart;
      each->clerk->set_progress({each->disk ? each->disk->catalogue.version : 0});
      each->clerk->poll({now_ms, 0, side - just(each->id)});
    }
  }
  void run(int steps) {
    while (steps-- > 0) step();
  }
  Answer ask(uint64_t node, const Request& request, const std::string& caller = "node:1",
             const std::string& key = "") {
    Answer answer;
    for (int i = 0; i < 500 && (answer.verdict.code == Code::not_yet || answer.busy); ++i) {
      (*this)[node].clerk->request(request, {caller, key}, now_ms);
      step();
      answer = (*this)[node].clerk->answers()[request.id];
    }
    return answer;
  }
  Request refusal(const std::string& client) {
    return {.kind = Request::Kind::refuse, .id = chance(), .who = "client:" + client};
  }

  std::mt19937_64 chance;
  uint64_t now_ms = 1'000'000;
  std::vector<Frame> flying;
  std::function<int(const Frame&)> fate = [](const Frame&) { return 1; };
  ReplicaSet apart;  // from the others
  std::map<uint64_t, Catalogue> agreed;

 private:
  std::vector<std::unique_ptr<Machine>> machines_;
};

}  // namespace caisson::catalogue
