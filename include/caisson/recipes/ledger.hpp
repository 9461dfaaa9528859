// SPDX-License-Identifier: BSD-3-Clause
// Accounts whose operations may arrive in any order, more than once, and in different logs. Two
// ledgers that have the same operations have the same balances. For that, no operation is refused
// for lack of funds; overdrawn() names the accounts with a negative balance. state_machine.hpp
// lists the errors of every call.
#pragma once

#include <map>
#include <vector>

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct Operation {
  std::string id;  // unique among all ledgers that are merged, such as the number of a cheque
  std::string account;
  int64_t amount = 0;
  bool operator==(const Operation&) const = default;
  auto fields() { return std::tie(id, account, amount); }
};

class Ledger : public Handle {
 public:
  static Result<Ledger> open(Log& log, const Options& options = {});

  // False: the ledger had the operation already. identity_reused: it has another one of this id.
  Result<bool> record(const Operation& operation);
  // Records the operations of `other` that this ledger lacks, and returns their number.
  // identity_reused: the two disagree on an id. All other operations are recorded nevertheless.
  Result<size_t> merge(Ledger& other);

  // A sum beyond the range of int64_t reads as the end of that range.
  Result<int64_t> balance(std::string_view account);
  Result<std::map<std::string, int64_t>> overdrawn();
  Result<std::vector<Operation>> operations();  // by id

 private:
  explicit Ledger(Handle handle) : Handle(std::move(handle)) {}
};

}  // namespace caisson::recipes
