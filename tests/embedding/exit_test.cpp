// SPDX-License-Identifier: BSD-3-Clause
// A program may end with open or global handles, and may have its own asio. The program is
// host/host_program.cpp.
#include <sys/wait.h>

#include <cstdio>
#include <fstream>

#include "base/shell_word.hpp"
#include "core/config/config.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

class HostProgram : public testing::Test {
 protected:
  // The program must end with exit code 0. Returns its output.
  std::string run(const std::string& scenario, const std::string& environment = "") {
    const ClientOptions client = cluster_.client_options();
    // The program leaks its handles on purpose.
    std::string command =
        "ASAN_OPTIONS=detect_leaks=0 TSAN_OPTIONS=atexit_sleep_ms=0 " + environment;
    const auto program =
        std::filesystem::read_symlink("/proc/self/exe").replace_filename("embedding_host");
    for (const std::string& word :
         {program.string(), scenario, client.addresses[0], client.tls.ca_file,
          client.tls.certificate_file, client.tls.key_file, node_file()})
      command += " " + shell_word(word);
    FILE* const output = popen(command.c_str(), "r");
    std::string said;
    for (int next = 0; (next = fgetc(output)) != EOF;) said += static_cast<char>(next);
    EXPECT_EQ(pclose(output), 0) << command;
    return said;
  }
  void leave_replica_to_program() {
    std::ofstream(node_file()) << config::to_toml(cluster_.options(3));
    cluster_.close(3);
    ASSERT_NE(cluster_.leader(), 0);
  }
  size_t entries() { return cluster_.payloads().size(); }

  static constexpr const char* kOpenSslFirst = "HOST_STARTS_OPENSSL_FIRST=1";

 private:
  std::string node_file() const { return cluster_.directory() + "/3.toml"; }
  ServedCluster cluster_;
};

TEST_F(HostProgram, ExitWaitsForTheAppendsOfAnOpenClient) {
  run("leave-client-open");
  EXPECT_EQ(entries(), 100U);
}

TEST_F(HostProgram, ExitWaitsBeforeOpenSslEndsIfTheProgramHasStartedIt) {
  run("leave-client-open", kOpenSslFirst);
  EXPECT_EQ(entries(), 100U);
}

TEST_F(HostProgram, ExitWaitsForTheAppendsOfAnOpenEngine) {
  leave_replica_to_program();
  run("leave-engine-open", kOpenSslFirst);
  EXPECT_EQ(entries(), 100U);
}

TEST_F(HostProgram, GlobalDestructorConnectsAndAppends) {
  EXPECT_EQ(run("append-in-global-destructor"), "last words");
  EXPECT_EQ(entries(), 2U);
}

TEST_F(HostProgram, ClientsAreClosedOnceOpenSslHasEnded) {
  leave_replica_to_program();
  run("end-openssl-under-handles");
  EXPECT_EQ(entries(), 1U);
}

TEST_F(HostProgram, ExitHandlerCallsTheCInterface) { run("call-c-in-exit-handler"); }

TEST_F(HostProgram, OwnAsioWithOtherOptionsDisturbsNothing) {
  run("use-own-asio");
  EXPECT_EQ(entries(), 1U);
}

}  // namespace
}  // namespace caisson::engine_test
