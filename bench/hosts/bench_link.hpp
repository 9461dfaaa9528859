// SPDX-License-Identifier: BSD-3-Clause
// Carries the questions of a cluster benchmark's leader to its followers: a line of JSON, and one
// in answer, over TCP. A question without the run's secret gets no answer.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "caisson/types.hpp"

namespace caisson::bench {

// Asks one question. again: no process listens there yet.
Result<nlohmann::json> ask(const std::string& host, uint16_t port, nlohmann::json question,
                           const std::string& secret);

// A connection for many questions. The listener serves no other one meanwhile.
class BenchLine {
 public:
  static Result<std::unique_ptr<BenchLine>> dial(const std::string& host, uint16_t port,
                                                 std::string secret);
  virtual ~BenchLine() = default;
  virtual Result<nlohmann::json> ask(nlohmann::json question, std::chrono::seconds patience) = 0;
};

class BenchListener {
 public:
  using Answer = std::function<nlohmann::json(const nlohmann::json& question)>;
  // A separate thread answers one question after the other. Port 0: any one, on loopback. io: the
  // port is taken.
  static Result<std::unique_ptr<BenchListener>> start(uint16_t port, std::string secret,
                                                      Answer answer);
  virtual ~BenchListener() = default;
  virtual uint16_t port() const = 0;
};

}  // namespace caisson::bench
