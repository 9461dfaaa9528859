// SPDX-License-Identifier: BSD-3-Clause
// One end of a pair of hosts: a node's own region and endpoint, without a log. Each word that is
// written holds its offset, so the target can tell what has arrived.
#pragma once

#include <atomic>
#include <future>

#include "bench/agents/agent.hpp"
#include "caisson/options.hpp"
#include "transport/verbs/verbs_endpoint.hpp"

namespace caisson::bench::agents {

class PairEnd {
 public:
  // Overwrites the ring of the node's first log.
  explicit PairEnd(EngineOptions node);
  ~PairEnd() { stop_ = true; }
  Json answer(const Json& question);

 private:
  // Differs after any write of the present grant.
  struct Picture {
    uint64_t end = 0;
    uint32_t checksum = 0;
    bool operator==(const Picture&) const = default;
  };

  Json open(const Json& question);
  Json meet(const Json& question);
  template <class Done>
  void await(std::string_view otherwise, const Done& done);

  // As the writer.
  Json attach(const Json& question);
  void fill(uint64_t bytes);
  void post();
  void poll();
  Json stream();
  Json send_steps(const Json& question);
  Json finish(uint64_t grace_ns);

  // As the target.
  Json grant();
  Json revoke(const Json& question);
  Json inspect(const Json& question);
  Json take_steps(const Json& question);
  bool sleep_until(uint64_t end);
  uint64_t word_at(uint64_t offset) const;
  bool holds(uint64_t from, uint64_t end) const;
  Picture picture() const;

  const EngineOptions node_;
  const uint64_t ring_bytes_;
  const std::string path_;
  std::shared_ptr<transport::verbs::Device> device_;
  std::unique_ptr<pmem::MappableRegion> region_;
  std::shared_ptr<transport::verbs::WakeChannel> wakes_;
  std::unique_ptr<transport::verbs::VerbsEndpoint> endpoint_;
  ReplicaId peer_;
  std::vector<uint64_t> words_;
  uint64_t end_ = 0;
  transport::Completion counted_;
  Picture at_revocation_;
  std::atomic<bool> stop_{false};
  std::future<Json> writing_;  // owns the endpoint until finish()
};

}  // namespace caisson::bench::agents
