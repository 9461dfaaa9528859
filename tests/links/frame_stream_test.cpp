// SPDX-License-Identifier: BSD-3-Clause
// Two ends of a TLS stream on one thread. The test carries the bytes between them, so that it can
// split and change them.
#include "core/links/frame_stream.hpp"

#include <openssl/err.h>

#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

using links::FrameQueue;
using links::FrameStream;

class FrameStreams : public LinksTest {
 protected:
  static constexpr uint64_t kRecordsPerKey = 4;

  struct End final : FrameStream::Owner {
    explicit End(asio::io_context& io) : wire(io) {}
    void on_stream_frame(std::string frame) override { frames.push_back(std::move(frame)); }
    void on_stream_closed(const Error& why) override { ended = why; }
    void send(std::string frame) const {
      queue->push(std::move(frame));
      stream->pump();
    }
    std::shared_ptr<FrameStream> stream;
    FrameStream::Socket wire;  // the test's side of the stream's connection
    std::shared_ptr<FrameQueue> queue =
        std::make_shared<FrameQueue>(SIZE_MAX, FrameQueue::Overflow::refuse);
    std::string under_way;  // to the other end
    std::vector<std::string> frames;
    std::optional<Error> ended;
    int new_keys = 0;        // that the other end has announced
    int close_notifies = 0;  // of the other end
  };

  void SetUp() override {
    begin(client_, FrameStream::Side::dialled, links::Identity::of_client(cluster_, "ops"));
    begin(node_, FrameStream::Side::accepted, links::Identity::of_node(cluster_, one_));
  }
  void TearDown() override {
    client_->stream->close();
    node_->stream->close();
  }

  // Runs both ends, and carries at most `step` bytes at a time.
  bool run_until(const std::function<bool()>& done, size_t step = SIZE_MAX) {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (!done() && std::chrono::steady_clock::now() < deadline) {
      io_.restart();
      io_.poll();
      if (driven_) client_->stream->drive(0);
      carry(*client_, *node_, step);
      carry(*node_, *client_, step);
    }
    return done();
  }
  void drive_client(bool driven) { client_->stream->set_driven(driven_ = driven); }

  asio::io_context io_{1};
  const std::shared_ptr<End> client_ = std::make_shared<End>(io_);
  const std::shared_ptr<End> node_ = std::make_shared<End>(io_);
  int shaken_ = 0;

 private:
  void begin(const std::shared_ptr<End>& end, FrameStream::Side side,
             const links::Identity& identity) {
    asio::ip::tcp::acceptor acceptor(io_, {asio::ip::address_v4::loopback(), 0});
    end->wire.connect(acceptor.local_endpoint());
    end->wire.non_blocking(true);
    end->wire.set_option(asio::ip::tcp::no_delay(true));
    const links::TlsContext context = *links::make_tls_context(tls(identity));
    SSL_CTX_set_msg_callback(context->native_handle(), count_message);
    SSL_CTX_set_msg_callback_arg(context->native_handle(), end.get());
    end->stream = std::make_shared<FrameStream>(io_, acceptor.accept(), context, "peer");
    end->stream->configure(0);
    const auto open = [this, end](const Result<void>& shaken) {
      ASSERT_TRUE(shaken.has_value()) << shaken.error().message;
      ++shaken_;
      end->stream->open(end, end->queue, links::kFrameBytesMax);
      end->stream->pump();
    };
    end->stream->handshake(side, open, kRecordsPerKey);
  }
  static void count_message(int sent, int, int type, const void* message, size_t, SSL*, void* of) {
    if (sent != 0) return;
    const auto* const bytes = static_cast<const uint8_t*>(message);
    End& end = *static_cast<End*>(of);
    if (type == SSL3_RT_HANDSHAKE && bytes[0] == SSL3_MT_KEY_UPDATE) ++end.new_keys;
    if (type == SSL3_RT_ALERT && bytes[1] == SSL_AD_CLOSE_NOTIFY) ++end.close_notifies;
  }
  static void carry(End& from, End& to, size_t step) {
    asio::error_code ignored;  // a full or empty connection; the test's deadline covers the rest
    std::string bytes(size_t{64} << 10, '\0');
    from.under_way.append(bytes, 0, from.wire.read_some(asio::buffer(bytes), ignored));
    if (step != 0 && !from.under_way.empty())
      from.under_way.erase(0, to.wire.write_some(asio::buffer(from.under_way, step), ignored));
  }
  bool driven_ = false;
};

TEST_F(FrameStreams, FrameThatArrivesWithTheEndOfTheHandshakeIsDelivered) {
  client_->queue->push("early");
  ASSERT_TRUE(run_until([&] { return !node_->frames.empty(); }));
  EXPECT_EQ(node_->frames, std::vector<std::string>{"early"});
}

