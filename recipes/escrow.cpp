// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/escrow.hpp"

#include "recipes/answers.hpp"
#include "recipes/rules/escrow_rules.hpp"

namespace caisson::recipes {

Result<Escrow> Escrow::open(Log& log, const Options& options) {
  return Handle::open(log, "escrow", std::make_shared<EscrowRules>(), options)
      .map([](Handle handle) { return Escrow(std::move(handle)); });
}

Result<void> Escrow::create(std::string_view name, int64_t value, int64_t low, int64_t high) {
  return done(submit(encode(EscrowCommand{EscrowCommand::Op::create, name, value, low, high})));
}

Result<Counter> Escrow::read(std::string_view name) {
  return sync().and_then([&] { return rules<EscrowRules>().read(name); });
}

Result<Lease> Escrow::hold(std::string_view name, int64_t change, uint64_t ttl_ns) {
  return lease_of(
      submit(encode(EscrowCommand{EscrowCommand::Op::hold, name, change, 0, 0, ttl_ns})));
}

Result<void> Escrow::confirm(Lease hold) {
  return done(submit(encode(EscrowCommand{.op = EscrowCommand::Op::confirm, .hold = hold})));
}

Result<void> Escrow::cancel(Lease hold) {
  return done(submit(encode(EscrowCommand{.op = EscrowCommand::Op::cancel, .hold = hold})));
}

Result<void> Escrow::change(std::string_view name, int64_t by) {
  return done(submit(encode(EscrowCommand{EscrowCommand::Op::change, name, by})));
}

}  // namespace caisson::recipes
