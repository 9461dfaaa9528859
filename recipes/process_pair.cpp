// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/process_pair.hpp"

#include "recipes/answers.hpp"
#include "recipes/deadline.hpp"
#include "recipes/rules/pair_rules.hpp"

namespace caisson::recipes {

Result<ProcessPair> ProcessPair::open(Log& log, const Options& options) {
  return Handle::open(log, "process pair", std::make_shared<PairRules>(), options)
      .map([](Handle handle) { return ProcessPair(std::move(handle)); });
}

Result<Takeover> ProcessPair::take_over(uint64_t ttl_ns, uint64_t wait_ns) {
  const PairRules& pair = rules<PairRules>();
  noted_.clear();
  for (Deadline deadline(wait_ns);;) {
    const auto vacant = poll_until([&] { return pair.role() == Lease{}; }, deadline.left_ns());
    if (!vacant) return tl::unexpected(vacant.error());
    const auto role = lease_of(submit(encode(PairCommand{PairCommand::Op::take_over, {}, ttl_ns})));
    if (!role && (role.error().code != Code::busy || deadline.passed()))
      return tl::unexpected(role.error());
    // This handle may have applied entries after the takeover, such as the end of its lease. While
    // the role lasts, only this handle changes the state.
    if (role && pair.role() == *role) {
      role_ = *role;
      return pair.state();
    }
    if (role && deadline.passed())
      return fail(Code::busy, "the role ended before it could be used: choose a longer ttl_ns");
  }
}

Result<void> ProcessPair::checkpoint(std::string_view state) {
  const uint64_t before = commands();
  const auto answer = submit(encode(PairCommand{PairCommand::Op::checkpoint, role_, 0, state}));
  if (commands() != before) noted_.clear();
  return done(answer);
}

Result<void> ProcessPair::commit() {
  const uint64_t before = commands();
  const auto answer = submit(encode(PairCommand{PairCommand::Op::commit, role_, 0, {}, noted_}));
  if (commands() != before) noted_.clear();
  return done(answer);
}

Result<void> ProcessPair::step_down() {
  return done(submit(encode(PairCommand{PairCommand::Op::step_down, role_})));
}

}  // namespace caisson::recipes
