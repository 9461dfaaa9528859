// SPDX-License-Identifier: BSD-3-Clause
// A node that has too few open files says so, instead of being silent to everybody.
#include "core/links/open_files.hpp"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/resource.h>

#include "core/links/links.hpp"

namespace caisson::engine {
namespace {

using ::testing::HasSubstr;

// The soft limit of this process, put back at the end.
class Limit {
 public:
  explicit Limit(rlim_t files) {
    getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit limit{files, before_.rlim_max};
    setrlimit(RLIMIT_NOFILE, &limit);
  }
  ~Limit() { setrlimit(RLIMIT_NOFILE, &before_); }
  Limit(const Limit&) = delete;
  Limit& operator=(const Limit&) = delete;

 private:
  rlimit before_{};
};

TEST(OpenFiles, TooFewForAllLogsAreRefusedBeforehand) {
  EngineOptions options;
  options.peers.resize(3);
  options.logs.resize(256);
  EXPECT_TRUE(links::expect_open_files(options));
  const Limit limit(512);
  const auto refused = links::expect_open_files(options);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::too_large);
  EXPECT_THAT(refused.error().message, HasSubstr("this process may have 512"));
  EXPECT_THAT(refused.error().message, HasSubstr("ulimit -n"));
}

TEST(OpenFiles, ClientsGetOnlyAShareOfAnyLimit) {
  EngineOptions options;
  options.peers.resize(3);
  options.logs.resize(1);
  const auto clients_under = [&](rlim_t files) {
    const Limit limit(files);
    return links::links_options(options).clients_max;
  };
  EXPECT_EQ(clients_under(128), 64U);
  EXPECT_EQ(clients_under(256), 172U);
  EXPECT_EQ(clients_under(400), 256U);
  EXPECT_EQ(clients_under(1024), 512U);
}

TEST(OpenFiles, ALimitIsRaisedAsFarAsItMay) {
  const Limit limit(64);
  EXPECT_EQ(links::open_files().limit, 64u);
  links::raise_open_files();
  rlimit now{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &now), 0);
  EXPECT_EQ(now.rlim_cur, now.rlim_max);
}

}  // namespace
}  // namespace caisson::engine
