// SPDX-License-Identifier: BSD-3-Clause
// Replica 1 of a log, without its peers. The test writes their messages and entries by hand, so
// they can say what no sound node would.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <vector>

#include "core/replication/history.hpp"
#include "core/replication/replica.hpp"
#include "tests/core/log_fixture.hpp"
#include "tests/simulator/memory/shadow_region.hpp"

namespace caisson::replication {

// Stores to the own ring, and reports every copy as persisted while `completes` is set.
class FabricByHand final : public transport::Endpoint {
 public:
  explicit FabricByHand(pmem::Region& region) : region_(region) {}

  bool completes = true;
  transport::CommitCell cell;

  Code revoke_all() override { return Code::ok; }
  Result<transport::Grant> grant(ReplicaId, Term term) override {
    return transport::Grant{term, 1, {}};
  }
  void publish(const transport::TargetCell&) override {}
  void publish_promise(Term, uint64_t) override {}
  transport::CommitCell commit_cell(ReplicaId) const override { return cell; }
  Code attach(ReplicaId, const transport::Grant&, Offset) override { return Code::ok; }
  void detach(ReplicaId target) override { handed_.erase(target.value); }
  void fan_out(ReplicaSet, Offset at, const void* source, size_t n) override {
    region_.store_ring(at, source, n);
  }
  void fan_out_own(ReplicaSet, Offset at, size_t n) override { region_.adopt_ring(at, n); }
  void write(ReplicaId, Offset, size_t) override {}
  void complete_through(ReplicaSet targets, bool own, Offset end) override {
    if (own) targets.add(ReplicaId{1});
    for_each(targets, [&](ReplicaId id) { handed_[id.value] = end; });
  }
  size_t poll(std::span<transport::Completion> out) override {
    if (!completes) return 0;
    size_t count = 0;
    for (const auto& [id, end] : handed_) out[count++] = {ReplicaId{id}, Code::ok, end, end};
    handed_.clear();
    return count;
  }
  bool read(ReplicaId, Offset, void*, size_t) override { return false; }
  transport::TargetCell target_cell(ReplicaId) const override { return {}; }
  transport::Standing standing_of(ReplicaId) const override { return {}; }
  void write_commit_cell(ReplicaSet, const transport::CommitCell&) override {}
  std::byte* claim(Offset, size_t) override { return nullptr; }
  void revoke_claims() override {}

 private:
  pmem::Region& region_;
  std::map<uint8_t, Offset> handed_;
};

class LoneReplica final : control::Outbox, transport::Heartbeats {
 public:
  static constexpr uint64_t kRingBytes = uint64_t{256} << 10;
  static constexpr uint64_t kNonce = 77;
  static constexpr Term kFirstTerm{256 + 2};  // of replica 2

  pmem::ShadowRegion region{{kRingBytes, 4096, uint64_t{64} << 10}};
  FabricByHand fabric{region};
  ReplicaOptions options;

  explicit LoneReplica(ReplicaSet voters = {0b1110}) {
    options.identity = log::test_identity();
    options.self = ReplicaId{1};
    options.peers = voters;
    options.entry_bytes_max = 1024;
    options.outstanding_max = 64;
    EXPECT_EQ(create_replica(region, options.identity, options.self, voters), Code::ok);
  }

  Replica* operator->() const { return replica_.get(); }

  // Starts a process, after the one before has died.
  Code start() {
    replica_.reset();
    auto opened = Replica::open(options, region, fabric, detector_, *this, now_ns_);
    if (!opened) return opened.error().code;
    replica_ = std::move(*opened);
    return Code::ok;
  }
  void turn(uint64_t after_ns = 100'000) { replica_->poll(now_ns_ += after_ns); }
  void hear(uint8_t from, const control::Message& message) {
    replica_->on_message(ReplicaId{from}, message, now_ns_);
  }
  template <class M>
  M last_sent() const {
    for (size_t i = sent_.size(); i-- > 0;) {
      if (const M* const message = std::get_if<M>(&sent_[i])) return *message;
    }
    ADD_FAILURE() << "no such message was sent";
    return {};
  }

  // The owner of `term` seals this replica.
  control::SealReply seal(Term term) {
    hear(static_cast<uint8_t>(term.value), control::Seal{term, kNonce, View{1}, Term{}});
    return last_sent<control::SealReply>();
  }
  // The owner of `term` gets the grant for the ring after the tail.
  void follow(Term term) {
    const control::SealReply reply = seal(term);
    hear(static_cast<uint8_t>(term.value),
         control::GrantRequest{term, kNonce, reply.answer, reply.tail});
    EXPECT_EQ(last_sent<control::GrantReply>().code, Code::ok);
  }
  // An entry arrives after the tail. Returns the offset of its header.
  Offset receive(const log::EntrySpec& entry) {
    const log::Cursor tail = replica_->log().tail();
    const log::Cursor next = leaders_ring_.append(tail, entry);
    region.remote_store(tail.end, leaders_ring_.ring().at(tail.end), next.end - tail.end);
    turn(1'000);
    EXPECT_EQ(replica_->log().tail(), next);
    return tail.end;
  }

  // The leader of kFirstTerm hands over, so this replica seals the others.
  void stand() { hear(2, control::Succeed{kFirstTerm}); }
  // The answer of a peer that has the same log as this replica.
  control::SealReply answer(uint64_t number = 1) const {
    const auto seal = last_sent<control::Seal>();
    History history = history_of(replica_->log());
    control::SealReply reply;
    reply.term = reply.promised = seal.term;
    reply.nonce = seal.nonce;
    reply.code = Code::ok;
    reply.answer = number;
    reply.incarnation = Incarnation{1};
    reply.persistence = Persistence::adr;
    reply.tail = history.tail;
    reply.trim = history.trim;
    reply.epochs = std::move(history.epochs);
    reply.view = replica_->log().views().back();
    reply.grant = transport::Grant{seal.term, 1, {}};
    reply.formats = {seal.formats.level, seal.formats.level};  // so that no rise seals it again
    return reply;
  }
  PeerStatus peer(uint8_t id) const {
    std::vector<PeerStatus> all(kReplicaIdMax);
    all.resize(replica_->peers(all));
    for (const PeerStatus& each : all) {
      if (each.id.value == id) return each;
    }
    ADD_FAILURE() << "the replica leads no such follower";
    return {};
  }

 private:
  void send(ReplicaId, const control::Message& message) override { sent_.push_back(message); }
  void beat() override {}
  transport::Beat read(ReplicaId) const override { return {}; }

  control::FailureDetector detector_{{}, *this, {}};  // never polled, so it suspects nobody
  log::MirroredRing leaders_ring_{kRingBytes};
  std::vector<control::Message> sent_;
  std::unique_ptr<Replica> replica_;
  uint64_t now_ns_ = 1'000'000;
};

}  // namespace caisson::replication
