// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/messages/router.hpp"

#include <utility>

#include "core/catalogue/catalogue_format.hpp"
#include "core/control/batch_format.hpp"
#include "core/control/introduction_format.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/reports/health_keeper.hpp"
#include "core/engine/state/state_courier.hpp"
#include "core/health/report_format.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

namespace {

// At most this many control messages of one log wait for its poller. More are dropped, as on a
// lossy link, because every exchange is retried by time.
constexpr uint32_t kFramesWaitingMax = 4096;

// No log has this number. It stands for the heartbeats, which nodes share beside their logs.
constexpr uint64_t kLogOfNode = 0;

// Sends the control messages of one log. Runs on its poller.
class LinkOutbox final : public control::Outbox {
 public:
  LinkOutbox(MessageBatcher& batcher, const LogIdentity& identity, ReplicaId self)
      : batcher_(batcher), identity_(identity), self_(self) {}
  void send(ReplicaId to, const control::Message& message) override {
    batcher_.send(to, control::encode({identity_, self_, to, message}),
                  std::holds_alternative<control::Seal>(message));
  }

 private:
  MessageBatcher& batcher_;
  const LogIdentity identity_;
  const ReplicaId self_;
};

}  // namespace

Router::Router(const EngineOptions& options, Fabric& fabric,
               const std::vector<std::unique_ptr<Poller>>& pollers, const LogTable& logs,
               StateCourier& courier, HealthKeeper& health, Steward& steward,
               Housekeeper& housekeeper)
    : options_(options),
      fabric_(fabric),
      pollers_(pollers),
      logs_(logs),
      courier_(courier),
      health_(health),
      steward_(steward),
      housekeeper_(housekeeper),
      direct_messages_(fabric.postbox()),
      node_exchange_(exchange_for(fabric.heartbeats(), kLogOfNode)) {
  for (const auto& poller : pollers) {
    poller->outgoing().set_carrier([this](ReplicaId to, std::string frame) {
      if (!direct_messages_.send(to, frame)) send_by_link(to, std::move(frame));
    });
  }
  pollers.front()->add(*node_exchange_);
  pollers.front()->serve(direct_messages_,
                         fault_hooks().arrivals(static_cast<DirectMessageHandler&>(*this)));
}

void Router::send_by_link(ReplicaId to, std::string frame) const {
  if (links::Links* const running = links()) running->send(to, std::move(frame));
}

std::unique_ptr<control::Outbox> Router::outbox_for(uint64_t log, Poller& poller) const {
  return fault_hooks().outbox(std::make_unique<LinkOutbox>(
      poller.outgoing(), LogIdentity{options_.cluster, log}, options_.replica));
}

std::unique_ptr<EndpointExchange> Router::exchange_for(transport::Introducible& part,
                                                       uint64_t log) const {
  return std::make_unique<EndpointExchange>(
      part, LogIdentity{options_.cluster, log}, options_.replica, others_of(options_),
      [this](ReplicaId to, std::string frame) { send_by_link(to, std::move(frame)); });
}

// With a catalogue, logs come and go, and not on all nodes at once.
void Router::note_stray(ReplicaId from) {
  if (!steward_.has_catalogue()) housekeeper_.problem({Code::wrong_cluster, stray_message(from)});
}

SharedLog Router::addressee(ReplicaId from, const control::Envelope& envelope) const {
  if (envelope.from != from || envelope.to != options_.replica ||
      envelope.log.cluster != options_.cluster) {
    return nullptr;
  }
  return logs_.find(envelope.log.log);
}

void Router::on_direct_message(ReplicaId from, const std::string& frame, Poller& here,
                               uint64_t now_ns) {
  const auto bytes = std::as_bytes(std::span(frame));
  if (!control::is_batch_frame(bytes)) return take_direct_message(from, bytes, here, now_ns);
  const auto messages = control::decode_batch(bytes);
  if (!messages) return take_direct_message(from, {}, here, now_ns);
  for (const auto message : *messages) take_direct_message(from, message, here, now_ns);
}

void Router::take_direct_message(ReplicaId from, std::span<const std::byte> message, Poller& here,
                                 uint64_t now_ns) {
  const auto envelope = control::decode(message);
  const SharedLog hosted = envelope ? addressee(from, *envelope) : nullptr;
  if (hosted == nullptr) {
    if (steward_.has_catalogue()) return;
    Event event;
    event.kind = Event::Kind::stray;
    event.replica = from;
    return here.events().put(event);
  }
  LogImpl* const log = &hosted->log;
  if (&log->poller() == &here) return log->on_message(from, envelope->message, now_ns);
  mail(*log, from, envelope->message);
}

