// SPDX-License-Identifier: BSD-3-Clause
// A node that cannot take a connection, because its process has too many open files, says so.
#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "tests/links/cluster_fixture.hpp"

namespace caisson::tests {
namespace {

int connected_to(int client, uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return ::connect(client, reinterpret_cast<sockaddr*>(&address), sizeof address);
}

TEST_F(LinksTest, ANodeOutOfOpenFilesSaysSoOnceAndTakesTheConnectionLater) {
#if defined(__clang__)
#if __has_feature(undefined_behavior_sanitizer)
  GTEST_SKIP() << "UBSan opens files itself, and takes an object for none where it cannot";
#endif
#endif
  NodeRecorder told;
  const auto links = start(node_options(one_, {}), told);
  const int client = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  ASSERT_GE(client, 0);
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const int next = ::fcntl(client, F_DUPFD_CLOEXEC, 0);
  ::close(next);
  const rlimit none{static_cast<rlim_t>(next), before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_EQ(connected_to(client, links->port()), 0) << "the kernel takes it, and it waits";
  const bool said = told.wait_problem("limit on open files", Code::io);
  ::usleep(300'000);  // it has tried again by now
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(said) << told.problems_text();
  EXPECT_EQ(told.problem_count(), 1u);
  EXPECT_EQ(::write(client, "GET / HTTP/1.0\r\n", 16), 16);  // refused, so it was taken
  EXPECT_TRUE(told.wait([&] { return told.problems.size() > 1; }));
  ::close(client);
}

}  // namespace
}  // namespace caisson::tests
