// SPDX-License-Identifier: BSD-3-Clause
// A client against a node whose answers the test writes, for what real nodes do only rarely.
#include "core/client/client_protocol.hpp"
#include "core/links/links.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

namespace protocol = client::protocol;

class ScriptedNode : public testing::Test, private links::LinksHandler {
 protected:
  // Set these before connect(). The node's thread uses them.
  // The code of the nth entry that arrives. closed: the node hangs up · not_yet: it stays silent.
  std::function<Code(size_t n)> answer = [](size_t) { return Code::ok; };
  std::function<Term(size_t connection)> term = [](size_t) { return Term{257}; };
  uint64_t resumes_after = 0;
  std::string suffix;  // of every reply

  Result<Log*> connect() {
    links::LinksOptions options;
    options.cluster = {1};
    options.self = replica(1);
    options.tls.enabled = false;
    links_ = must(links::Links::start(options, *this));
    client_ = must(Client::connect(
        {{"127.0.0.1:" + std::to_string(links_->port())}, options.tls, options.cluster}));
    return client_->open_log("main");
  }
  // The entries that have arrived, as "incarnation.sequence".
  std::vector<std::string> arrived() {
    links_->stop();
    return arrived_;
  }

 private:
  struct Connected final : links::ClientHandler {
    Connected(ScriptedNode& of, std::shared_ptr<links::ClientChannel> to)
        : node(of), channel(std::move(to)) {}
    void on_frame(std::string_view frame) override {
      const protocol::Request request = must(protocol::decode_request(bytes_of(frame)));
      if (auto reply = node.reply_to(request.body, *channel))
        (void)channel->send(protocol::encode(protocol::Reply{request.id, std::move(*reply)}) +
                            node.suffix);
    }
    void on_closed(const Error& /*why*/) override {}
    ScriptedNode& node;
    std::shared_ptr<links::ClientChannel> channel;
  };

  std::optional<protocol::ReplyBody> reply_to(const protocol::RequestBody& request,
                                              links::ClientChannel& channel) {
    const Term now = term(hang_ups_);
    if (std::holds_alternative<protocol::OpenLog>(request))
      return protocol::LogOpened{1, 1000, 4096, replica(1), now, {}, {}};
    if (const auto* const open = std::get_if<protocol::OpenStream>(&request)) {
      protocol::StreamOpened opened{
          1, open->client, ++incarnation_, open->resume ? resumes_after : 0, {}};
      if (open->told_sequence != 0)
        opened.apologies.push_back({open->told_incarnation, 1, open->told_sequence, Position{9}});
      return opened;
    }
    if (std::holds_alternative<protocol::WaitFor>(request))
      return protocol::Waited{1, Code::ok, Position{99}, now};
    const auto* const append = std::get_if<protocol::Append>(&request);
    if (append == nullptr) return protocol::Done{1, Code::ok};
    protocol::AppendResult result{1, append->client, append->incarnation, {}, {}};
    for (size_t i = 0; i < append->lengths.size(); ++i) {
      const uint64_t sequence = append->first_sequence + i;
      arrived_.push_back(std::to_string(append->incarnation) + "." + std::to_string(sequence));
      const Code code = answer(arrived_.size());
      if (code == Code::closed) {
        ++hang_ups_;
        channel.close();
        return std::nullopt;
      }
      if (code != Code::not_yet)
        result.outcomes.push_back({sequence, code, Position{sequence}, now});
    }
    return result;
  }
  void on_frame(ReplicaId /*from*/, std::string /*frame*/) override {}
  void on_link(ReplicaId /*peer*/, bool /*up*/) override {}
  std::shared_ptr<links::ClientHandler> on_client(
      const std::string& /*name*/, std::shared_ptr<links::ClientChannel> channel) override {
    return std::make_shared<Connected>(*this, std::move(channel));
  }

  uint32_t incarnation_ = 0;
  size_t hang_ups_ = 0;
  std::vector<std::string> arrived_;
  std::unique_ptr<links::Links> links_;
  std::unique_ptr<Client> client_;
};

// Later entries get ok.
auto in_turn(std::vector<Code> codes) {
  return
      [codes = std::move(codes)](size_t n) { return n <= codes.size() ? codes[n - 1] : Code::ok; };
}

TEST_F(ScriptedNode, AppendIsSentAgainUnderItsIdentityUntilItsOutcomeIsKnown) {
  answer = in_turn({Code::closed, Code::indefinite, Code::not_leader});
  EXPECT_EQ(must(must(connect())->appender())->append(bytes_of("x")).code, Code::ok);
  EXPECT_THAT(arrived(), ElementsAre("1.1", "1.1", "1.1", "1.1"));
}

TEST_F(ScriptedNode, RefusalOfAnAppendThatMayBeInTheLogIsNotBelieved) {
  answer = in_turn({Code::closed, Code::wrong_view});
  resumes_after = 1;
  EXPECT_EQ(must(must(connect())->appender())->append(bytes_of("x"), {.view = View{1}}).code,
            Code::ok);
  EXPECT_THAT(arrived(), ElementsAre("1.1", "1.1", "2.1"));
}

