// SPDX-License-Identifier: BSD-3-Clause
// The ports of the DPDK carrier, and the packets that they exchange.
#include <gmock/gmock.h>
#include <sched.h>
#include <sys/socket.h>

#include <chrono>
#include <functional>

#include "tests/support/dpdk_ports.hpp"
#include "tests/support/waiting.hpp"
#include "tests/transport/fabric_bench.hpp"
#include "transport/dpdk/packet_format.hpp"
#include "transport/ipv4.hpp"

namespace caisson::transport::dpdk {
namespace {

using ::testing::HasSubstr;

void send_frame(message::Carrier& from, uint64_t address, message::Bytes frame) {
  if (std::byte* const out = from.reserve({ReplicaId{9}, address}, frame.size()))
    std::ranges::copy(frame, out);
  from.flush();
}

bool receives(message::Carrier& carrier, message::Bytes frame) {
  std::array<message::Bytes, message::kBurstFrames> burst;
  return std::ranges::any_of(std::span(burst).first(carrier.receive(burst)),
                             [&](message::Bytes each) { return std::ranges::equal(each, frame); });
}

class DpdkDevice_R54 : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
  }
};

TEST_F(DpdkDevice_R54, FullFrameReachesOnlyThePollerThatItNames) {
  constexpr uint32_t kPollers = 3;
  const auto one = open_device({test::dpdk_options(1, 2)});
  ASSERT_TRUE(one) << one.error().message;
  const auto other = open_device({test::dpdk_options(2, 2), kPollers});
  ASSERT_TRUE(other) << other.error().message;
  EXPECT_EQ((*other)->ports()[0].queues, test::dpdk_driver() == "af_packet" ? kPollers : 1);
  message::Carrier& from = (*one)->carrier(0);
  for (uint32_t to = 0; to < kPollers; ++to) {
    const auto frame = testing::filled(from.frame_bytes_max(), to);
    uint32_t receivers = 0;
    EXPECT_TRUE(test::eventually([&] {
      EXPECT_FALSE(receives(from, frame));
      send_frame(from, (*other)->carrier(to).address(), frame);
      for (uint32_t i = 0; i < kPollers; ++i)
        receivers |= uint32_t{receives((*other)->carrier(i), frame)} << i;
      return receivers != 0;
    }));
    EXPECT_EQ(receivers, 1u << to);
  }
}

// The kernel checks our ARP, IPv4 and UDP with its own code. It is also the router to its address.
TEST_F(DpdkDevice_R54, KernelExchangesPacketsWithAPortThroughAGateway) {
  if (test::dpdk_driver() == "memif") GTEST_SKIP() << "needs a bridge: af_packet_test runs it";
  ASSERT_EQ(system("ip address replace 10.78.0.254/24 dev switch && ip address replace "
                   "10.79.0.1/32 dev lo && "
                   "echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore"),
            0);
  DpdkOptions options = test::dpdk_options(1, 1);
  options.address = "10.78.0.1/32";  // as in a cloud, so the gateway lies outside of the subnet
  options.gateway = "10.78.0.254";
  const auto device = open_device({options});
  ASSERT_TRUE(device) << device.error().message;
  message::Carrier& carrier = (*device)->carrier(0);
  const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const uint32_t far = *parse_ipv4("10.79.0.1");
  sockaddr_in address{AF_INET, htons(7000), {htonl(far)}, {}};
  auto* const as_any = reinterpret_cast<sockaddr*>(&address);
  ASSERT_EQ(bind(fd, as_any, sizeof address), 0);
  const auto frame = testing::filled(carrier.frame_bytes_max(), 1);
  std::vector<std::byte> echo(frame.size());
  EXPECT_TRUE(test::eventually([&] {
    send_frame(carrier, uint64_t{far} << 16 | 7000, frame);
    socklen_t length = sizeof address;
    if (recvfrom(fd, echo.data(), echo.size(), 0, as_any, &length) > 0)
      sendto(fd, echo.data(), echo.size(), 0, as_any, length);
    return receives(carrier, frame);
  }));
  close(fd);
}

TEST_F(DpdkDevice_R54, PortIsRefusedWhileItIsOpenAndFreeAfterwards) {
  cpu_set_t before, after;
  ASSERT_EQ(sched_getaffinity(0, sizeof before, &before), 0);
  for (int round = 0; round < 3; ++round) {
    const auto first = open_device({test::dpdk_options(1, 2)});
    ASSERT_TRUE(first) << first.error().message;
    const auto second = open_device({test::dpdk_options(1, 2)});
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, Code::busy);
  }
  ASSERT_EQ(sched_getaffinity(0, sizeof after, &after), 0);
  EXPECT_TRUE(CPU_EQUAL(&before, &after)) << "DPDK has pinned the application's thread";
}

TEST_F(DpdkDevice_R54, UnknownPortIsNamedAndNothingIsPrinted) {
  DpdkOptions options = test::dpdk_options(1, 2);
  for (const char* const port :
       {"net_nothing0", "net_af_packet0,iface=caisson-none", "fffe:ff:1f.7"}) {
    options.ports = {port};
    ::testing::internal::CaptureStderr();
    const auto device = open_device({options});
    EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
    ASSERT_FALSE(device);
    EXPECT_EQ(device.error().code, Code::not_found);
    EXPECT_THAT(device.error().message, HasSubstr(port));
  }
}

TEST(DpdkModule_R54, MissingOrForeignModuleIsRefusedWithItsRemedy) {
  for (const auto& [path, remedy] : {std::pair{"/nowhere/libcaisson-dpdk.so", "dpdk.module"},
                                     {"libm.so.6", "built with this program"}}) {
    const auto loaded = load_module(path);
    ASSERT_FALSE(loaded);
    EXPECT_EQ(loaded.error().code, Code::unsupported);
    EXPECT_THAT(loaded.error().message, HasSubstr(remedy));
  }
}

}  // namespace
}  // namespace caisson::transport::dpdk
