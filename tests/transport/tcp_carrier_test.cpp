// SPDX-License-Identifier: BSD-3-Clause
// The TCP carrier of one node. The test plays its peer on a bare socket.
#include "transport/tcp/tcp_carrier.hpp"

#include <gtest/gtest.h>

#include "base/clock.hpp"
#include "pmem/checksum.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "tests/transport/loopback_pair.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::transport::testing {
namespace {

class TcpCarrier_R55 : public ::testing::Test {
 protected:
  static constexpr message::Destination kPeer{kB, 0};

  TcpCarrier_R55() {
    carrier_.connect(kPeer);
    answer_dial();
  }
  void answer_dial() {
    LoopbackPair pair;
    peer_ = std::move(pair.accepted);
    carrier_.deliver(kPeer, std::move(pair.dialled));
    turn();
  }
  void turn(uint64_t wait_ns = 0) {
    tcp::TcpCarrier::await_sockets(std::array{&carrier_}, -1, wait_ns, polled_);
    std::array<message::Bytes, message::kBurstFrames> frames;
    for (const message::Bytes frame : std::span(frames).first(carrier_.receive(frames)))
      numbers_.push_back(message::load<message::Header>(frame).number);
  }
  template <class Done>
  bool until(Done done) {
    for (const uint64_t end = monotonic_ns() + 5'000'000'000; !done() && monotonic_ns() < end;)
      turn(1'000'000);
    return done();
  }
  bool dials_again() {
    return until([&] { return dials_ == 2; });
  }
  static std::string on_the_wire(uint64_t number, ReplicaId from = kB) {
    std::string frame(message::kOverheadBytes + 64, 'x');
    const message::Header header{.from = from.value, .number = number};
    std::memcpy(frame.data(), &header, sizeof header);
    const tcp::Prefix prefix{static_cast<uint32_t>(frame.size()),
                             pmem::checksum(pmem::kChecksumSeed, frame.data(), frame.size())};
    return std::string(reinterpret_cast<const char*>(&prefix), sizeof prefix) + frame;
  }
  void peer_sends(std::string_view bytes) const {
    ASSERT_EQ(::send(peer_->fd, bytes.data(), bytes.size(), MSG_NOSIGNAL), std::ssize(bytes));
  }

  int dials_ = 0;
  tcp::TcpCarrier carrier_{kA, 0, [this](message::Destination) { ++dials_; }};
  std::unique_ptr<OpenSocket> peer_;
  std::vector<uint64_t> numbers_;  // of the frames that have arrived
  std::vector<pollfd> polled_;
};

TEST_F(TcpCarrier_R55, BytesThatArriveOneByOneMakeWholeFrames) {
  for (const char byte : on_the_wire(1) + on_the_wire(2)) {
    peer_sends({&byte, 1});
    turn();
  }
  ASSERT_TRUE(until([&] { return numbers_.size() == 2; }));
  EXPECT_EQ(numbers_, (std::vector<uint64_t>{1, 2}));
  EXPECT_EQ(dials_, 1);
}

TEST_F(TcpCarrier_R55, FrameInAnotherNodesNameEndsTheConnection) {
  peer_sends(on_the_wire(1) + on_the_wire(2, kC) + on_the_wire(3));
  EXPECT_TRUE(dials_again());
  EXPECT_EQ(numbers_, std::vector<uint64_t>{1});
}

TEST_F(TcpCarrier_R55, ChangedByteEndsTheConnection) {
  std::string changed = on_the_wire(1);
  changed.back() ^= 1;
  peer_sends(changed + on_the_wire(2));
  EXPECT_TRUE(dials_again());
  EXPECT_TRUE(numbers_.empty());
}

TEST_F(TcpCarrier_R55, LengthBeyondTheLimitIsNotWaitedFor) {
  peer_sends(std::string(sizeof(tcp::Prefix), '\xff'));
  EXPECT_TRUE(dials_again());
}

TEST_F(TcpCarrier_R55, CutInsideAFrameLeavesNothingForTheNextConnection) {
  const uint64_t first = carrier_.stream(kPeer).number;
  peer_sends(on_the_wire(1).substr(0, 40));
  peer_.reset();
  ASSERT_TRUE(dials_again());
  EXPECT_EQ(carrier_.stream(kPeer).number, 0u);
  EXPECT_EQ(carrier_.reserve(kPeer, 128), nullptr);
  answer_dial();
  peer_sends(on_the_wire(2));
  ASSERT_TRUE(until([&] { return !numbers_.empty(); }));
  EXPECT_EQ(numbers_, std::vector<uint64_t>{2});
  EXPECT_GT(carrier_.stream(kPeer).number, first);
}

TEST_F(TcpCarrier_R55, NewConnectionReplacesOneThatIsHalfOpen) {
  const std::unique_ptr<OpenSocket> old = std::move(peer_);
  answer_dial();
  char byte = 0;
  EXPECT_EQ(::recv(old->fd, &byte, 1, 0), 0) << "the old one has not ended";
  peer_sends(on_the_wire(1));
  EXPECT_TRUE(until([&] { return numbers_.size() == 1; }));
}

TEST_F(TcpCarrier_R55, FramesThatTheKernelRefusesStayOwedUntilThePeerReads) {
  const auto waiting = [&] {
    const message::Stream stream = carrier_.stream(kPeer);
    return stream.taken_bytes - stream.left_bytes;
  };
  while (waiting() < (1u << 20)) {
    ASSERT_NE(carrier_.reserve(kPeer, message::kFrameBytesMax), nullptr);
    carrier_.flush();
  }
  uint64_t read = 0;
  std::string room(1 << 20, '\0');
  EXPECT_TRUE(until([&] {
    const ssize_t got = ::recv(peer_->fd, room.data(), room.size(), MSG_DONTWAIT);
    read += static_cast<uint64_t>(std::max<ssize_t>(got, 0));
    return read == carrier_.stream(kPeer).taken_bytes;
  }));
  EXPECT_EQ(waiting(), 0u);
}

TEST_F(TcpCarrier_R55, PeerThatNeverReadsCostsBoundedMemory) {
  uint64_t taken = 0;
  while (taken < (64u << 20) && carrier_.reserve(kPeer, message::kFrameBytesMax) != nullptr)
    taken += message::kFrameBytesMax;
  EXPECT_LT(taken, 64u << 20);
  EXPECT_TRUE(dials_again());
}

TEST(TcpFabric_R55, WriteThatIsLostWithItsConnectionEndsTheGrant) {
  const auto bench = make_tcp_bench(false);
  Endpoint& writer = bench->endpoint(kA);
  ASSERT_EQ(bench->endpoint(kB).revoke_all(), Code::ok);
  ASSERT_EQ(writer.attach(kB, bench->endpoint(kB).grant(kA, Term{1}).value(), Offset{0}), Code::ok);
  writer.fan_out(just(kB), Offset{0}, filled(64, 1).data(), 64);
  writer.complete_through(just(kB), false, Offset{64});
  bench->hang_up(kB, kA);
  bench->settle();
  std::array<Completion, 1> out;
  ASSERT_EQ(writer.poll(out), 1u) << "the writer waits for an answer that never comes";
  EXPECT_EQ(out[0].code, Code::fenced);
}

}  // namespace
}  // namespace caisson::transport::testing
