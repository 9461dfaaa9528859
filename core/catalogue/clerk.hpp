// SPDX-License-Identifier: BSD-3-Clause
// The part of a node that takes the requests of clients, proposes them, and tells its peers how far
// it is. The running voter with the lowest id also proposes the steps that follow by themselves, so
// a change goes on when its client or any node dies. It has no thread and no clock.
#pragma once

#include <list>

#include "core/catalogue/agreement.hpp"

namespace caisson::catalogue {

class Clerk {
 public:
  struct Surroundings {
    uint64_t now_ms = 0;
    uint64_t wall_s = 0;
    ReplicaSet linked;       // the peers whose control link is up
    ReplicaSet differing{};  // those that the links refuse for their settings
  };
  static constexpr uint64_t kRest = UINT64_MAX;

  Clerk(Host& host, Record record, bool saved)
      : host_(host), self_(record.replica), agreement_(host, std::move(record), saved) {}

  const Agreement& agreement() const { return agreement_; }
  // The caller has the right to change the catalogue. A request ends unless it is repeated.
  void request(const Request& request, const config::Holder& caller, uint64_t now_ms);
  std::map<uint64_t, Answer> answers() const;  // by request
  void take(ReplicaId from, Message said, uint64_t now_ms);
  void set_progress(const Progress& progress);
  // Returns the pause in ms until the next call, unless one of those above comes first.
  uint64_t poll(const Surroundings& around);

  // As of the last poll().
  bool has_quorum() const { return has_quorum_; }
  ReplicaSet running_nodes() const { return running(presences_); }
  ReplicaSet forked() const;  // they have another catalogue under the same version

 private:
  struct Ticket {
    Request request;
    config::Holder caller;
    uint64_t arrived_ms = 0;
    uint64_t asked_ms = 0;
    bool offered = false;  // it may be agreed on although this node has given it up
    uint64_t log = 0;      // from its receipt
    Answer answer{};
    bool waits() const { return answer.verdict.code == Code::not_yet; }
  };

  const Catalogue& catalogue() const { return agreement_.catalogue(); }
  Message presence() const;
  void look_around();
  void tell(ReplicaSet to, bool with_catalogue);
  void end_round();
  void follow(Ticket& ticket);
  Result<Catalogue> first_catalogue(const Ticket& ticket) const;
  Result<Catalogue> proposal_for(const Ticket& ticket) const;
  bool propose_step();
  void propose_request();
  void propose(Catalogue next, bool reopening);

  Host& host_;
  const ReplicaId self_;
  Agreement agreement_;
  Surroundings around_;
  Progress progress_;
  Presences presences_;
  std::map<ReplicaId, uint64_t> heard_ms_;
  bool has_quorum_ = false;
  uint64_t quorum_ms_ = 0;   // since when has_quorum_ has its value
  uint64_t accepts_ms_ = 0;  // when this node last had no accepted proposal
  std::list<Ticket> tickets_;
  std::optional<uint64_t> round_for_;  // the request of this node's round; 0: a step
  uint64_t round_version_ = 0;         // that it began with
  uint64_t quiet_until_ms_ = 0;        // after a rival's round
  uint64_t tell_ms_ = 0;
  ReplicaSet owed_;  // these peers need a presence now
  Message told_;
};

}  // namespace caisson::catalogue
