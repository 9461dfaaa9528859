// SPDX-License-Identifier: BSD-3-Clause
// Clients: pipelining, deadlines, back-pressure in both directions, and errors that say what to do.
#include "tests/links/client_connection.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <asio.hpp>
#include <atomic>
#include <future>
#include <thread>

#include "core/links/greeting.hpp"
#include "core/links/tls_session.hpp"
#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

using links::ClientConnection;
using links::Identity;
using std::chrono::milliseconds;

class ClientTest : public LinksTest {
 protected:
  void SetUp() override {
    options_ = node_options(one_);
    node_ = start(options_, told_);
    ASSERT_NE(node_, nullptr);
  }

  std::unique_ptr<ClientConnection> connect(const std::string& name = "ops") {
    auto connection = ClientConnection::connect(client_options(node_->port(), name));
    EXPECT_TRUE(connection.has_value()) << connection.error().message;
    return connection ? std::move(*connection) : nullptr;
  }

  // A connection that has sent nothing would become a spare.
  std::unique_ptr<ClientConnection> connect_and_use() {
    auto connection = connect();
    if (connection) use(*connection);
    return connection;
  }
  static void use(ClientConnection& connection) {
    EXPECT_EQ(connection.send("a request"), Code::ok);
    EXPECT_EQ(connection.flush(0, kPatience), Code::ok);
  }
  static bool is_ended_at_its_use(ClientConnection& connection) {
    EXPECT_EQ(connection.receive(milliseconds(1)).error().code, Code::timed_out);
    (void)connection.send("a request");  // it may see the end already
    return connection.receive(kPatience).error().code == Code::closed;
  }
  bool comes_to_count(uint64_t clients) {
    const auto until = std::chrono::steady_clock::now() + kPatience;
    while (node_->clients().connected != clients && std::chrono::steady_clock::now() < until)
      std::this_thread::sleep_for(milliseconds(5));
    return node_->clients().connected == clients;
  }

  Error connect_error(const links::ClientConnectionOptions& options) {
    const auto connection = ClientConnection::connect(options);
    EXPECT_FALSE(connection.has_value());
    return connection ? Error{Code::ok, {}} : connection.error();
  }

  links::LinksOptions options_;
  NodeRecorder told_;
  std::unique_ptr<links::Links> node_;
};

TEST_F(ClientTest, FramesTravelBothWaysAndTheNameIsTheCertificates) {
  auto connection = connect("ops@example");
  ASSERT_NE(connection, nullptr);
  EXPECT_EQ(connection->node(), one_);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  EXPECT_EQ(told_.clients[0].first, "ops@example");
  ASSERT_EQ(connection->send("question"), Code::ok);
  ASSERT_EQ(connection->flush(0, kPatience), Code::ok);
  ASSERT_TRUE(client->wait([&] { return client->frames.size() == 1; }));
  EXPECT_EQ(client->frames[0], "question");
  EXPECT_EQ(client->channel->send("answer"), Code::ok);
  const auto answer = connection->receive(kPatience);
  ASSERT_TRUE(answer.has_value()) << answer.error().message;
  EXPECT_EQ(*answer, "answer");
}

TEST_F(ClientTest, ThousandsOfFramesArePipelined) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  constexpr size_t kFrames = 20'000;
  for (size_t i = 0; i < kFrames; ++i) {
    ASSERT_EQ(connection->send(std::to_string(i)), Code::ok);
  }
  ASSERT_EQ(connection->flush(0, kPatience), Code::ok);
  ASSERT_TRUE(client->wait([&] { return client->frames.size() == kFrames; }));
  for (size_t i = 0; i < kFrames; ++i) ASSERT_EQ(client->frames[i], std::to_string(i));
  for (size_t i = 0; i < kFrames; ++i)
    ASSERT_EQ(client->channel->send(std::to_string(i)), Code::ok);
  for (size_t i = 0; i < kFrames; ++i) {
    const auto frame = connection->receive(kPatience);
    ASSERT_TRUE(frame.has_value());
    ASSERT_EQ(*frame, std::to_string(i));
  }
}

