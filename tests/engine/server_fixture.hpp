// SPDX-License-Identifier: BSD-3-Clause
// A cluster whose nodes serve clients, and connections that speak to them in their own words.
#pragma once

#include <map>

#include "core/client/client_protocol.hpp"
#include "core/server/node_server.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/links/client_connection.hpp"

namespace caisson::engine_test {

namespace protocol = client::protocol;
using std::chrono::milliseconds;

class Connection {
 public:
  Connection(const Cluster& cluster, int id)
      : Connection(cluster, cluster.options(id).listen_port, false) {}
  Connection(const Cluster& cluster, uint16_t port, bool at_mirror) {
    links::ClientConnectionOptions options;
    options.host = "127.0.0.1";
    options.port = port;
    options.at_mirror = at_mirror;
    options.cluster = cluster.options(1).cluster;
    options.tls = cluster.tls_of_client();
    auto connection = links::ClientConnection::connect(options);
    EXPECT_TRUE(connection) << connection.error().message;
    if (connection) connection_ = std::move(*connection);
  }
  uint64_t send(protocol::RequestBody body) {
    EXPECT_EQ(connection_->send(protocol::encode(protocol::Request{++id_, std::move(body)})),
              Code::ok);
    return id_;
  }
  void send_raw(std::string bytes) { EXPECT_EQ(connection_->send(std::move(bytes)), Code::ok); }
  void send_as(uint64_t id, protocol::RequestBody body) {
    EXPECT_EQ(connection_->send(protocol::encode(protocol::Request{id, std::move(body)})),
              Code::ok);
  }
  std::optional<protocol::Reply> receive(
      milliseconds timeout = test::patient(milliseconds(60'000))) {
    while (const auto frame = connection_->receive(timeout)) {
      auto reply = protocol::decode_reply(std::as_bytes(std::span(*frame)));
      EXPECT_TRUE(reply) << reply.error().message;
      if (!reply) break;
      // A node sends this while a request arrives slowly.
      const bool sign_of_life =
          reply->id == 0 && std::holds_alternative<protocol::Done>(reply->body);
      if (!sign_of_life) return std::move(*reply);
    }
    return std::nullopt;
  }
  // The next reply, which must be a T.
  template <class T>
  T expect() {
    const auto reply = receive();
    if (!reply) {
      ADD_FAILURE() << "no reply";
      return {};
    }
    if (const auto* failed = std::get_if<protocol::Failed>(&reply->body);
        failed != nullptr && !std::is_same_v<T, protocol::Failed>) {
      ADD_FAILURE() << name(failed->code) << ": " << failed->message;
      return {};
    }
    const T* const body = std::get_if<T>(&reply->body);
    if (body == nullptr) {
      ADD_FAILURE() << "another kind of reply: " << reply->body.index();
      return {};
    }
    return *body;
  }
  template <class T>
  T ask(protocol::RequestBody body) {
    send(std::move(body));
    return expect<T>();
  }

 private:
  std::unique_ptr<links::ClientConnection> connection_;
  uint64_t id_ = 0;
};

class ServerFixture : public testing::Test {
 protected:
  void SetUp() override {
    cluster = std::make_unique<Cluster>();
    cluster->start();
    if (HasFatalFailure()) return;
    for (int id = 1; id <= 3; ++id) serve(id);
    leader = cluster->leader();
    ASSERT_NE(leader, 0);
  }
  void TearDown() override {
    for (auto& server : servers) server.reset();
  }
  void serve(int id) {
    auto server = server::NodeServer::start(cluster->engine(id));
    ASSERT_TRUE(server) << server.error().message;
    servers[static_cast<size_t>(id - 1)] = std::move(*server);
  }
  protocol::Append append(uint32_t incarnation, uint64_t first,
                          const std::vector<std::string>& payloads) {
    protocol::Append request;
    request.log = 1;
    request.client = 77;
    request.incarnation = incarnation;
    request.first_sequence = first;
    for (const std::string& payload : payloads) {
      request.lengths.push_back(static_cast<uint32_t>(payload.size()));
      request.packed += payload;
    }
    return request;
  }
  // Outcomes by sequence of `count` entries.
  std::map<uint64_t, protocol::AppendOutcome> outcomes(Connection& connection, size_t count) {
    std::map<uint64_t, protocol::AppendOutcome> found;
    while (found.size() < count && !HasFailure()) {
      for (const auto& outcome : connection.expect<protocol::AppendResult>().outcomes) {
        EXPECT_TRUE(found.emplace(outcome.sequence, outcome).second)
            << outcome.sequence << " told twice";
      }
    }
    return found;
  }
  std::unique_ptr<Cluster> cluster;
  std::array<std::unique_ptr<server::NodeServer>, 3> servers;
  int leader = 0;
};

}  // namespace caisson::engine_test
