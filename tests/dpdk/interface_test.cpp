// SPDX-License-Identifier: BSD-3-Clause
// Ports of net_af_packet while their interfaces change. interface_test.sh runs them.
#include <linux/capability.h>
#include <sys/syscall.h>

#include <iostream>

#include "tests/dpdk/ports.hpp"

namespace caisson::transport::dpdk {
namespace {

bool shell(const std::string& command) { return std::system(command.c_str()) == 0; }

void send_frame(message::Carrier& from, message::Carrier& to, message::Bytes frame) {
  if (std::byte* const out = from.reserve({ReplicaId{9}, to.address()}, frame.size()))
    std::ranges::copy(frame, out);
  from.flush();
}

bool exchange_frames(PortGroup& one, PortGroup& other) {
  const auto frame = new_frame(one.carrier(0).frame_bytes_max());
  bool there = false, back = false;
  return test::eventually([&] {
    send_frame(one.carrier(0), other.carrier(0), frame);
    send_frame(other.carrier(0), one.carrier(0), frame);
    there |= receives(other.carrier(0), frame);
    back |= receives(one.carrier(0), frame);
    return there && back;
  });
}

// Each test takes interfaces of its own.
class DpdkInterface_R54 : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
    if (test::dpdk_driver() != "af_packet")
      GTEST_SKIP() << "needs a bridge: interface_test runs it";
  }
  static DeviceOptions node(int id) { return {test::dpdk_options(id, 1)}; }
};

TEST_F(DpdkInterface_R54, InterfaceThatIsDownOrCutIsReportedAndWorksAfterwards) {
  const auto one = opened(node(1)), other = opened(node(2));
  // Enough to fill the ring of the socket.
  const auto send_many = [&] {
    for (int i = 0; i < 50; ++i) send_frame(one->carrier(0), other->carrier(0), new_frame(100));
  };
  ASSERT_TRUE(exchange_frames(*one, *other));
  ASSERT_TRUE(shell("ip link set node1 down"));
  EXPECT_TRUE(reports(*one, "ip link set node1 up", send_many));
  EXPECT_FALSE(one->ports()[0].up);
  ASSERT_TRUE(shell("ip link set port1 down && ip link set node1 mtu 1400 up"));
  EXPECT_TRUE(reports(*one, "has no link: check its cable", send_many));
  ASSERT_TRUE(shell("ip link set port1 up"));
  EXPECT_TRUE(reports(*one, "ip link set node1 mtu 1500"));
  ASSERT_TRUE(shell("ip link set node1 mtu 1500"));
  EXPECT_TRUE(reports(*one, ""));
  EXPECT_TRUE(exchange_frames(*one, *other));
}

TEST_F(DpdkInterface_R54, InterfaceThatIsMadeAgainIsTakenAgain) {
  const std::string make =
      "ip link add node3 index 24576 address 02:00:00:00:00:03 up type veth peer name port3 && "
      "ip link set port3 master switch up";
  const auto one = opened(node(3)), other = opened(node(2));
  ASSERT_TRUE(exchange_frames(*one, *other));
  ASSERT_TRUE(shell("ip link delete node3"));
  EXPECT_TRUE(reports(*one, "its interface node3 is gone"));
  ASSERT_TRUE(shell(make));
  EXPECT_TRUE(exchange_frames(*one, *other)) << "with another Ethernet address";
  ASSERT_TRUE(shell("ip link delete node3 && " + make));
  EXPECT_TRUE(exchange_frames(*one, *other)) << "with the same index and address";
  EXPECT_TRUE(reports(*one, ""));
}

TEST_F(DpdkInterface_R54, InterfaceKeepsItsPromiscuousFlag) {
  for (const bool promiscuous : {true, false}) {
    ASSERT_TRUE(shell(std::string("ip link set node4 promisc ") + (promiscuous ? "on" : "off")));
    auto device = opened(node(4));
    EXPECT_EQ(shell("ip link show node4 | grep -q PROMISC"), promiscuous);
    device.reset();
    EXPECT_EQ(shell("ip link show node4 | grep -q PROMISC"), promiscuous);
  }
}

TEST_F(DpdkInterface_R54, HostWithTheSameAddressIsNamedForAsLongAsItHasIt) {
  ASSERT_TRUE(shell("ip link set node6 address 02:00:00:ab:cd:06"));
  DeviceOptions copy = node(6);
  copy.dpdk.address = node(5).dpdk.address;
  const auto own = opened(node(5)), peer = opened(node(2));
  auto rival = opened(copy);
  const auto listen = [&] {
    (void)receives(own->carrier(0), {});
    if (rival) (void)receives(rival->carrier(0), {});
  };
  send_frame(rival->carrier(0), peer->carrier(0), new_frame(100));  // it asks for the peer once
  EXPECT_TRUE(reports(*own, "02:00:00:ab:cd:06 claim this node's dpdk.address, 10.78.0.5", listen));
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  ASSERT_TRUE(test::eventually([&] {
    listen();
    return std::chrono::steady_clock::now() > end;
  }));
  EXPECT_TRUE(reports(*own, "claim", listen));
  // The rival pauses, and is named again once it answers.
  EXPECT_TRUE(reports(*own, "", [&] { (void)receives(own->carrier(0), {}); }));
  EXPECT_TRUE(reports(*own, "claim", listen));
  EXPECT_EQ(peer->ports()[0].trouble, "");
  rival.reset();
  EXPECT_TRUE(reports(*own, "", listen));
}

[[noreturn]] void open_without(int capability, const DeviceOptions& options) {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, 2> rights{};
  if (::syscall(SYS_capget, &header, rights.data()) != 0) _exit(2);
  rights[0].effective &= ~(1u << capability);
  if (::syscall(SYS_capset, &header, rights.data()) != 0) _exit(2);
  const Error refusal = refusal_of(options);
  std::cerr << refusal.message;
  _exit(refusal.code == Code::denied ? 0 : 1);
}

TEST_F(DpdkInterface_R54, MissingCapabilityIsDeniedByName) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(open_without(CAP_NET_RAW, node(7)), ::testing::ExitedWithCode(0),
              "lacks CAP_NET_RAW: .*dpdk.conf");
  EXPECT_EXIT(open_without(CAP_NET_ADMIN, node(7)), ::testing::ExitedWithCode(0),
              "lacks CAP_NET_ADMIN: .*dpdk.conf");
}

}  // namespace
}  // namespace caisson::transport::dpdk