TEST_F(ClientTest, ASlowReaderMeetsBackPressureAndLosesNothing) {
  node_.reset();
  options_.client_queue_bytes_max = 256 << 10;
  node_ = start(options_, told_);
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  size_t sent = 0;
  const std::string filler(10'000, 'x');
  // The task of the session fills the queue, so that no drain comes before the refusal.
  {
    const std::lock_guard lock(client->mutex);
    client->on_next_frame = [&] {
      while (sent < 1000 && client->channel->send(std::to_string(sent) + filler) == Code::ok)
        ++sent;
    };
  }
  ASSERT_EQ(connection->send("fill"), Code::ok);
  ASSERT_TRUE(client->wait([&] { return client->frames.size() == 1; }));
  ASSERT_LE(sent * filler.size(), options_.client_queue_bytes_max);
  EXPECT_GT(sent, 20u);
  EXPECT_LE(client->channel->queued_bytes(), options_.client_queue_bytes_max);
  // While its answers pile up, its questions are left in the socket.
  ASSERT_EQ(connection->send("question"), Code::ok);
  for (size_t i = 0; i < sent; ++i) {
    const auto frame = connection->receive(kPatience);
    ASSERT_TRUE(frame.has_value()) << frame.error().message;
    ASSERT_EQ(*frame, std::to_string(i) + filler);
  }
  ASSERT_TRUE(client->wait([&] { return client->drained == 1; }));
  EXPECT_EQ(client->channel->send("after"), Code::ok);
  EXPECT_EQ(connection->receive(kPatience).value_or("nothing"), "after");
  ASSERT_TRUE(client->wait([&] { return client->frames.size() == 2 && client->drained == 1; }));
}

TEST_F(ClientTest, TheHandshakesOfACrowdLetOtherWorkOfTheLinksGoBetween) {
  std::string hello;
  ASSERT_EQ(links::TlsSession(*links::make_tls_context(client_options(0).tls),
                              links::TlsSession::Side::dialled, hello)
                .handshake(),
            asio::error::would_block);
  asio::io_context io;
  std::vector<asio::ip::tcp::socket> crowd;
  std::promise<void> arrived, answered;
  ptrdiff_t seen = 0, most_in_a_row = 0;
  const std::function<void()> look = [&] {
    const auto now =
        std::ranges::count_if(crowd, [](const auto& each) { return each.available() != 0; });
    most_in_a_row = std::max(most_in_a_row, now - std::exchange(seen, now));
    if (now == std::ssize(crowd)) return answered.set_value();
    node_->later(0, look);
  };
  node_->later(0, [&] {
    arrived.get_future().wait();
    look();
  });
  while (crowd.size() < 48) {
    crowd.emplace_back(io).connect({asio::ip::address_v4::loopback(), node_->port()});
    asio::write(crowd.back(), asio::buffer(hello));
  }
  arrived.set_value();
  EXPECT_EQ(answered.get_future().wait_for(kPatience), std::future_status::ready);
  node_->stop();
  EXPECT_LE(most_in_a_row, 8);
}

TEST_F(ClientTest, APausedReaderStopsTheClientsFrames) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  client->channel->pause_reading(true);
  ASSERT_EQ(client->channel->send("paused"), Code::ok);  // behind the pause on the same thread
  ASSERT_TRUE(connection->receive(kPatience).has_value());
  const std::string megabyte(1 << 20, 'x');
  for (int i = 0; i < 64; ++i) ASSERT_EQ(connection->send(megabyte), Code::ok);
  EXPECT_EQ(connection->flush(0, milliseconds(200)), Code::timed_out);
  EXPECT_GT(connection->queued_bytes(), size_t{16} << 20)
      << "what the kernel does not hold waits here";
  {
    const std::lock_guard lock(client->mutex);
    EXPECT_LE(client->frames.size(), 2u);
  }
  client->channel->pause_reading(false);
  EXPECT_EQ(connection->flush(0, kPatience), Code::ok);
  EXPECT_TRUE(client->wait([&] { return client->frames.size() == 64; }));
}

