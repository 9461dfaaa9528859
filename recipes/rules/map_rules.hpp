// SPDX-License-Identifier: BSD-3-Clause
// The rules of the key-value map. A command is a sequence of steps.
#pragma once

#include <deque>
#include <unordered_map>

#include "caisson/recipes/map.hpp"

namespace caisson::recipes {

struct MapStep {
  enum class Op : uint8_t { if_version = 1, if_equal, put, erase, increment, get };
  Op op = Op::get;
  std::string_view key;
  std::string_view value{};
  int64_t number = 0;  // a version, or the increment
  auto fields() { return std::tie(op, key, value, number); }
};

struct WatchQueue {
  static constexpr size_t kChangesMax = 65'536;
  enum class Kind : uint8_t {
    plain,     // ends once it has missed a change
    resuming,  // gets the changes that it has missed from a MapHistory
    history,   // of a MapHistory, which empties it after each entry, and looks for gaps itself
  };
  std::string prefix;
  Kind kind = Kind::plain;
  Position from{};    // it takes no change below this version
  Position latest{};  // of the last change that it has taken
  std::deque<Change> changes{};
  bool missed = false;  // changes after these

  Position wanted() const { return std::max(from, latest + 1); }
  void take(std::string_view key, std::optional<std::string_view> value, Position version);
};

class MapRules final : public Machine {
 public:
  static constexpr size_t kAnswerBytesMax = 16 << 20;

  MapRules() { values_.max_load_factor(0.25F); }  // most lookups then meet one key

  // The answer is an Outcome. It is empty if the transaction was applied, and has no values.
  Result<std::string> apply(std::string_view command, Context& context) override;
  std::string save() const override { return encode(values_); }
  bool load(std::string_view saved) override;
  bool may_grow(std::string_view command) const override;

  std::optional<Value> get(std::string_view key) const;
  std::map<std::string, Value> list(std::string_view prefix) const;
  std::shared_ptr<WatchQueue> watch(std::string_view prefix);
  void attach(const std::shared_ptr<WatchQueue>& queue);

 private:
  // libstdc++ stores the hash with each key only if the function may throw. A lookup would
  // otherwise compute the hashes of the keys that it passes.
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view key) const { return std::hash<std::string_view>{}(key); }
  };
  bool holds(const MapStep& condition) const;
  Result<void> check_increments() const;
  size_t answer_bytes_bound() const;
  void write(std::string_view key, std::optional<std::string_view> value, Position version);

  std::unordered_map<std::string, Value, Hash, std::equal_to<>> values_;
  std::vector<MapStep> steps_;                      // of the command that is being applied
  std::vector<std::weak_ptr<WatchQueue>> watches_;  // not replicated
};

}  // namespace caisson::recipes
