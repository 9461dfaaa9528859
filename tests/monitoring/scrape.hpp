// SPDX-License-Identifier: BSD-3-Clause
// Reads metrics as a monitor does.
#pragma once

#include <gmock/gmock.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "bench/costs/http_get.hpp"
#include "tests/support/must.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::test {

inline std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

inline std::filesystem::path source_file(const std::string& path) {
  const char* const root = std::getenv("CAISSON_SOURCE_DIR");
  return std::filesystem::path(root != nullptr ? root : ".") / path;
}

// The value of the one series of `name` whose labels contain `labels`; -1: there is none.
inline double value_of(const std::string& text, const std::string& name,
                       const std::string& labels = "") {
  double value = -1;
  for (const std::string& line : lines_of(text)) {
    if (!line.starts_with(name + "{") || line.find(labels) == std::string::npos) continue;
    EXPECT_EQ(value, -1) << "a second series: " << line;
    value = std::stod(line.substr(line.rfind(' ')));
  }
  return value;
}

// The status is 0 if nothing answers.
inline bench::HttpReply get(uint16_t port, const std::string& path) {
  return bench::http_get(port, path).value_or(bench::HttpReply{});
}

// scripts/setup installs it.
inline Outcome promtool(Arguments arguments, const std::string& input = "") {
  arguments.insert(arguments.begin(), {"/usr/bin/env", "promtool"});
  return run_other(arguments, input);
}

// Nodes that serve metrics.
class Monitored {
 public:
  explicit Monitored(uint32_t count = 3, const Arguments& more = {})
      : first_port_(must(tools::free_ports_in_a_row(count))), replicas(with_metrics(count, more)) {}

  uint16_t port(int replica) const { return static_cast<uint16_t>(first_port_ + replica - 1); }
  std::string scrape(int replica) const { return get(port(replica), "/metrics").body; }
  bool becomes_ready(int replica) const {
    return eventually([&] { return get(port(replica), "/ready").status == 200; });
  }
  void kill(int replica) const {
    EXPECT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(replica)}).exit, 0);
  }

 private:
  Arguments with_metrics(uint32_t count, Arguments more) const {
    more.insert(more.end(), {"--replicas", std::to_string(count), "--ring-bytes", "4MiB",
                             "--metrics-port", std::to_string(first_port_)});
    return more;
  }
  const uint16_t first_port_;

 public:
  const Replicas replicas;
};

}  // namespace caisson::test
