// SPDX-License-Identifier: BSD-3-Clause
// Agrees on the next version of the catalogue, by one instance of Paxos among the voters that the
// present version names. Any node may propose. It needs only the control links and one file, so it
// works alike on every fabric, and no log waits for it.
#pragma once

#include <utility>

#include "core/catalogue/messages.hpp"

namespace caisson::catalogue {

// The node around an Agreement.
class Host {
 public:
  virtual ~Host() = default;
  virtual void send(ReplicaSet to, const Message& message) = 0;  // it may be lost
  virtual bool save(const Record& record) = 0;                   // true: it is durable
  virtual uint64_t random() = 0;
  // The values of this node's file, with the parts that the views of its logs give to the nodes.
  virtual Catalogue draft() = 0;
  // Why this node could not carry out `next`.
  virtual Verdict object_to(const Catalogue& next, bool reopens) = 0;
};

class Agreement {
 public:
  // `saved`: false for a new record.
  Agreement(Host& host, Record record, bool saved)
      : host_(host), record_(std::move(record)), saved_(saved) {}

  const Record& record() const { return record_; }
  const Catalogue& catalogue() const { return record_.catalogue; }
  bool saved() const { return saved_; }
  bool save() { return saved_ = saved_ || host_.save(record_); }
  Message message(Message::Kind kind) const;  // with the fields about its sender
  // True if the vote of this sender counts for the next version.
  bool counts(ReplicaId from, const Message& said) const;
  ReplicaSet voters() const;

  // Begins a round. It ends once a version is agreed, which may be another one, with an objection
  // of one of `asked`, or when a rival is ahead.
  void propose(Catalogue next, bool reopens, ReplicaSet asked, uint64_t now_ms);
  bool proposes() const { return round_.has_value(); }
  // True if a node may have accepted the proposal of the last round, so that it may still win.
  bool has_offered() const { return offered_; }
  void give_up() { round_.reset(); }
  Verdict take_objection() { return std::exchange(objection_, {}); }

  void take(ReplicaId from, const Message& said);
  void learn(Catalogue agreed);
  void poll(uint64_t now_ms);

 private:
  struct Round {
    Message question;  // prepare, and then accept
    ReplicaSet asked;
    uint64_t began_ms = 0;
    uint64_t repeat_ms = 0;
    ReplicaSet answered{};
    ReplicaSet votes{};
    uint64_t earlier_ballot = 0;
    std::optional<Catalogue> earlier{};  // may have been agreed on already
    Verdict objection{};
  };

  std::optional<Message> answer(const Message& question);
  void count(Round& round, ReplicaId from, const Message& said);
  void ask(Round& round, uint64_t now_ms);

  Host& host_;
  Record record_;
  bool saved_;
  uint64_t highest_ballot_ = 0;  // that any node has promised
  std::optional<Round> round_;
  bool offered_ = false;
  Verdict objection_;
};

}  // namespace caisson::catalogue
