// SPDX-License-Identifier: BSD-3-Clause
// `tail` and `trim`: the two ends of a log.
#include <cinttypes>
#include <cstdio>
#include <optional>
#include <thread>

#include "base/log_owner.hpp"
#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/entries/trim_guard.hpp"
#include "tools/members/member_view.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/outside.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

struct TailOptions {
  LogChoice choice;
  unsigned replica = 0;
  double timeout_s = 10;
};

struct TrimOptions {
  LogChoice choice;
  uint64_t through = 0;
  bool force = false;
  double timeout_s = 10;
};

Exit run_tail(const TailOptions& options, bool json) {
  const auto cluster = chosen_for_reading(options.choice, options.replica);
  if (!cluster) return report(cluster.error(), json);
  const auto log = cluster->log(options.choice.log);
  if (!log) return report(log.error(), json);
  LogClient client(*cluster, (*log)->name, ReplicaId{static_cast<uint8_t>(options.replica)});
  const auto tail = client.reach(milliseconds_of(options.timeout_s)).and_then([&](auto&&) {
    return client.call<protocol::TailIs>(protocol::Tail{});
  });
  if (!tail) return report(tail.error(), json);
  warn_if_outside(*cluster, (*log)->name, ReplicaId{static_cast<uint8_t>(options.replica)});
  if (json) {
    print_json({{"ok", true},
                {"log", (*log)->name},
                {"position", tail->position.value},
                {"term", tail->term.value},
                {"replica", client.node().value},
                {"linearizable", tail->linearizable}});
  } else {
    std::printf("%" PRIu64 "\n", tail->position.value);
  }
  return Exit::ok;
}

// The reader whose hold keeps position `through` longest, by the replica's answer.
std::optional<monitoring::ReaderStatus> reader_that_holds(const Cluster& cluster, ReplicaId replica,
                                                          const std::string& log,
                                                          uint64_t through) {
  const auto status = log_status(cluster, replica, log);
  if (!status) return std::nullopt;
  std::optional<monitoring::ReaderStatus> longest;
  const auto expires_in_ms = [](const monitoring::ReaderStatus& reader) {
    return reader.expires_in_ms.value_or(UINT64_MAX);
  };
  for (const monitoring::ReaderStatus& reader : status->readers) {
    if (reader.from.value > through) continue;
    if (!longest || expires_in_ms(reader) > expires_in_ms(*longest)) longest = reader;
  }
  return longest;
}

std::string reader_text(const monitoring::ReaderStatus& reader) {
  std::string text = "reader '" + reader.name + "'";
  if (!reader.expires_in_ms) return text + ", whose hold ends only with the reader";
  return text + ", whose hold ends, unless it reads on, in " +
         human_ns(1e6 * static_cast<double>(*reader.expires_in_ms));
}

// The replica or reader that prevents a trim, and for how long.
std::string holder_text(const Cluster& cluster, const std::string& log, ReplicaId leader,
                        ReplicaId holder, uint64_t through) {
  const ReplicaId where = holder.value == 0 ? leader : holder;
  const auto reader = reader_that_holds(cluster, where, log, through);
  const std::string replica = formatted("replica {}", where);
  if (reader) return replica + " (" + reader_text(*reader) + ")";
  return holder.value == 0 ? "a reader at " + replica : replica;
}

// A sound follower holds the latest entries until it has saved that it applied them. The leader
// answers `again` after a second, but slow disks may need longer for the trim's own writes.
Result<protocol::Trimmed> trim_at(LogClient& client, const TrimOptions& options) {
  constexpr std::chrono::milliseconds kSavedWithin{400};
  const auto began = Clock::now();
  for (;; std::this_thread::sleep_for(kSavedWithin / 20)) {
    auto trimmed =
        client.call<protocol::Trimmed>(protocol::Trim{0, Position{options.through}, options.force});
    const auto waited = Clock::now() - began;
    if (!trimmed || waited >= milliseconds_of(options.timeout_s)) return trimmed;
    const bool may_be_saving =
        trimmed->code == Code::held && trimmed->reader != kOwnerAsReader && waited < kSavedWithin;
    if (trimmed->code != Code::again && !may_be_saving) return trimmed;
  }
}

