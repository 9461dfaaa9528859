// SPDX-License-Identifier: BSD-3-Clause
// A cluster of embedded engines that serve clients under TLS.
#pragma once

#include <gmock/gmock.h>

#include "core/links/certs.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/support/must.hpp"

namespace caisson::engine_test {

using test::must;
using testing::ElementsAre;
using testing::HasSubstr;

template <class T>
void expect_error(const Result<T>& result, Code code, const std::string& words) {
  ASSERT_FALSE(result) << words;
  EXPECT_EQ(name(result.error().code), name(code)) << result.error().message;
  EXPECT_THAT(result.error().message, HasSubstr(words));
}

inline ReplicaId replica(int id) { return ReplicaId{static_cast<uint8_t>(id)}; }

// The next `count` completions, by their tags.
inline std::vector<Completion> await_completions(Appender& appender, size_t count) {
  std::vector<Completion> done(count);
  for (std::span rest(done); !rest.empty();) {
    const size_t taken = appender.completions_wait(rest, kPatienceNs);
    if (taken == 0) throw std::runtime_error("no completion: " + appender.explain(Code::timed_out));
    rest = rest.subspan(taken);
  }
  std::ranges::sort(done, {}, &Completion::tag);
  return done;
}

class ServedCluster : public Cluster {
 public:
  explicit ServedCluster(Shape shape = {}) : Cluster(serving(std::move(shape))) {
    start();
    if (testing::Test::HasFatalFailure() || leader() == 0)
      throw std::runtime_error("no replica leads");
  }

  // Knows only the address of replica 1.
  ClientOptions client_options(const std::string& name = "alice",
                               const links::Validity& validity = {}) const {
    return {.addresses = {"127.0.0.1:" + std::to_string(options(1).listen_port)},
            .tls = tls_of_client(name, validity),
            .timeout_ns = kPatienceNs};
  }
  // The log of a new client.
  Log& connect(const std::string& name = "alice") {
    return *must(
        clients_.emplace_back(must(Client::connect(client_options(name))))->open_log("main"));
  }
  // All payloads that were acknowledged so far.
  std::vector<std::string> payloads() { return contents(leader()); }

 private:
  static Shape serving(Shape shape) {
    shape.with_tls = true;
    shape.adjust = [more = shape.adjust](EngineOptions& options) {
      options.server.enabled = true;
      more(options);
    };
    return shape;
  }

  std::vector<std::unique_ptr<Client>> clients_;
};

}  // namespace caisson::engine_test
