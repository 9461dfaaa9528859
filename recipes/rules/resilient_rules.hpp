// SPDX-License-Identifier: BSD-3-Clause
// The rules of a resilient process.
#pragma once

#include <deque>
#include <map>

#include "caisson/recipes/resilient.hpp"

namespace caisson::recipes {

inline constexpr std::string_view kResilientKind = "resilient process: ";

struct ResilientCommand {
  enum class Op : uint8_t { input = 1, input_from, sent };
  Op op = Op::input;
  std::string_view bytes{};
  std::string_view source{};
  OutputToken token{};  // of the source's output; or of the last output that was sent
  auto fields() { return std::tie(op, bytes, source, token); }
};

class ResilientRules final : public Machine {
 public:
  explicit ResilientRules(std::shared_ptr<Process> process) : process_(std::move(process)) {}

  Result<std::string> apply(std::string_view command, Context& context) override;
  std::string save() const override { return encode(unsent_, sources_) + process_->save(); }
  bool load(std::string_view saved) override;
  bool may_grow(std::string_view command) const override;

  const std::deque<Output>& unsent() const { return unsent_; }

 private:
  const std::shared_ptr<Process> process_;
  std::deque<Output> unsent_;
  std::map<std::string, OutputToken> sources_;  // the last output that came from each
};

}  // namespace caisson::recipes