TEST_F(ClientTest, ReceiveKeepsItsDeadlineAndWakes) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto before = std::chrono::steady_clock::now();
  const auto nothing = connection->receive(milliseconds(30));
  EXPECT_EQ(nothing.error().code, Code::timed_out);
  EXPECT_GE(std::chrono::steady_clock::now() - before, milliseconds(30));
  EXPECT_EQ(connection->receive(milliseconds(0)).error().code, Code::timed_out);
  std::thread waker([&] { connection->wake(); });
  EXPECT_EQ(connection->receive(std::chrono::microseconds::max()).error().code, Code::again);
  waker.join();
}

TEST_F(ClientTest, AClosedChannelSaysSoOnBothSides) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  client->channel->close();
  ASSERT_TRUE(client->wait([&] { return client->closed_because.size() == 1; }));
  EXPECT_EQ(client->channel->send("late"), Code::closed);
  EXPECT_EQ(connection->receive(kPatience).error().code, Code::closed);
  EXPECT_EQ(connection->send("late"), Code::closed);
  EXPECT_EQ(connection->flush(0, kPatience), Code::closed);
}

TEST_F(ClientTest, AnswersSentBeforeAHangUpAreStillReceived) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  ASSERT_EQ(client->channel->send("one"), Code::ok);
  ASSERT_EQ(connection->receive(kPatience).value_or(""), "one");
  ASSERT_EQ(client->channel->send("two"), Code::ok);
  const auto until = std::chrono::steady_clock::now() + kPatience;
  while (client->channel->queued_bytes() != 0) {
    ASSERT_LT(std::chrono::steady_clock::now(), until);
    std::this_thread::yield();
  }
  node_->stop();
  EXPECT_EQ(connection->receive(kPatience).value_or(""), "two");
  EXPECT_EQ(connection->receive(kPatience).error().code, Code::closed);
}

TEST_F(ClientTest, AVanishedClientIsNoticedAndItsChannelOutlivesTheNode) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  connection.reset();
  ASSERT_TRUE(client->wait([&] { return client->closed_because.size() == 1; }));
  node_.reset();
  EXPECT_EQ(client->channel->send("late"), Code::closed);
  EXPECT_EQ(client->channel->queued_bytes(), 0u);
  client->channel->pause_reading(true);
  client->channel->close();
  EXPECT_EQ(client->closed_because.size(), 1u) << "told once";
}

TEST_F(ClientTest, FramesBeyondTheLimitAreRefusedOnBothSides) {
  auto connection = connect();
  ASSERT_NE(connection, nullptr);
  const auto client = told_.wait_client();
  ASSERT_NE(client, nullptr);
  const std::string too_large(links::kFrameBytesMax + 1, 'x');
  EXPECT_EQ(connection->send(too_large), Code::too_large);
  EXPECT_EQ(client->channel->send(too_large), Code::too_large);
  EXPECT_EQ(connection->send(std::string(links::kFrameBytesMax, 'x')), Code::ok);
  EXPECT_EQ(connection->flush(0, kPatience), Code::ok);
  ASSERT_TRUE(client->wait([&] { return client->frames.size() == 1; }));
}

TEST_F(ClientTest, AnOversizeFrameOnTheWireEndsTheConnection) {
  NodeRecorder told;
  auto options = node_options(three_);
  options.tls.enabled = false;
  auto plain = start(options, told);
  asio::io_context io;
  asio::ip::tcp::socket socket(io);
  socket.connect({asio::ip::make_address("127.0.0.1"), plain->port()});
  links::Greeting greeting;
  greeting.self = Identity::of_client(cluster_, "raw");
  const std::string payload = encode(greeting);
  std::string bytes(4, '\0');
  bytes[0] = static_cast<char>(payload.size());
  asio::write(socket, asio::buffer(bytes + payload));
  const auto client = told.wait_client();
  ASSERT_NE(client, nullptr);
  asio::write(socket, asio::buffer(std::string("\xff\xff\xff\x7f", 4)));
  ASSERT_TRUE(client->wait([&] { return client->closed_because.size() == 1; }));
  EXPECT_EQ(client->closed_because[0].code, Code::too_large) << client->closed_because[0].message;
}

