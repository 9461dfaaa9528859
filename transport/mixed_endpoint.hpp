// SPDX-License-Identifier: BSD-3-Clause
// Joins two fabrics over one region (R56): the node's own for the peers of its site, and another
// one for the far peers. Only the near part stores to the own ring, and reports the own copy. The
// far part sends from that ring.
#pragma once

#include <atomic>
#include <memory>

#include "transport/fabric.hpp"

namespace caisson::transport {

class MixedEndpoint final : public Endpoint {
 public:
  MixedEndpoint(std::unique_ptr<Endpoint> near, std::unique_ptr<Endpoint> far, ReplicaSet far_peers)
      : near_(std::move(near)), far_(std::move(far)), far_peers_(far_peers) {}

  std::vector<std::byte> introduction(ReplicaId peer, uint64_t now_ns) override {
    return of(peer).introduction(peer, now_ns);
  }
  Code meet(ReplicaId peer, std::span<const std::byte> introduction) override {
    return of(peer).meet(peer, introduction);
  }

  Result<void> set_peers(const Reach& reach) override;

  Code revoke_all() override;
  Result<Grant> grant(ReplicaId writer, Term term) override;
  void publish(const TargetCell& cell) override;
  void publish_promise(Term promised, uint64_t birth) override;
  uint32_t attend() override { return near_->attend() + far_->attend(); }
  CommitCell commit_cell(ReplicaId writer) const override { return of(writer).commit_cell(writer); }

  Code attach(ReplicaId target, const Grant& grant, Offset from) override {
    return of(target).attach(target, grant, from);
  }
  void detach(ReplicaId target) override { of(target).detach(target); }
  void fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) override;
  void fan_out_own(ReplicaSet targets, Offset at, size_t n) override;
  void write(ReplicaId target, Offset at, size_t n) override { of(target).write(target, at, n); }
  void complete_through(ReplicaSet targets, bool own, Offset end) override;
  size_t poll(std::span<Completion> out) override;
  bool read(ReplicaId target, Offset at, void* destination, size_t n) override {
    return of(target).read(target, at, destination, n);
  }
  TargetCell target_cell(ReplicaId target) const override { return of(target).target_cell(target); }
  // A far peer is not asked, because the poller would stand still until it answers.
  Standing standing_of(ReplicaId target) const override;
  uint64_t ask_standings(ReplicaSet targets) override;
  Standing standing_since(ReplicaId target, uint64_t round) const override;
  void write_commit_cell(ReplicaSet targets, const CommitCell& cell) override;

  std::byte* claim(Offset at, size_t n) override;
  void revoke_claims() override { near_->revoke_claims(); }

  std::string_view persists_by() const override { return near_->persists_by(); }
  // The counts of one name are summed.
  std::vector<std::pair<std::string_view, uint64_t>> counters() const override;

 private:
  Endpoint& of(ReplicaId peer) const { return far_peers_.has(peer) ? *far_ : *near_; }

  const std::unique_ptr<Endpoint> near_;
  const std::unique_ptr<Endpoint> far_;
  ReplicaSet far_peers_;
  const Endpoint* granting_ = nullptr;  // the part that has given a grant since the last revocation
};

// The same for the heartbeats of a node. Both parts outlive this object.
class MixedHeartbeats final : public Heartbeats {
 public:
  MixedHeartbeats(Heartbeats& near, Heartbeats& far, ReplicaSet far_peers)
      : near_(near), far_(far), far_peers_(far_peers) {}

  std::vector<std::byte> introduction(ReplicaId peer, uint64_t now_ns) override {
    return of(peer).introduction(peer, now_ns);
  }
  Code meet(ReplicaId peer, std::span<const std::byte> introduction) override {
    return of(peer).meet(peer, introduction);
  }
  Result<void> set_peers(const Reach& reach) override;
  void beat() override {
    near_.beat();
    far_.beat();
  }
  Beat read(ReplicaId peer) const override { return of(peer).read(peer); }
  std::optional<WakeWord> death_notice(ReplicaId peer) const override {
    return of(peer).death_notice(peer);
  }

 private:
  Heartbeats& of(ReplicaId peer) const { return far_peers_.load().has(peer) ? far_ : near_; }

  Heartbeats& near_;
  Heartbeats& far_;
  std::atomic<ReplicaSet> far_peers_;
};

}  // namespace caisson::transport
