// SPDX-License-Identifier: BSD-3-Clause
// Ports in a process whose application has started DPDK, on net_ring with the habits of adapters.
#include <thread>

#include "tests/dpdk/mock/application.hpp"
#include "tests/dpdk/ports.hpp"
#include "transport/dpdk/packet_format.hpp"

namespace caisson::transport::dpdk {
namespace {

class DpdkAdapter_R54 : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
    ASSERT_TRUE(mock::start_dpdk());
    static int ports = 0;
    name_ = "net_ring" + std::to_string(++ports);
    options_.dpdk = test::dpdk_options(1, 1);
    options_.dpdk.ports = {name_};
  }
  void TearDown() override {
    EXPECT_EQ(habits_.bursts_during_set_up.exchange(0), 0);
    habits_.queues_in_powers_of_two = habits_.refuses_to_start = false;
    habits_.mtu_max = 0;
    habits_.resets = 0;
  }

  static std::vector<std::byte> packet_for(message::Carrier& carrier, message::Bytes frame) {
    std::vector<std::byte> packet(kUdpHeadersBytes);
    const uint64_t to = carrier.address();
    write_udp_headers(packet.data(), {2, 2, 2},
                      {1, static_cast<uint32_t>(to >> 16), static_cast<uint16_t>(to)}, 0,
                      frame.size());
    packet.insert(packet.end(), frame.begin(), frame.end());
    return packet;
  }
  // The packet arrives in the first queue.
  bool reaches(PortGroup& device, uint32_t poller, size_t piece_bytes = 9014) const {
    message::Carrier& carrier = device.carrier(poller);
    const auto frame = new_frame(carrier.frame_bytes_max());
    return mock::receive_chained(name_, packet_for(carrier, frame), piece_bytes) &&
           test::eventually(
               [&] { return receives(device.carrier(0), frame) || receives(carrier, frame); });
  }
  // Breaks the port under two busy pollers, and keeps it broken until that is reported.
  void reset_under_pollers(PortGroup& device) {
    const auto poll = [&](const std::stop_token& stop, uint32_t poller) {
      while (!stop.stop_requested()) (void)receives(device.carrier(poller), {});
    };
    const std::jthread first(poll, 0), second(poll, 1);
    habits_.refuses_to_start = true;
    mock::break_port(name_);
    EXPECT_TRUE(reports(device, "is being reset, and the node tries again"));
    EXPECT_THAT(device.ports()[0].trouble, HasSubstr("does not start"));
    EXPECT_FALSE(device.ports()[0].up);
    habits_.refuses_to_start = false;
    EXPECT_TRUE(reports(device, ""));
  }

  mock::Habits& habits_ = mock::habits();
  std::string name_;
  DeviceOptions options_;
};

TEST_F(DpdkAdapter_R54, PortComesBackAfterAResetWhileItsPollersRun) {
  options_.pollers = 2;
  const auto device = opened(options_);
  reset_under_pollers(*device);
  EXPECT_TRUE(reaches(*device, 1));
}

// The VMBus cannot probe a device again (rte_vmbus_bus has no `plug`).
TEST_F(DpdkAdapter_R54, AdoptedPortIsResetInPlace) {
  ASSERT_TRUE(mock::probe(name_));
  options_.pollers = 2;
  const auto device = opened(options_);
  reset_under_pollers(*device);
  EXPECT_GT(habits_.resets, 0);
  EXPECT_TRUE(reaches(*device, 1));
}

TEST_F(DpdkAdapter_R54, WatchdogOfADriverRunsAndItsResetIsDone) {
  ASSERT_TRUE(mock::probe(name_));
  mock::break_next_port_by_timer();
  const auto device = opened(options_);
  EXPECT_TRUE(test::eventually([&] { return habits_.resets == 1; }));
  EXPECT_TRUE(reports(*device, ""));
  EXPECT_TRUE(reaches(*device, 0));
}

// rte_vmbus_probe leaves the ports of netvsc so, too.
TEST_F(DpdkAdapter_R54, ProbedPortIsAdoptedAndGivenBack) {
  ASSERT_TRUE(mock::probe(name_));
  ::testing::internal::CaptureStderr();
  opened(options_).reset();
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
  // More engines than DPDK's memory has room for, if each left its buffers behind.
  options_.dpdk.mtu = 9000;
  for (int round = 0; round < 14; ++round) {
    ASSERT_TRUE(mock::is_free(name_));
    const auto device = opened(options_);
    EXPECT_FALSE(mock::is_free(name_));
    EXPECT_TRUE(reaches(*device, 0));
  }
  const auto device = opened(options_);
  EXPECT_EQ(refusal_of(options_).code, Code::busy);
  EXPECT_TRUE(reaches(*device, 0));
}

TEST_F(DpdkAdapter_R54, PortThatTheApplicationRunsIsLeftAlone) {
  ASSERT_TRUE(mock::probe(name_) && mock::start_port(name_));
  const Error refusal = refusal_of(options_);
  EXPECT_EQ(refusal.code, Code::busy);
  EXPECT_THAT(refusal.message, HasSubstr("started by the application"));
  EXPECT_EQ(refusal_of(options_).code, Code::busy) << "the first refusal has stopped the port";
  ASSERT_TRUE(mock::stop_port(name_));
  EXPECT_TRUE(reaches(*opened(options_), 0));
}

TEST_F(DpdkAdapter_R54, PollersShareQueuesIfTheDriverRefusesTheirNumber) {
  habits_.queues_in_powers_of_two = true;
  options_.pollers = 3;
  const auto device = opened(options_);
  EXPECT_EQ(device->ports()[0].queues, 2);
  EXPECT_TRUE(reaches(*device, 2));
}

TEST_F(DpdkAdapter_R54, MtuAboveThatOfTheAdapterIsRefusedWithTheRightOne) {
  habits_.mtu_max = 1460;
  const Error refusal = refusal_of(options_);
  EXPECT_EQ(refusal.code, Code::invalid);
  EXPECT_THAT(refusal.message, HasSubstr("set dpdk.mtu = 1460"));
  EXPECT_FALSE(mock::is_probed(name_));
  options_.dpdk.mtu = 1460;
  EXPECT_TRUE(reaches(*opened(options_), 0));
}

TEST_F(DpdkAdapter_R54, ChainedBuffersAreJoined) {
  options_.dpdk.mtu = 9000;
  EXPECT_TRUE(reaches(*opened(options_), 0, 4094));
}

// gve_rx_burst of DPDK 22.11 delivers each piece as a packet of its own.
TEST_F(DpdkAdapter_R54, PacketsThatArriveInPiecesAreReported) {
  options_.dpdk.mtu = 9000;
  const auto device = opened(options_);
  message::Carrier& carrier = device->carrier(0);
  const auto packet = packet_for(carrier, new_frame(carrier.frame_bytes_max()));
  EXPECT_TRUE(reports(*device, "set dpdk.mtu to 4080 or less", [&] {
    EXPECT_TRUE(mock::receive_chained(name_, std::span(packet).first(4094), 4094));
    EXPECT_FALSE(receives(carrier, {}));
  }));
  EXPECT_TRUE(reports(*device, ""));
}

}  // namespace
}  // namespace caisson::transport::dpdk