TEST_F(ScriptedNode, NumberInDoubtIsUsedAgainOnlyInANewIncarnation) {
  answer = in_turn({Code::closed, Code::no_space, Code::no_space});
  const auto appender = must(must(connect())->appender());
  EXPECT_EQ(appender->append(bytes_of("x"), {.name = "n"}).code, Code::no_space);
  EXPECT_EQ(appender->append(bytes_of("y")).code, Code::ok);
  EXPECT_THAT(arrived(), ElementsAre("1.1", "1.1", "2.1", "2.1"));
}

TEST_F(ScriptedNode, OutcomeThatCannotBeFoundOutIsNotReportedAsARefusal) {
  answer = in_turn({Code::closed, Code::aged_out, Code::closed, Code::stale_stream});
  const auto appender = must(must(connect())->appender());
  EXPECT_EQ(appender->append(bytes_of("trimmed")).code, Code::not_leader);
  EXPECT_EQ(appender->append(bytes_of("overtaken")).code, Code::fenced);
  EXPECT_EQ(appender->append(bytes_of("never sent")).code, Code::stale_stream);
}

TEST_F(ScriptedNode, LostWeakAppendBreaksTheStreamAndBringsAnApology) {
  answer = in_turn({Code::ok, Code::closed, Code::broken_stream});
  term = [](size_t connection) { return Term{257 + 256 * connection}; };
  Log& log = *must(connect());
  const auto appender = must(log.appender({.client = kClient}));
  ASSERT_EQ(appender->append(bytes_of("lost"), {.durability = Durability::local}).code, Code::ok);
  EXPECT_EQ(appender->append(bytes_of("next")).code, Code::broken_stream);
  EXPECT_EQ(appender->make_durable(kPatienceNs), Code::fenced);
  const auto next =
      must(log.appender({.client = kClient, .resume = true, .told = appender->acknowledged()}));
  EXPECT_THAT(next->apologies(), ElementsAre(Apology{1, 1, 1, Position{9}}));
  EXPECT_EQ(next->take_apologies(Position{9}), Code::ok);
  EXPECT_TRUE(next->apologies().empty());
}

TEST_F(ScriptedNode, ForgottenStreamWithoutANameGoesOnAsANewOne) {
  answer = in_turn({Code::ok, Code::aged_out});
  const auto appender = must(must(connect())->appender());
  ASSERT_EQ(appender->append(bytes_of("before")).code, Code::ok);
  const uint64_t client = appender->last_identity().client;
  EXPECT_EQ(appender->append(bytes_of("after")).code, Code::ok);
  EXPECT_EQ(appender->append(bytes_of("later")).code, Code::ok);
  EXPECT_NE(appender->acknowledged().client, client);
  EXPECT_EQ(appender->acknowledged().sequence, 2U);
  EXPECT_THAT(arrived(), ElementsAre("1.1", "1.2", "2.1", "2.2"));
}

TEST_F(ScriptedNode, ForgottenStreamEndsIfItHasANameOrAnAppendThatMayBeLost) {
  answer = in_turn({Code::aged_out, Code::ok, Code::aged_out});
  Log& log = *must(connect());
  EXPECT_EQ(must(log.appender({.client = kClient}))->append(bytes_of("x")).code, Code::aged_out);
  const auto weak = must(log.appender());
  ASSERT_EQ(weak->append(bytes_of("x"), {.durability = Durability::local}).code, Code::ok);
  EXPECT_EQ(weak->append(bytes_of("y")).code, Code::aged_out);
}

TEST_F(ScriptedNode, LeaderOfAnEarlierTermGetsNoAppend) {
  answer = in_turn({Code::closed});
  term = [](size_t connection) { return Term{connection == 0 ? 513U : 257U}; };
  EXPECT_EQ(
      must(must(connect())->appender())->append(bytes_of("x"), {.timeout_ns = kSecondNs}).code,
      Code::timed_out);
  EXPECT_THAT(arrived(), ElementsAre("1.1"));
}

TEST_F(ScriptedNode, NoMoreAppendsAreSentThanTheLogRecognises) {
  answer = in_turn({Code::not_yet});
  const auto appender = must(must(connect())->appender({.outstanding_max = 2000}));
  for (uint64_t i = 0; i < 2000; ++i) ASSERT_EQ(appender->append_async(bytes_of("x"), i), Code::ok);
  await_completions(*appender, 1023);
  EXPECT_EQ(appender->flush(kSecondNs / 5), Code::timed_out);
  EXPECT_EQ(arrived().size(), 1024U);
}

TEST_F(ScriptedNode, NewerProtocolIsATypedError) {
  suffix = "\x08\x02";  // the field `version` once more; protobuf takes the last value
  expect_error(connect(), Code::wrong_version, "upgrade the older side");
}

TEST_F(ScriptedNode, TornReplyIsATypedError) {
  suffix = "\xff";
  expect_error(connect(), Code::invalid, "not a protobuf message");
}

}  // namespace
}  // namespace caisson::engine_test
