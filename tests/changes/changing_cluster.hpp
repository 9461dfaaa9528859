// SPDX-License-Identifier: BSD-3-Clause
// A cluster whose engines are changed while they run.
#pragma once

#include <future>

#include "core/engine/engine_impl.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/support/must.hpp"
#include "tests/support/replica_sets.hpp"

namespace caisson::engine_test {

using engine::Leaving;
using test::must;

inline Code outcome_of(const Result<void>& result) {
  return result ? Code::ok : result.error().code;
}

// Without `tcp_and_disks`: shared memory, or the adapter that is wanted.
inline Shape shape_on(bool tcp_and_disks) {
  Shape shape;
  shape.ring_bytes = 1 << 20;
  shape.on_tcp = shape.on_disks = tcp_and_disks;
  shape.on_dpdk = shape.with_archives = shape.with_demotions = false;
  return shape;
}

inline std::string medium_name(const testing::TestParamInfo<bool>& with) {
  return with.param ? "TcpAndDisks" : "OneSided";
}

class ChangingCluster : public Cluster {
 public:
  using Cluster::Cluster;
  engine::EngineImpl& node(int id) { return engine::EngineAccess::of(engine(id)); }

  // Runs `change` on another thread, while this one turns inline pollers.
  template <class Change>
  auto outside(Change change) {
    auto done = std::async(std::launch::async, change);
    while (done.wait_for(std::chrono::seconds(0)) != std::future_status::ready) turn();
    return done.get();
  }

  // Appends at the leader, and waits until all that run, but for `besides`, have the entry.
  bool spreads(const std::string& text, const std::set<int>& besides = {}) {
    std::unique_ptr<Appender> stream;
    return until([&] {
             const int id = leader({}, besides);
             if (auto opened = log(std::max(id, 1)).appender()) stream = std::move(*opened);
             return stream != nullptr && stream->append(bytes_of(text)).code == Code::ok;
           }) &&
           until(
               [&] {
                 for (int id = 1; id <= shape().replicas; ++id) {
                   if (runs(id) && !besides.contains(id) &&
                       std::ranges::count(contents(id), text) == 0)
                     return false;
                 }
                 return true;
               },
               20 * kSecondNs);
  }

  Code change_members(int at, const MemberChange& change, uint64_t patience_ns = 20 * kSecondNs) {
    Code code = Code::ok;
    (void)until(
        [&] { return (code = log(at).change_members(change, patience_ns)) != Code::not_found; },
        patience_ns);
    return code;
  }
};

}  // namespace caisson::engine_test
