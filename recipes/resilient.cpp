// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/resilient.hpp"

#include "base/text.hpp"
#include "recipes/answers.hpp"
#include "recipes/feed.hpp"
#include "recipes/rules/resilient_rules.hpp"

namespace caisson::recipes {

// A term and a position name one entry. For ReadPath::log the leader commits a new entry, after all
// that it holds. The dependency is then committed, or lost.
Result<void> await_durable(const Dependency& dependency, uint64_t timeout_ns) {
  if (dependency.log == nullptr) return fail(Code::invalid, "a Dependency needs its log");
  Log& log = *dependency.log;
  const Position position = dependency.token.position;
  std::vector<std::byte> payload;
  Token found;
  Code code = log.read(position, payload, &found);
  if (code == Code::not_yet) {
    const auto point = log.read_point(ReadPath::log, timeout_ns);
    if (!point) return tl::unexpected(point.error());
    code = *point < position ? Code::not_found
                             : log.read(position, {position, timeout_ns}, payload, &found);
  }
  if (code == Code::ok && found == dependency.token) return {};
  const std::string entry = formatted("the entry at position {}", position);
  if (code == Code::ok || code == Code::not_found)
    return of_log(log, {Code::revoked, entry + " was lost with its leader: append it again"});
  return of_log(log, {code, entry + " cannot be read: " + std::string(name(code))});
}

Result<ResilientProcess> ResilientProcess::open(Log& log, std::string_view kind,
                                                std::shared_ptr<Process> process,
                                                const Options& options) {
  auto rules = process == nullptr ? nullptr : std::make_shared<ResilientRules>(std::move(process));
  return Handle::open(log, std::string(kResilientKind) + std::string(kind), std::move(rules),
                      options)
      .map([&](Handle handle) { return ResilientProcess(std::move(handle), options.timeout_ns); });
}

Result<void> ResilientProcess::input(std::string_view bytes,
                                     std::span<const Dependency> dependencies) {
  for (const Dependency& each : dependencies) {
    if (auto durable = await_durable(each, timeout_ns_); !durable) {
      // timed_out would say that the input was taken.
      const Code code = durable.error().code;
      return fail(code == Code::timed_out ? Code::again : code, durable.error().message);
    }
  }
  return send(encode(ResilientCommand{ResilientCommand::Op::input, bytes}));
}

Result<void> ResilientProcess::input_from(std::string_view source, const Output& output) {
  return send(encode(
      ResilientCommand{ResilientCommand::Op::input_from, output.bytes, source, output.token}));
}

Result<size_t> ResilientProcess::send_outputs(
    const std::function<Result<void>(const Output&)>& deliver) {
  Result<void> delivered = sync();
  if (!delivered) return tl::unexpected(delivered.error());
  // A copy, because `deliver` may call this handle.
  const std::deque<Output> outputs = rules<ResilientRules>().unsent();
  size_t count = 0;
  while (count < outputs.size() && (delivered = deliver(outputs[count]))) ++count;
  if (count != 0) {
    const ResilientCommand sent{.op = ResilientCommand::Op::sent,
                                .token = outputs[count - 1].token};
    if (auto noted = send(encode(sent)); !noted) return tl::unexpected(noted.error());
  }
  return delivered.map([&] { return count; });
}

}  // namespace caisson::recipes
