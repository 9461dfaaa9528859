// SPDX-License-Identifier: BSD-3-Clause
// The fabric for networks without RDMA. A writer sends pieces of its ring as frames. The target's
// poller checks the grant, stores them, persists them, and only then answers (R54). The same thread
// revokes grants, so no store is under way during a revocation (R19).
//
// Thread: the poller's, which also has to call Dispatcher::serve() in every turn. Only read() and
// standing_of() wait for a peer. Appends allocate nothing.
#pragma once

#include <memory>
#include <optional>

#include "transport/count.hpp"
#include "transport/fabric.hpp"
#include "transport/message/connection.hpp"
#include "transport/message/own_ring.hpp"
#include "transport/message/receive_window.hpp"
#include "transport/message/send_flow.hpp"
#include "transport/persist_steps.hpp"
#include "transport/target_store.hpp"

namespace caisson::transport::message {

class MessageEndpoint : public Endpoint, private Channel {
 public:
  MessageEndpoint(Dispatcher& dispatcher, std::unique_ptr<OwnRing> ring,
                  const MessageOptions& options);
  ~MessageEndpoint() override;
  MessageEndpoint(const MessageEndpoint&) = delete;
  MessageEndpoint& operator=(const MessageEndpoint&) = delete;
  // Comes before all other calls. Codes of Connection::open().
  Result<void> open();
  // No frame of a peer is stored or answered any more.
  void close() { dispatcher_.remove(channel_); }

  std::vector<std::byte> introduction(ReplicaId peer, uint64_t now_ns) override;
  Code meet(ReplicaId peer, Bytes introduction) override;
  Result<void> set_peers(const Reach& reach) override;

  Code revoke_all() override;
  Result<Grant> grant(ReplicaId writer, Term term) override;
  void publish(const TargetCell& cell) override;
  void publish_promise(Term promised, uint64_t birth) override;
  uint32_t attend() override;
  CommitCell commit_cell(ReplicaId writer) const override;

  Code attach(ReplicaId target, const Grant& grant, Offset from) override;
  void detach(ReplicaId target) override;
  void fan_out(ReplicaSet targets, Offset at, const void* source, size_t n) override;
  void fan_out_own(ReplicaSet targets, Offset at, size_t n) override;
  void note_stored(Offset end) override { stored_end_ = std::max(stored_end_, end); }
  void write(ReplicaId, Offset, size_t) override {}  // complete_through() sends the bytes
  void complete_through(ReplicaSet targets, bool own, Offset end) override;
  size_t poll(std::span<Completion> out) override;
  bool read(ReplicaId target, Offset at, void* destination, size_t n) override;
  TargetCell target_cell(ReplicaId target) const override;
  Standing standing_of(ReplicaId target) const override;
  uint64_t ask_standings(ReplicaSet targets) override;
  Standing standing_since(ReplicaId target, uint64_t round) const override;
  void write_commit_cell(ReplicaSet targets, const CommitCell& cell) override;

  std::byte* claim(Offset at, size_t n) override;
  void revoke_claims() override { ring_->revoke_claims(); }

  void on_news(const std::function<void()>& wake) override { wake_ = wake; }
  uint64_t pause_ns() override;

  std::string_view persists_by() const override { return kTargetStore; }
  std::vector<std::pair<std::string_view, uint64_t>> counters() const override;

