// SPDX-License-Identifier: BSD-3-Clause
// An agent is a process on each host of a benchmark. It does single steps for a conductor, which
// runs on the first host and judges the answers. Code in this folder reports a failure by an
// exception.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

#include "caisson/types.hpp"

namespace caisson::bench::agents {

using Json = nlohmann::ordered_json;

struct Agent {
  std::string name;  // of its host
  std::function<Json(const Json& question)> answer;

  Json operator()(std::string_view step, Json question = Json::object()) const {
    question["ask"] = step;
    return answer(question);
  }
};

inline void require(bool holds, std::string_view otherwise) {
  if (!holds) throw std::runtime_error(std::string(otherwise));
}

// A fault that a check looks for, unlike a step that could not be done.
struct Finding : std::runtime_error {
  using runtime_error::runtime_error;
};
inline void expect(bool holds, std::string_view otherwise) {
  if (!holds) throw Finding(std::string(otherwise));
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// A step that takes longer has failed.
constexpr uint64_t patience_ns(uint64_t round_trip_us) {
  return 5'000'000'000 + 1'000'000 * round_trip_us;
}

}  // namespace caisson::bench::agents
