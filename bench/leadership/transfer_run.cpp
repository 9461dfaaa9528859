// SPDX-License-Identifier: BSD-3-Clause
// The rounds of `caisson bench transfer`.
#include <chrono>
#include <random>
#include <thread>

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "bench/leadership/succession.hpp"

namespace caisson::bench {

namespace {

using std::chrono::milliseconds;

constexpr uint64_t kHandOverAnswerNs = 30'000'000'000;
constexpr uint64_t kRefusedMax = 100;  // in a row: something is wrong

Result<uint64_t> time_transfer(NodeLoads& nodes, std::mt19937& random) {
  const auto leader = nodes.settled();
  if (!leader) return tl::unexpected(leader.error());
  std::this_thread::sleep_for(milliseconds(std::uniform_int_distribution<int>(0, 20)(random)));
  const uint64_t term = nodes.highest_term();
  LoadCells& cells = nodes.cells(*leader);
  cells.successor.store(leader->value % nodes.layout().replicas.size() + 1,
                        std::memory_order_release);
  const uint64_t deadline_ns = deadline_in(kHandOverAnswerNs);
  while (cells.successor.load(std::memory_order_acquire) != 0) {
    if (has_passed(deadline_ns)) return fail(Code::timed_out, "it does not answer");
    std::this_thread::sleep_for(milliseconds(1));
  }
  const auto code = static_cast<Code>(cells.hand_over_code.load(std::memory_order_relaxed));
  if (code != Code::ok) return fail(code, std::string(name(code)));
  return nodes.await_term_above(term).map([&](uint64_t acknowledged_ns) {
    return acknowledged_ns - cells.handed_over_ns.load(std::memory_order_relaxed);
  });
}

}  // namespace

Result<Json> run_transfer(const SuccessionOptions& options, const ShowProgress& progress) {
  std::mt19937 random{std::random_device{}()};
  return run_succession("transfer", options, progress, [&](NodeLoads& nodes) -> Result<Json> {
    std::vector<uint64_t> latencies_ns;
    uint64_t refused = 0;  // for example because the successor was not up to date
    for (uint64_t in_a_row = 0; latencies_ns.size() < options.rounds;) {
      progress(formatted("round {} of {}", latencies_ns.size() + 1, options.rounds));
      if (const auto took_ns = time_transfer(nodes, random)) {
        latencies_ns.push_back(*took_ns);
        in_a_row = 0;
      } else if (++in_a_row > kRefusedMax) {
        return fail(took_ns.error().code,
                    "the leader could not hand over: " + took_ns.error().message);
      } else {
        ++refused;
      }
    }
    return Json{
        {"what",
         "from the call of hand_over in the leader's process, under load, to the first append "
         "acknowledged by its successor; the load runs in the replicas' own processes"},
        {"latencies_ns", latencies_ns},
        {"refused", refused}};
  });
}

}  // namespace caisson::bench