TEST_F(FrameStreams, BytesThatArriveOneByOneMakeWholeFrames) {
  const std::vector<std::string> sent{"one", "", std::string(300, 'x')};
  for (const std::string& frame : sent) client_->queue->push(frame);
  ASSERT_TRUE(run_until([&] { return node_->frames.size() == sent.size(); }, 1));
  EXPECT_EQ(node_->frames, sent);
}

TEST_F(FrameStreams, ChangeBetweenDrivenAndNotInTheMiddleOfLargeFramesLosesNothing) {
  ASSERT_TRUE(run_until([&] { return shaken_ == 2; }));
  std::vector<std::string> sent;
  for (char letter = 'a'; letter < 'm'; ++letter) {  // more than the kernel buffers
    sent.emplace_back(links::kFrameBytesMax - 1000, letter);
    client_->send(sent.back());
    node_->send(sent.back());
  }
  int turns = 0;
  ASSERT_TRUE(run_until([&] {
    if (++turns % 7 == 0) drive_client(turns % 14 == 0);
    return client_->frames.size() == sent.size() && node_->frames.size() == sent.size();
  }));
  EXPECT_TRUE(client_->frames == sent && node_->frames == sent);
  EXPECT_TRUE(run_until([&] { return client_->queue->bytes() == 0; }));
}

TEST_F(FrameStreams, DrivenStreamNoticesTheEndOfItsConnection) {
  ASSERT_TRUE(run_until([&] { return shaken_ == 2; }));
  drive_client(true);
  client_->wire.close();
  client_->stream->drive(static_cast<uint64_t>(std::chrono::nanoseconds(kPatience).count()));
  ASSERT_TRUE(client_->ended.has_value());
  EXPECT_EQ(client_->ended->code, Code::closed);
}

TEST_F(FrameStreams, ChangedRecordEndsTheStreamAfterTheFramesBeforeIt) {
  ASSERT_TRUE(run_until([&] { return shaken_ == 2; }));
  client_->send("sound");
  ASSERT_TRUE(run_until([&] { return !client_->under_way.empty(); }, 0));
  const size_t first = client_->under_way.size();
  client_->send("changed");
  ASSERT_TRUE(run_until([&] { return client_->under_way.size() > first; }, 0));
  client_->under_way.back() ^= 1;
  ASSERT_TRUE(run_until([&] { return node_->ended.has_value(); }));
  EXPECT_EQ(node_->frames, std::vector<std::string>{"sound"});
  EXPECT_EQ(node_->ended->code, Code::invalid) << node_->ended->message;
  ASSERT_TRUE(run_until([&] { return client_->ended.has_value(); }));
  EXPECT_EQ(client_->ended->code, Code::invalid) << client_->ended->message;
}

TEST_F(FrameStreams, BothEndsRenewTheirKeysAfterSoManyRecords) {
  ASSERT_TRUE(run_until([&] { return shaken_ == 2; }));
  std::vector<std::string> sent;
  while (sent.size() <= 5 * kRecordsPerKey) {
    sent.push_back(std::to_string(sent.size()));
    client_->send(sent.back());
    node_->send(sent.back());
    ASSERT_TRUE(run_until([&] { return client_->frames == sent && node_->frames == sent; }, 7));
  }
  EXPECT_EQ(client_->new_keys, 5);
  EXPECT_EQ(node_->new_keys, 5);
}

TEST_F(FrameStreams, CloseSendsCloseNotifyWhichTheOtherEndTakesAsAHangUp) {
  ASSERT_TRUE(run_until([&] { return shaken_ == 2; }));
  node_->stream->close();
  ERR_raise(ERR_LIB_USER, 1);  // as an application may leave it on its thread
  ASSERT_TRUE(run_until([&] { return client_->ended.has_value(); }));
  EXPECT_EQ(client_->close_notifies, 1);
  EXPECT_EQ(client_->ended->code, Code::closed) << client_->ended->message;
}

TEST_F(FrameStreams, GentleCloseSendsCloseNotifyAfterTheLastFrame) {
  ASSERT_TRUE(run_until([&] { return shaken_ == 2; }));
  const std::vector<std::string> sent(8, std::string(links::kFrameBytesMax, 'x'));
  for (const std::string& frame : sent) node_->send(frame);
  node_->stream->close_gently();
  ASSERT_TRUE(run_until([&] { return client_->ended.has_value(); }));
  EXPECT_TRUE(client_->frames == sent);
  EXPECT_EQ(client_->close_notifies, 1);
  EXPECT_EQ(client_->ended->code, Code::closed) << client_->ended->message;
}

}  // namespace
}  // namespace caisson::tests
