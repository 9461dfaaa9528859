// SPDX-License-Identifier: BSD-3-Clause
// Control messages, and clients.
#include <array>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "core/client/client_protocol.hpp"
#include "core/control/batch_format.hpp"
#include "core/control/state_format.hpp"
#include "core/control/wire.hpp"
#include "tests/fault_points/board.hpp"
#include "tests/fault_points/points_hooks.hpp"

namespace caisson::points {

namespace {

using links::ClientChannel;
using links::ClientHandler;

// By index of control::Message.
constexpr std::array kSent{at("send.pre_seal"),   at("send.pre_seal_reply"), at("send.seal"),
                           at("send.seal_reply"), at("send.grant_request"),  at("send.grant_reply"),
                           at("send.hello"),      at("send.fenced"),         at("send.rebase"),
                           at("send.succeed"),    at("send.read_request"),   at("send.read_reply")};
constexpr std::array kReceived{
    at("received.pre_seal"),   at("received.pre_seal_reply"), at("received.seal"),
    at("received.seal_reply"), at("received.grant_request"),  at("received.grant_reply"),
    at("received.hello"),      at("received.fenced"),         at("received.rebase"),
    at("received.succeed"),    at("received.read_request"),   at("received.read_reply")};
// The last two messages have no point, because no script has an archive or a far standby.
static_assert(kSent.size() + 2 == std::variant_size_v<control::Message>);
static_assert(kReceived.size() == kSent.size());
// A message need not be a literal type, so a variant of tags gives its index.
template <class... Each>
std::variant<std::type_identity<Each>...> tags_of(const std::variant<Each...>&);
template <class Message>
constexpr size_t kIndexOf =
    decltype(tags_of(std::declval<control::Message>()))(std::type_identity<Message>{}).index();
static_assert(kSent[kIndexOf<control::SealReply>] == at("send.seal_reply"));
static_assert(kSent[kIndexOf<control::Fenced>] == at("send.fenced"));
static_assert(kReceived[kIndexOf<control::ReadReply>] == at("received.read_reply"));

class PointsOutbox final : public control::Outbox {
 public:
  explicit PointsOutbox(std::unique_ptr<control::Outbox> under) : under_(std::move(under)) {}
  void send(ReplicaId to, const control::Message& message) override {
    if (message.index() >= kSent.size() || !pass(kSent[message.index()])) under_->send(to, message);
  }

 private:
  std::unique_ptr<control::Outbox> under_;
};

// True: the frame is to be lost.
bool pass_message(std::span<const std::byte> bytes) {
  const auto envelope = control::decode(bytes);
  return envelope && envelope->message.index() < kReceived.size() &&
         pass(kReceived[envelope->message.index()]);
}

bool pass_frame(const std::string& frame) {
  const auto bytes = std::as_bytes(std::span(frame));
  if (control::is_state_frame(bytes)) return false;
  if (!control::is_batch_frame(bytes)) return pass_message(bytes);
  const auto messages = control::decode_batch(bytes);
  bool lost = false;
  if (messages) {
    for (const auto message : *messages) lost = pass_message(message) || lost;
  }
  return lost;
}

// ---- Clients ----

class PointsChannel final : public ClientChannel {
 public:
  explicit PointsChannel(std::shared_ptr<ClientChannel> under) : under_(std::move(under)) {}
  Code send(std::string frame) override {
    const auto reply = client::protocol::decode_reply(std::as_bytes(std::span(frame)));
    const bool appended =
        reply && std::holds_alternative<client::protocol::AppendResult>(reply->body);
    if (pass(appended ? at("client.reply.append") : at("client.reply.read"))) {
      under_->close();
      return Code::closed;
    }
    return under_->send(std::move(frame));
  }
  size_t queued_bytes() const override { return under_->queued_bytes(); }
  bool of_node() const override { return under_->of_node(); }
  config::Holder holder() const override { return under_->holder(); }
  void pause_reading(bool paused) override { under_->pause_reading(paused); }
  void close() override { under_->close(); }

 private:
  const std::shared_ptr<ClientChannel> under_;
};

class PointsClient final : public ClientHandler {
 public:
  PointsClient(std::shared_ptr<ClientHandler> under, std::shared_ptr<ClientChannel> channel)
      : under_(std::move(under)), channel_(std::move(channel)) {}
  void on_frame(std::string_view frame) override {
    const auto request = client::protocol::decode_request(std::as_bytes(std::span(frame)));
    const bool appends = request && std::holds_alternative<client::protocol::Append>(request->body);
    if (pass(appends ? at("client.request.append") : at("client.request.read"))) {
      return channel_->close();
    }
    under_->on_frame(frame);
  }
  void on_drained() override { under_->on_drained(); }
  void on_closed(const Error& why) override { under_->on_closed(why); }

 private:
  const std::shared_ptr<ClientHandler> under_;
  const std::shared_ptr<ClientChannel> channel_;
};

// ---- Messages that arrive ----

class PointsByLinks final : public links::LinksHandler {
 public:
  explicit PointsByLinks(links::LinksHandler& to) : to_(to) {}
  void on_frame(ReplicaId from, std::string frame) override {
    if (!pass_frame(frame)) to_.on_frame(from, std::move(frame));
  }
  void on_link(ReplicaId peer, bool up) override { to_.on_link(peer, up); }
  void on_link_key(ReplicaId peer, links::LinkHalf half, const links::LinkKey* key) override {
    to_.on_link_key(peer, half, key);
  }
  std::shared_ptr<ClientHandler> on_client(const std::string& name,
                                           std::shared_ptr<ClientChannel> channel) override {
    if (pass(at("client.connected"))) return nullptr;
    const auto between = std::make_shared<PointsChannel>(std::move(channel));
    auto handler = to_.on_client(name, between);
    if (handler == nullptr) return nullptr;
    return std::make_shared<PointsClient>(std::move(handler), between);
  }
  void on_problem(const Error& error) override { to_.on_problem(error); }

 private:
  links::LinksHandler& to_;
};

class PointsByDirectMessages final : public engine::DirectMessageHandler {
 public:
  explicit PointsByDirectMessages(engine::DirectMessageHandler& to) : to_(to) {}
  void on_direct_message(ReplicaId from, const std::string& frame, engine::Poller& here,
                         uint64_t now_ns) override {
    if (!pass_frame(frame)) to_.on_direct_message(from, frame, here, now_ns);
  }

 private:
  engine::DirectMessageHandler& to_;
};

}  // namespace

std::unique_ptr<control::Outbox> PointsHooks::outbox(std::unique_ptr<control::Outbox> made) {
  return std::make_unique<PointsOutbox>(std::move(made));
}

links::LinksHandler& PointsHooks::arrivals(links::LinksHandler& to) {
  return *by_links_.emplace_back(std::make_unique<PointsByLinks>(to));
}

engine::DirectMessageHandler& PointsHooks::arrivals(engine::DirectMessageHandler& to) {
  return *by_direct_messages_.emplace_back(std::make_unique<PointsByDirectMessages>(to));
}

}  // namespace caisson::points