void Router::mail(LogImpl& log, ReplicaId from, control::Message message) {
  if (log.messages_waiting.fetch_add(1, std::memory_order_relaxed) >= kFramesWaitingMax) {
    log.messages_waiting.fetch_sub(1, std::memory_order_relaxed);
    return;
  }
  log.poller().mailbox().post_function([&log, from, message = std::move(message),
                                        arrived_in = log.poller().mail_round()](uint64_t now_ns) {
    log.messages_waiting.fetch_sub(1, std::memory_order_relaxed);
    const bool seals_slowly = transport::traits_of(log.parts().fabric).adapter;
    if (seals_slowly && log.seal_echoes().is_echo(message, arrived_in, log.poller().mail_round()))
      return;
    log.on_message(from, message, now_ns);
    log.poller().beat_between_commands();
  });
}

void Router::on_frame(ReplicaId from, std::string frame) {
  if (control::is_state_frame(std::as_bytes(std::span(frame)))) {
    return courier_.on_frame(from, std::move(frame));
  }
  if (health::is_report_frame(frame)) return health_.on_frame(from, frame);
  if (catalogue::is_catalogue_frame(frame)) return steward_.on_frame(from, std::move(frame));
  if (archive::is_piece_frame(frame)) return take_piece(from, std::move(frame));
  const auto bytes = std::as_bytes(std::span(frame));
  if (control::is_introduction_frame(bytes)) return take_introduction(from, frame);
  if (!control::is_batch_frame(bytes)) return take(from, bytes);
  const auto messages = control::decode_batch(bytes);
  if (!messages) return housekeeper_.problem(messages.error());
  for (const auto message : *messages) take(from, message);
}

void Router::take(ReplicaId from, std::span<const std::byte> message) {
  auto envelope = control::decode(message);
  if (!envelope) return housekeeper_.problem(envelope.error());
  const SharedLog found = addressee(from, *envelope);
  if (found == nullptr) return note_stray(from);
  mail(found->log, from, std::move(envelope->message));
}

void Router::take_piece(ReplicaId from, std::string frame) {
  auto piece = archive::decode_piece(frame);
  if (!piece) return housekeeper_.problem(piece.error());
  const auto hosted = piece->log.cluster == options_.cluster ? logs_.find(piece->log.log) : nullptr;
  if (hosted != nullptr && hosted->log.parts().archivist != nullptr)
    return hosted->log.parts().archivist->on_frame(from, std::move(frame));
  if (std::exchange(piece->kind, archive::Piece::Kind::lack) == archive::Piece::Kind::ask)
    send_by_link(from, archive::encode(*piece));
}

void Router::take_introduction(ReplicaId from, const std::string& frame) {
  const auto said = control::decode_introduction(std::as_bytes(std::span(frame)));
  if (!said) return housekeeper_.problem(said.error());
  const auto hosted = logs_.find(said->log.log);
  const bool known = hosted != nullptr || said->log.log == kLogOfNode;
  if (!known || said->log.cluster != options_.cluster || said->from != from ||
      said->to != options_.replica) {
    return note_stray(from);
  }
  if (introductions_waiting_.fetch_add(1, std::memory_order_relaxed) >= kFramesWaitingMax) {
    introductions_waiting_.fetch_sub(1, std::memory_order_relaxed);
    return;
  }
  Poller& poller = hosted != nullptr ? hosted->log.poller() : *pollers_.front();
  poller.mailbox().post_function(
      [this, from, hosted, &poller,
       bytes =
           std::vector<std::byte>(said->introduction.begin(), said->introduction.end())](uint64_t) {
        introductions_waiting_.fetch_sub(1, std::memory_order_relaxed);
        if (hosted != nullptr && hosted->log.closed()) return;
        if (hosted != nullptr) hosted->log.call();
        Event event;
        event.kind = Event::Kind::stranger;
        event.replica = from;
        event.log = hosted != nullptr ? &hosted->log.options() : nullptr;
        EndpointExchange& exchange = hosted != nullptr ? *hosted->exchange : *node_exchange_;
        if (exchange.hear(from, bytes, event.code) && event.code != Code::ok &&
            (event.code != Code::not_found || !steward_.has_catalogue()))
          poller.events().put(event);
        if (hosted == nullptr && poller.agenda() != nullptr) exchange.tell(poller.now_ns());
      });
}

void Router::on_link_key(ReplicaId peer, links::LinkHalf half, const links::LinkKey* key) {
  direct_messages_.set_key(peer, half, key);
}

void Router::on_link(ReplicaId peer, bool up) {
  for (const auto& poller : pollers_) poller->on_link(peer, up);
  if (up) health_.on_link_up(peer);
  steward_.on_link();
}

std::shared_ptr<links::ClientHandler> Router::on_client(
    const std::string& name, std::shared_ptr<links::ClientChannel> channel) {
  const std::lock_guard lock(acceptor_mutex_);
  return acceptor_ == nullptr ? nullptr : acceptor_->on_client(name, std::move(channel));
}

void Router::set_client_acceptor(ClientAcceptor* acceptor) {
  const std::lock_guard lock(acceptor_mutex_);
  acceptor_ = acceptor;
}

void Router::tell_acceptor() {
  const std::lock_guard lock(acceptor_mutex_);
  if (acceptor_ != nullptr) acceptor_->on_change();
}

}  // namespace caisson::engine
