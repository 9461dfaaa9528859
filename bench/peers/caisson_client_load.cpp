// SPDX-License-Identifier: BSD-3-Clause
// Appends to a cluster of caisson through the client library, or puts into a map through it.
#include <deque>

#include "bench/harness/verified_rate.hpp"
#include "bench/peers/load.hpp"
#include "caisson/caisson.hpp"
#include "caisson/recipes/map.hpp"

namespace caisson::bench::peers {

namespace {

constexpr uint64_t kStallNs = 10'000'000'000;
constexpr uint64_t kTrimEveryBytes = 32 << 20;

Result<void> append(Log& log, std::span<const std::byte> payload, Measurement& measurement) {
  const uint64_t outstanding = measurement.options().outstanding;
  const auto appender = log.appender({.outstanding_max = static_cast<uint32_t>(outstanding)});
  if (!appender) return tl::unexpected(appender.error());
  // Archives make room in the rings by themselves, and the other servers drop no entries either.
  const auto status = log.status();
  if (!status) return tl::unexpected(status.error());
  uint64_t untrimmed_bytes = 0;
  const auto finish = [&](Code code) -> Result<void> {
    if (code != Code::ok) return fail(code, (*appender)->explain(code));
    if (status->archive || (untrimmed_bytes += payload.size() + 64) < kTrimEveryBytes) return {};
    untrimmed_bytes = 0;
    (void)log.trim(log.trimmable());  // the next one makes up for a failure
    return {};
  };
  measurement.begin();
  if (outstanding == 1)
    return measurement.run_calls([&] { return finish((*appender)->append(payload).code); });
  std::vector<Completion> done(outstanding);
  uint64_t open = 0;
  for (uint64_t now = ticks(); measurement.running(now);) {
    // The tag is the time of the submission.
    while (open < outstanding && (*appender)->append_async(payload, now) == Code::ok) ++open;
    const size_t count = (*appender)->completions_wait(done, kStallNs);
    if (count == 0) return finish(Code::timed_out);
    now = ticks();
    for (const Completion& each : std::span(done).first(count)) {
      if (auto finished = finish(each.code); !finished) return finished;
      measurement.acknowledged(each.tag, now);
    }
    open -= count;
  }
  return {};
}

Result<void> put(Log& log, std::string_view value, Measurement& measurement) {
  const uint64_t outstanding = measurement.options().outstanding;
  auto map = recipes::Map::open(log);
  if (!map) return tl::unexpected(map.error());
  measurement.begin();
  if (outstanding == 1) return measurement.run_calls([&] { return map->put("log", value); });
  for (uint64_t since = ticks(); measurement.running(since);) {
    for (uint64_t i = 0; i < outstanding; ++i) {
      if (auto taken = map->put_async("log", value); !taken) return taken;
    }
    if (auto flushed = map->flush(); !flushed) return flushed;
    const uint64_t now = ticks();
    measurement.acknowledged(std::exchange(since, now), now, outstanding);
  }
  return {};
}

Result<std::string> run(const std::string& file, bool map, Measurement& measurement) {
  const auto client = Client::connect(file);
  const auto log = client.and_then([](const auto& made) { return made->open_log("main"); });
  if (!log) return tl::unexpected(log.error());
  const std::vector<char> payload = payload_of(measurement.options().size_bytes);
  const auto done = map ? put(**log, {payload.data(), payload.size()}, measurement)
                        : append(**log, std::as_bytes(std::span(payload)), measurement);
  if (!done) return tl::unexpected(done.error());
  const VerifiedRate rate =
      await_verified(**log, nullptr, {measurement.start(), measurement.entries(), (*log)->tail()});
  measurement.correct(rate.entries, rate.seconds);
  return CAISSON_VERSION;
}

}  // namespace

}  // namespace caisson::bench::peers

int main(int argc, char** argv) {
  using namespace caisson::bench::peers;
  std::string file;
  bool map = false;
  return run_load(
      argc, argv,
      {"Appends to a cluster of caisson through the client library.",
       [&](CLI::App& app) {
         app.add_option("--config", file, "of a client of a running cluster")->required();
         app.add_flag("--map", map, "put into a key-value map instead");
       },
       [&](Measurement& measurement) { return run(file, map, measurement); }});
}
