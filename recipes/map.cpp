// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/map.hpp"

#include <algorithm>

#include "recipes/answers.hpp"
#include "recipes/map_history.hpp"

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
  return Handle::open(log, "map", std::make_shared<MapRules>(), options).map([&](Handle handle) {
    return Map(std::move(handle), options.timeout_ns);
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

Result<Watch> Map::watch_from(std::string_view prefix, Position version) {
  if (auto synced = sync(); !synced) return tl::unexpected(synced.error());
  auto queue = std::make_shared<WatchQueue>(WatchQueue{.prefix = std::string(prefix),
                                                       .kind = WatchQueue::Kind::resuming,
                                                       .from = version,
                                                       .missed = true});
  // next_change() goes on with a history that takes longer than one call.
  const auto read = read_history(queue, timeout_ns_);
  if (!read && read.error().code != Code::timed_out) return tl::unexpected(read.error());
  return Watch{{}, std::move(queue)};
}

// Returns once the queue has a change, or gets its changes from this handle again.
Result<void> Map::read_history(const std::shared_ptr<WatchQueue>& queue, uint64_t timeout_ns) {
  const auto of_queue = [&](const auto& each) { return each->queue() == queue; };
  std::erase_if(histories_, [](const auto& each) { return each->queue() == nullptr; });
  Deadline deadline(timeout_ns);
  for (uint64_t left_ns = deadline.left_ns(); queue->changes.empty();
       left_ns = deadline.left_ns()) {
    // Only the handle can notice a set back of the entries that the history has not reached.
    if (auto polled = poll(); !polled) return polled;
    if (applied() < queue->wanted()) {
      std::erase_if(histories_, of_queue);
      rules<MapRules>().attach(queue);
      break;
    }
    auto history = std::ranges::find_if(histories_, of_queue);
    if (history == histories_.end())
      history = histories_.insert(history, std::make_shared<MapHistory>(log(), queue));
    if (auto read = (*history)->read(applied(), left_ns, timeout_ns_); !read) return read;
    if (left_ns == 0 && queue->changes.empty() && applied() >= queue->wanted()) {
      return nothing_came("the watch of " + quote(queue->prefix) +
                          " still reads the past of the log: repeat the call");
    }
  }
  return {};
}

Result<Change> Map::next_change(Watch& watch, uint64_t timeout_ns) {
  if (watch.queue == nullptr) return fail(Code::invalid, "the watch is not from Map::watch()");
  WatchQueue& queue = *watch.queue;
  for (Deadline deadline(timeout_ns); queue.changes.empty();) {
    if (!queue.missed) {
      const auto came =
          poll_until([&] { return !queue.changes.empty() || queue.missed; }, deadline.left_ns());
      if (!came) return tl::unexpected(came.error());
      if (!*came) return nothing_came("no key under " + quote(queue.prefix) + " has changed");
    } else if (queue.kind == WatchQueue::Kind::plain) {
      return fail(Code::trimmed,
                  "the watch of " + quote(queue.prefix) +
                      " has missed changes: begin a new one, and read it more often");
    } else if (auto read = read_history(watch.queue, deadline.left_ns()); !read) {
      return tl::unexpected(read.error());
    }
  }
  Change change = std::move(queue.changes.front());
  queue.changes.pop_front();
  return change;
}

}  // namespace caisson::recipes
