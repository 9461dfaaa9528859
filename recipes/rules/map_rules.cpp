// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/map_rules.hpp"

#include <charconv>

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

namespace {

// Inlines the Decoder, because its calls would take a tenth of the time of a put in a batch.
[[gnu::flatten]] bool take_step(Decoder& decoder, MapStep& step) {
  return decoder(step) && step.op >= MapStep::Op::if_version && step.op <= MapStep::Op::get;
}

// None: the value is no counter, or the sum overflows.
std::optional<int64_t> incremented(std::string_view value, int64_t by) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error != std::errc{} || end != value.data() + value.size()) return std::nullopt;
  if (__builtin_add_overflow(number, by, &number)) return std::nullopt;
  return number;
}

}  // namespace

void WatchQueue::take(std::string_view key, std::optional<std::string_view> value,
                      Position version) {
  if (missed || version < from || !key.starts_with(prefix)) return;
  if (changes.size() < kChangesMax || kind == Kind::history) {
    changes.push_back({std::string(key), std::optional<std::string>(value), version});
    latest = version;
    return;
  }
  missed = true;
  if (kind != Kind::resuming) return;
  // The history will bring the whole transaction.
  while (!changes.empty() && changes.back().version == version) changes.pop_back();
  from = version;
  latest = {};
}

std::optional<Value> MapRules::get(std::string_view key) const {
  const auto found = values_.find(key);
  if (found == values_.end()) return std::nullopt;
  return found->second;
}

std::map<std::string, Value> MapRules::list(std::string_view prefix) const {
  std::map<std::string, Value> found;
  for (const auto& each : values_) {
    if (each.first.starts_with(prefix)) found.insert(each);
  }
  return found;
}

bool MapRules::holds(const MapStep& condition) const {
  const auto found = values_.find(condition.key);
  if (condition.op == MapStep::Op::if_equal)
    return found != values_.end() && found->second.bytes == condition.value;
  const Position version = found == values_.end() ? Position{} : found->second.version;
  return version.value == static_cast<uint64_t>(condition.number);
}

// Plays the writes on a side table first, because a failed increment must leave nothing changed.
Result<void> MapRules::check_increments() const {
  std::map<std::string_view, std::string> written;
  for (const MapStep& step : steps_) {
    if (step.op == MapStep::Op::put) written[step.key] = step.value;
    if (step.op == MapStep::Op::erase) written[step.key] = "0";
    if (step.op != MapStep::Op::increment) continue;
    const auto [at, first] = written.try_emplace(step.key);
    if (first) at->second = get(step.key).value_or(Value{"0", {}}).bytes;
    const auto sum = incremented(at->second, step.number);
    if (!sum) {
      return fail(Code::invalid, "key " + quote(step.key) + " holds " + quote(at->second) +
                                     ": put a decimal number there that stays within 64 bits");
    }
    at->second = std::to_string(*sum);
  }
  return {};
}

// A short command could otherwise ask every handle for more memory than it has.
size_t MapRules::answer_bytes_bound() const {
  size_t longest_put = 0, bytes = 0;
  for (const MapStep& step : steps_) {
    longest_put = std::max(longest_put, step.value.size());
    if (step.op < MapStep::Op::increment) continue;
    const auto found = values_.find(step.key);
    bytes += std::max(longest_put, found == values_.end() ? 0 : found->second.bytes.size());
  }
  return bytes;
}

void MapRules::write(std::string_view key, std::optional<std::string_view> value,
                     Position version) {
  auto found = values_.find(key);
  if (value) {
    if (found == values_.end()) found = values_.try_emplace(std::string(key)).first;
    found->second.bytes = *value;
    found->second.version = version;
  } else if (found != values_.end()) {
    values_.erase(found);
  } else {
    return;
  }
  for (const auto& each : watches_) {
    if (const auto queue = each.lock()) queue->take(key, value, version);
  }
}

Result<std::string> MapRules::apply(std::string_view command, Context& context) {
  using Op = MapStep::Op;
  steps_.clear();
  Outcome outcome{true, context.token().position, {}};
  bool increments = false, reads = false;
  for (Decoder decoder(command); !decoder.rest().empty();) {
    MapStep& step = steps_.emplace_back();
    if (!take_step(decoder, step)) return malformed("a map");
    if (step.op <= Op::if_equal && !holds(step)) outcome.applied = false;
    increments |= step.op == Op::increment;
    reads |= step.op >= Op::increment;
  }
  if (reads && answer_bytes_bound() > kAnswerBytesMax)
    return fail(Code::too_large, "the transaction may read more than 16 MiB: split it");
  if (outcome.applied && increments) {
    if (auto checked = check_increments(); !checked) return tl::unexpected(checked.error());
  }
  for (const MapStep& step : steps_) {
    if (outcome.applied && step.op == Op::put) write(step.key, step.value, outcome.version);
    if (outcome.applied && step.op == Op::erase) write(step.key, std::nullopt, outcome.version);
    if (outcome.applied && step.op == Op::increment) {
      const auto sum = incremented(get(step.key).value_or(Value{"0", {}}).bytes, step.number);
      write(step.key, std::to_string(*sum), outcome.version);
    }
    if (step.op >= Op::increment) outcome.values.push_back(get(step.key));
  }
  if (outcome.applied && outcome.values.empty()) return std::string();
  return encode(outcome);
}

bool MapRules::may_grow(std::string_view command) const {
  MapStep step;
  for (Decoder decoder(command); take_step(decoder, step);) {
    if (step.op == MapStep::Op::increment) return true;
    if (step.op != MapStep::Op::put) continue;
    const auto found = values_.find(step.key);
    if (found == values_.end() || step.value.size() > found->second.bytes.size()) return true;
  }
  return false;
}

bool MapRules::load(std::string_view saved) {
  for (const auto& each : watches_) {
    const auto queue = each.lock();
    if (queue != nullptr && queue->kind != WatchQueue::Kind::history) queue->missed = true;
  }
  return decode(saved, values_);
}

std::shared_ptr<WatchQueue> MapRules::watch(std::string_view prefix) {
  auto queue = std::make_shared<WatchQueue>(WatchQueue{std::string(prefix)});
  attach(queue);
  return queue;
}

void MapRules::attach(const std::shared_ptr<WatchQueue>& queue) {
  std::erase_if(watches_, [&](const auto& each) {
    const auto other = each.lock();
    return other == nullptr || other->missed || other == queue;
  });
  queue->missed = false;
  watches_.push_back(queue);
}

}  // namespace caisson::recipes
