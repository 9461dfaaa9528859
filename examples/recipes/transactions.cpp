// SPDX-License-Identifier: BSD-3-Clause
// A transfer between two logs. A second one stays in doubt, for `caisson transactions list`.
// Prints: commit: savings have 70
#include <caisson/recipes/transactions.hpp>

#include "examples/recipes/example.hpp"

using namespace caisson;
using namespace caisson::recipes;

// The work is an amount. prepare() takes a withdrawal at once, so that no other one gets the money.
struct Account : Resource {
  static int64_t amount(std::string_view work) {
    int64_t value = 0;
    return decode(work, value) ? value : 0;
  }
  bool prepare(const TransactionId& /*id*/, std::string_view work) override {
    if (amount(work) < -balance) return false;
    balance += std::min<int64_t>(amount(work), 0);
    return true;
  }
  void commit(const TransactionId& /*id*/, std::string_view work) override {
    balance += std::max<int64_t>(amount(work), 0);
  }
  void abort(const TransactionId& /*id*/, std::string_view work) override {
    balance -= std::min<int64_t>(amount(work), 0);
  }
  Result<std::string> apply(std::string_view /*command*/, Context& /*context*/) override {
    return std::to_string(balance);
  }
  std::string save() const override { return encode(balance); }
  bool load(std::string_view saved) override { return decode(saved, balance); }
  int64_t balance = 100;
};

void example::transactions(Client& client) {
  const auto account = [&](const char* log) {
    return must(
        Participant::open(*must(client.open_log(log)), "account", std::make_shared<Account>()));
  };
  Decisions decisions = must(Decisions::open(*must(client.open_log("decisions"))));
  Participant savings = account("savings"), checking = account("checking");
  // Ends the transactions that a dead coordinator has left behind.
  must(savings.resolve(decisions, Undecided::propose_abort));
  must(checking.resolve(decisions, Undecided::propose_abort));

  const Part parts[] = {{&savings, encode(int64_t{-30})}, {&checking, encode(int64_t{30})}};
  const Verdict verdict = must(commit_atomically(decisions, parts, 10 * kSecond_ns));
  std::cout << name(verdict) << ": savings have " << must(savings.submit("balance")).bytes << '\n';

  const TransactionId id = must(decisions.begin({"savings", "checking"}, 60 * kSecond_ns));
  must(savings.prepare(id, encode(int64_t{-5})));
}
