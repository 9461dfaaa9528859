// SPDX-License-Identifier: BSD-3-Clause
// A log in a vector, and small rules, for tests without an engine.
#pragma once

#include <gtest/gtest.h>

#include <vector>

#include "caisson/recipes/resilient.hpp"
#include "caisson/recipes/transactions.hpp"
#include "recipes/rules/replay.hpp"

namespace caisson::recipes {

class ToyLog {
 public:
  ToyLog() { append(1, {Record::Kind::declare, 0, 0, 0, "toy"}); }

  Position append(uint64_t caller, const Record& record) {
    write_record(record, entries_.emplace_back(Stored{term, caller, {}}).payload);
    return end();
  }
  template <class Command>
  Position command(uint64_t caller, const Command& command) {
    return append(caller, {Record::Kind::command, ++numbers_[caller], 0, 0, encode(command)});
  }
  Position end() const { return Position{entries_.size()}; }

  // Feeds the entries after `after`, by default those that the replay has not applied.
  Result<void> feed(Replay& replay, std::optional<Position> after = {}) const {
    for (size_t i = after.value_or(replay.applied()).value; i < entries_.size(); ++i) {
      const Stored& each = entries_[i];
      auto fed =
          replay.feed({Position{i + 1}, each.term, {each.caller, 1, i}, as_bytes(each.payload)});
      if (!fed) return fed;
    }
    return {};
  }

  Term term{257};

 private:
  struct Stored {
    Term term;
    uint64_t caller = 0;
    std::string payload;
  };
  std::vector<Stored> entries_;
  std::map<uint64_t, uint64_t> numbers_;
};

// Counts its commands and their bytes. The answer is the number of commands so far.
struct Tally : Machine {
  Result<std::string> apply(std::string_view command, Context& /*context*/) override {
    bytes += command.size();
    return std::to_string(++count);
  }
  std::string save() const override { return encode(count, bytes); }
  bool load(std::string_view saved) override { return decode(saved, count, bytes); }
  uint64_t count = 0;
  uint64_t bytes = 0;
};

// The work of a transaction is an amount. A withdrawal is set aside when it is prepared.
struct Account : Resource {
  static int64_t amount(std::string_view work) { return std::stoll(std::string(work)); }
  bool prepare(const TransactionId& /*id*/, std::string_view work) override {
    if (balance - set_aside + amount(work) < 0) return false;
    set_aside -= std::min<int64_t>(0, amount(work));
    return true;
  }
  void commit(const TransactionId& id, std::string_view work) override {
    abort(id, work);
    balance += amount(work);
    committed += id.position.value;
  }
  void abort(const TransactionId& /*id*/, std::string_view work) override {
    set_aside += std::min<int64_t>(0, amount(work));
  }
  Result<std::string> apply(std::string_view /*command*/, Context& /*context*/) override {
    return std::to_string(balance);
  }
  std::string save() const override { return encode(balance, set_aside, committed); }
  bool load(std::string_view saved) override {
    return decode(saved, balance, set_aside, committed);
  }
  int64_t balance = 100;
  int64_t set_aside = 0;
  uint64_t committed = 0;  // the sum of the transactions' positions
};

// Each input makes two outputs, which are numbered 1, 2, 3, ….
struct Numbering : Process {
  std::vector<std::string> step(std::string_view /*input*/) override {
    count += 2;
    return {std::to_string(count - 1), std::to_string(count)};
  }
  std::string save() const override { return encode(count); }
  bool load(std::string_view saved) override { return decode(saved, count); }
  uint64_t count = 0;
};

}  // namespace caisson::recipes
