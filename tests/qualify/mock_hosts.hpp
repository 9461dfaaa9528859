// SPDX-License-Identifier: BSD-3-Clause
// The regions of three nodes, each with a device of the mock adapter.
#pragma once

#include <gmock/gmock.h>

#include "bench/agents/pair_checks.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/micro/counts/mock_nodes.hpp"
#include "bench/verbs/mock/plugs.hpp"

namespace caisson::bench::agents {

using mock::Fault;

MATCHER(Passes, "") { return arg.at("passed").template get<bool>(); }
MATCHER_P(Finds, words, "") {
  return !arg.at("passed").template get<bool>() &&
         arg.value("found", "").find(words) != std::string::npos && arg.contains("cure");
}

class MockHosts : public testing::Test {
 protected:
  void TearDown() override { caisson_mock_break(Fault::none); }

  EngineOptions make_node(uint8_t id, PersistenceMode persistence, uint64_t logs) {
    ScratchDirectory& place = persistence == PersistenceMode::disk ? disk_ : memory_;
    must(place.make());
    EngineOptions node = mock_node(id, place.path(), ports_);
    node.inline_poller = false;
    node.persistence = persistence;
    node.verbs.device = "mock" + std::to_string(id);
    caisson_mock_plug(node.verbs.device.c_str());
    caisson_mock_narrow(node.verbs.device.c_str(), 0);
    node.logs.resize(logs);
    for (uint64_t number = 0; LogOptions & log : node.logs) {
      log.id = ++number;
      log.name = "log-" + std::to_string(number);
      log.ring_bytes = kQualifyRingBytes;
    }
    must(Engine::create(node));
    return node;
  }

 private:
  ScratchDirectory memory_{"/dev/shm", "caisson-qualify"};
  ScratchDirectory disk_{"/var/tmp", "caisson-qualify"};
  const Ports ports_ = free_ports();
};

}  // namespace caisson::bench::agents