Exit run_trim(const TrimOptions& options, bool json) {
  const auto cluster = chosen_cluster(options.choice);
  if (!cluster) return report(cluster.error(), json);
  const auto log = cluster->log(options.choice.log);
  if (!log) return report(log.error(), json);
  LogClient client(*cluster, (*log)->name);
  const auto trimmed = client.reach(milliseconds_of(options.timeout_s)).and_then([&](auto&&) {
    const auto seen = log_of(client, (*log)->name);
    const auto safe =
        options.force || (seen && !seen->status.owner.empty())
            ? Result<void>()
            : expect_snapshot_after(*cluster, (*log)->name, Position{options.through});
    return safe.and_then([&] { return trim_at(client, options); });
  });
  if (!trimmed) return report(trimmed.error(), json);
  if (trimmed->code == Code::held && trimmed->reader == kOwnerAsReader) {
    return report(
        {Code::held,
         formatted("log '{}' belongs to a recipe, a store or RocksDB, which trims it by itself. A "
                   "trim through position {} would destroy its state. To do that, add --force",
                   (*log)->name, options.through)},
        json);
  }
  if (trimmed->code == Code::held) {
    return report({Code::held, formatted("{} still needs entries at or below {}; trimmed up to {}",
                                         holder_text(*cluster, (*log)->name, client.node(),
                                                     trimmed->holder, options.through),
                                         options.through, trimmed->trimmed)},
                  json);
  }
  if (trimmed->code == Code::not_yet) {
    const auto tail = client.call<protocol::TailIs>(protocol::Tail{});
    return report(
        {Code::not_yet,
         formatted("position {} is not committed yet{}", options.through,
                   tail ? formatted("; the last committed one is {}", tail->position) : "")},
        json);
  }
  if (trimmed->code == Code::again) {
    return report({Code::again, formatted("trimming through {} has not ended within {} s, and may "
                                          "still take effect: a disk or a replica is slow. Repeat "
                                          "the command with a longer --timeout",
                                          options.through, options.timeout_s)},
                  json);
  }
  if (trimmed->code != Code::ok) {
    return report({trimmed->code, formatted("trimming through {} is refused: {}", options.through,
                                            client::advice(trimmed->code))},
                  json);
  }
  if (json) {
    print_json({{"ok", true}, {"log", (*log)->name}, {"trimmed", trimmed->trimmed.value}});
  } else {
    std::printf("trimmed through %" PRIu64 "\n", trimmed->trimmed.value);
  }
  return Exit::ok;
}

}  // namespace

void add_log_position(Commands& commands) {
  auto tail = std::make_shared<TailOptions>();
  CLI::App* command = commands.add(
      commands.app, "tail", "print the last committed position",
      "  caisson tail --dir D\n"
      "  caisson tail --dir D --replica 2      as replica 2 knows it, possibly stale\n",
      tail, run_tail);
  add_log_choice(command, tail->choice);
  command->add_option("--replica", tail->replica, "ask this replica; the leader if not given")
      ->check(CLI::Range(1, 63));
  add_timeout(command, tail->timeout_s, "how long to look for a leader");

  auto trim = std::make_shared<TrimOptions>();
  command = commands.add(commands.app, "trim", "drop all entries through a position",
                         "  caisson trim --dir D --through 40000\n\n"
                         "Refused with exit code 18 while a replica has not durably applied these "
                         "entries, or a reader holds them.\n",
                         trim, run_trim);
  add_log_choice(command, trim->choice);
  add_position(command, "--through", trim->through, "the last position to drop")->required();
  command->add_flag("--force", trim->force,
                    "also if that destroys the state of a recipe, a store or RocksDB");
  add_timeout(command, trim->timeout_s, "how long to look for a leader, and to wait for the trim");
}

}  // namespace caisson::tools