TEST_F(ClientTest, OnlySoManyClientsAreTaken) {
  node_.reset();
  options_.clients_max = 2;
  node_ = start(options_, told_);
  auto first = connect_and_use();
  auto second = connect_and_use();
  const Error third = connect_error(client_options(node_->port()));
  EXPECT_EQ(third.code, Code::again) << third.message;
  first.reset();
  const auto until = std::chrono::steady_clock::now() + kPatience;
  while (!ClientConnection::connect(client_options(node_->port()))) {
    ASSERT_LT(std::chrono::steady_clock::now(), until) << "the place is never given away";
  }
}

TEST_F(ClientTest, FullNodeKeepsAReserveForBriefCommands) {
  options_.clients_max = 1;
  node_ = start(options_, told_);
  const auto ordinary = connect_and_use();
  auto brief = client_options(node_->port());
  brief.brief = true;
  std::vector<std::unique_ptr<ClientConnection>> commands;
  for (size_t i = 0; i < links::kReservedConnections; ++i) {
    auto command = ClientConnection::connect(brief);
    ASSERT_TRUE(command) << command.error().message;
    commands.push_back(std::move(*command));
  }
  EXPECT_EQ(connect_error(brief).code, Code::again);
  EXPECT_EQ(node_->clients().connected, 1U);
  EXPECT_EQ(node_->clients().refused, 1U);
}

TEST_F(ClientTest, SpareCountsOnlyOnceItIsUsedAndUntilThenYieldsItsSeat) {
  options_.clients_max = 3;
  node_ = start(options_, told_);
  const auto busy = connect_and_use();
  const std::array spares{connect(), connect()};
  ASSERT_TRUE(comes_to_count(1));
  use(*spares[0]);
  ASSERT_TRUE(comes_to_count(2));
  const auto newcomer = connect_and_use();
  ASSERT_NE(newcomer, nullptr);
  EXPECT_EQ(spares[1]->receive(kPatience).error().code, Code::closed);
  EXPECT_EQ(connect_error(client_options(node_->port())).code, Code::again);
  EXPECT_EQ(node_->clients().connected, 3U);
}

