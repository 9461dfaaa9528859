// SPDX-License-Identifier: BSD-3-Clause
// A simulator of mirrors. They run the code of core/feed on real bytes, in simulated time. Each
// host sends one frame after the other at the rate of its link, and its processor takes no time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "bench/mirrors/model_member.hpp"
#include "core/feed/upstream.hpp"

namespace caisson::bench {

struct ModelOptions {
  size_t members = 1;
  size_t mirrors = 1;
  size_t fan_out = 1;
  double link_bytes_per_s = 100e6;  // of a mirror; a member has twice as much
  uint64_t latency_ns = 100'000;
  uint64_t ring_bytes = uint64_t{2} << 20;
  uint64_t member_ring_bytes = uint64_t{8} << 20;
  bool cycle = false;  // the first mirror prefers the last one to the members
};

class MirrorModel {
 public:
  // no_space.
  static Result<std::unique_ptr<MirrorModel>> make(const ModelOptions& options);
  ~MirrorModel();
  MirrorModel(const MirrorModel&) = delete;
  MirrorModel& operator=(const MirrorModel&) = delete;

  // The members see what the caller has appended to them.
  void run_for(uint64_t ns);
  uint64_t now_ns() const { return now_ns_; }

  // The hosts are numbered from 0, the mirrors first.
  size_t host_of_member(size_t member) const { return options_.mirrors + member; }
  ModelMember& member(size_t index);
  feed::MirrorRing& store(size_t mirror);
  monitoring::MirroredLogStatus status(size_t mirror) const;

  enum class Life : uint8_t { runs, refuses, silent };
  // A host keeps its entries. Its connections end, but the other ends of a silent one hear nothing.
  void set_life(size_t host, Life life);

 private:
  struct Wire;
  struct Host;
  class Copier;

  explicit MirrorModel(const ModelOptions& options);
  void at(uint64_t ns, std::function<void()> event) { events_.emplace(ns, std::move(event)); }
  void wake(size_t host, uint64_t ns);
  void turn(size_t host);
  uint64_t feed(size_t host, const std::shared_ptr<Wire>& wire);
  // Returns when the link begins to send these bytes.
  uint64_t transmit(size_t host, size_t bytes, std::function<void()> arrival);
  void connect(const std::shared_ptr<Wire>& wire);
  void lose(const std::shared_ptr<Wire>& wire);

  const ModelOptions options_;
  uint64_t now_ns_ = 1'000'000'000;
  std::vector<Host> hosts_;
  std::multimap<uint64_t, std::function<void()>> events_;
};

}  // namespace caisson::bench
