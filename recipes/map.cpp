// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/map.hpp"

#include "recipes/answers.hpp"
#include "recipes/rules/map_rules.hpp"

namespace caisson::recipes {

namespace {

// Inlines the Encoder, because its calls would take an eighth of the time of a put in a batch.
[[gnu::flatten]] void add_step(std::string& steps, const MapStep& step) { Encoder{steps}(step); }

Result<Outcome> outcome_of(const Result<Answer>& answer) {
  if (answer && answer->bytes.empty()) return Outcome{true, answer->token.position, {}};
  return decoded<Outcome>(answer);
}

}  // namespace

Transaction& Transaction::if_version(std::string_view key, Position version) {
  add_step(steps_, MapStep{MapStep::Op::if_version, key, {}, static_cast<int64_t>(version.value)});
  return *this;
}
Transaction& Transaction::if_equal(std::string_view key, std::string_view value) {
  add_step(steps_, MapStep{MapStep::Op::if_equal, key, value});
  return *this;
}
Transaction& Transaction::put(std::string_view key, std::string_view value) {
  add_step(steps_, MapStep{MapStep::Op::put, key, value});
  return *this;
}
Transaction& Transaction::erase(std::string_view key) {
  add_step(steps_, MapStep{MapStep::Op::erase, key});
  return *this;
}
Transaction& Transaction::increment(std::string_view key, int64_t by) {
  add_step(steps_, MapStep{MapStep::Op::increment, key, {}, by});
  return *this;
}
Transaction& Transaction::get(std::string_view key) {
  add_step(steps_, MapStep{MapStep::Op::get, key});
  return *this;
}

Result<Map> Map::open(Log& log, const Options& options) {
  return Handle::open(log, "map", std::make_shared<MapRules>(), options).map([](Handle handle) {
    return Map(std::move(handle));
  });
}

Transaction& Map::fresh() {
  scratch_.clear();
  return scratch_;
}

Result<std::optional<Value>> Map::get(std::string_view key) {
  if (auto synced = sync(); !synced) return tl::unexpected(synced.error());
  return rules<MapRules>().get(key);
}

Result<std::map<std::string, Value>> Map::list(std::string_view prefix) {
  return sync().map([&] { return rules<MapRules>().list(prefix); });
}

Result<void> Map::put(std::string_view key, std::string_view value) {
  return send(fresh().put(key, value).command());
}

Result<void> Map::erase(std::string_view key) { return send(fresh().erase(key).command()); }

Result<bool> Map::compare_and_set(std::string_view key, std::optional<std::string_view> expected,
                                  std::string_view value) {
  Transaction& steps = expected ? fresh().if_equal(key, *expected) : fresh().if_version(key, {});
  return transact(steps.put(key, value)).map([](const Outcome& outcome) {
    return outcome.applied;
  });
}

Result<int64_t> Map::increment(std::string_view key, int64_t by) {
  return transact(fresh().increment(key, by)).map([](const Outcome& outcome) -> int64_t {
    return std::stoll(outcome.values.at(0)->bytes);
  });
}

Result<Outcome> Map::transact(const Transaction& transaction) {
  return outcome_of(submit(transaction.command()));
}

Result<Outcome> Map::last_outcome() { return outcome_of(last_answer()); }

Result<void> Map::put_async(std::string_view key, std::string_view value) {
  return post(fresh().put(key, value).command());
}

Result<void> Map::transact_async(const Transaction& transaction) {
  return post(transaction.command());
}

Result<Watch> Map::watch(std::string_view prefix) {
  return list(prefix).map([&](std::map<std::string, Value> initial) {
    return Watch{std::move(initial), rules<MapRules>().watch(prefix)};
  });
}

Result<Change> Map::next_change(Watch& watch, uint64_t timeout_ns) {
  if (watch.queue == nullptr) return fail(Code::invalid, "the watch is not from Map::watch()");
  WatchQueue& queue = *watch.queue;
  const auto came = poll_until([&] { return !queue.changes.empty() || queue.missed; }, timeout_ns);
  if (!came) return tl::unexpected(came.error());
  if (!*came) return nothing_came("no key under " + quote(queue.prefix) + " has changed");
  if (queue.changes.empty()) {
    return fail(Code::trimmed, "the watch of " + quote(queue.prefix) +
                                   " has missed changes: begin a new one, and read it more often");
  }
  Change change = std::move(queue.changes.front());
  queue.changes.pop_front();
  return change;
}

}  // namespace caisson::recipes