TEST_F(ClientTest, SpareIsRefusedAtItsFirstUseIfItsCertificateHasEnded) {
  auto options = client_options(node_->port());
  options.tls = tls(Identity::of_client(cluster_, "ops"), {.ends_in = std::chrono::seconds(4)});
  const auto ends = std::chrono::steady_clock::now() + milliseconds(4'100);
  const auto ending = ClientConnection::connect(options);
  ASSERT_TRUE(ending.has_value()) << ending.error().message;
  const auto valid = connect();
  std::this_thread::sleep_until(ends);
  ASSERT_TRUE(comes_to_count(0));
  EXPECT_TRUE(is_ended_at_its_use(**ending));
  use(*valid);
  EXPECT_TRUE(comes_to_count(1));
}

TEST_F(ClientTest, SpareIsJudgedByTheAuthoritiesOfTheTimeOfItsFirstUse) {
  const std::array spares{connect(), connect()};
  ASSERT_TRUE(comes_to_count(0));
  ASSERT_TRUE(node_->reload_certificates());
  use(*spares[0]);
  ASSERT_TRUE(comes_to_count(1));

  const links::KeyPairFiles other{directory_ / "other.pem", directory_ / "other.key"};
  ASSERT_TRUE(links::make_authority(cluster_, other));
  const TlsOptions renewed = tls(Identity::of_node(cluster_, one_), other, other);
  for (const auto file :
       {&TlsOptions::ca_file, &TlsOptions::certificate_file, &TlsOptions::key_file})
    std::filesystem::rename(renewed.*file, options_.tls.*file);
  ASSERT_TRUE(node_->reload_certificates());
  EXPECT_TRUE(is_ended_at_its_use(*spares[1]));
  EXPECT_EQ(node_->clients().connected, 1U);
}

TEST_F(ClientTest, NodeThatStartsOrEndsDeniesNothing) {
  options_.serves_clients = true;
  node_ = start(options_, told_);
  told_.take_clients = false;
  EXPECT_EQ(connect_error(client_options(node_->port())).code, Code::closed);
}

TEST_F(ClientTest, ANodeMayTakeNoClients) {
  told_.take_clients = false;
  EXPECT_EQ(connect_error(client_options(node_->port())).code, Code::denied);
}

TEST_F(ClientTest, AddressWithoutAListenerIsClosedAndNamed) {
  const Error error = connect_error(client_options(unused_port_));
  EXPECT_EQ(error.code, Code::closed);
  EXPECT_NE(error.message.find("127.0.0.1:1 refuses connections"), std::string::npos)
      << error.message;
}

TEST_F(ClientTest, ASilentServerTimesOut) {
  asio::io_context io;
  asio::ip::tcp::acceptor silent(io, {asio::ip::make_address("127.0.0.1"), 0});
  auto options = client_options(silent.local_endpoint().port());
  options.timeout = milliseconds(50);
  EXPECT_EQ(connect_error(options).code, Code::timed_out);
}

TEST_F(ClientTest, HostNamesAreResolvedAndUnknownOnesNamed) {
  auto options = client_options(node_->port());
  options.host = "localhost";
  const auto connection = ClientConnection::connect(options);
  EXPECT_TRUE(connection.has_value()) << connection.error().message;
  options.host = "no-such-host.invalid";
  const Error error = connect_error(options);
  EXPECT_NE(error.message.find("no-such-host.invalid"), std::string::npos) << error.message;
  EXPECT_NE(error.code, Code::internal);
}

// R41: on a node's machine its certificate is the one that there is. It makes a client of the
// command, and no peer.
TEST_F(ClientTest, ACommandBesideANodeMayShowTheNodesCertificate) {
  auto options = client_options(node_->port());
  options.tls = options_.tls;
  options.beside_node = true;
  const auto connection = ClientConnection::connect(options);
  ASSERT_TRUE(connection.has_value()) << connection.error().message;
  ASSERT_NE(told_.wait_client(), nullptr);
  EXPECT_EQ(told_.clients[0].first, "node-1");
  options.tls = tls(Identity::of_node(cluster_, three_));
  EXPECT_EQ(connect_error(options).code, Code::denied) << "node 3 is no peer";
}

TEST_F(ClientTest, TheErrorSaysWhichCertificateIsWrong) {
  const uint16_t port = node_->port();
  auto options = client_options(port);
  options.cluster = other_cluster_;
  EXPECT_EQ(connect_error(options).code, Code::wrong_cluster);

  options = client_options(port);
  options.tls = tls(Identity::of_node(cluster_, two_));
  EXPECT_EQ(connect_error(options).code, Code::denied) << "a node's certificate is no client's";

  const links::Validity past{std::chrono::hours(-48), std::chrono::hours(-24)};
  options.tls = tls(Identity::of_client(cluster_, "ops"), past);
  Error error = connect_error(options);
  EXPECT_EQ(error.code, Code::denied);
  EXPECT_NE(error.message.find("our certificate has expired"), std::string::npos) << error.message;

  options.tls = tls(Identity::of_client(cluster_, "ops"), authority(cluster_, "imposter"),
                    authority(cluster_));
  error = connect_error(options);
  EXPECT_EQ(error.code, Code::wrong_cluster) << error.message;

  options.tls = tls(Identity::of_client(cluster_, "ops"), authority(cluster_),
                    authority(cluster_, "imposter"));
  error = connect_error(options);
  EXPECT_EQ(error.code, Code::wrong_cluster);
  EXPECT_NE(error.message.find("check tls.ca"), std::string::npos) << error.message;

  options = client_options(port);
  options.expected_node = two_;
  EXPECT_EQ(connect_error(options).code, Code::denied);

  options = client_options(port);
  options.tls.certificate_file = directory_ / "none.pem";
  EXPECT_EQ(connect_error(options).code, Code::not_found);

  options = client_options(port);
  options.tls.enabled = false;
  EXPECT_NE(connect_error(options).code, Code::internal) << "plain against TLS";
}

}  // namespace
}  // namespace caisson::tests
