// SPDX-License-Identifier: BSD-3-Clause
// Dials to names. The test plays the name server, and gives each address a port of its own.
#include <gmock/gmock.h>
#include <poll.h>

#include <future>
#include <list>
#include <thread>

#include "core/links/link_dialer.hpp"
#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

class DialToAName : public LinksTest {
 protected:
  using Endpoint = asio::ip::tcp::endpoint;
  using Steady = std::chrono::steady_clock;

  static Endpoint at(uint16_t port) { return {asio::ip::address_v4::loopback(), port}; }

  // The kernel takes connections there, and no process reads them.
  Endpoint frozen(int backlog = 8) {
    auto& acceptor = acceptors_.emplace_back(sockets_io_, asio::ip::tcp::v4());
    acceptor.bind(at(0));
    acceptor.listen(backlog);
    return acceptor.local_endpoint();
  }
  // The kernel answers no SYN while the backlog is full.
  Endpoint switched_off() {
    const Endpoint endpoint = frozen(0);
    fillers_.emplace_back(sockets_io_).connect(endpoint);
    return endpoint;
  }
  Endpoint serving(const links::LinksOptions& options) {
    return at(nodes_.emplace_back(start(options, told_))->port());
  }
  Endpoint refusing() {
    auto options = node_options(two_);
    options.cluster = other_cluster_;
    options.tls = tls(links::Identity::of_node(other_cluster_, two_));
    return serving(options);
  }

  links::DialOptions to(links::Endpoints endpoints) {
    links::DialOptions options;
    options.host = "logs";
    options.port = 7;
    options.self = links::Identity::of_client(cluster_, "ops");
    options.tls = *links::make_tls_context(tls(options.self));
    options.timeout = kPatience;
    options.find = [endpoints = std::move(endpoints)](const std::string&, uint16_t) {
      return Result<links::Endpoints>(endpoints);
    };
    return options;
  }
  // Returns the node that has welcomed the dial. The io_context ends within the time that it takes.
  Result<ReplicaId> dial(links::DialOptions options) {
    const auto begun = Steady::now();
    Result<ReplicaId> outcome = fail(Code::internal, "the dial has not called back");
    {
      asio::io_context io(1);
      links::Dial::start(io, std::move(options), [&](const Result<links::Dialled>& dialled) {
        outcome = dialled.map([](const links::Dialled& to) { return to.node; });
        if (dialled) dialled->stream->close();
      });
      io.run();  // returns only once every attempt has ended
    }
    took_ = Steady::now() - begun;
    return outcome;
  }

  NodeRecorder told_;
  Steady::duration took_{};

 private:
  asio::io_context sockets_io_;
  std::list<asio::ip::tcp::acceptor> acceptors_;
  std::list<asio::ip::tcp::socket> fillers_;
  std::vector<std::unique_ptr<links::Links>> nodes_;
};

TEST_F(DialToAName, LastAddressIsReachedPastEveryKindOfFailure) {
  const auto node = dial(
      to({switched_off(), frozen(), at(unused_port_), refusing(), serving(node_options(one_))}));
  ASSERT_TRUE(node) << node.error().message;
  EXPECT_EQ(*node, one_);
  EXPECT_GE(took_, 2 * links::Dial::kNextAddressAfter);
  EXPECT_LT(took_, kPatience / 4);
}

TEST_F(DialToAName, AddressThatIsSilentAfterAPlainGreetingIsPassed) {
  auto plain = node_options(one_);
  plain.tls.enabled = false;
  auto options = to({frozen(), serving(plain)});
  options.tls = nullptr;
  EXPECT_EQ(dial(options).value_or(ReplicaId{}), one_);
}

TEST_F(DialToAName, DialThatAwaitsAWelcomeHangsUpWhenItsContextEnds) {
  asio::io_context node_io;
  asio::ip::tcp::acceptor node(node_io, at(0));
  asio::ip::tcp::socket connection(node_io);
  auto options = to({});
  options.host = "127.0.0.1";
  options.port = node.local_endpoint().port();
  options.tls = nullptr;
  {
    asio::io_context io(1);
    links::Dial::start(io, options, [](const Result<links::Dialled>&) { ADD_FAILURE(); });
    node.accept(connection);
    while (connection.available() == 0) io.run_one_for(std::chrono::milliseconds(10));
  }
  pollfd end{connection.native_handle(), POLLRDHUP, 0};
  EXPECT_EQ(poll(&end, 1, 30'000), 1);
}

TEST_F(DialToAName, LateAttemptGoesOnAndWins) {
  auto options = to({serving(node_options(one_)), frozen()});
  // The node's thread waits for this lock before it welcomes a client.
  std::promise<void> locked;
  const std::jthread delay([&] {
    const std::lock_guard lock(told_.mutex);
    locked.set_value();
    std::this_thread::sleep_for(3 * links::Dial::kNextAddressAfter);
  });
  locked.get_future().wait();
  EXPECT_EQ(dial(options).value_or(ReplicaId{}), one_);
}

TEST_F(DialToAName, RefusalIsReportedLongBeforeASilentAddressTimesOut) {
  const auto node = dial(to({switched_off(), refusing(), at(unused_port_)}));
  ASSERT_FALSE(node);
  EXPECT_EQ(node.error().code, Code::wrong_cluster) << node.error().message;
  EXPECT_LT(took_, kPatience / 4);
}

TEST_F(DialToAName, SilentNameServerHoldsNeitherTheDialNorItsContext) {
  std::promise<void> test_ends;
  auto options = to({});
  options.timeout = std::chrono::milliseconds(50);
  options.find = [ended = test_ends.get_future().share()](const std::string&, uint16_t) {
    ended.wait_for(kPatience);
    return Result<links::Endpoints>({at(unused_port_)});
  };
  const auto node = dial(options);
  ASSERT_FALSE(node);
  EXPECT_EQ(node.error().code, Code::timed_out);
  EXPECT_THAT(node.error().message, testing::HasSubstr("logs:7: the name server does not answer"));
  EXPECT_LT(took_, kPatience / 4);
}

TEST_F(DialToAName, SystemFindsLocalhost) {
  auto options = to({});
  options.host = "localhost";
  options.port = serving(node_options(one_)).port();
  options.find = links::DialOptions().find;
  EXPECT_EQ(dial(options).value_or(ReplicaId{}), one_);
}

TEST_F(DialToAName, LastAddressServesWhileTheNameServerIsSilent) {
  auto options = to({serving(node_options(one_))});
  options.host = "known";
  ASSERT_TRUE(dial(options));
  std::promise<void> test_ends;
  options.find = [ended = test_ends.get_future().share()](const std::string&, uint16_t) {
    ended.wait();
    return Result<links::Endpoints>(fail(Code::not_found, "no answer"));
  };
  EXPECT_EQ(dial(options).value_or(ReplicaId{}), one_);
}

}  // namespace
}  // namespace caisson::tests