 private:
  // Our use of a peer's grant.
  struct Outgoing {
    uint64_t generation;
    uint64_t attachment;
    Offset reported;
    std::unique_ptr<SendFlow> flow;
    CommitPart commit{};
    bool fenced = false;
    uint64_t asked_in = 0;  // the number of the connection in which we have asked for its cell
  };
  // Our knowledge of one instance of a peer.
  struct Heard {
    TargetCell cell;
    uint64_t cell_number = 0;  // of the frame that brought the cell
    uint64_t ask_at_ns = 0;
    uint64_t question_number = 0;  // of its newest question; older ones get no answer
    bool silent = false;           // it has left a question unanswered, and sent no cell since
    StandingPart standing{};       // its answer to the question with the nonce `answered`
    uint64_t answered = 0;
  };
  struct Peer {
    Peer(Dispatcher& dispatcher, const MessageOptions& options, ReplicaId id)
        : connection(dispatcher, options, id) {}
    Connection connection;
    Heard heard;
    Authenticator write_key;
    std::unique_ptr<Outgoing> out;
  };
  // The writes that have arrived.
  struct Arrived {
    ReceiveWindow window;
    uint64_t newest_number = 0;
    Offset end;  // of the furthest one
  };
  // The open grant of our ring.
  struct Incoming {
    Peer* writer = nullptr;   // null: no grant is open
    uint64_t attachment = 0;  // the only one that may use the grant; 0: none has yet
    Arrived arrived;
    bool owes_answer = false;
    bool more_follows = false;  // the newest write has filled its frame
    uint64_t gathers_until_ns = 0;
    uint64_t gathered_bytes = 0;
    PersistSteps<Arrived> steps;
    Offset answered_end;  // of the furthest write that an answer has named
    CommitCell commit;
    uint64_t commit_number = 0;
  };
  // The question for which the poller waits.
  struct Question {
    const Peer* peer = nullptr;
    Kind answer = Kind::standing;
    uint64_t nonce = 0;
    uint32_t wanted = 0;  // one bit for each frame of the answer that is missing
    Offset at;
    std::span<std::byte> into;
  };

  Peer* peer_of(ReplicaId id) const {
    return id.value <= kReplicaIdMax ? peers_[id.value].get() : nullptr;
  }
  Bytes ring_at(Offset at, size_t n) const {
    return {ring_data_ + (at.value & (ring_bytes_ - 1)), n};
  }
  bool take(const Frame& frame) override;
  void wake() override { wake_(); }
  bool genuine(Peer& peer, Authenticator& key, const Frame& frame);

  // message_target.cpp
  bool take_write(Peer& peer, const Frame& frame);
  void tell_revoked(Peer& peer);
  void end_burst() override;
  bool answer_persisted();
  bool answer(Peer& peer, const Frame& question);
  void send_standing(Peer& peer, uint64_t nonce);
  void tell_cell();

  // message_writes.cpp
  void send_writes(Peer& peer);
  bool take_persisted(Peer& peer, const Frame& frame);
  static void fence(Peer& peer, Count& reason);

  // message_reads.cpp
  bool ask(Peer& peer, Kind kind, Offset at, std::span<std::byte> into) const;
  void ask_in_passing(Peer& peer) const;
  bool take_answer(Peer& peer, const Frame& frame);
  void take_cell(Peer& peer, const TargetCellWords& cell, uint64_t number);

  Dispatcher& dispatcher_;
  MessageOptions options_;
  const std::unique_ptr<OwnRing> ring_;
  pmem::Region& region_;
  const std::byte* const ring_data_;
  const uint64_t ring_bytes_;
  const uint32_t channel_;
  std::array<std::unique_ptr<Peer>, kReplicaIdMax + 1> peers_;
  std::function<void()> wake_ = [] {};

  // As target.
  Incoming in_;
  Authenticator grant_key_;
  uint64_t generation_ = 0;  // of the newest grant
  bool revoked_once_ = false;
  StandingPart standing_{};
  Peer* last_writer_ = nullptr;  // also after its grant, so that it learns of a later term
  uint64_t tell_at_ns_ = 0;      // when it gets our changed cell; 0: it has the cell
  TargetCell told_;

  // As initiator.
  ReplicaSet attached_;
  uint64_t attachments_ = 0;
  Offset stored_end_;  // of our own stores and claims in this term
  PersistSteps<Offset> own_steps_;
  mutable Question question_;
  mutable uint64_t nonce_ = 0;      // of the newest question
  mutable ReplicaSet once_silent_;  // attend() asks these peers while they are silent

  struct Counts {
    Count writes, repeated, forged, revoked, unreachable, broken, reads_late, sessions;
  };
  mutable Counts counts_;
};

}  // namespace caisson::transport::message
