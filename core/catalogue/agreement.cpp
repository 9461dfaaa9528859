// SPDX-License-Identifier: BSD-3-Clause
#include "core/catalogue/agreement.hpp"

#include <algorithm>

namespace caisson::catalogue {

namespace {

constexpr uint64_t kRepeatMs = 500;
constexpr uint64_t kObjectionsWithinMs = 2'000;
// The low bits of a ballot are random, because a node may have forgotten its earlier ones.
constexpr int kRandomBits = 40;

}  // namespace

ReplicaSet Agreement::voters() const {
  return catalogue().version != 0 ? catalogue().nodes_that_are(Part::voter)
                                  : host_.draft().nodes_that_are(Part::voter);
}

Message Agreement::message(Message::Kind kind) const {
  return {kind, record_.id, catalogue().version, catalogue().stamp, voters()};
}

// Before the first version, a node that has lost its files knows no view, and so no voters.
bool Agreement::counts(ReplicaId from, const Message& said) const {
  if (!said.sender_can_save()) return false;
  if (catalogue().version == 0) return said.voters == voters();
  const Node* const node = catalogue().node(from);
  return node != nullptr && node->record_id == said.record_id;
}

void Agreement::propose(Catalogue next, bool reopens, ReplicaSet asked, uint64_t now_ms) {
  Message question = message(Message::Kind::prepare);
  const uint64_t rank = (std::max(highest_ballot_, record_.promised) >> kRandomBits) + 1;
  question.ballot = highest_ballot_ = rank << kRandomBits | host_.random() >> (64 - kRandomBits);
  next.version = catalogue().version + 1;
  next.stamp = question.ballot;
  question.value = std::move(next);
  question.reopens = reopens;
  offered_ = false;
  round_ = Round{std::move(question), asked, now_ms};
  poll(now_ms);
}

void Agreement::learn(Catalogue agreed) {
  if (agreed.version <= catalogue().version) return;
  record_ = {record_.replica, record_.id, std::move(agreed)};
  round_.reset();
  highest_ballot_ = 0;
  saved_ = host_.save(record_);
}

// No vote leaves before it is durable.
std::optional<Message> Agreement::answer(const Message& question) {
  if (!question.value || question.value->version != catalogue().version + 1) return std::nullopt;
  const bool prepares = question.kind == Message::Kind::prepare;
  if (question.ballot > record_.promised) {
    record_.promised = question.ballot;
    saved_ = false;
  }
  if (!prepares && question.ballot == record_.promised && question.ballot != record_.accepted_in) {
    record_.accepted_in = question.ballot;
    record_.accepted = question.value;
    saved_ = false;
  }
  Message reply = message(prepares ? Message::Kind::promise : Message::Kind::accepted);
  reply.ballot = question.ballot;
  reply.promised = save() ? record_.promised : 0;
  if (prepares) {
    reply.accepted_in = record_.accepted_in;
    reply.value = record_.accepted;
    reply.objection = host_.object_to(*question.value, question.reopens);
  }
  return reply;
}

void Agreement::count(Round& round, ReplicaId from, const Message& said) {
  const bool prepares = round.question.kind == Message::Kind::prepare;
  if (said.ballot != round.question.ballot || prepares != (said.kind == Message::Kind::promise))
    return;
  highest_ballot_ = std::max(highest_ballot_, said.promised);
  round.answered.add(from);
  if (said.objection.code != Code::ok && round.asked.has(from)) round.objection = said.objection;
  if (said.promised == said.ballot && counts(from, said)) round.votes.add(from);
  if (said.accepted_in > round.earlier_ballot) {
    round.earlier_ballot = said.accepted_in;
    round.earlier = said.value;
  }
}

void Agreement::take(ReplicaId from, const Message& said) {
  if (said.version != catalogue().version || said.stamp != catalogue().stamp) return;
  if (said.kind == Message::Kind::prepare || said.kind == Message::Kind::accept) {
    if (const auto reply = answer(said)) host_.send(just(from), *reply);
  } else if (round_) {
    count(*round_, from, said);
  }
}

void Agreement::ask(Round& round, uint64_t now_ms) {
  round.repeat_ms = now_ms + kRepeatMs;
  const ReplicaSet silent = (round.question.voters - round.votes) | (round.asked - round.answered);
  host_.send(silent - just(record_.replica), round.question);
  if (!silent.has(record_.replica)) return;
  if (const auto reply = answer(round.question)) count(round, record_.replica, *reply);
}

void Agreement::poll(uint64_t now_ms) {
  if (!round_) return;
  Round& round = *round_;
  Message& question = round.question;
  if (now_ms >= round.repeat_ms) ask(round, now_ms);
  if (highest_ballot_ > question.ballot) return give_up();
  if (!is_majority(round.votes, question.voters) || !question.value) return;
  if (question.kind == Message::Kind::accept) return learn(std::move(*question.value));
  if (round.earlier) {
    question.value = std::move(round.earlier);
  } else if (round.objection.code != Code::ok) {
    objection_ = round.objection;
    return give_up();
  } else if (!(round.asked - round.answered).empty() &&
             now_ms < round.began_ms + kObjectionsWithinMs) {
    return;
  }
  question.kind = Message::Kind::accept;
  offered_ = true;
  round_ = Round{std::move(question), {}};
  poll(now_ms);
}

}  // namespace caisson::catalogue
